"use strict";
// The errors of this package, and what an answer means for a call. The first comment of queue.proto has the rules.
Object.defineProperty(exports, "__esModule", { value: true });
exports.bodyOf = exports.errorOf = exports.hasReason = exports.unavailable = exports.invalid = exports.shareAmongCopies = exports.ResultLost = exports.NotDone = exports.SetFailed = exports.TaskFailed = exports.BatchError = exports.FilaError = void 0;
const CODES = ["OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED"];
const UNKNOWN_OUTCOME = ["DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "UNKNOWN", "INTERNAL"];
const HTTP_REFUSALS = {
    400: "INVALID_ARGUMENT", 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 413: "INVALID_ARGUMENT", 414: "INVALID_ARGUMENT", 431: "INVALID_ARGUMENT",
};
/** A call has failed. */
class FilaError extends Error {
    constructor(message, code, facts = {}) {
        super(message);
        this.code = code;
        this.name = "FilaError";
        /** Fila's reason, such as "QUEUE_FULL". Empty if the error does not come from a node. */
        this.reason = "";
        /** More about the reason. */
        this.metadata = {};
        /** The call may have taken effect. It is safe to repeat it with the same ids. */
        this.maybeDone = false;
        /** The same call can succeed later, without anybody changing anything. */
        this.temporary = false;
        /** Milliseconds after which another try can succeed, if the node said so. */
        this.retryAfter = 0;
        Object.assign(this, facts);
    }
}
exports.FilaError = FilaError;
/** Some tasks of a batch were not added. Both lists have one entry for each task. */
class BatchError extends FilaError {
    constructor(receipts, errors) {
        const failed = errors.filter((error) => error !== undefined);
        const first = failed[0] instanceof FilaError ? failed[0] : new FilaError("", "INVALID_ARGUMENT");
        super(`${failed.length} of ${errors.length} tasks were not added; the first error: ${failed[0].message}`, first.code, {
            reason: first.reason, temporary: first.temporary,
            maybeDone: failed.some((error) => error instanceof FilaError && error.maybeDone),
        });
        this.receipts = receipts;
        this.errors = errors;
        this.name = "BatchError";
    }
}
exports.BatchError = BatchError;
/** The task has ended without a result. */
class TaskFailed extends Error {
    /** @param replacedBy the id of the newer task with the same replaceKey, if that has cancelled this one */
    constructor(message, state, replacedBy = "") {
        super(message);
        this.state = state;
        this.replacedBy = replacedBy;
        this.name = "TaskFailed";
    }
}
exports.TaskFailed = TaskFailed;
/** The set requires success, and only failed members are left. It goes on if they are redriven. */
class SetFailed extends Error {
    constructor() {
        super(...arguments);
        this.name = "SetFailed";
    }
}
exports.SetFailed = SetFailed;
/** The task or set has not ended in time. It goes on. */
class NotDone extends Error {
    constructor() {
        super(...arguments);
        this.name = "NotDone";
    }
}
exports.NotDone = NotDone;
/** The task is done, but its result was too large, could not be encoded, or is not in the queue's format. */
class ResultLost extends Error {
    constructor() {
        super(...arguments);
        this.name = "ResultLost";
    }
}
exports.ResultLost = ResultLost;
shareAmongCopies({ FilaError, BatchError, TaskFailed, SetFailed, NotDone, ResultLost });
/** @internal Makes instanceof true for the errors of other copies of this package, as in a workspace. */
function shareAmongCopies(classes) {
    for (const [name, shared] of Object.entries(classes)) {
        const mark = Symbol.for(`fila.${name}`);
        Object.defineProperty(shared.prototype, mark, { value: true });
        Object.defineProperty(shared, Symbol.hasInstance, {
            value(error) {
                return this === shared ? mark in Object(error) : Function.prototype[Symbol.hasInstance].call(this, error);
            },
        });
    }
}
exports.shareAmongCopies = shareAmongCopies;
/** @internal */
function invalid(message) {
    return new FilaError(message, "INVALID_ARGUMENT");
}
exports.invalid = invalid;
/** @internal */
function unavailable(message, maybeDone = false) {
    return new FilaError(message, "UNAVAILABLE", { temporary: true, maybeDone });
}
exports.unavailable = unavailable;
/** @internal */
function hasReason(error, ...reasons) {
    return error instanceof FilaError && reasons.includes(error.reason);
}
exports.hasReason = hasReason;
/** @internal For a call, or for one task of a batch. */
function errorOf(status) {
    const code = CODES[status.code] ?? "UNKNOWN";
    const info = status.details?.find((detail) => detail.domain === "fila");
    const delay = status.details?.find((detail) => detail.retry_delay)?.retry_delay;
    const maybeDone = UNKNOWN_OUTCOME.includes(code) || (code === "UNAVAILABLE" && !info);
    return new FilaError(status.message, code, {
        reason: info?.reason ?? "", metadata: info?.metadata ?? {}, maybeDone, retryAfter: parseFloat(delay ?? "0") * 1000,
        temporary: maybeDone || code === "UNAVAILABLE" || (code === "RESOURCE_EXHAUSTED" && delay !== undefined),
    });
}
exports.errorOf = errorOf;
/**
 * @internal The JSON of a successful answer, which must have the list `list`. Throws the error of any other. That can
 * come from a proxy: if Fila has answered at this address before, the proxy has only lost its route for now.
 */
function bodyOf({ url, isFila }, { status, text }, list) {
    let body;
    try {
        body = JSON.parse(text);
    }
    catch {
        body = undefined;
    }
    if (status === 200 && body && typeof body === "object" && (!list || Array.isArray(Reflect.get(body, list))))
        return body;
    if (typeof body?.code === "number" && Array.isArray(body.details))
        throw errorOf(body);
    const message = `${url} answers with HTTP ${status}: ${text.replace(/<[^>]*>|\s+/g, " ").trim().slice(0, 200)}`;
    const refusal = HTTP_REFUSALS[status];
    if (refusal)
        throw new FilaError(message, refusal);
    if (isFila || status >= 500 || status === 408 || status === 429)
        throw unavailable(message, status >= 500 || (status >= 200 && status < 300));
    throw new FilaError(status === 200 ? `${url} is not a node of Fila` : message, "UNIMPLEMENTED");
}
exports.bodyOf = bodyOf;
