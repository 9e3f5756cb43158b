// Reads a task's result from an answer that was asked for with payloads=text.

import {contentIn, decode, Format} from "./encoding.js";
import {ResultLost} from "./errors.js";

export interface ResultFields {
  result?: string;
  result_text?: string;
  result_problem: string;
}

/** `call` is the start of the call that takes the option `format`, for the advice in a problem. */
export function resultIn<Result>(fields: ResultFields, format: Format, call: string): {result?: Result; problem?: string} {
  if (fields.result_problem) return {problem: fields.result_problem};
  try {
    return {result: decode(contentIn(fields.result_text, fields.result), format) as Result};
  } catch {
    const [wanted, other] = fields.result_text === undefined ? ["UTF-8", "bytes"] : ["JSON", "text"];
    return {problem: `its result is not ${wanted}; read it with ${call}, {format: "${other}"})`};
  }
}

export const lost = (id: string, problem?: string): ResultLost => new ResultLost(`task ${id} is done, but: ${problem}`);
