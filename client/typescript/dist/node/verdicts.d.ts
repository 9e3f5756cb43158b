import { Calls } from "./calls.js";
import type { FollowUp } from "./keeper_messages.js";
export declare const CALL_LEASES = 1000;
export declare const CALLS_MOST = 18;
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
export declare class Verdicts {
    private readonly calls;
    private readonly queue;
    private readonly signal?;
    private waiting;
    private readonly calling;
    private readonly crowds;
    private isScheduled;
    /** `signal` ends all calls. */
    constructor(calls: Calls, queue: string, signal?: AbortSignal | undefined);
    /** Returns one result per lease. It leaves in the next turn of the event loop, and is repeated for a few seconds. */
    send(verdict: Verdict): Promise<Result[]>;
    /** Sends what waits now, as far as the calls under way allow. */
    flush(): void;
    private schedule;
    private tryOnce;
    private repeat;
    private inTurn;
    /** Never rejects. */
    private call;
    private answer;
    private separate;
}
