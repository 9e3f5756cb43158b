// The errors of this package, and what an answer means for a call. The first comment of queue.proto has the rules.

const CODES = ["OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
  "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
  "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED"] as const;
const UNKNOWN_OUTCOME: readonly Code[] = ["DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "UNKNOWN", "INTERNAL"];
const HTTP_REFUSALS: Record<number, Code> = {
  400: "INVALID_ARGUMENT", 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 413: "INVALID_ARGUMENT", 414: "INVALID_ARGUMENT", 431: "INVALID_ARGUMENT",
};

export type Code = typeof CODES[number];

/** A call has failed. */
export class FilaError extends Error {
  override name = "FilaError";
  /** Fila's reason, such as "QUEUE_FULL". Empty if the error does not come from a node. */
  reason = "";
  /** More about the reason. */
  metadata: Record<string, string> = {};
  /** The call may have taken effect. It is safe to repeat it with the same ids. */
  maybeDone = false;
  /** The same call can succeed later, without anybody changing anything. */
  temporary = false;
  /** Milliseconds after which another try can succeed, if the node said so. */
  retryAfter = 0;

  constructor(message: string, readonly code: Code, facts: Partial<FilaError> = {}) {
    super(message);
    Object.assign(this, facts);
  }
}

/** Some tasks of a batch were not added. Both lists have one entry for each task. */
export class BatchError<Receipt = unknown> extends FilaError {
  override name = "BatchError";

  constructor(readonly receipts: (Receipt | undefined)[], readonly errors: (Error | undefined)[]) {
    const failed = errors.filter((error): error is Error => error !== undefined);
    const first = failed[0] instanceof FilaError ? failed[0] : new FilaError("", "INVALID_ARGUMENT");
    super(`${failed.length} of ${errors.length} tasks were not added; the first error: ${failed[0].message}`, first.code, {
      reason: first.reason, temporary: first.temporary,
      maybeDone: failed.some((error) => error instanceof FilaError && error.maybeDone),
    });
  }
}

/** The task has ended without a result. */
export class TaskFailed extends Error {
  override name = "TaskFailed";

  /** @param replacedBy the id of the newer task with the same replaceKey, if that has cancelled this one */
  constructor(message: string, readonly state: "dead" | "cancelled", readonly replacedBy = "") {
    super(message);
  }
}

/** The set requires success, and only failed members are left. It goes on if they are redriven. */
export class SetFailed extends Error {
  override name = "SetFailed";
}

/** The task or set has not ended in time. It goes on. */
export class NotDone extends Error {
  override name = "NotDone";
}

/** The task is done, but its result was too large, could not be encoded, or is not in the queue's format. */
export class ResultLost extends Error {
  override name = "ResultLost";
}

shareAmongCopies({FilaError, BatchError, TaskFailed, SetFailed, NotDone, ResultLost});

/** @internal Makes instanceof true for the errors of other copies of this package, as in a workspace. */
export function shareAmongCopies(classes: Record<string, {prototype: object}>): void {
  for (const [name, shared] of Object.entries(classes)) {
    const mark = Symbol.for(`fila.${name}`);
    Object.defineProperty(shared.prototype, mark, {value: true});
    Object.defineProperty(shared, Symbol.hasInstance, {
      value(this: unknown, error: unknown) {  // a program's subclasses inherit it
        return this === shared ? mark in Object(error) : Function.prototype[Symbol.hasInstance].call(this, error);
      },
    });
  }
}

/** @internal */
export function invalid(message: string): FilaError {
  return new FilaError(message, "INVALID_ARGUMENT");
}

/** @internal */
export function unavailable(message: string, maybeDone = false): FilaError {
  return new FilaError(message, "UNAVAILABLE", {temporary: true, maybeDone});
}

/** @internal */
export function hasReason(error: unknown, ...reasons: string[]): error is FilaError {
  return error instanceof FilaError && reasons.includes(error.reason);
}

/** @internal A google.rpc.Status. */
export interface Status {
  code: number;
  message: string;
  details?: {domain?: string; reason?: string; metadata?: Record<string, string>; retry_delay?: string}[];
}

/** @internal For a call, or for one task of a batch. */
export function errorOf(status: Status): FilaError {
  const code = CODES[status.code] ?? "UNKNOWN";
  const info = status.details?.find((detail) => detail.domain === "fila");
  const delay = status.details?.find((detail) => detail.retry_delay)?.retry_delay;
  const maybeDone = UNKNOWN_OUTCOME.includes(code) || (code === "UNAVAILABLE" && !info);
  return new FilaError(status.message, code, {
    reason: info?.reason ?? "", metadata: info?.metadata ?? {}, maybeDone, retryAfter: parseFloat(delay ?? "0") * 1000,
    temporary: maybeDone || code === "UNAVAILABLE" || (code === "RESOURCE_EXHAUSTED" && delay !== undefined),
  });
}

/**
 * @internal The JSON of a successful answer, which must have the list `list`. Throws the error of any other. That can
 * come from a proxy: if Fila has answered at this address before, the proxy has only lost its route for now.
 */
export function bodyOf({url, isFila}: {url: string; isFila: boolean}, {status, text}: {status: number; text: string}, list?: string): unknown {
  let body: Partial<Status> | undefined;
  try {
    body = JSON.parse(text);
  } catch {
    body = undefined;
  }
  if (status === 200 && body && typeof body === "object" && (!list || Array.isArray(Reflect.get(body, list)))) return body;
  if (typeof body?.code === "number" && Array.isArray(body.details)) throw errorOf(body as Status);
  const message = `${url} answers with HTTP ${status}: ${text.replace(/<[^>]*>|\s+/g, " ").trim().slice(0, 200)}`;
  const refusal = HTTP_REFUSALS[status];
  if (refusal) throw new FilaError(message, refusal);
  if (isFila || status >= 500 || status === 408 || status === 429) throw unavailable(message, status >= 500 || (status >= 200 && status < 300));
  throw new FilaError(status === 200 ? `${url} is not a node of Fila` : message, "UNIMPLEMENTED");
}
