import { Calls } from "./calls.js";
import type { FollowUp } from "./keeper_messages.js";
export declare const CALL_LEASES = 1000;
export declare const CALLS_MOST: number;
/** A request of the call with that name. `options` are its fields beside the leases. */
export declare type Verdict = {
    verb: "ack" | "nack" | "extend";
    leases: object[];
    options?: object;
} | {
    verb: "complete";
    leases: [object];
    options: {
        follow_ups: FollowUp[];
    };
};
/** For one lease. */
export interface Result {
    status: string;
    dead?: boolean;
}
interface Signals {
    /** Ends all calls. */
    givenUp?: AbortSignal;
    /** Ends the waits for room in a queue, after one more try. */
    stopping?: AbortSignal;
}
export declare class Verdicts {
    private readonly calls;
    private readonly queue;
    private readonly signals;
    private readonly small;
    private readonly large;
    private readonly crowds;
    private isScheduled;
    constructor(calls: Calls, queue: string, signals?: Signals);
    /** Returns one result per lease. It leaves in the next turn of the event loop, and is repeated for a few seconds. */
    send(verdict: Verdict): Promise<Result[]>;
    /** Sends what waits now, as far as the calls under way allow. */
    flush(): void;
    /** Counts the call while it is under way. `withRoom` is 1 or 0. */
    private callFrom;
    private schedule;
    private tryOnce;
    private repeat;
    private inTurn;
    /** Never rejects. */
    private call;
    private answer;
    private separate;
}
export {};
