/**
 * Nodes tell faults apart by the first 256 bytes of a reason. So those must show the innermost errors, and must not
 * depend on the number or order of an AggregateError's.
 */
export declare function summaryOf(error: unknown): string;
/** With its causes, but without other properties, where clients of HTTP keep their secrets. */
export declare function stackOf(error: unknown): string;
/** The error first, and then all that it contains. They can form a cycle. */
export declare function familyOf(error: unknown): unknown[];
