// Repeats a call until its outcome is known. That is safe, because each repeat has the same ids.

import {Cluster, Node} from "./cluster.js";
import {durationOf, millisecondsIn} from "./encoding.js";
import {bodyOf, FilaError, invalid, unavailable} from "./errors.js";
import {deadline, jitter, now, sleep} from "./timers.js";
import {Transport} from "./transport.js";
import {Turns} from "./turns.js";
import {Answer, reportWarnings, Warn} from "./warnings.js";

const TRY_TIMEOUT = 5000;  // doubles after each
const PAUSE_FIRST = 10, PAUSE_MOST = 500, RETRY_AFTER_MOST = 1000;
const LAST_TRY = 250;
const WAIT_MOST = 60_000;  // a node refuses a longer wait
const SLOWEST_BYTES_PER_MILLISECOND = 8;
const BODY_MOST = 12 << 20;  // of the HTTP port, which would close the connection instead of answering
const WAIT_IN_QUERY = /([?&]wait=)([\d.]+s)/;
const WARN_AFTER = 1000, WARNINGS_APART = 10_000;

/** Such as `console`, or a logger of pino or winston. */
export interface Logger {
  warn(message: string): void;
  error(message: string): void;
}

export interface CallOptions {
  /** Replaces the client's. */
  timeout?: number;
  /** Ends the call, which then throws the signal's reason. */
  signal?: AbortSignal;
  /** It is part of a wait, which has its own timeout. So the client's counts only from its turn. */
  isPoll?: boolean;
  /** Called after a try that may have taken effect. */
  onDoubt?: () => void;
  /** Each try waits for this, once there is a node to call. */
  hold?: () => Promise<void>;
  /** Called before each try, and returns its request. */
  onTry?: () => object;
  /** Called after each try that has failed. */
  onFailure?: (error: FilaError) => void;
  /** Whether this failure ends the call, although it is temporary. */
  endsWith?: (error: FilaError) => boolean;
  /** The parts of the request to which the library has given a request_id. */
  identified?: readonly {request_id?: unknown}[];
}

export class Calls {
  /** When a node last answered a poll. */
  polledAt = -Infinity;
  /** The calls of waitFor that a node may hold. */
  readonly waits = {task: 0, set: 0};
  private warnedAt = -Infinity;
  private readonly warnedOf = new Set<string>();
  // Apart, so that polling holds up no other call. Long waits would hold their turns, so they take none; their callers limit them.
  private readonly turns = {poll: new Turns(16), look: new Turns(16), change: new Turns(32), wait: new Turns(Infinity)};
  private readonly changes = new Set<Promise<unknown>>();

  /** Nobody waits for the calls of a keeper. So those are `patient`: a try can outlast the timeout, as on a slow link. */
  constructor(readonly cluster: Cluster, private readonly transport: Transport, readonly timeout: number, readonly logger: Logger,
              private readonly habits: {patient?: boolean; warnOnce?: Warn} = {}) {}

  /** For the warnings of nodes, and a handler's harmless mistakes. A keeper passes them on to its client. */
  readonly warnOnce: Warn = (reason, text) => {
    if (this.warnedOf.has(reason)) return;
    this.warnedOf.add(reason);
    this.logger.warn(text);
  };

  /** `path` follows /v1/. Throws a FilaError. */
  call<Response>(method: string, path: string, request?: object, options: CallOptions = {}): Promise<Response> {
    const kind = options.isPoll ? "poll" : method === "GET" || isWait(path) ? "look" : "change";
    const answer = this.repeat<Response>(this.turns[waitOf(path, request) ? "wait" : kind], method, path, request, options);
    return kind === "change" ? this.track(answer) : answer;
  }

  /** Lets flush() wait for a change that takes more than one call. */
  track<Value>(change: Promise<Value>): Promise<Value> {
    const forget = () => this.changes.delete(change);
    this.changes.add(change);
    change.then(forget, forget);
    return change;
  }

  /** Until each change that has begun so far has its outcome. */
  async flush(): Promise<void> {
    await Promise.allSettled(this.changes);
  }

