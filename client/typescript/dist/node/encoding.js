"use strict";
// Payloads and results, and the forms that the HTTP API has for values.
Object.defineProperty(exports, "__esModule", { value: true });
exports.nameOf = exports.countOf = exports.wordIn = exports.dateIn = exports.millisecondsIn = exports.durationOf = exports.charactersOf = exports.contentIn = exports.contentField = exports.forPeople = exports.exactText = exports.exact = exports.decode = exports.encode = exports.bytesOf = exports.textOf = exports.fromUtf8 = exports.toUtf8 = void 0;
const errors_js_1 = require("./errors.js");
const LONE_SURROGATE = /\p{Surrogate}/gu;
const LONG_NUMBER_DIGITS = 16;
const SIMPLE_DEPTH = 32;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
// Stands before a large number while it passes JSON's functions as a string. No payload can foresee it.
const BIG = `big-${Math.random().toString(36).slice(2)}-`;
const BIG_IN_QUOTES = new RegExp(`"${BIG}([-+.e\\d]+)"`, "g");
const WITHOUT_JSON = [Map, Set, Promise, ArrayBuffer, Error, RegExp];
const CHUNK_BYTES = 8192;
/** Node's is much faster with base64 than what all runtimes have. */
const NodeBuffer = globalThis.Buffer;
const toUtf8 = (text) => new TextEncoder().encode(text);
exports.toUtf8 = toUtf8;
const fromUtf8 = (bytes) => new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
exports.fromUtf8 = fromUtf8;
const textOf = (content) => typeof content === "string" ? content : (0, exports.fromUtf8)(content);
exports.textOf = textOf;
const bytesOf = (content) => typeof content === "string" ? (0, exports.toUtf8)(content) : content;
exports.bytesOf = bytesOf;
/** Undefined is stored as nothing. Throws a TypeError for a value that would not come back as it is. */
function encode(value, format) {
    if (value === undefined)
        return "";
    if (format === "text")
        return exactText("a payload of the format text", value);
    if (format === "json")
        return isSimple(value, SIMPLE_DEPTH) ? JSON.stringify(value) : JSON.stringify(value, checkForJson).replace(BIG_IN_QUOTES, "$1");
    if (!(value instanceof Uint8Array))
        throw new TypeError("a payload of the format bytes must be a Uint8Array");
    return new Uint8Array(value); // the caller may use its own again before this is sent
}
exports.encode = encode;
function decode(content, format) {
    if (format === "bytes")
        return (0, exports.bytesOf)(content);
    const text = (0, exports.textOf)(content);
    if (format === "text")
        return text;
    return text === "" ? undefined : parseExactly(text.replace(/^\uFEFF/, ""));
}
exports.decode = decode;
/** Whether checkForJson would pass all of it unchanged. JSON.stringify is three times as fast without that. */
function isSimple(value, depth) {
    if (typeof value === "string" || typeof value === "boolean" || value === null || value === undefined)
        return true;
    if (typeof value === "number")
        return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
    if (typeof value !== "object" || depth === 0 || "toJSON" in value)
        return false;
    const items = Array.isArray(value) ? value : Object.getPrototypeOf(value) === Object.prototype ? Object.values(value) : undefined;
    return items?.every((item) => isSimple(item, depth - 1)) ?? false;
}
/** `value` is what toJSON has made of the original. */
function checkForJson(key, value) {
    if (typeof value === "bigint")
        return BIG + value;
    if (Number.isInteger(value) && !Number.isSafeInteger(value))
        return BIG + value.toExponential(); // stays a number
    const original = this[key];
    const isLost = typeof value === "object"
        ? WITHOUT_JSON.some((kind) => value instanceof kind) || ArrayBuffer.isView(original) || (value === null && original instanceof Date)
        : typeof value === "number" ? !Number.isFinite(value) : key === "" && (typeof value === "function" || typeof value === "symbol");
    if (!isLost)
        return value;
    const kind = typeof value === "number" || value === null ? String(original) : Object(original).constructor.name;
    throw new TypeError(`JSON has no form for ${kind}${key && ` (in "${key}")`}`);
}
/** Whole numbers from 2^53 on, such as another language's 64-bit ids, become BigInts. */
function parseExactly(text) {
    if (!hasLongNumber(text))
        return JSON.parse(text);
    const marked = text.replace(STRING_OR_NUMBER, (token) => /^-?\d+$/.test(token) && typeof exact(token) === "bigint" ? `"${BIG}${token}"` : token);
    return JSON.parse(marked, (_, value) => typeof value === "string" && value.startsWith(BIG) ? BigInt(value.slice(BIG.length)) : value);
}
/** A run of so many digits includes a position that this looks at, so it can skip the others. */
function hasLongNumber(text) {
    const isDigit = (at) => text.charCodeAt(at) >= 0x30 && text.charCodeAt(at) <= 0x39;
    for (let at = LONG_NUMBER_DIGITS - 1; at < text.length; at += LONG_NUMBER_DIGITS) {
        const last = at;
        while (isDigit(at))
            if (last - --at === LONG_NUMBER_DIGITS)
                return true;
    }
    return false;
}
function exact(digits) {
    return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
}
exports.exact = exact;
/** For ids and other text that must arrive as it is. */
function exactText(name, value) {
    if (typeof value !== "string")
        throw new TypeError(`${name} must be a string, not ${value === null ? "null" : typeof value}`);
    if (value.search(LONE_SURROGATE) >= 0)
        throw (0, errors_js_1.invalid)(`${name} has half of a surrogate pair`);
    return value;
}
exports.exactText = exactText;
/** For text that people read. The cut, or an earlier one, can leave half an emoji, which the API would refuse. */
function forPeople(text, most) {
    return text.slice(0, most).replace(LONE_SURROGATE, "\uFFFD");
}
exports.forPeople = forPeople;
/** The field of a message, as text or in base64. */
function contentField(name, content) {
    if (typeof content === "string")
        return { [`${name}_text`]: content };
    if (NodeBuffer)
        return { [name]: NodeBuffer.from(content.buffer, content.byteOffset, content.length).toString("base64") };
    let binary = "";
    for (let at = 0; at < content.length; at += CHUNK_BYTES) {
        binary += String.fromCharCode.apply(null, content.subarray(at, at + CHUNK_BYTES));
    }
    return { [name]: btoa(binary) };
}
exports.contentField = contentField;
/** Reads such a field of an answer that was asked for with payloads=text. */
function contentIn(text, base64 = "") {
    if (text !== undefined)
        return text;
    if (NodeBuffer)
        return new Uint8Array(NodeBuffer.from(base64, "base64"));
    const binary = atob(base64), bytes = new Uint8Array(binary.length);
    for (let at = 0; at < bytes.length; at++)
        bytes[at] = binary.charCodeAt(at);
    return bytes;
}
exports.contentIn = contentIn;
/** About the length of its JSON, without the cost of writing that. */
function charactersOf(value) {
    if (typeof value === "string")
        return value.length + 2;
    if (!value || typeof value !== "object")
        return value === undefined ? 0 : 8;
    let characters = 2;
    for (const name in value)
        characters += name.length + 4 + charactersOf(value[name]);
    return characters;
}
exports.charactersOf = charactersOf;
function durationOf(name, milliseconds) {
    if (typeof milliseconds !== "number" || Number.isNaN(milliseconds))
        throw new TypeError(`${name} must be a number of milliseconds`);
    const most = 1e11; // far out of every range, but a form that the API reads
    return `${Math.max(-most, Math.min(Math.ceil(milliseconds * 1000) / 1e6, most)).toFixed(6)}s`;
}
exports.durationOf = durationOf;
const millisecondsIn = (duration = "0s") => Math.round(parseFloat(duration) * 1e6) / 1000;
exports.millisecondsIn = millisecondsIn;
const dateIn = (time) => time ? new Date(time) : undefined;
exports.dateIn = dateIn;
/** The end of an enum's value, such as "open" of SET_STATE_OPEN. */
const wordIn = (value) => value.slice(value.lastIndexOf("_") + 1).toLowerCase();
exports.wordIn = wordIn;
function countOf(name, value, most = BigInt("18446744073709551615")) {
    if (typeof value !== "bigint" && !Number.isInteger(value))
        throw new TypeError(`${name} must be a whole number`);
    const count = BigInt(value);
    if (count < 0 || count > most)
        throw (0, errors_js_1.invalid)(`${name} must be from 0 to ${most}`);
    return String(count);
}
exports.countOf = countOf;
/** Of a queue, set or schedule. It goes into paths, so the node would see another name than a wrong one. */
function nameOf(kind, name) {
    if (/^[a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?$/.test(exactText(`a ${kind}'s name`, name)))
        return name;
    throw (0, errors_js_1.invalid)(`a ${kind}'s name must have 1-80 of a-z, 0-9, ".", "_" and "-", with a letter or digit at each end`);
}
exports.nameOf = nameOf;
