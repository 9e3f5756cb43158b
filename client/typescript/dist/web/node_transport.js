import * as http from "node:http";
import * as https from "node:https";
import { connect, isIP } from "node:net";
import * as tls from "node:tls";
import { Credentials } from "./credentials.js";
import { FilaError, unavailable } from "./errors.js";
import { lookup } from "./lookup.js";
import { after, inBackground } from "./timers.js";
import { headersOf } from "./transport.js";
const IDLE_SOCKETS_MOST = 48;
const PROBE_CONNECT_MOST = 3000;
const LONG_BODY = 16 << 10;
const REFUSED_CERTIFICATE = /alert certificate (revoked|expired|required)/;
export class NodeTransport {
    constructor(files) {
        this.agents = new Map();
        this.certificates = new WeakMap();
        this.credentials = new Credentials(files);
    }
    send(request) {
        let current, reject, certificate, isOver = false;
        const token = this.credentials.token;
        const answer = new Promise((resolve, fail) => {
            reject = fail;
            const start = () => {
                let isSent = false;
                const onError = (error) => {
                    const wasClosed = current.reusedSocket && (error.code === "ECONNRESET" || error.code === "EPIPE");
                    if (isOver || sent !== current)
                        return;
                    if (!wasClosed || exchange.repeated)
                        return fail(failureOf(request.url, error, isSent || !!exchange.repeated));
                    exchange.repeated = true;
                    this.dropIdle(request.url);
                    start();
                };
                const sent = current = this.open(request, token).on("error", onError).on("finish", () => isSent = true);
                sent.on("socket", (socket) => {
                    certificate = this.certificates.get(socket);
                    if (request.lane !== "call")
                        socket.unref();
                });
                sent.on("response", (response) => {
                    const parts = [];
                    response.on("data", (part) => parts.push(part)).on("error", onError).on("end", () => {
                        isOver = true;
                        const leader = Number(response.headers["fila-leader-id"] ?? 0);
                        resolve({ status: response.statusCode ?? 0, text: Buffer.concat(parts).toString(), leader });
                    });
                });
                sent.end(request.body && request.body.length > LONG_BODY ? Buffer.from(request.body) : request.body);
            };
            start();
        });
        const exchange = {
            answer,
            abort: (error) => {
                if (isOver)
                    return;
                isOver = true;
                reject(error);
                current.destroy();
            },
            mayPassNow: () => {
                const isReplacing = this.credentials.refresh();
                const hasNewCertificate = this.credentials.certificate !== (certificate ?? "");
                if (hasNewCertificate)
                    this.dropIdle(request.url);
                return isReplacing || hasNewCertificate || this.credentials.token !== token;
            },
        };
        return exchange;
    }
    drop(url) {
        for (const [key, agents] of this.agents) {
            if (url !== undefined && url !== key)
                continue;
            agents.call.destroy();
            agents.probe.destroy();
            this.agents.delete(key);
        }
    }
    dropIdle(url) {
        for (const agent of Object.values(this.agents.get(url) ?? {})) {
            for (const socket of Object.values(agent.freeSockets).flat())
                socket?.destroy();
        }
    }
    open(request, token) {
        const { url, lane } = request;
        let agents = this.agents.get(url);
        if (!agents)
            this.agents.set(url, agents = { call: this.newAgent(url, "call"), probe: this.newAgent(url, "probe") });
        const agent = lane === "fresh" ? this.newAgent(url, lane) : agents[lane];
        const options = { method: request.method, headers: headersOf(request, token), agent };
        return (url.startsWith("https:") ? https : http).request(url + request.path, options);
    }
    newAgent(url, lane) {
        const secure = url.startsWith("https:");
        const agent = new (secure ? https : http).Agent({ keepAlive: lane !== "fresh", maxFreeSockets: IDLE_SOCKETS_MOST });
        let patience = PROBE_CONNECT_MOST;
        const createConnection = ({ host, port }) => {
            this.credentials.refresh();
            const { context: secureContext, certificate } = this.credentials;
            const socket = secure ? tls.connect({ host, port, lookup, secureContext, servername: isIP(host) ? undefined : host })
                : connect({ host, port, lookup });
            this.certificates.set(socket, certificate);
            if (lane !== "call") {
                inBackground(after(patience, () => {
                    if (!socket.connecting)
                        return;
                    patience = 2 * PROBE_CONNECT_MOST;
                    socket.destroy(new Error("no connection in time"));
                }));
            }
            return socket.setNoDelay();
        };
        return Object.assign(agent, { createConnection });
    }
}
function failureOf(url, error, isSent) {
    const refusal = REFUSED_CERTIFICATE.exec(error.message);
    if (refusal)
        return new FilaError(`${url} refuses this client: certificate ${refusal[1]}`, "UNAUTHENTICATED");
    return unavailable(`${url}: ${error.message.trim() || error.code}`, isSent);
}
