"use strict";
// Where a token may go. Without TLS it stays on loopback, unless the user allows more.
Object.defineProperty(exports, "__esModule", { value: true });
exports.checkProxyOfFetch = exports.checkServers = exports.isSafeForToken = exports.allowsInsecureToken = void 0;
const transport_js_1 = require("./transport.js");
const VARIABLE = "FILA_CLIENT_ALLOW_INSECURE_TOKEN";
// As URL writes them. No name is looked up, because the answer could differ when the client connects.
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\]|\[::ffff:7f[\da-f]{2}:[\da-f]{1,4}\])$/;
/** Edge runtimes and browsers have none. */
const runtime = () => globalThis.process ?? {};
function allowsInsecureToken() {
    const word = runtime().env?.[VARIABLE] ?? "";
    if (!["true", "1", "false", "0", ""].includes(word))
        throw new TypeError(`${VARIABLE} must be true, 1, false or 0`);
    return word === "true" || word === "1";
}
exports.allowsInsecureToken = allowsInsecureToken;
function isSafeForToken(url) {
    return url.startsWith("https:") || LOOPBACK.test((0, transport_js_1.parsed)(url)?.hostname ?? "");
}
exports.isSafeForToken = isSafeForToken;
/** Throws unless all are safe. `howToUseTls` goes into the error. */
function checkServers(urls, howToUseTls) {
    const unsafe = urls.find((url) => !isSafeForToken(url));
    if (unsafe)
        throw exposure(unsafe, `use TLS (${howToUseTls})`);
}
exports.checkServers = checkServers;
/** The global fetch of some runtimes takes even a request for loopback to the proxy in HTTP_PROXY. */
function checkProxyOfFetch(urls) {
    const { env = {}, execArgv = [], versions } = runtime();
    const isAsked = env.NODE_USE_ENV_PROXY === "1" || [env.NODE_OPTIONS, ...execArgv].join().includes("--use-env-proxy");
    if (!(env.http_proxy || env.HTTP_PROXY) || !(isAsked || versions?.bun || versions?.deno))
        return;
    const direct = (env.no_proxy ?? env.NO_PROXY ?? "").split(/[,\s]+/);
    for (const { protocol, host, hostname } of urls.map((url) => new URL(url))) {
        if (protocol === "https:" || ["*", host, hostname].some((name) => direct.includes(name)))
            continue;
        throw exposure("the proxy in HTTP_PROXY", `add ${hostname} to NO_PROXY, use TLS (an https URL)`);
    }
}
exports.checkProxyOfFetch = checkProxyOfFetch;
function exposure(place, cure) {
    return new TypeError(`the token would go to ${place} in plain text; ${cure}, ` +
        `or set ${VARIABLE}=true if the network is already encrypted`);
}
