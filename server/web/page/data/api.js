// Calls the nodes' HTTP API. If the node that served this page dies, the calls go to another one.

const TOKEN = "fila-token";
const INSECURE_TOKEN = "fila-allow-insecure-token";  // set if the reader has said that the network is encrypted
const SAFE_FOR_TOKEN =
    /^https:|^http:\/\/(localhost|127(\.\d+){3}|\[::1\]|\[::ffff:(127\.|7f..:)[\da-f.]+\])(:\d+)?(\/|$)/i;
const READ_MILLISECONDS = 8_000;
const WRITE_MILLISECONDS = 35_000;  // a node keeps a call for up to 30 s while there is no leader

// A node answered, with an error.
export class Refused extends Error {
  constructor(http, status) {
    super(status.message || `HTTP ${http}`);
    this.http = http;
    this.reason = status.details?.find((detail) => detail.reason)?.reason;
  }
}

// A proxy can serve the page under a path.
const HOME = new URL(".", location.href).href.slice(0, -1);

// What is known about the way to the nodes. `home` served this page, and has the id `homeId`. `urls` begins with it.
export const way = {
  home: HOME,
  homeId: undefined,
  current: HOME,
  urls: [HOME],
  tokenMissing: false
};

// Whether a token for this URL would cross a network in plain text.
/** @type {(url: string) => boolean} */
export const exposesToken = (url) => !SAFE_FOR_TOKEN.test(url);

/** @type {(url: string) => boolean} */
export const mayGetToken = (url) => !exposesToken(url) || sessionStorage.getItem(INSECURE_TOKEN) !== null;

// Learns from the current node's /web/state where the others are. Returns whether any of them is new.
export function learnUrls({node_id: id, nodes}) {
  if (way.current === way.home) way.homeId = id;
  // The browser may know this page's node by another name than the nodes do, such as localhost.
  const others = nodes.filter((node) => node.url && node.node_id !== way.homeId).map((node) => node.url);
  const known = way.urls.length;
  way.urls = [...new Set([...way.urls, ...others.filter((url) => !hasToken() || mayGetToken(url))])];
  return way.urls.length > known;
}

// Reads that the token does not allow, by path. Nodes log and count each refusal, so an open tab would raise an alert
// if it kept asking. It asks again when somebody uses it.
const denials = new Map();
addEventListener("hashchange", () => denials.clear());
addEventListener("focus", () => denials.clear());

export function useToken(token, {allowInsecure = false} = {}) {
  denials.clear();
  if (allowInsecure) sessionStorage.setItem(INSECURE_TOKEN, "true");
  sessionStorage.setItem(TOKEN, token);
  way.tokenMissing = false;
}

export const hasToken = () => sessionStorage.getItem(TOKEN) !== null;

function headers(node) {
  const token = sessionStorage.getItem(TOKEN);
  return token && mayGetToken(node) ? {Authorization: `Bearer ${token}`} : {};
}

async function send(node, path, query, how) {
  const isRead = how.method === "GET";
  if (isRead && denials.has(path)) throw denials.get(path);
  const response = await fetch(address(node, path, query), how);
  if (response.ok) return response;
  if (response.status === 401) way.tokenMissing = true;
  const text = await response.text();
  const json = response.headers.get("Content-Type")?.startsWith("application/json");
  const refused = new Refused(response.status, json ? JSON.parse(text) : {message: text});
  if (isRead && [401, 403].includes(response.status)) denials.set(path, refused);
  throw refused;
}

function address(node, path, query = {}) {
  const url = new URL(node + path);
  for (const [name, value] of Object.entries(query)) {
    for (const one of [value].flat())
      if (one !== undefined) url.searchParams.append(name, one);
  }
  return url;
}

// Calls one node, and no other. `milliseconds` replaces the usual time limit.
export async function callNode(node, method, path, {query, body, signal, milliseconds} = {}) {
  const limit = AbortSignal.timeout(milliseconds ?? (method === "GET" ? READ_MILLISECONDS : WRITE_MILLISECONDS));
  const response = await send(node, path, query, {
    method,
    headers: body ? {...headers(node), "Content-Type": "application/json"} : headers(node),
    body: body && JSON.stringify(body),
    signal: signal ? AbortSignal.any([signal, limit]) : limit,
  });
  return response.json();
}

// Calls the current node, then the others until one answers. Repeating a call is safe: the API promises it.
export async function call(method, path, options = {}) {
  const first = way.current;
  for (const node of [first, ...way.urls.filter((url) => url !== first)]) {
    try {
      const answer = await callNode(node, method, path, options);
      way.current = node;
      return answer;
    } catch (error) {
      if (error instanceof Refused || options.signal?.aborted) throw error;
    }
  }
  throw new Error("No node answers.");
}

// Reads what the node has, with or without a leader.
export const read = (path, query, signal, milliseconds) =>
    call("GET", path, {query: {...query, consistency: "READ_CONSISTENCY_LOCAL"}, signal, milliseconds});

export const queuePath = (queue, rest = "") => `/v1/queues/${encodeURIComponent(queue)}${rest}`;

// Browsers and proxies rewrite a path with an id such as ".." or "a//b", so those go into the query.
const readById = (path, id, query, signal) =>
    (/^\.\.?$|[/\\]/.test(id) ? read(`${path}/-`, {...query, task_id: id}, signal)
                              : read(`${path}/${encodeURIComponent(id)}`, query, signal));

export const readTask = (queue, id, query, signal) => readById(queuePath(queue, "/tasks"), id, query, signal);

export const findTask = (id, signal) => readById("/v1/tasks", id, {}, signal);

// Yields the objects of a node's event stream. This is no EventSource, because that can't send a token.
export async function* stream(node, path, query, signal) {
  const response = await send(node, path, query, {method: "GET", headers: headers(node), signal});
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const {value, done} = await reader.read();
    if (done) return;
    const parts = (rest + value).split(/\r?\n\r?\n/);
    rest = parts.pop();
    for (const part of parts) {
      const data = part.split(/\r?\n/).filter((line) => line.startsWith("data:")).map((line) => line.slice(5));
      if (data.length) yield JSON.parse(data.join("\n"));
    }
  }
}
