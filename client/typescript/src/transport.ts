// How requests reach a node. node_transport.ts uses node:http, and fetch.ts uses fetch.

import {FilaError} from "./errors.js";
import {VERSION} from "./version.js";

export interface Request {
  url: string;  // of the node, without a slash at the end
  method: string;
  path: string;
  body?: string;
  cluster?: string;  // the node must belong to it
  /** A probe keeps a connection of its own, which shows whether the older ones work. A fresh one opens a new one. */
  lane: "call" | "probe" | "fresh";
}

export interface Answer {
  status: number;
  text: string;
  leader: number;  // 0 if the node has not named one
}

export interface Exchange {
  /** Rejects with a FilaError, whose maybeDone says whether the request may have arrived. */
  answer: Promise<Answer>;
  /** Rejects `answer` with this error, unless it is settled. */
  abort(error: FilaError): void;
  /** Whether it was sent twice, because a kept connection turned out to be closed. */
  repeated?: boolean;
  /** After a refusal: whether the certificate or token has been renewed since, or is being replaced. */
  mayPassNow?(): boolean;
}

export interface Transport {
  send(request: Request): Exchange;
  /** Closes the connections to this node, or to all. */
  drop(url?: string): void;
}

export const LIBRARY = `fila-typescript/${VERSION}`;

export function headersOf(request: Request, token: string): Record<string, string> {
  const headers: Record<string, string> = {"user-agent": LIBRARY};
  if (request.body !== undefined) headers["content-type"] = "application/json";
  if (request.cluster) headers["fila-cluster"] = request.cluster;
  if (token) headers.authorization = `Bearer ${token}`;
  return headers;
}

/** The error leaves it out. */
export function checkedToken(text: string): string {
  const token = text.trim();
  if (/^[!-~]*$/.test(token)) return token;
  throw new FilaError("the token must be one line of visible ASCII characters", "INVALID_ARGUMENT");
}

/** One URL for each address. */
export function urlsOf(servers: string | readonly string[], secure: boolean): string[] {
  const addresses = (typeof servers === "string" ? servers : servers.join(",")).split(/[,\s]+/).filter(Boolean);
  const urls = addresses.map((address) => {
    const url = parsed(address.includes("://") ? address : `${secure ? "https" : "http"}://${address}`);
    const isPlain = url && /^https?:$/.test(url.protocol) && !(url.username || url.password || url.search || url.hash);
    if (!url || !isPlain) throw new TypeError('a server must look like "10.0.0.1:8080" or "https://example.com/fila"');
    if (secure && url.protocol === "http:") throw new TypeError(`TLS is set up, but ${url.origin} would not use it`);
    return url.origin + url.pathname.replace(/\/+$/, "");
  });
  if (urls.length === 0) throw new TypeError("servers is empty");
  return [...new Set(urls)];
}

export function parsed(url: string): URL | undefined {
  try {
    return new URL(url);
  } catch {
    return undefined;
  }
}
