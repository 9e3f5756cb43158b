"use strict";
// Tasks on their way into a queue.
Object.defineProperty(exports, "__esModule", { value: true });
exports.checkedTask = exports.messageOf = exports.listOf = exports.copyOf = exports.labelOf = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
/** @internal */
function labelOf(name, value) {
    if (typeof value === "number" && !Number.isSafeInteger(value))
        throw new TypeError(`${name} is not an exact whole number`);
    return typeof value === "number" || typeof value === "bigint" ? String(value) : (0, encoding_js_1.exactText)(name, value);
}
exports.labelOf = labelOf;
function headersOf(_, headers) {
    const entries = Object.entries(headers);
    for (const [name, value] of entries)
        (0, encoding_js_1.exactText)(`the header ${(0, encoding_js_1.exactText)("a header's name", name)}`, value);
    return entries.length ? Object.fromEntries(entries) : undefined;
}
function timeOf(name, time) {
    const isDate = (0, options_js_1.tagOf)(time) === "Date"; // a fake clock has another class
    const text = isDate && !Number.isNaN(Number(time)) ? time.toISOString() : "";
    if (!/^(?!0000)\d{4}-/.test(text))
        throw new TypeError(`${name} must be a valid Date`);
    return text;
}
// For each option: its field, and what checks and converts its value.
const FIELDS = {
    id: ["task_id", labelOf], headers: ["headers", headersOf], at: ["deliver_at", timeOf],
    delay: ["delay", (name, value) => (0, encoding_js_1.durationOf)(name, value < 0 ? 0 : value)],
    priority: ["priority", (name, value) => Number((0, encoding_js_1.countOf)(name, value, 9))],
    ttl: ["ttl", encoding_js_1.durationOf], timeLimit: ["time_limit", encoding_js_1.durationOf], maxDelay: ["max_delay", encoding_js_1.durationOf],
    group: ["group", labelOf], replaceKey: ["replace_key", labelOf], set: ["set", encoding_js_1.exactText],
    traceparent: ["traceparent", encoding_js_1.exactText], tracestate: ["tracestate", encoding_js_1.exactText],
};
const NAMES = Object.keys(FIELDS);
/** @internal Hooks can still change them, so messageOf checks their names and values. */
function copyOf(given) {
    const options = (0, options_js_1.valuesOf)("a task", given, NAMES);
    for (const name in options)
        if (typeof options[name] === "function" && !Object.hasOwn(Object(given), name))
            delete options[name];
    const { headers } = options;
    if (headers && ((0, options_js_1.tagOf)(headers) !== "Object" || Symbol.iterator in Object(headers)))
        throw new TypeError("headers must be a plain object");
    if (options.at && (0, options_js_1.tagOf)(options.at) === "Date")
        options.at = new Date(Number(options.at));
    return Object.assign(options, { headers: { ...headers } });
}
exports.copyOf = copyOf;
/** @internal Array.from would take a string apart, and find nothing in a promise or a single item. */
function listOf(items, taskOf) {
    if (items && typeof items === "object" && (Symbol.iterator in items || "length" in items))
        return Array.from(items, taskOf);
    throw new TypeError(`enqueueMany takes a list, not ${(0, options_js_1.tagOf)(items)}`);
}
exports.listOf = listOf;
/** @internal Checks the form of each option, because a wrong one would fail all tasks of its request. */
function messageOf(task) {
    const message = (0, encoding_js_1.contentField)("payload", task.payload);
    for (const [name, value] of Object.entries(task.options)) {
        if (value === undefined || value === null)
            continue;
        if (!Object.hasOwn(FIELDS, name))
            throw (0, options_js_1.unknownOption)("a task", name, FIELDS);
        const [field, convert] = FIELDS[name];
        message[field] = convert(name, value);
    }
    if (message.delay && message.deliver_at)
        throw (0, errors_js_1.invalid)("delay can't be used together with at");
    return message;
}
exports.messageOf = messageOf;
/** @internal Returns a copy, so that the caller and the hooks don't see each other's later changes. */
function checkedTask(task) {
    if (typeof task?.queue !== "string" || !task.options)
        throw new TypeError("a task must come from queue.task()");
    const stray = Object.keys(task).find((name) => name !== "queue" && name !== "payload" && name !== "options");
    if (stray)
        throw new TypeError(`a task has no field ${stray}; give its options to queue.task()`);
    const { queue, payload, options } = task;
    return { queue, payload: ArrayBuffer.isView(payload) ? new Uint8Array(payload) : payload, options: copyOf(options) };
}
exports.checkedTask = checkedTask;