  private async repeat<Response>(turns: Turns, method: string, path: string, request: object | undefined, options: CallOptions): Promise<Response> {
    const {signal, timeout = this.timeout} = options, wait = waitOf(path, request);
    let began = now(), body = this.bodyFor(request), patience = TRY_TIMEOUT, maybeDone = false;
    const until = () => began + wait + timeout, unwatch = this.cluster.watch();
    const onDoubt = () => {
      maybeDone = !options.isPoll && !isWait(path);  // a wait changes nothing
      options.onDoubt?.();
    };
    try {
      for (const nextPause = pauses(); ;) {
        let slowAt = Infinity;
        try {
          return await this.inTurn(turns, until(), options, async (queuedFor) => {
            if (options.isPoll && this.cluster.isReachable) began += queuedFor;
            const node = await this.cluster.choose(until(), signal);
            if (options.hold) await options.hold();
            signal?.throwIfAborted();
            if (options.onTry) body = this.bodyFor(options.onTry());
            const transfer = (body?.length ?? 0) / SLOWEST_BYTES_PER_MILLISECOND;
            const overtime = this.habits.patient ? transfer + PAUSE_MOST : 0;
            slowAt = now() + patience + wait + transfer;
            const limit = Math.min(slowAt + 3 * node.roundTrip, until() + overtime) - now();
            const answer = await this.attempt(node, method, `/v1/${path}`, body, limit, onDoubt, signal);
            if (options.isPoll) this.polledAt = now();
            reportWarnings(request, answer as Answer, this.habits.warnOnce ?? this.warnOnce);
            return answer as Response;
          });
        } catch (error) {
          signal?.throwIfAborted();
          if (!(error instanceof FilaError)) throw error;
          options.onFailure?.(error);
          if (dropRequestIds(error, options)) {
            body = this.bodyFor(request);
            continue;
          }
          if (now() >= slowAt) patience *= 2;
          const delay = pauseAfter(error, nextPause()), isLast = now() + delay > began + wait + timeForRepeats(timeout);
          if (!error.temporary || options.endsWith?.(error) || isLast) throw final(error, maybeDone, now() - began);
          if (now() > began + wait + WARN_AFTER) this.warn(error);
          await sleep(delay, signal);
          if (!wait) continue;
          // Only the rest. Even a node with too many waits answers a call that has none left.
          const rest = durationOf("wait", Math.max(0, began + wait - now()));
          if (WAIT_IN_QUERY.test(path)) path = path.replace(WAIT_IN_QUERY, (_, name) => name + rest);
          else body = JSON.stringify({...request, wait: rest});
        }
      }
    } finally {
      unwatch();
    }
  }

  /** Waits until there is a node to call, and then for a turn. `run` gets the length of the second wait. */
  private async inTurn<Value>(turns: Turns, until: number, {signal, isPoll}: CallOptions, run: (queuedFor: number) => Promise<Value>): Promise<Value> {
    signal?.throwIfAborted();
    await this.cluster.choose(until, signal);
    const queuedAt = now();
    await turns.begin(isPoll ? Infinity : until - queuedAt, signal);
    try {
      return await run(now() - queuedAt);
    } finally {
      turns.end();
    }
  }

  private bodyFor(request?: object): string | undefined {
    const body = request && JSON.stringify(request);
    if (body && body.length > BODY_MOST) throw invalid(`the request is too large: it has over ${BODY_MOST >> 20} MiB`);
    return body;
  }

  private async attempt(node: Node, method: string, path: string, body: string | undefined, limit: number,
                        onDoubt: () => void, signal?: AbortSignal): Promise<unknown> {
    const exchange = this.transport.send({url: node.url, method, path, body, cluster: this.cluster.id, lane: "call"});
    const why = () => node.status?.leader_id === 0 ? "has no leader" : "does not answer in time";
    const abort = () => exchange.abort(unavailable(`${node.url} ${why()}`, true));
    const cancel = deadline(limit, abort);
    let isAnswered = false;
    node.calls.set(exchange, now());
    signal?.addEventListener("abort", abort);
    try {
      const answer = await exchange.answer;
      isAnswered = true;
      this.cluster.answered(node, answer.leader);
      return bodyOf(node, answer, listIn(path));
    } catch (caught) {
      const error = caught as FilaError;
      if (error.maybeDone) onDoubt();
      if (error.code === "UNAUTHENTICATED" || error.code === "PERMISSION_DENIED") error.temporary = !!exchange.mayPassNow?.();
      const isAtFault = error.reason === "WRONG_CLUSTER" || (error.code === "UNAVAILABLE" && !(isAnswered && error.reason));
      if (isAtFault && !signal?.aborted) this.cluster.failed(node, error);
      throw error;
    } finally {
      if (exchange.repeated) onDoubt();
      cancel();
      node.calls.delete(exchange);
      signal?.removeEventListener("abort", abort);
    }
  }

