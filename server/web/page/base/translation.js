// Lets a page that embeds the protocol view show it in another language. A node's own page is always in English.

/** @type {Translation|undefined} */
let translation;

// `texts` maps English texts to their translations, and `separators` maps the "," and "." of numbers.
// Without an argument, the language is English.
/** @type {(wanted?: Translation) => void} */
export function setTranslation(wanted) {
  translation = wanted;
}

// Replaces each {name} in a text.
/** @type {(text: string, values?: Named<unknown>) => string} */
export const fill = (text, values = {}) => text.replace(/\{(\w+)\}/g, (_, name) => String(values[name] ?? "?"));

// Translates an English text, and fills it in. A text without a translation stays in English.
/** @type {(text: string, values?: Named<unknown>) => string} */
export const t = (text, values) => fill(translation?.texts.get(text) ?? text, values);

// The same for a number from format.js.
/** @type {(text: string) => string} */
export const figure = (text) => text.replace(/[,.]/g, (mark) => translation?.separators[mark] ?? mark);
