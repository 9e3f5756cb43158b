import { contentField, countOf, durationOf, exactText } from "./encoding.js";
import { invalid } from "./errors.js";
import { tagOf, unknownOption, valuesOf } from "./options.js";
export function labelOf(name, value) {
    if (typeof value === "number" && !Number.isSafeInteger(value))
        throw new TypeError(`${name} is not an exact whole number`);
    return typeof value === "number" || typeof value === "bigint" ? String(value) : exactText(name, value);
}
function headersOf(_, headers) {
    const entries = Object.entries(headers);
    for (const [name, value] of entries)
        exactText(`the header ${exactText("a header's name", name)}`, value);
    return entries.length ? Object.fromEntries(entries) : undefined;
}
function timeOf(name, time) {
    const isDate = tagOf(time) === "Date";
    const text = isDate && !Number.isNaN(Number(time)) ? time.toISOString() : "";
    if (!/^(?!0000)\d{4}-/.test(text))
        throw new TypeError(`${name} must be a valid Date`);
    return text;
}
const FIELDS = {
    id: ["task_id", labelOf], headers: ["headers", headersOf], at: ["deliver_at", timeOf],
    delay: ["delay", (name, value) => durationOf(name, value < 0 ? 0 : value)],
    priority: ["priority", (name, value) => Number(countOf(name, value, 9))],
    ttl: ["ttl", durationOf], timeLimit: ["time_limit", durationOf], maxDelay: ["max_delay", durationOf],
    group: ["group", labelOf], replaceKey: ["replace_key", labelOf], set: ["set", exactText],
    traceparent: ["traceparent", exactText], tracestate: ["tracestate", exactText],
};
const NAMES = Object.keys(FIELDS);
export function copyOf(given) {
    const options = valuesOf("a task", given, NAMES);
    for (const name in options)
        if (typeof options[name] === "function" && !Object.hasOwn(Object(given), name))
            delete options[name];
    const { headers } = options;
    if (headers && (tagOf(headers) !== "Object" || Symbol.iterator in Object(headers)))
        throw new TypeError("headers must be a plain object");
    if (options.at && tagOf(options.at) === "Date")
        options.at = new Date(Number(options.at));
    return Object.assign(options, { headers: { ...headers } });
}
export function listOf(items, taskOf) {
    if (items && typeof items === "object" && (Symbol.iterator in items || "length" in items))
        return Array.from(items, taskOf);
    throw new TypeError(`enqueueMany takes a list, not ${tagOf(items)}`);
}
export function messageOf(task) {
    const message = contentField("payload", task.payload);
    for (const [name, value] of Object.entries(task.options)) {
        if (value === undefined || value === null)
            continue;
        if (!Object.hasOwn(FIELDS, name))
            throw unknownOption("a task", name, FIELDS);
        const [field, convert] = FIELDS[name];
        message[field] = convert(name, value);
    }
    if (message.delay && message.deliver_at)
        throw invalid("delay can't be used together with at");
    return message;
}
export function checkedTask(task) {
    if (typeof task?.queue !== "string" || !task.options)
        throw new TypeError("a task must come from queue.task()");
    const stray = Object.keys(task).find((name) => name !== "queue" && name !== "payload" && name !== "options");
    if (stray)
        throw new TypeError(`a task has no field ${stray}; give its options to queue.task()`);
    const { queue, payload, options } = task;
    return { queue, payload: ArrayBuffer.isView(payload) ? new Uint8Array(payload) : payload, options: copyOf(options) };
}
