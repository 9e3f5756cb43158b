export declare class Turns {
    private free;
    private next;
    private later;
    private readonly waiting;
    constructor(free: number);
    /** In the order of the calls. Unless it throws, at the timeout or the signal, it must be followed by end(). */
    begin(timeout: number, signal?: AbortSignal): Promise<void>;
    end(): void;
}
