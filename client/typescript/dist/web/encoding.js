import { invalid } from "./errors.js";
const LONE_SURROGATE = /\p{Surrogate}/gu;
const LONG_NUMBER_DIGITS = 16;
const SIMPLE_DEPTH = 32;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const BIG = `big-${Math.random().toString(36).slice(2)}-`;
const BIG_IN_QUOTES = new RegExp(`"${BIG}([-+.e\\d]+)"`, "g");
const WITHOUT_JSON = [Map, Set, Promise, ArrayBuffer, Error, RegExp];
const CHUNK_BYTES = 8192;
const NodeBuffer = globalThis.Buffer;
export const toUtf8 = (text) => new TextEncoder().encode(text);
export const fromUtf8 = (bytes) => new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
export const textOf = (content) => typeof content === "string" ? content : fromUtf8(content);
export const bytesOf = (content) => typeof content === "string" ? toUtf8(content) : content;
export function encode(value, format) {
    if (value === undefined)
        return "";
    if (format === "text")
        return exactText("a payload of the format text", value);
    if (format === "json")
        return isSimple(value, SIMPLE_DEPTH) ? JSON.stringify(value) : JSON.stringify(value, checkForJson).replace(BIG_IN_QUOTES, "$1");
    if (!(value instanceof Uint8Array))
        throw new TypeError("a payload of the format bytes must be a Uint8Array");
    return new Uint8Array(value);
}
export function decode(content, format) {
    if (format === "bytes")
        return bytesOf(content);
    const text = textOf(content);
    if (format === "text")
        return text;
    return text === "" ? undefined : parseExactly(text.replace(/^\uFEFF/, ""));
}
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
function checkForJson(key, value) {
    if (typeof value === "bigint")
        return BIG + value;
    if (Number.isInteger(value) && !Number.isSafeInteger(value))
        return BIG + value.toExponential();
    const original = this[key];
    const isLost = typeof value === "object"
        ? WITHOUT_JSON.some((kind) => value instanceof kind) || ArrayBuffer.isView(original) || (value === null && original instanceof Date)
        : typeof value === "number" ? !Number.isFinite(value) : key === "" && (typeof value === "function" || typeof value === "symbol");
    if (!isLost)
        return value;
    const kind = typeof value === "number" || value === null ? String(original) : Object(original).constructor.name;
    throw new TypeError(`JSON has no form for ${kind}${key && ` (in "${key}")`}`);
}
function parseExactly(text) {
    if (!hasLongNumber(text))
        return JSON.parse(text);
    const marked = text.replace(STRING_OR_NUMBER, (token) => /^-?\d+$/.test(token) && typeof exact(token) === "bigint" ? `"${BIG}${token}"` : token);
    return JSON.parse(marked, (_, value) => typeof value === "string" && value.startsWith(BIG) ? BigInt(value.slice(BIG.length)) : value);
}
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
export function exact(digits) {
    return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
}
export function exactText(name, value) {
    if (typeof value !== "string")
        throw new TypeError(`${name} must be a string, not ${value === null ? "null" : typeof value}`);
    if (value.search(LONE_SURROGATE) >= 0)
        throw invalid(`${name} has half of a surrogate pair`);
    return value;
}
export function forPeople(text, most) {
    return text.slice(0, most).replace(LONE_SURROGATE, "\uFFFD");
}
export function contentField(name, content) {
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
export function contentIn(text, base64 = "") {
    if (text !== undefined)
        return text;
    if (NodeBuffer)
        return new Uint8Array(NodeBuffer.from(base64, "base64"));
    const binary = atob(base64), bytes = new Uint8Array(binary.length);
    for (let at = 0; at < bytes.length; at++)
        bytes[at] = binary.charCodeAt(at);
    return bytes;
}
export function charactersOf(value) {
    if (typeof value === "string")
        return value.length + 2;
    if (!value || typeof value !== "object")
        return value === undefined ? 0 : 8;
    let characters = 2;
    for (const name in value)
        characters += name.length + 4 + charactersOf(value[name]);
    return characters;
}
export function durationOf(name, milliseconds) {
    if (typeof milliseconds !== "number" || Number.isNaN(milliseconds))
        throw new TypeError(`${name} must be a number of milliseconds`);
    const most = 1e11;
    return `${Math.max(-most, Math.min(Math.ceil(milliseconds * 1000) / 1e6, most)).toFixed(6)}s`;
}
export const millisecondsIn = (duration = "0s") => Math.round(parseFloat(duration) * 1e6) / 1000;
export const dateIn = (time) => time ? new Date(time) : undefined;
export const wordIn = (value) => value.slice(value.lastIndexOf("_") + 1).toLowerCase();
export function countOf(name, value, most = BigInt("18446744073709551615")) {
    if (typeof value !== "bigint" && !Number.isInteger(value))
        throw new TypeError(`${name} must be a whole number`);
    const count = BigInt(value);
    if (count < 0 || count > most)
        throw invalid(`${name} must be from 0 to ${most}`);
    return String(count);
}
export function nameOf(kind, name) {
    if (/^[a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?$/.test(exactText(`a ${kind}'s name`, name)))
        return name;
    throw invalid(`a ${kind}'s name must have 1-80 of a-z, 0-9, ".", "_" and "-", with a letter or digit at each end`);
}
