import { contentIn, decode, encode, exact, toUtf8 } from "./encoding.js";
import { FilaError } from "./errors.js";
import { isPlain, tagOf } from "./options.js";
const CHECKPOINT_BYTES = 4 << 10;
const STAND_INS = { Date: "its toISOString()", Set: "an array", Map: "an array of its entries" };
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
function mistakeIn(value) {
    if (value === null || typeof value === "string" || typeof value === "boolean" || Array.isArray(value) || isPlain(value))
        return undefined;
    if (typeof value === "number")
        return Number.isFinite(value) ? undefined : [String(value), "null or a string"];
    if (typeof value === "bigint")
        return typeof exact(String(value)) === "bigint" ? undefined : [`the BigInt ${value}`, "a string"];
    if (value === undefined)
        return ["undefined", "null"];
    return [`a value of type ${Object(value).constructor?.name || tagOf(value)}`, STAND_INS[tagOf(value)] ?? "a plain object, array, string or number"];
}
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
export function encodeCheckpoint(value) {
    if (value !== undefined)
        checkPlain(value, "", new Set());
    const text = encode(value, "json"), bytes = toUtf8(text).length;
    if (bytes <= CHECKPOINT_BYTES)
        return text;
    throw new FilaError(`the checkpoint has ${bytes} bytes; the limit is ${CHECKPOINT_BYTES}`, "INVALID_ARGUMENT", { reason: "CHECKPOINT_TOO_LARGE" });
}
export class Checkpoints {
    constructor(verdicts, leased, over) {
        this.verdicts = verdicts;
        this.leased = leased;
        this.over = over;
        this.ended = Promise.resolve();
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
                    throw new FilaError("the checkpoint was not saved, because the lease has ended", "FAILED_PRECONDITION", { reason: "LEASE_LOST" });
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
