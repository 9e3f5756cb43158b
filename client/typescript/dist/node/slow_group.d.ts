/** The group of two slow tasks in a row, until none of its tasks has run for LINGER. Tasks without one have the group "". */
export declare class SlowGroup {
    private readonly hasSlotsToShare;
    private readonly running;
    private last?;
    private group?;
    private until;
    constructor(slots: number);
    began(group: string, now: number): void;
    ended(group: string, time: number, now: number): void;
    at(now: number): string | undefined;
    private forgetIfGone;
}
