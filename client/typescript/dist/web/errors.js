const CODES = ["OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED"];
const UNKNOWN_OUTCOME = ["DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "UNKNOWN", "INTERNAL"];
const HTTP_REFUSALS = {
    400: "INVALID_ARGUMENT", 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 413: "INVALID_ARGUMENT", 414: "INVALID_ARGUMENT", 431: "INVALID_ARGUMENT",
};
export class FilaError extends Error {
    constructor(message, code, facts = {}) {
        super(message);
        this.code = code;
        this.name = "FilaError";
        this.reason = "";
        this.metadata = {};
        this.maybeDone = false;
        this.temporary = false;
        this.retryAfter = 0;
        Object.assign(this, facts);
    }
}
export class BatchError extends FilaError {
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
export class TaskFailed extends Error {
    constructor(message, state, replacedBy = "") {
        super(message);
        this.state = state;
        this.replacedBy = replacedBy;
        this.name = "TaskFailed";
    }
}
export class SetFailed extends Error {
    constructor() {
        super(...arguments);
        this.name = "SetFailed";
    }
}
export class NotDone extends Error {
    constructor() {
        super(...arguments);
        this.name = "NotDone";
    }
}
export class ResultLost extends Error {
    constructor() {
        super(...arguments);
        this.name = "ResultLost";
    }
}
shareAmongCopies({ FilaError, BatchError, TaskFailed, SetFailed, NotDone, ResultLost });
export function shareAmongCopies(classes) {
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
export function invalid(message) {
    return new FilaError(message, "INVALID_ARGUMENT");
}
export function unavailable(message, maybeDone = false) {
    return new FilaError(message, "UNAVAILABLE", { temporary: true, maybeDone });
}
export function hasReason(error, ...reasons) {
    return error instanceof FilaError && reasons.includes(error.reason);
}
export function errorOf(status) {
    const code = CODES[status.code] ?? "UNKNOWN";
    const info = status.details?.find((detail) => detail.domain === "fila");
    const delay = status.details?.find((detail) => detail.retry_delay)?.retry_delay;
    const maybeDone = UNKNOWN_OUTCOME.includes(code) || (code === "UNAVAILABLE" && !info);
    return new FilaError(status.message, code, {
        reason: info?.reason ?? "", metadata: info?.metadata ?? {}, maybeDone, retryAfter: parseFloat(delay ?? "0") * 1000,
        temporary: maybeDone || code === "UNAVAILABLE" || (code === "RESOURCE_EXHAUSTED" && delay !== undefined),
    });
}
export function bodyOf({ url, isFila }, { status, text }, list) {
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
