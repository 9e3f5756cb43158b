export declare const SLOW = 100;
/** Tasks without a group count as the group "". */
export declare class GroupSpeeds {
    private readonly trialSlots;
    private readonly slowSlots;
    private readonly times;
    private readonly running;
    private pauseLeft;
    private nextPause;
    private pausedFor;
    private lastBegun;
    constructor(slots: number);
    allowsPrefetch(): boolean;
    /** The group that has caused the pause, while it runs. It is known before any of its tasks has ended. */
    withBacklog(): string | undefined;
    /** Whether it is slow, has no backlog, and runs among quick tasks. Then it says nothing about the reserve's pace. */
    trickles(group: string): boolean;
    /** Of a prefetched task. */
    allowsStart(group: string): boolean;
    began(group: string): void;
    ended(group: string, time: number): void;
    /** A prefetched task of this group may not start yet. */
    heldBack(group: string): void;
    /** The reserve has gone back while it waited for a handler of this group. All that run have outlasted that wait. */
    keptWaiting(group: string): void;
    private isSlow;
    private slowRunning;
    private note;
}
