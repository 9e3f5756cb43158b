import type { WaitOptions } from "./queue.js";
/** `wait` gets the time at which it should give up by itself. */
export declare function waitFor<Value>(what: string, options: WaitOptions | undefined, wait: (until: number, signal?: AbortSignal) => Promise<Value>): Promise<Value>;
