"use strict";
// The entry for Node: a client that also runs workers.
var __createBinding = (this && this.__createBinding) || (Object.create ? (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    var desc = Object.getOwnPropertyDescriptor(m, k);
    if (!desc || ("get" in desc ? !m.__esModule : desc.writable || desc.configurable)) {
      desc = { enumerable: true, get: function() { return m[k]; } };
    }
    Object.defineProperty(o, k2, desc);
}) : (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    o[k2] = m[k];
}));
var __exportStar = (this && this.__exportStar) || function(m, exports) {
    for (var p in m) if (p !== "default" && !Object.prototype.hasOwnProperty.call(exports, p)) __createBinding(exports, m, p);
};
Object.defineProperty(exports, "__esModule", { value: true });
exports.Queue = exports.Client = exports.WorkerStuck = exports.Snooze = exports.Retry = exports.Reject = void 0;
const node_transport_js_1 = require("./node_transport.js");
const options_js_1 = require("./options.js");
const plain_text_js_1 = require("./plain_text.js");
const producer_js_1 = require("./producer.js");
const queue_js_1 = require("./queue.js");
const transport_js_1 = require("./transport.js");
const worker_js_1 = require("./worker.js");
__exportStar(require("./common.js"), exports);
var delivery_js_1 = require("./delivery.js");
Object.defineProperty(exports, "Reject", { enumerable: true, get: function () { return delivery_js_1.Reject; } });
Object.defineProperty(exports, "Retry", { enumerable: true, get: function () { return delivery_js_1.Retry; } });
Object.defineProperty(exports, "Snooze", { enumerable: true, get: function () { return delivery_js_1.Snooze; } });
var worker_js_2 = require("./worker.js");
Object.defineProperty(exports, "WorkerStuck", { enumerable: true, get: function () { return worker_js_2.WorkerStuck; } });
const LOCAL_SERVERS = "127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082"; // those of ./run-local.sh
const CLIENT_OPTIONS = {
    ...producer_js_1.PRODUCER_OPTIONS, tlsCa: options_js_1.CHECKED_LATER, tlsCert: options_js_1.CHECKED_LATER, tlsKey: options_js_1.CHECKED_LATER, tokenFile: options_js_1.CHECKED_LATER, discover: options_js_1.FLAG,
};
/** Adds tasks, waits for their results, and runs workers. It connects at its first call. */
class Client extends producer_js_1.Producer {
    constructor(...given) {
        const options = (0, producer_js_1.clientOptions)(given, CLIENT_OPTIONS);
        if (options.token !== undefined && options.tokenFile)
            throw new TypeError("token can't be used together with tokenFile");
        const connection = connectionOf(options);
        const { urls, files, discover, guardsToken } = connection;
        super(urls, new node_transport_js_1.NodeTransport(files), { discover, guardsToken, lasting: true }, options);
        /** @internal Those that run. */
        this.workers = new Set();
        /** @internal */
        this.isClosed = false;
        this.connection = connection;
    }
    queue(name, options) {
        return new Queue(this, name, options);
    }
    /** Stops its workers first. */
    async close() {
        this.isClosed = true;
        await Promise.allSettled([...this.workers].map((worker) => worker.stop()));
        return super.close();
    }
}
exports.Client = Client;
(0, options_js_1.limitArguments)(Client.prototype, { queue: 2, close: 0 });
class Queue extends queue_js_1.Queue {
    work(handler, options = {}) {
        const client = this.client;
        return new worker_js_1.Worker(client, this, handler, options);
    }
}
exports.Queue = Queue;
(0, options_js_1.limitArguments)(Queue.prototype, { work: 2 });
/** A machine with FILA_SERVERS has its cluster elsewhere, and a local node would confirm tasks that no worker ever sees. */
function defaultServers() {
    const { FILA_HTTP_SERVERS: forHttp, FILA_SERVERS: forGrpc } = process.env;
    if (forHttp || !forGrpc)
        return forHttp || LOCAL_SERVERS;
    throw new TypeError("FILA_SERVERS is set, but it has the nodes' addresses for gRPC, and this client uses HTTP; " +
        "set FILA_HTTP_SERVERS to their HTTP addresses, such as 10.0.0.1:8080, or pass the option servers");
}
function connectionOf(options) {
    const env = process.env;
    const { tlsCa = env.FILA_CLIENT_TLS_CA, tlsCert = env.FILA_CLIENT_TLS_CERT, tlsKey = env.FILA_CLIENT_TLS_KEY, token, tokenFile = token === undefined ? env.FILA_CLIENT_TOKEN_FILE : undefined, servers = defaultServers(), } = options;
    const urls = (0, transport_js_1.urlsOf)(servers, Boolean(tlsCa || tlsCert));
    const discover = options.discover ?? urls.every((url) => new URL(url).pathname === "/");
    const guardsToken = Boolean(token || tokenFile) && !(0, plain_text_js_1.allowsInsecureToken)();
    if (guardsToken)
        (0, plain_text_js_1.checkServers)(urls, "FILA_CLIENT_TLS_CA");
    return { urls, files: { tlsCa, tlsCert, tlsKey, token, tokenFile }, discover, guardsToken };
}
