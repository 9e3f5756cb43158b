// Saves what a handler passes to saveCheckpoint().

import {contentIn, decode, encode, exact, toUtf8} from "./encoding.js";
import {FilaError} from "./errors.js";
import type {Leased} from "./keeper_messages.js";
import {isPlain, tagOf} from "./options.js";
import type {Verdicts} from "./verdicts.js";

const CHECKPOINT_BYTES = 4 << 10;
const STAND_INS: Record<string, string> = {Date: "its toISOString()", Set: "an array", Map: "an array of its entries"};

/** Another client may have saved something that is not JSON. That stays as it is. */
export function checkpointOf({checkpoint, checkpoint_text: text}: Pick<Leased, "checkpoint" | "checkpoint_text">): unknown {
  if (!text && !checkpoint) return undefined;
  const content = contentIn(text, checkpoint);
  try {
    return decode(content, "json");
  } catch {
    return content;
  }
}

/** For a value that JSON would bring back as another one: what it is, and what to save instead. */
function mistakeIn(value: unknown): [string, string] | undefined {
  if (value === null || typeof value === "string" || typeof value === "boolean" || Array.isArray(value) || isPlain(value)) return undefined;
  if (typeof value === "number") return Number.isFinite(value) ? undefined : [String(value), "null or a string"];
  // Only those beyond 2^53 are read as BigInts.
  if (typeof value === "bigint") return typeof exact(String(value)) === "bigint" ? undefined : [`the BigInt ${value}`, "a string"];
  if (value === undefined) return ["undefined", "null"];
  return [`a value of type ${Object(value).constructor?.name || tagOf(value)}`, STAND_INS[tagOf(value)] ?? "a plain object, array, string or number"];
}

/** An undefined property passes: it is left out, and so reads the same. A cycle is left to JSON.stringify. */
function checkPlain(value: unknown, path: string, seen: Set<unknown>): void {
  const [found, instead] = mistakeIn(value) ?? [];
  if (found) {
    throw new TypeError(`the checkpoint has ${found}${path && ` at ${path}`}, which would not come back as it is; ` +
      `save ${instead} instead, and convert it when you read it`);
  }
  if (!value || typeof value !== "object" || seen.has(value)) return;
  seen.add(value);
  if (Array.isArray(value)) for (const [at, item] of value.entries()) checkPlain(item, `${path}[${at}]`, seen);
  else for (const [key, item] of Object.entries(value)) if (item !== undefined) checkPlain(item, `${path}.${key}`, seen);
}

export function encodeCheckpoint(value: unknown): string {
  if (value !== undefined) checkPlain(value, "", new Set());
  const text = encode(value, "json") as string, bytes = toUtf8(text).length;
  if (bytes <= CHECKPOINT_BYTES) return text;
  throw new FilaError(`the checkpoint has ${bytes} bytes; the limit is ${CHECKPOINT_BYTES}`, "INVALID_ARGUMENT", {reason: "CHECKPOINT_TOO_LARGE"});
}

/** For one attempt. Its saves take turns, and each sends the newest checkpoint, so a handler need not await them. */
export class Checkpoints {
  /** Resolves when all saves so far have ended. */
  ended: Promise<void> = Promise.resolve();
  /** A save has failed because the lease was over. */
  wasRefused = false;
  private newest = "";
  private saved?: string;
  private sent = 0;

  /** `over` aborts with the attempt. */
  constructor(private readonly verdicts: Verdicts, private readonly leased: Leased, private readonly over: AbortSignal) {}

  save(text: string): Promise<void> {
    this.newest = text;
    const saving = this.ended.then(() => this.newest === this.saved ? undefined : this.send(this.newest));
    this.ended = saving.catch(() => undefined);
    return saving;
  }

  private async send(text: string): Promise<void> {
    const {task_id, lease_token, lease_duration} = this.leased;
    const leases = [{task_id, lease_token, checkpoint_text: text, checkpoint_number: ++this.sent}];
    this.saved = undefined;
    for (;;) {
      try {
        const [{status}] = await this.verdicts.send({verb: "extend", leases, options: {lease_duration}});
        if (status !== "ACK_STATUS_OK") throw new FilaError("the checkpoint was not saved, because the lease has ended", "FAILED_PRECONDITION", {reason: "LEASE_LOST"});
        this.saved = text;
        return;
      } catch (caught) {
        const error = caught as FilaError;
        this.wasRefused ||= error.reason === "LEASE_LOST" || this.over.aborted;
        if (!error.temporary || this.over.aborted) throw error;
      }
    }
  }
}
