"use strict";
// Saves what a handler passes to saveCheckpoint().
Object.defineProperty(exports, "__esModule", { value: true });
exports.Checkpoints = exports.encodeCheckpoint = exports.checkpointOf = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const CHECKPOINT_BYTES = 4 << 10;
const STAND_INS = { Date: "its toISOString()", Set: "an array", Map: "an array of its entries" };
/** Another client may have saved something that is not JSON. That stays as it is. */
function checkpointOf({ checkpoint, checkpoint_text: text }) {
    if (!text && !checkpoint)
        return undefined;
    const content = (0, encoding_js_1.contentIn)(text, checkpoint);
    try {
        return (0, encoding_js_1.decode)(content, "json");
    }
    catch {
        return content;
    }
}
exports.checkpointOf = checkpointOf;
/** For a value that JSON would bring back as another one: what it is, and what to save instead. */
function mistakeIn(value) {
    if (value === null || typeof value === "string" || typeof value === "boolean" || Array.isArray(value) || (0, options_js_1.isPlain)(value))
        return undefined;
    if (typeof value === "number")
        return Number.isFinite(value) ? undefined : [String(value), "null or a string"];
    // Only those beyond 2^53 are read as BigInts.
    if (typeof value === "bigint")
        return typeof (0, encoding_js_1.exact)(String(value)) === "bigint" ? undefined : [`the BigInt ${value}`, "a string"];
    if (value === undefined)
        return ["undefined", "null"];
    return [`a value of type ${Object(value).constructor?.name || (0, options_js_1.tagOf)(value)}`, STAND_INS[(0, options_js_1.tagOf)(value)] ?? "a plain object, array, string or number"];
}
/** An undefined property passes: it is left out, and so reads the same. A cycle is left to JSON.stringify. */
function checkPlain(value, path, seen) {
    const [found, instead] = mistakeIn(value) ?? [];
    if (found) {
        throw new TypeError(`the checkpoint has ${found}${path && ` at ${path}`}, which would not come back as it is; ` +
            `save ${instead} instead, and convert it when you read it`);
    }
    if (!value || typeof value !== "object" || seen.has(value))
        return;
    seen.add(value);
    if (Array.isArray(value))
        for (const [at, item] of value.entries())
            checkPlain(item, `${path}[${at}]`, seen);
    else
        for (const [key, item] of Object.entries(value))
            if (item !== undefined)
                checkPlain(item, `${path}.${key}`, seen);
}
function encodeCheckpoint(value) {
    if (value !== undefined)
        checkPlain(value, "", new Set());
    const text = (0, encoding_js_1.encode)(value, "json"), bytes = (0, encoding_js_1.toUtf8)(text).length;
    if (bytes <= CHECKPOINT_BYTES)
        return text;
    throw new errors_js_1.FilaError(`the checkpoint has ${bytes} bytes; the limit is ${CHECKPOINT_BYTES}`, "INVALID_ARGUMENT", { reason: "CHECKPOINT_TOO_LARGE" });
}
exports.encodeCheckpoint = encodeCheckpoint;
/** For one attempt. Its saves take turns, and each sends the newest checkpoint, so a handler need not await them. */
class Checkpoints {
    /** `over` aborts with the attempt. */
    constructor(verdicts, leased, over) {
        this.verdicts = verdicts;
        this.leased = leased;
        this.over = over;
        /** Resolves when all saves so far have ended. */
        this.ended = Promise.resolve();
        /** A save has failed because the lease was over. */
        this.wasRefused = false;
        this.newest = "";
        this.sent = 0;
    }
    save(text) {
        this.newest = text;
        const saving = this.ended.then(() => this.newest === this.saved ? undefined : this.send(this.newest));
        this.ended = saving.catch(() => undefined);
        return saving;
    }
    async send(text) {
        const { task_id, lease_token, lease_duration } = this.leased;
        const leases = [{ task_id, lease_token, checkpoint_text: text, checkpoint_number: ++this.sent }];
        this.saved = undefined;
        for (;;) {
            try {
                const [{ status }] = await this.verdicts.send({ verb: "extend", leases, options: { lease_duration } });
                if (status !== "ACK_STATUS_OK")
                    throw new errors_js_1.FilaError("the checkpoint was not saved, because the lease has ended", "FAILED_PRECONDITION", { reason: "LEASE_LOST" });
                this.saved = text;
                return;
            }
            catch (caught) {
                const error = caught;
                this.wasRefused ||= error.reason === "LEASE_LOST" || this.over.aborted;
                if (!error.temporary || this.over.aborted)
                    throw error;
            }
        }
    }
}
exports.Checkpoints = Checkpoints;
