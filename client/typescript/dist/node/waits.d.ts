import type { Calls } from "./calls.js";
export interface WaitOptions {
    /** Milliseconds until it throws NotDone. Default: no limit. */
    timeout?: number;
    /** Ends the wait, which then throws the signal's reason. */
    signal?: AbortSignal;
}
/** `wait` gets the time at which it should give up by itself. */
export declare function waitFor<Value>(calls: Calls, what: string, options: WaitOptions | undefined, wait: (until: number, signal?: AbortSignal) => Promise<Value>): Promise<Value>;
