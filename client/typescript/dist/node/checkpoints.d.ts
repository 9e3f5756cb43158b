import type { Leased } from "./keeper_messages.js";
import type { Verdicts } from "./verdicts.js";
/** Another client may have saved something that is not JSON. That stays as it is. */
export declare function checkpointOf({ checkpoint, checkpoint_text: text }: Pick<Leased, "checkpoint" | "checkpoint_text">): unknown;
export declare function encodeCheckpoint(value: unknown): string;
/** For one attempt. Its saves take turns, and each sends the newest checkpoint, so a handler need not await them. */
export declare class Checkpoints {
    private readonly verdicts;
    private readonly leased;
    private readonly over;
    /** Resolves when all saves so far have ended. */
    ended: Promise<void>;
    /** A save has failed because the lease was over. */
    wasRefused: boolean;
    private newest;
    private saved?;
    private sent;
    /** `over` aborts with the attempt. */
    constructor(verdicts: Verdicts, leased: Leased, over: AbortSignal);
    save(text: string): Promise<void>;
    private send;
}
