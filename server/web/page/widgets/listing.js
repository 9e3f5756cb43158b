// A view of one of the API's lists, which can be long. It reads only as many entries as the reader has asked for.

import {el, render} from "../base/dom.js";
import {count, counted} from "../base/format.js";
import {read} from "../data/api.js";
import {repeat, restAfter} from "../data/live.js";

const FIRST_ENTRIES = 100;
const PAGE_ENTRIES_MAX = 1000;
const REFRESH_MILLISECONDS = 2_000;

// A page can be short or empty, because the caller may not see all entries.
/** @type {<Entry>(wanted: number, noun: string, signal: AbortSignal) => Promise<{entries: Entry[], more: boolean}>} */
async function readFirst(wanted, noun, signal) {
  const entries = [];
  let next = "";
  do {
    /** @type {object} */
    const query = {page_size: Math.min(wanted - entries.length, PAGE_ENTRIES_MAX), page_token: next};
    const page = await read(`/v1/${noun}s`, query, signal);
    entries.push(...(page[`${noun}s`] ?? []));
    next = page.next_page_token;
  } while (next && entries.length < wanted);
  return {entries, more: Boolean(next)};
}

/** @type {(list: {entries: unknown[], more: boolean}|undefined, noun: string) => string} */
function summary(list, noun) {
  if (!list) return "";
  return list.more ? `The first ${count(list.entries.length)} by name` : counted(list.entries.length, noun);
}

/**
 * @template Entry
 * @typedef {object} Listing
 * @prop {string} title
 * @prop {string} noun "set" reads /v1/sets
 * @prop {string[][]} columns the name and class of each
 * @prop {(entry: Entry, refresh: () => void) => Content} row makes its cells; `refresh` reads the list again
 * @prop {(entry: Entry) => string} nameOf
 * @prop {string} example a command that makes the first entry
 * @prop {() => Content} [field] makes an element for the header
 */

/** @type {<Entry>(what: Listing<Entry>) => View<{}>} */
export const listing = ({title, noun, columns, row, nameOf, example, field}) => ({
  title,
  name: "listing",
  show(main, _, signal) {
    let wanted = FIRST_ENTRIES;
    /** @type {{entries: Parameters<typeof nameOf>[0][], more: boolean}|undefined} */
    let list;
    /** @type {Problem|null|undefined} */
    let problem;
    const more = () => {
      wanted *= 2;
      refresh();
    };
    const table = () => el("table", {"data-key": "table"},
        el("thead", {}, el("tr", {}, columns.map(([name, look]) => el("th", {scope: "col", class: look}, name)))),
        el("tbody", {}, list?.entries.map((entry) => el("tr", {"data-key": nameOf(entry)}, row(entry, refresh)))));
    const draw = () => render(main,
        el("header", {class: "title"}, el("h1", {}, title),
            el("p", {class: "summary", role: "status"}, summary(list, noun)), field?.()),
        problem && el("p", {class: "problem", "data-key": "problem"}, problem.message),
        !list && !problem && el("p", {class: "empty"}, "Reading …"), list && list.entries.length > 0 && table(),
        list?.entries.length === 0 && el("p", {class: "empty"}, `No ${noun} to show. Try: `, el("code", {}, example)),
        list?.more && el("p", {class: "follow", "data-key": "more"}, el("button", {onclick: more}, "Show more")));
    const refresh = repeat(async () => {
      try {
        list = await readFirst(wanted, noun, signal);
        problem = null;
      } catch (error) {
        problem = error;
      }
      if (!signal.aborted) draw();
    }, (/** @type {number} */ took) => restAfter(took, REFRESH_MILLISECONDS), signal);
    draw();
  },
});
