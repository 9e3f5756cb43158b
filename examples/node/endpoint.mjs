// An endpoint for `fila work --post`, without dependencies. docs/clients/webhooks.md shows how to run it.
/* eslint-env node */
import {createHmac, timingSafeEqual} from "node:crypto";
import {createServer} from "node:http";

const BODY_BYTES_MAX = 1 << 20;
const AGE_SECONDS_MAX = 300;

const secret = /^whsec_(\S+)$/.exec(process.env.FILA_WEBHOOK_SECRET || "");
if (!secret) throw new Error("set FILA_WEBHOOK_SECRET to one secret that starts with whsec_");
const key = Buffer.from(secret[1], "base64");

/** @type {(headers: import("node:http").IncomingHttpHeaders, body: Buffer) => boolean} */
function isSigned(headers, body) {
  const {"webhook-id": id, "webhook-timestamp": time, "webhook-signature": signatures = ""} = headers;
  const right = Buffer.from("v1," + createHmac("sha256", key).update(`${id}.${time}.`).update(body).digest("base64"));
  const offered = String(signatures).split(" ").map(text => Buffer.from(text));
  const recent = Math.abs(Date.now() / 1000 - Number(time)) <= AGE_SECONDS_MAX;
  return recent && offered.some(one => one.length === right.length && timingSafeEqual(one, right));
}

/**
 * Your work goes here. It can run more than once for a task.
 * @type {(name: string) => Promise<{status: number, text: string}>}
 */
async function greet(name) {
  if (name.trim() === "") return {status: 422, text: "the name is empty"};  // a retry would not help
  return {status: 200, text: `Hello, ${name}!`};
}

const server = createServer(async (request, response) => {
  try {
    if (!(Number(request.headers["content-length"]) <= BODY_BYTES_MAX)) return response.writeHead(413).end();
    const pieces = [];
    for await (const piece of request) pieces.push(piece);
    const body = Buffer.concat(pieces);
    if (!isSigned(request.headers, body)) return response.writeHead(401).end("wrong signature");
    const {status, text} = await greet(body.toString());
    response.writeHead(status).end(text);
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
});
server.listen(Number(process.env.PORT || 3000), "127.0.0.1", () => {
  const {port} = /** @type {import("node:net").AddressInfo} */ (server.address());
  console.log(`http://127.0.0.1:${port}/`);
});
