"use strict";
// Reads a task's result from an answer that was asked for with payloads=text.
Object.defineProperty(exports, "__esModule", { value: true });
exports.lost = exports.resultIn = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
/** `call` is the start of the call that takes the option `format`, for the advice in a problem. */
function resultIn(fields, format, call) {
    if (fields.result_problem)
        return { problem: fields.result_problem };
    try {
        return { result: (0, encoding_js_1.decode)((0, encoding_js_1.contentIn)(fields.result_text, fields.result), format) };
    }
    catch {
        const [wanted, other] = fields.result_text === undefined ? ["UTF-8", "bytes"] : ["JSON", "text"];
        return { problem: `its result is not ${wanted}; read it with ${call}, {format: "${other}"})` };
    }
}
exports.resultIn = resultIn;
const lost = (id, problem) => new errors_js_1.ResultLost(`task ${id} is done, but: ${problem}`);
exports.lost = lost;
