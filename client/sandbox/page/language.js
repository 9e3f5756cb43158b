// The language of the tour and the controls. The diagram keeps the English words of the nodes' logs.

import {ENGLISH} from "./words_en.js";
import {PORTUGUESE} from "./words_pt.js";

const CHOSEN = "fila-language";
const LANGUAGES =
    [{code: "en", name: "English", words: ENGLISH}, {code: "pt-BR", name: "Português", words: PORTUGUESE}];

const isPortuguese = () => (localStorage.getItem(CHOSEN) ?? navigator.language).startsWith("pt");
const current = () => LANGUAGES[Number(isPortuguese())];

export const language = () => current().code;
export const otherLanguage = () => LANGUAGES[Number(!isPortuguese())];
export const switchLanguage = () => localStorage.setItem(CHOSEN, otherLanguage().code);
export const words = () => current().words;

// Replaces each {name} in a text.
export const fill = (text, values) => text.replace(/\{(\w+)\}/g, (_, name) => values[name]);
export const say = (key, values) => fill(words()[key], values);
