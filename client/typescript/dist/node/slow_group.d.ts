/** The group of two slow tasks in a row, for twice as long as the second took. Tasks without one have the group "". */
export declare class SlowGroup {
    private last?;
    private group;
    private until;
    ended(group: string, time: number, now: number): void;
    at(now: number): string | undefined;
}
