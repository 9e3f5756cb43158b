import { NodeTransport } from "./node_transport.js";
import { CHECKED_LATER, FLAG, limitArguments } from "./options.js";
import { allowsInsecureToken, checkServers } from "./plain_text.js";
import { clientOptions, Producer, PRODUCER_OPTIONS } from "./producer.js";
import { Queue as PlainQueue } from "./queue.js";
import { urlsOf } from "./transport.js";
import { Worker } from "./worker.js";
export * from "./common.js";
export { Reject, Retry, Snooze } from "./delivery.js";
export { WorkerStuck } from "./worker.js";
const LOCAL_SERVERS = "127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082";
const CLIENT_OPTIONS = {
    ...PRODUCER_OPTIONS, tlsCa: CHECKED_LATER, tlsCert: CHECKED_LATER, tlsKey: CHECKED_LATER, tokenFile: CHECKED_LATER, discover: FLAG,
};
export class Client extends Producer {
    constructor(...given) {
        const options = clientOptions(given, CLIENT_OPTIONS);
        if (options.token !== undefined && options.tokenFile)
            throw new TypeError("token can't be used together with tokenFile");
        const connection = connectionOf(options);
        const { urls, files, discover, guardsToken } = connection;
        super(urls, new NodeTransport(files), { discover, guardsToken, lasting: true }, options);
        this.workers = new Set();
        this.isClosed = false;
        this.connection = connection;
    }
    queue(name, options) {
        return new Queue(this, name, options);
    }
    async close() {
        this.isClosed = true;
        await Promise.allSettled([...this.workers].map((worker) => worker.stop()));
        return super.close();
    }
}
limitArguments(Client.prototype, { queue: 2, close: 0 });
export class Queue extends PlainQueue {
    work(handler, options = {}) {
        const client = this.client;
        return new Worker(client, this, handler, options);
    }
}
limitArguments(Queue.prototype, { work: 2 });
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
    const urls = urlsOf(servers, Boolean(tlsCa || tlsCert));
    const discover = options.discover ?? urls.every((url) => new URL(url).pathname === "/");
    const guardsToken = Boolean(token || tokenFile) && !allowsInsecureToken();
    if (guardsToken)
        checkServers(urls, "FILA_CLIENT_TLS_CA");
    return { urls, files: { tlsCa, tlsCert, tlsKey, token, tokenFile }, discover, guardsToken };
}
