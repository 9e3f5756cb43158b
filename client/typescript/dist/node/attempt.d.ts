import type { Logger } from "./calls.js";
import { ResumableTask, Task } from "./delivery.js";
import { Content, Format } from "./encoding.js";
import { Leased, Nack, Outcome, Report } from "./keeper_messages.js";
import { NewTask } from "./tasks.js";
import type { Verdicts } from "./verdicts.js";
import type { Warn } from "./warnings.js";
export interface Surroundings {
    queue: string;
    format: Format;
    /** For checkpoints. A handler waits for those, so they take no detour through the keeper's thread. */
    verdicts: Verdicts;
    logger: Logger;
    warnOnce: Warn;
    backoff?(attempt: number, error: unknown): number;
    report(token: string, progress: Report): void;
}
export declare class Attempt implements ResumableTask {
    #private;
    readonly queue: string;
    readonly id: string;
    readonly payload: Content;
    readonly headers: Record<string, string>;
    readonly attempt: number;
    readonly lastAttempt: boolean;
    readonly snoozes: number;
    readonly priority: number;
    readonly group: string;
    readonly set: string;
    readonly traceparent: string;
    readonly tracestate: string;
    data: unknown;
    checkpoint: unknown;
    constructor(leased: Leased, around: Surroundings);
    get leaseToken(): bigint;
    get enqueuedAt(): Date;
    get finishedSet(): Task["finishedSet"];
    get signal(): AbortSignal;
    /** Whether the handler can have noticed the end of its attempt. Then it may have returned with its work unfinished. */
    get mayKnowItsEnd(): boolean;
    get stopping(): boolean;
    get stoppingSignal(): AbortSignal;
    /** Checkpoints that the handler has not awaited. A nack would end their lease. */
    get saving(): Promise<void> | undefined;
    readonly saveCheckpoint: (value: unknown) => Promise<void>;
    readonly progress: (done: number | bigint, total?: number | bigint, note?: string) => void;
    readonly addNext: (...tasks: NewTask[]) => void;
    /** Call this before the handler. */
    readPayload(): void;
    /** Only the first call counts, so the program can change the value afterwards. */
    takeResult(value: unknown): Record<string, string>;
    /** Call this after the handler. */
    takeNext(): NewTask[];
    announceStop(): void;
    abort(reason: Error): void;
    /** The work is done, so it never asks for another attempt. */
    succeeded(value: unknown): Outcome;
    failed(thrown: unknown): Outcome;
    returned(nack: Nack): Outcome;
    /** A wrong report must not fail the work. */
    private warnOfProgress;
    private resultOf;
    /** The queue's backoff applies if the program names no delay, or a wrong one, such as NaN from a missing header. */
    private delayOf;
}
