import { contentIn, decode } from "./encoding.js";
import { ResultLost } from "./errors.js";
export function resultIn(fields, format, call) {
    if (fields.result_problem)
        return { problem: fields.result_problem };
    try {
        return { result: decode(contentIn(fields.result_text, fields.result), format) };
    }
    catch {
        const [wanted, other] = fields.result_text === undefined ? ["UTF-8", "bytes"] : ["JSON", "text"];
        return { problem: `its result is not ${wanted}; read it with ${call}, {format: "${other}"})` };
    }
}
export const lost = (id, problem) => new ResultLost(`task ${id} is done, but: ${problem}`);
