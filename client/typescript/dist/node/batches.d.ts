import { Calls } from "./calls.js";
import { NewTask, Receipt } from "./tasks.js";
declare type Outcome = Receipt | Error;
export declare class Batches {
    private readonly calls;
    private readonly common;
    constructor(calls: Calls);
    add(task: NewTask): Promise<Receipt>;
    addMany(tasks: readonly NewTask[]): Promise<Outcome[]>;
    /** All tasks or none. */
    addAtomically(tasks: readonly NewTask[]): Promise<Receipt[]>;
    /** A list can have any length, so each part gets the timeout, and other callers get their turn in between. */
    private addInParts;
    private lineOf;
}
export declare const isReceipt: (outcome?: Outcome) => outcome is Receipt;
export {};
