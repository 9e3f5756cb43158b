"use strict";
// Saves what a handler passes to saveCheckpoint().
Object.defineProperty(exports, "__esModule", { value: true });
exports.Checkpoints = exports.encodeCheckpoint = exports.checkpointOf = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const CHECKPOINT_BYTES = 4 << 10;
const CALL_TIMEOUT = 5000;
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
function encodeCheckpoint(value) {
    const text = (0, encoding_js_1.encode)(value, "json"), bytes = (0, encoding_js_1.toUtf8)(text).length;
    if (bytes <= CHECKPOINT_BYTES)
        return text;
    throw new errors_js_1.FilaError(`the checkpoint has ${bytes} bytes; the limit is ${CHECKPOINT_BYTES}`, "INVALID_ARGUMENT", { reason: "CHECKPOINT_TOO_LARGE" });
}
exports.encodeCheckpoint = encodeCheckpoint;
/** For one attempt. Its saves take turns, and each sends the newest checkpoint, so a handler need not await them. */
class Checkpoints {
    /** `over` aborts with the attempt. */
    constructor(calls, queue, leased, over) {
        this.calls = calls;
        this.queue = queue;
        this.leased = leased;
        this.over = over;
        /** Resolves when all saves so far have ended. */
        this.ended = Promise.resolve();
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
        const request = { leases: [{ task_id, lease_token, checkpoint_text: text, checkpoint_number: ++this.sent }], lease_duration };
        this.saved = undefined;
        for (;;) {
            try {
                const { results: [{ status }] } = await this.calls.call("POST", `queues/${this.queue}/tasks:extend`, request, { timeout: CALL_TIMEOUT });
                if (status !== "ACK_STATUS_OK")
                    throw new errors_js_1.FilaError("the checkpoint was not saved, because the lease has ended", "FAILED_PRECONDITION", { reason: "LEASE_LOST" });
                this.saved = text;
                return;
            }
            catch (caught) {
                const error = caught;
                if (!error.temporary || this.over.aborted)
                    throw error;
            }
        }
    }
}
exports.Checkpoints = Checkpoints;
