"use strict";
// Sends requests with node:http, which costs half as much as fetch, and can keep and drop its connections.
Object.defineProperty(exports, "__esModule", { value: true });
exports.NodeTransport = void 0;
const http = require("node:http");
const https = require("node:https");
const node_net_1 = require("node:net");
const tls = require("node:tls");
const credentials_js_1 = require("./credentials.js");
const errors_js_1 = require("./errors.js");
const lookup_js_1 = require("./lookup.js");
const timers_js_1 = require("./timers.js");
const transport_js_1 = require("./transport.js");
const IDLE_SOCKETS_MOST = 48;
const PROBE_CONNECT_MOST = 3000; // until then, even a background probe keeps the process from ending
const LONG_BODY = 16 << 10; // as a string, it would be copied behind the headers first
const REFUSED_CERTIFICATE = /alert certificate (revoked|expired|required)/;
class NodeTransport {
    constructor(files) {
        this.agents = new Map(); // by URL
        this.certificates = new WeakMap();
        this.credentials = new credentials_js_1.Credentials(files);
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
        const options = { method: request.method, headers: (0, transport_js_1.headersOf)(request, token), agent };
        return (url.startsWith("https:") ? https : http).request(url + request.path, options);
    }
    newAgent(url, lane) {
        const secure = url.startsWith("https:");
        const agent = new (secure ? https : http).Agent({ keepAlive: lane !== "fresh", maxFreeSockets: IDLE_SOCKETS_MOST });
        let patience = PROBE_CONNECT_MOST;
        const createConnection = ({ host, port }) => {
            this.credentials.refresh();
            const { context: secureContext, certificate } = this.credentials;
            const socket = secure ? tls.connect({ host, port, lookup: lookup_js_1.lookup, secureContext, servername: (0, node_net_1.isIP)(host) ? undefined : host })
                : (0, node_net_1.connect)({ host, port, lookup: lookup_js_1.lookup });
            this.certificates.set(socket, certificate);
            if (lane !== "call") {
                (0, timers_js_1.inBackground)((0, timers_js_1.after)(patience, () => {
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
exports.NodeTransport = NodeTransport;
function failureOf(url, error, isSent) {
    const refusal = REFUSED_CERTIFICATE.exec(error.message);
    if (refusal)
        return new errors_js_1.FilaError(`${url} refuses this client: certificate ${refusal[1]}`, "UNAUTHENTICATED");
    return (0, errors_js_1.unavailable)(`${url}: ${error.message.trim() || error.code}`, isSent);
}
