export declare const SLOW = 100;
/** Tasks without a group count as the group "". */
export declare class GroupSpeeds {
    private readonly trialSlots;
    private readonly times;
    private readonly running;
    private pauseLeft;
    private nextPause;
    constructor(slots: number);
    allowsPrefetch(): boolean;
    /** Of a prefetched task. */
    allowsStart(group: string): boolean;
    began(group: string): void;
    ended(group: string, time: number): void;
    /** A prefetched task of this group may not start yet. */
    heldBack(group: string): void;
    /** The reserve has gone back while it waited for a handler of this group. */
    keptWaiting(group: string): void;
    private isSlow;
    private slowRunning;
    private note;
}
