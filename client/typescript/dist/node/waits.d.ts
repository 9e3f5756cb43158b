import type { CallOptions, Calls } from "./calls.js";
export interface WaitOptions {
    /** Milliseconds until it throws NotDone. Default: no limit. */
    timeout?: number;
    /** Ends the wait, which then throws the signal's reason. */
    signal?: AbortSignal;
}
export interface Question<Answer> {
    kind: "task" | "set";
    /** Such as "task 17". */
    about: string;
    /** Makes one call, which lets the node wait for this duration. */
    ask(wait: string, options: CallOptions): Promise<Answer>;
    hasEnded(answer: Answer): boolean;
}
/** Returns the last answer. If that shows no end, the time is over. */
export declare function waitFor<Answer>(calls: Calls, options: WaitOptions | undefined, question: Question<Answer>): Promise<Answer>;
