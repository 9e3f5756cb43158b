// The language of the page.

import {fill, setTranslation} from "../base/translation.js";

import {DIAGRAM_IN_PORTUGUESE} from "./diagram_pt.js";
import {ENGLISH} from "./words_en.js";
import {PORTUGUESE} from "./words_pt.js";

const CHOSEN = "fila-language";
const LANGUAGES = [
  {code: "en", name: "English", words: ENGLISH},
  {code: "pt-BR", name: "Português", words: PORTUGUESE, diagram: DIAGRAM_IN_PORTUGUESE},
];

let isPortuguese = (localStorage.getItem(CHOSEN) ?? navigator.language).startsWith("pt");
const current = () => LANGUAGES[Number(isPortuguese)];
setTranslation(current().diagram);

export const language = () => current().code;
export const otherLanguage = () => LANGUAGES[Number(!isPortuguese)];
/** @type {() => Named<unknown> & {tour: Named<StepWords>}} */
export const words = () => current().words;
/** @type {(key: string, values?: Named<unknown>) => string} */
export const say = (key, values) => fill(/** @type {string} */ (words()[key]), values);

export function switchLanguage() {
  isPortuguese = !isPortuguese;
  localStorage.setItem(CHOSEN, language());
  setTranslation(current().diagram);
}
