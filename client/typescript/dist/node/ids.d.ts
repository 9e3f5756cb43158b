/** The request id for a task whose id this package has made. No other call has that task id, so a constant is enough. */
export declare const FIRST_REQUEST = "0";
export declare function newId(): string;