  private warn(error: FilaError): void {
    if (now() < this.warnedAt + WARNINGS_APART) return;
    this.warnedAt = now();
    this.logger.warn(`fila: calls have to wait: ${error.message}`);
  }
}

/** Returns the function that gives the next pause between tries. */
export function pauses(): () => number {
  let count = 0;
  return () => Math.min(PAUSE_FIRST * 1.5 ** count++, PAUSE_MOST);
}

export const pauseAfter = (error: FilaError, pause: number): number => Math.max(jitter(pause), Math.min(error.retryAfter, RETRY_AFTER_MOST));

/** During an upgrade, a node of 0.6.0 refuses the field over HTTP, though it ignores it over gRPC. Returns whether to try again. */
function dropRequestIds(error: FilaError, {identified = []}: CallOptions): boolean {
  if (!error.message.includes('"request_id" is no field') || !identified.some((part) => part.request_id)) return false;
  for (const part of identified) part.request_id = undefined;
  return true;
}

/** How long the node may take on purpose. It accepts a duration in both of these forms. */
function waitOf(path: string, request?: {wait?: string | {seconds?: number; nanos?: number}}): number {
  const asked = WAIT_IN_QUERY.exec(path)?.[2] ?? request?.wait;
  const wait = typeof asked === "string" ? millisecondsIn(asked) : (asked?.seconds ?? 0) * 1000 + (asked?.nanos ?? 0) / 1e6;
  return wait > 0 && wait <= WAIT_MOST ? wait : 0;
}

/** By its path, because that is all that Client.call gets from the user. */
const isWait = (path: string) => path.includes(":wait") || (path.startsWith("sets/") && WAIT_IN_QUERY.test(path));

/** The list that a node's answer has, unlike the JSON of some other service behind the same proxy. */
const listIn = (path: string) => /tasks:dequeue/.test(path) ? "tasks" : /tasks:(batch|ack|nack|extend|settle)$/.test(path) ? "results" : undefined;

/** A later try would be cut off, which turns a clear refusal into an unknown outcome. */
export const timeForRepeats = (timeout: number): number => timeout - Math.min(timeout / 5, LAST_TRY);

/** The error for the caller, who needs to know about all tries. */
export function final(error: FilaError, maybeDone: boolean, milliseconds: number): FilaError {
  const provesNothingDone = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "UNIMPLEMENTED"].includes(error.code);
  const doubt = maybeDone ? "the call may have taken effect; its last try failed: " : "";
  const message = error.temporary ? `gave up after ${(milliseconds / 1000).toFixed(1)} s: ${doubt}${error.message}` : error.message;
  return new FilaError(message, error.code, {...error, message, maybeDone: maybeDone && !provesNothingDone});
}

/** The items of all pages of a list. */
export async function listAll<Item>(calls: Calls, path: string, field: string): Promise<Item[]> {
  const items: Item[] = [];
  let token = "";
  do {
    const query = `page_size=1000&payloads=text&page_token=${encodeURIComponent(token)}`;
    const page = await calls.call<Record<string, Item[]> & {next_page_token: string}>("GET", `${path}?${query}`);
    items.push(...page[field]);
    token = page.next_page_token;
  } while (token);
  return items;
}

/** "Not found" is no error after a try whose answer was lost, because that one has deleted it. */
export async function remove(calls: Calls, path: string): Promise<void> {
  try {
    await calls.call("DELETE", path);
  } catch (error) {
    if (!(error instanceof FilaError && error.code === "NOT_FOUND" && error.maybeDone)) throw error;
  }
}
