// Where a token may go. Without TLS it stays on loopback, unless the user allows more.

import {parsed} from "./transport.js";

const VARIABLE = "FILA_CLIENT_ALLOW_INSECURE_TOKEN";
// As URL writes them. No name is looked up, because the answer could differ when the client connects.
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\]|\[::ffff:7f[\da-f]{2}:[\da-f]{1,4}\])$/;

interface Process {
  env?: Record<string, string | undefined>;
  execArgv?: string[];
  versions?: Record<string, string | undefined>;
}

/** Edge runtimes and browsers have none. */
const runtime = (): Process => (globalThis as {process?: Process}).process ?? {};

export function allowsInsecureToken(): boolean {
  const word = runtime().env?.[VARIABLE] ?? "";
  if (!["true", "1", "false", "0", ""].includes(word)) throw new TypeError(`${VARIABLE} must be true, 1, false or 0`);
  return word === "true" || word === "1";
}

export function isSafeForToken(url: string): boolean {
  return url.startsWith("https:") || LOOPBACK.test(parsed(url)?.hostname ?? "");
}

/** Throws unless all are safe. `howToUseTls` goes into the error. */
export function checkServers(urls: string[], howToUseTls: string): void {
  const unsafe = urls.find((url) => !isSafeForToken(url));
  if (unsafe) throw exposure(unsafe, `use TLS (${howToUseTls})`);
}

/** The global fetch of some runtimes takes even a request for loopback to the proxy in HTTP_PROXY. */
export function checkProxyOfFetch(urls: string[]): void {
  const {env = {}, execArgv = [], versions} = runtime();
  const isAsked = env.NODE_USE_ENV_PROXY === "1" || [env.NODE_OPTIONS, ...execArgv].join().includes("--use-env-proxy");
  if (!(env.http_proxy || env.HTTP_PROXY) || !(isAsked || versions?.bun || versions?.deno)) return;
  const direct = (env.no_proxy ?? env.NO_PROXY ?? "").split(/[,\s]+/);
  for (const {protocol, host, hostname} of urls.map((url) => new URL(url))) {
    if (protocol === "https:" || ["*", host, hostname].some((name) => direct.includes(name))) continue;
    throw exposure("the proxy in HTTP_PROXY", `add ${hostname} to NO_PROXY, use TLS (an https URL)`);
  }
}

function exposure(place: string, cure: string): TypeError {
  return new TypeError(`the token would go to ${place} in plain text; ${cure}, ` +
    `or set ${VARIABLE}=true if the network is already encrypted`);
}
