// The entry for Node: a client that also runs workers.

import type {Handler, ResumableHandler} from "./delivery.js";
import type {Connection} from "./keeper_messages.js";
import {NodeTransport} from "./node_transport.js";
import {CHECKED_LATER, FLAG, limitArguments} from "./options.js";
import {allowsInsecureToken, checkServers} from "./plain_text.js";
import {clientOptions, Producer, PRODUCER_OPTIONS, ProducerOptions} from "./producer.js";
import {Queue as PlainQueue, QueueOptions} from "./queue.js";
import {urlsOf} from "./transport.js";
import {Worker, WorkerOptions} from "./worker.js";

export * from "./common.js";
export type {Handler, ResumableHandler, ResumableTask, Task} from "./delivery.js";
export {Reject, Retry, Snooze} from "./delivery.js";
export type {Worker, WorkerOptions} from "./worker.js";
export {WorkerStuck} from "./worker.js";

const LOCAL_SERVERS = "127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082";  // those of ./run-local.sh
const CLIENT_OPTIONS = {
  ...PRODUCER_OPTIONS, tlsCa: CHECKED_LATER, tlsCert: CHECKED_LATER, tlsKey: CHECKED_LATER, tokenFile: CHECKED_LATER, discover: FLAG,
};

/** What is not given comes from FILA_HTTP_SERVERS and the variables FILA_CLIENT_…, as for the command `fila`. */
export interface ClientOptions extends ProducerOptions {
  /** A PEM file with the authorities to trust. Default for https: those of Node. */
  tlsCa?: string;
  /** A PEM file with this client's certificate, if the nodes require one. */
  tlsCert?: string;
  /** A PEM file with its key. */
  tlsKey?: string;
  /** A file with the token. Like the others, it can be replaced while the client runs. */
  tokenFile?: string;
  /** Whether it also uses the addresses that the nodes advertise. Default: yes, unless a server's URL has a path. */
  discover?: boolean;
}

/** Adds tasks, waits for their results, and runs workers. It connects at its first call. */
export class Client extends Producer {
  /** @internal */
  readonly connection: Connection;
  /** @internal Those that run. */
  readonly workers = new Set<Worker>();
  /** @internal */
  isClosed = false;

  constructor(...given: [options?: ClientOptions]) {
    const options = clientOptions<ClientOptions>(given, CLIENT_OPTIONS);
    if (options.token !== undefined && options.tokenFile) throw new TypeError("token can't be used together with tokenFile");
    const connection = connectionOf(options);
    const {urls, files, discover, guardsToken} = connection;
    super(urls, new NodeTransport(files), {discover, guardsToken, lasting: true}, options);
    this.connection = connection;
  }

  override queue<Data = unknown, Result = unknown>(name: string, options?: QueueOptions): Queue<Data, Result> {
    return new Queue(this, name, options);
  }

  /** Stops its workers first. */
  override async close(): Promise<void> {
    this.isClosed = true;
    await Promise.allSettled([...this.workers].map((worker) => worker.stop()));
    return super.close();
  }
}
limitArguments(Client.prototype, {queue: 2, close: 0});

export class Queue<Data = unknown, Result = unknown> extends PlainQueue<Data, Result> {
  /** Starts a worker, which runs until it is stopped. The handler's return value is the task's result. */
  work(handler: ResumableHandler<Data, Result>, options?: WorkerOptions): Worker;
  /** Spies and fakes take their types from this last form, so tests can call the handler with a plain Task. */
  work(handler: ResumableHandler<Data, Result> & Handler<Data, Result>, options?: WorkerOptions): Worker;
  work(handler: ResumableHandler<Data, Result>, options: WorkerOptions = {}): Worker {
    const client = this.client as Client;
    return new Worker(client, this, handler as ResumableHandler<unknown, unknown>, options);
  }
}
limitArguments(Queue.prototype, {work: 2});

/** A machine with FILA_SERVERS has its cluster elsewhere, and a local node would confirm tasks that no worker ever sees. */
function defaultServers(): string {
  const {FILA_HTTP_SERVERS: forHttp, FILA_SERVERS: forGrpc} = process.env;
  if (forHttp || !forGrpc) return forHttp || LOCAL_SERVERS;
  throw new TypeError("FILA_SERVERS is set, but it has the nodes' addresses for gRPC, and this client uses HTTP; " +
    "set FILA_HTTP_SERVERS to their HTTP addresses, such as 10.0.0.1:8080, or pass the option servers");
}

function connectionOf(options: ClientOptions): Connection {
  const env = process.env;
  const {
    tlsCa = env.FILA_CLIENT_TLS_CA, tlsCert = env.FILA_CLIENT_TLS_CERT, tlsKey = env.FILA_CLIENT_TLS_KEY, token,
    tokenFile = token === undefined ? env.FILA_CLIENT_TOKEN_FILE : undefined, servers = defaultServers(),
  } = options;
  const urls = urlsOf(servers, Boolean(tlsCa || tlsCert));
  const discover = options.discover ?? urls.every((url) => new URL(url).pathname === "/");
  const guardsToken = Boolean(token || tokenFile) && !allowsInsecureToken();
  if (guardsToken) checkServers(urls, "FILA_CLIENT_TLS_CA");
  return {urls, files: {tlsCa, tlsCert, tlsKey, token, tokenFile}, discover, guardsToken};
}
