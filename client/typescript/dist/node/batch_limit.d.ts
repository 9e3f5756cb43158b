export declare const BATCH_CHARACTERS: number;
export declare class BatchLimit {
    characters: number;
    private failedAt;
    /** A small request does not show that the link is quick. */
    answered(characters: number, time: number): void;
    /** For a request beyond the least. Its size may be the reason. */
    failed(): void;
}
