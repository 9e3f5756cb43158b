// Describes what a handler has thrown, which can be anything. Errors of other realms are no instances of Error.

import {inspect} from "node:util";

const ERRORS_MOST = 64, STACKS_MOST = 8;
const FIRST_WORDS = 8, LAST_WORDS = 4, OUTER_BYTES = 128;
const LONG_URL = /(:\/\/[^\s"'<>]{40})[^\s"'<>]{4,}/g;

/**
 * Nodes tell faults apart by the first 256 bytes of a reason. So those must show the innermost errors, and must not
 * depend on the number or order of an AggregateError's.
 */
export function summaryOf(error: unknown): string {
  try {
    const kinds = new Map<string, string>();
    for (const each of familyOf(error).slice(1).filter((inner) => !innerOf(inner).length)) {
      const {code, name} = Object(each), kind = String(code ?? name), line = lineOf(each), rival = kinds.get(kind);
      if (rival === undefined || withoutIds(line) < withoutIds(rival)) kinds.set(kind, line);
    }
    if (!kinds.size) return lineOf(error);
    return `${shortened(lineOf(error))}; after ${[...kinds.keys()].sort().map((kind) => kinds.get(kind)).join(", and ")}`;
  } catch {
    return "an error that can't be shown";
  }
}

/** With its causes, but without other properties, where clients of HTTP keep their secrets. */
export function stackOf(error: unknown): string {
  try {
    const stacks = familyOf(error).slice(0, STACKS_MOST).map((each) => typeof Object(each).stack === "string" ? Object(each).stack : lineOf(each));
    return stacks.join("\nCaused by: ");
  } catch {
    return summaryOf(error);
  }
}

const withoutIds = (line: string): string => line.replace(/\S+/g, (word) => /[\d/@]/.test(word) ? "" : word);

function innerOf(error: unknown): unknown[] {
  const {cause, errors} = Object(error), all = [cause, ...Array.isArray(errors) ? errors.slice(0, ERRORS_MOST) : []];
  return all.filter((each) => typeof each === "string" || typeof each?.message === "string");
}

/** The error first, and then all that it contains. They can form a cycle. */
export function familyOf(error: unknown): unknown[] {
  const family = new Set([error]);
  for (const each of family) if (family.size < ERRORS_MOST) innerOf(each).forEach((inner) => family.add(inner));
  return [...family];
}

function lineOf(error: unknown): string {
  const {name, message, code} = Object(error);
  if (typeof message !== "string") return typeof error === "string" ? error : inspect(error, {breakLength: Infinity});
  return [name, message.replace(LONG_URL, "$1...") || code].filter(Boolean).join(": ");
}

/** By words, because a cut at some byte would depend on the length of the ids before it. */
function shortened(line: string): string {
  const words = line.split(/\s+/), surplus = words.length - FIRST_WORDS - LAST_WORDS;
  if (surplus > 0) words.splice(FIRST_WORDS, surplus, "...");
  const text = words.join(" ");
  return Buffer.byteLength(text) <= OUTER_BYTES ? text : `${words[0].slice(0, OUTER_BYTES / 4)} ...`;
}
