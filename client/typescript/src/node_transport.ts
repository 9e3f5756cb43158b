// Sends requests with node:http, which costs half as much as fetch, and can keep and drop its connections.

import * as http from "node:http";
import * as https from "node:https";
import {connect, isIP, Socket} from "node:net";
import * as tls from "node:tls";

import {Credentials, Files} from "./credentials.js";
import {FilaError, unavailable} from "./errors.js";
import {lookup} from "./lookup.js";
import {after, inBackground} from "./timers.js";
import {Answer, Exchange, headersOf, Request, Transport} from "./transport.js";

const IDLE_SOCKETS_MOST = 48;
const PROBE_CONNECT_MOST = 3000;  // until then, even a background probe keeps the process from ending
const LONG_BODY = 16 << 10;  // as a string, it would be copied behind the headers first
const REFUSED_CERTIFICATE = /alert certificate (revoked|expired|required)/;

interface Agents {
  call: http.Agent;
  probe: http.Agent;
}

export class NodeTransport implements Transport {
  private readonly credentials: Credentials;
  private readonly agents = new Map<string, Agents>();  // by URL
  private readonly certificates = new WeakMap<Socket, string>();

  constructor(files: Files) {
    this.credentials = new Credentials(files);
  }

  send(request: Request): Exchange {
    let current: http.ClientRequest, reject: (error: FilaError) => void, certificate: string | undefined, isOver = false;
    const token = this.credentials.token;
    const answer = new Promise<Answer>((resolve, fail) => {
      reject = fail;
      const start = () => {
        let isSent = false;
        const onError = (error: NodeJS.ErrnoException) => {
          const wasClosed = current.reusedSocket && (error.code === "ECONNRESET" || error.code === "EPIPE");
          if (isOver || sent !== current) return;
          if (!wasClosed || exchange.repeated) return fail(failureOf(request.url, error, isSent || !!exchange.repeated));
          exchange.repeated = true;
          this.dropIdle(request.url);
          start();
        };
        const sent = current = this.open(request, token).on("error", onError).on("finish", () => isSent = true);
        sent.on("socket", (socket) => {
          certificate = this.certificates.get(socket);
          if (request.lane !== "call") socket.unref();
        });
        sent.on("response", (response) => {
          const parts: Buffer[] = [];
          response.on("data", (part) => parts.push(part)).on("error", onError).on("end", () => {
            isOver = true;
            const leader = Number(response.headers["fila-leader-id"] ?? 0);
            resolve({status: response.statusCode ?? 0, text: Buffer.concat(parts).toString(), leader});
          });
        });
        sent.end(request.body && request.body.length > LONG_BODY ? Buffer.from(request.body) : request.body);
      };
      start();
    });
    const exchange: Exchange = {
      answer,
      abort: (error) => {
        if (isOver) return;
        isOver = true;
        reject(error);
        current.destroy();
      },
      mayPassNow: () => {
        const isReplacing = this.credentials.refresh();
        const hasNewCertificate = this.credentials.certificate !== (certificate ?? "");
        if (hasNewCertificate) this.dropIdle(request.url);
        return isReplacing || hasNewCertificate || this.credentials.token !== token;
      },
    };
    return exchange;
  }

  drop(url?: string): void {
    for (const [key, agents] of this.agents) {
      if (url !== undefined && url !== key) continue;
      agents.call.destroy();
      agents.probe.destroy();
      this.agents.delete(key);
    }
  }

  private dropIdle(url: string): void {
    for (const agent of Object.values(this.agents.get(url) ?? {}) as http.Agent[]) {
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }

  private open(request: Request, token: string): http.ClientRequest {
    const {url, lane} = request;
    let agents = this.agents.get(url);
    if (!agents) this.agents.set(url, agents = {call: this.newAgent(url, "call"), probe: this.newAgent(url, "probe")});
    const agent = lane === "fresh" ? this.newAgent(url, lane) : agents[lane];
    const options = {method: request.method, headers: headersOf(request, token), agent};
    return (url.startsWith("https:") ? https : http).request(url + request.path, options);
  }

  private newAgent(url: string, lane: Request["lane"]): http.Agent {
    const secure = url.startsWith("https:");
    const agent = new (secure ? https : http).Agent({keepAlive: lane !== "fresh", maxFreeSockets: IDLE_SOCKETS_MOST});
    let patience = PROBE_CONNECT_MOST;
    const createConnection = ({host, port}: {host: string; port: number}): Socket => {
      this.credentials.refresh();
      const {context: secureContext, certificate} = this.credentials;
      const socket = secure ? tls.connect({host, port, lookup, secureContext, servername: isIP(host) ? undefined : host})
        : connect({host, port, lookup});
      this.certificates.set(socket, certificate);
      if (lane !== "call") {
        inBackground(after(patience, () => {
          if (!socket.connecting) return;
          patience = 2 * PROBE_CONNECT_MOST;
          socket.destroy(new Error("no connection in time"));
        }));
      }
      return socket.setNoDelay();
    };
    return Object.assign(agent, {createConnection});
  }
}

function failureOf(url: string, error: NodeJS.ErrnoException, isSent: boolean): FilaError {
  const refusal = REFUSED_CERTIFICATE.exec(error.message);
  if (refusal) return new FilaError(`${url} refuses this client: certificate ${refusal[1]}`, "UNAUTHENTICATED");
  return unavailable(`${url}: ${error.message.trim() || error.code}`, isSent);
}
