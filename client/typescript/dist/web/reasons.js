import { inspect } from "node:util";
const ERRORS_MOST = 64, STACKS_MOST = 8;
const FIRST_WORDS = 8, LAST_WORDS = 4, OUTER_BYTES = 128;
const LONG_URL = /(:\/\/[^\s"'<>]{40})[^\s"'<>]{4,}/g;
export function summaryOf(error) {
    try {
        const kinds = new Map();
        for (const each of familyOf(error).slice(1).filter((inner) => !innerOf(inner).length)) {
            const { code, name } = Object(each), kind = String(code ?? name), line = lineOf(each), rival = kinds.get(kind);
            if (rival === undefined || withoutIds(line) < withoutIds(rival))
                kinds.set(kind, line);
        }
        if (!kinds.size)
            return lineOf(error);
        return `${shortened(lineOf(error))}; after ${[...kinds.keys()].sort().map((kind) => kinds.get(kind)).join(", and ")}`;
    }
    catch {
        return "an error that can't be shown";
    }
}
export function stackOf(error) {
    try {
        const stacks = familyOf(error).slice(0, STACKS_MOST).map((each) => typeof Object(each).stack === "string" ? Object(each).stack : lineOf(each));
        return stacks.join("\nCaused by: ");
    }
    catch {
        return summaryOf(error);
    }
}
const withoutIds = (line) => line.replace(/\S+/g, (word) => /[\d/@]/.test(word) ? "" : word);
function innerOf(error) {
    const { cause, errors } = Object(error), all = [cause, ...Array.isArray(errors) ? errors.slice(0, ERRORS_MOST) : []];
    return all.filter((each) => typeof each === "string" || typeof each?.message === "string");
}
export function familyOf(error) {
    const family = new Set([error]);
    for (const each of family)
        if (family.size < ERRORS_MOST)
            innerOf(each).forEach((inner) => family.add(inner));
    return [...family];
}
function lineOf(error) {
    const { name, message, code } = Object(error);
    if (typeof message !== "string")
        return typeof error === "string" ? error : inspect(error, { breakLength: Infinity });
    return [name, message.replace(LONG_URL, "$1...") || code].filter(Boolean).join(": ");
}
function shortened(line) {
    const words = line.split(/\s+/), surplus = words.length - FIRST_WORDS - LAST_WORDS;
    if (surplus > 0)
        words.splice(FIRST_WORDS, surplus, "...");
    const text = words.join(" ");
    return Buffer.byteLength(text) <= OUTER_BYTES ? text : `${words[0].slice(0, OUTER_BYTES / 4)} ...`;
}
