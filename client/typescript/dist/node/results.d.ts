import { Format } from "./encoding.js";
import { ResultLost } from "./errors.js";
export interface ResultFields {
    result?: string;
    result_text?: string;
    result_problem: string;
}
/** `call` is the start of the call that takes the option `format`, for the advice in a problem. */
export declare function resultIn<Result>(fields: ResultFields, format: Format, call: string): {
    result?: Result;
    problem?: string;
};
export declare const lost: (id: string, problem?: string) => ResultLost;
