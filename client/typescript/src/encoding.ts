// Payloads and results, and the forms that the HTTP API has for values.

import {invalid} from "./errors.js";

/** How a queue's payloads and results are stored: as JSON, as a string's UTF-8, or as a Uint8Array. */
export type Format = "json" | "text" | "bytes";
/** Text stands for its UTF-8. */
export type Content = string | Uint8Array;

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
const NodeBuffer = (globalThis as unknown as {Buffer?: {
  from(text: string, encoding: "base64"): Uint8Array;
  from(memory: ArrayBufferLike, offset: number, length: number): {toString(encoding: "base64"): string};
}}).Buffer;

export const toUtf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
export const fromUtf8 = (bytes: Uint8Array): string => new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(bytes);
export const textOf = (content: Content): string => typeof content === "string" ? content : fromUtf8(content);
export const bytesOf = (content: Content): Uint8Array => typeof content === "string" ? toUtf8(content) : content;

/** Undefined is stored as nothing. Throws a TypeError for a value that would not come back as it is. */
export function encode(value: unknown, format: Format): Content {
  if (value === undefined) return "";
  if (format === "text") return exactText("a payload of the format text", value);
  if (format === "json") return isSimple(value, SIMPLE_DEPTH) ? JSON.stringify(value) : JSON.stringify(value, checkForJson).replace(BIG_IN_QUOTES, "$1");
  if (!(value instanceof Uint8Array)) throw new TypeError("a payload of the format bytes must be a Uint8Array");
  return new Uint8Array(value);  // the caller may use its own again before this is sent
}

export function decode(content: Content, format: Format): unknown {
  if (format === "bytes") return bytesOf(content);
  const text = textOf(content);
  if (format === "text") return text;
  return text === "" ? undefined : parseExactly(text.replace(/^\uFEFF/, ""));
}

/** Whether checkForJson would pass all of it unchanged. JSON.stringify is three times as fast without that. */
function isSimple(value: unknown, depth: number): boolean {
  if (typeof value === "string" || typeof value === "boolean" || value === null || value === undefined) return true;
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || depth === 0 || "toJSON" in (value as object)) return false;
  const items = Array.isArray(value) ? value : Object.getPrototypeOf(value) === Object.prototype ? Object.values(value as object) : undefined;
  return items?.every((item) => isSimple(item, depth - 1)) ?? false;
}

/** `value` is what toJSON has made of the original. */
function checkForJson(this: Record<string, unknown>, key: string, value: unknown): unknown {
  if (typeof value === "bigint") return BIG + value;
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) return BIG + (value as number).toExponential();  // stays a number
  const original = this[key];
  const isLost = typeof value === "object"
    ? WITHOUT_JSON.some((kind) => value instanceof kind) || ArrayBuffer.isView(original) || (value === null && original instanceof Date)
    : typeof value === "number" ? !Number.isFinite(value) : key === "" && (typeof value === "function" || typeof value === "symbol");
  if (!isLost) return value;
  const kind = typeof value === "number" || value === null ? String(original) : Object(original).constructor.name;
  throw new TypeError(`JSON has no form for ${kind}${key && ` (in "${key}")`}`);
}

/** Whole numbers from 2^53 on, such as another language's 64-bit ids, become BigInts. */
function parseExactly(text: string): unknown {
  if (!hasLongNumber(text)) return JSON.parse(text);
  const marked = text.replace(STRING_OR_NUMBER,
    (token) => /^-?\d+$/.test(token) && typeof exact(token) === "bigint" ? `"${BIG}${token}"` : token);
  return JSON.parse(marked, (_, value) => typeof value === "string" && value.startsWith(BIG) ? BigInt(value.slice(BIG.length)) : value);
}

/** A run of so many digits includes a position that this looks at, so it can skip the others. */
function hasLongNumber(text: string): boolean {
  const isDigit = (at: number) => text.charCodeAt(at) >= 0x30 && text.charCodeAt(at) <= 0x39;
  for (let at = LONG_NUMBER_DIGITS - 1; at < text.length; at += LONG_NUMBER_DIGITS) {
    const last = at;
    while (isDigit(at)) if (last - --at === LONG_NUMBER_DIGITS) return true;
  }
  return false;
}

export function exact(digits: string): number | bigint {
  return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
}

/** For ids and other text that must arrive as it is. */
export function exactText(name: string, value: unknown): string {
  if (typeof value !== "string") throw new TypeError(`${name} must be a string, not ${value === null ? "null" : typeof value}`);
  if (value.search(LONE_SURROGATE) >= 0) throw invalid(`${name} has half of a surrogate pair`);
  return value;
}

/** For text that people read. The cut, or an earlier one, can leave half an emoji, which the API would refuse. */
export function forPeople(text: string, most: number): string {
  return text.slice(0, most).replace(LONE_SURROGATE, "\uFFFD");
}

/** The field of a message, as text or in base64. */
export function contentField(name: string, content: Content): Record<string, string> {
  if (typeof content === "string") return {[`${name}_text`]: content};
  if (NodeBuffer) return {[name]: NodeBuffer.from(content.buffer, content.byteOffset, content.length).toString("base64")};
  let binary = "";
  for (let at = 0; at < content.length; at += CHUNK_BYTES) {
    binary += String.fromCharCode.apply(null, content.subarray(at, at + CHUNK_BYTES) as unknown as number[]);
  }
  return {[name]: btoa(binary)};
}

/** Reads such a field of an answer that was asked for with payloads=text. */
export function contentIn(text: string | undefined, base64 = ""): Content {
  if (text !== undefined) return text;
  if (NodeBuffer) return new Uint8Array(NodeBuffer.from(base64, "base64"));
  const binary = atob(base64), bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

/** About the length of its JSON, without the cost of writing that. */
export function charactersOf(value: unknown): number {
  if (typeof value === "string") return value.length + 2;
  if (!value || typeof value !== "object") return value === undefined ? 0 : 8;
  let characters = 2;
  for (const name in value) characters += name.length + 4 + charactersOf((value as Record<string, unknown>)[name]);
  return characters;
}

export function durationOf(name: string, milliseconds: unknown): string {
  if (typeof milliseconds !== "number" || Number.isNaN(milliseconds)) throw new TypeError(`${name} must be a number of milliseconds`);
  const most = 1e11;  // far out of every range, but a form that the API reads
  return `${Math.max(-most, Math.min(Math.ceil(milliseconds * 1000) / 1e6, most)).toFixed(6)}s`;
}

export const millisecondsIn = (duration = "0s"): number => Math.round(parseFloat(duration) * 1e6) / 1000;
export const dateIn = (time?: string): Date | undefined => time ? new Date(time) : undefined;
/** The end of an enum's value, such as "open" of SET_STATE_OPEN. */
export const wordIn = (value: string): string => value.slice(value.lastIndexOf("_") + 1).toLowerCase();

export function countOf(name: string, value: unknown, most: number | bigint = BigInt("18446744073709551615")): string {
  if (typeof value !== "bigint" && !Number.isInteger(value)) throw new TypeError(`${name} must be a whole number`);
  const count = BigInt(value as number | bigint);
  if (count < 0 || count > most) throw invalid(`${name} must be from 0 to ${most}`);
  return String(count);
}

/** Of a queue, set or schedule. It goes into paths, so the node would see another name than a wrong one. */
export function nameOf(kind: string, name: unknown): string {
  if (/^[a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?$/.test(exactText(`a ${kind}'s name`, name))) return name as string;
  throw invalid(`a ${kind}'s name must have 1-80 of a-z, 0-9, ".", "_" and "-", with a letter or digit at each end`);
}
