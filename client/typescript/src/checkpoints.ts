// Saves what a handler passes to saveCheckpoint().

import type {Calls} from "./calls.js";
import {contentIn, decode, encode, toUtf8} from "./encoding.js";
import {FilaError} from "./errors.js";
import type {Leased} from "./keeper_messages.js";

const CHECKPOINT_BYTES = 4 << 10;
const CALL_TIMEOUT = 5000;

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

export function encodeCheckpoint(value: unknown): string {
  const text = encode(value, "json") as string, bytes = toUtf8(text).length;
  if (bytes <= CHECKPOINT_BYTES) return text;
  throw new FilaError(`the checkpoint has ${bytes} bytes; the limit is ${CHECKPOINT_BYTES}`, "INVALID_ARGUMENT", {reason: "CHECKPOINT_TOO_LARGE"});
}

/** For one attempt. Its saves take turns, and each sends the newest checkpoint, so a handler need not await them. */
export class Checkpoints {
  /** Resolves when all saves so far have ended. */
  ended: Promise<void> = Promise.resolve();
  private newest = "";
  private saved?: string;
  private sent = 0;

  /** `over` aborts with the attempt. */
  constructor(private readonly calls: Calls, private readonly queue: string, private readonly leased: Leased, private readonly over: AbortSignal) {}

  save(text: string): Promise<void> {
    this.newest = text;
    const saving = this.ended.then(() => this.newest === this.saved ? undefined : this.send(this.newest));
    this.ended = saving.catch(() => undefined);
    return saving;
  }

  private async send(text: string): Promise<void> {
    const {task_id, lease_token, lease_duration} = this.leased;
    const request = {leases: [{task_id, lease_token, checkpoint_text: text, checkpoint_number: ++this.sent}], lease_duration};
    this.saved = undefined;
    for (;;) {
      try {
        const {results: [{status}]} = await this.calls.call<{results: {status: string}[]}>(
          "POST", `queues/${this.queue}/tasks:extend`, request, {timeout: CALL_TIMEOUT});
        if (status !== "ACK_STATUS_OK") throw new FilaError("the checkpoint was not saved, because the lease has ended", "FAILED_PRECONDITION", {reason: "LEASE_LOST"});
        this.saved = text;
        return;
      } catch (caught) {
        const error = caught as FilaError;
        if (!error.temporary || this.over.aborted) throw error;
      }
    }
  }
}
