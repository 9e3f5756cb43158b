import { contentIn, decode, encode, toUtf8 } from "./encoding.js";
import { FilaError } from "./errors.js";
const CHECKPOINT_BYTES = 4 << 10;
const CALL_TIMEOUT = 5000;
export function checkpointOf({ checkpoint, checkpoint_text: text }) {
    if (!text && !checkpoint)
        return undefined;
    const content = contentIn(text, checkpoint);
    try {
        return decode(content, "json");
    }
    catch {
        return content;
    }
}
export function encodeCheckpoint(value) {
    const text = encode(value, "json"), bytes = toUtf8(text).length;
    if (bytes <= CHECKPOINT_BYTES)
        return text;
    throw new FilaError(`the checkpoint has ${bytes} bytes; the limit is ${CHECKPOINT_BYTES}`, "INVALID_ARGUMENT", { reason: "CHECKPOINT_TOO_LARGE" });
}
export class Checkpoints {
    constructor(calls, queue, leased, over) {
        this.calls = calls;
        this.queue = queue;
        this.leased = leased;
        this.over = over;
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
                    throw new FilaError("the checkpoint was not saved, because the lease has ended", "FAILED_PRECONDITION", { reason: "LEASE_LOST" });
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
