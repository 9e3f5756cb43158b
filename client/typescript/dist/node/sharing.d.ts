import type { Calls } from "./calls.js";
import type { FilaError, Status } from "./errors.js";
import type { Message } from "./tasks.js";
export declare const BATCH_TASKS = 1000;
export declare const SHARE_CHARACTERS: number;
/** An EnqueueResult of the API. */
export interface Result {
    receipt?: {
        task_id: string;
        duplicate: boolean;
        first_state?: string;
        warning?: {
            reason: string;
        };
    };
    error?: Status;
}
/** One queue's batch. */
export interface Share {
    readonly queue: string;
    readonly count: number;
    readonly characters: number;
    readonly timeout: number;
    /** Called before the try, and returns the tasks that are still wanted. */
    onTry(): Message[];
    onDoubt(): void;
    onFailure(error: FilaError): void;
    /** Gets one result for each task of the try. */
    onSharedResults(results: Result[]): void;
    /** Sends the tasks that are still open in a request of their own, if there are any. Never rejects. */
    sendRest(): Promise<void> | undefined;
}
export declare class Sharing {
    private readonly calls;
    private readonly waiting;
    private requests;
    private isScheduled;
    constructor(calls: Calls);
    /** Ends with the share's sendRest. */
    send(share: Share): Promise<void>;
    private schedule;
    private sendNext;
    private tryTogether;
}
/** For the next try of a batch. */
export declare function requestFor(tasks: Message[]): object;
