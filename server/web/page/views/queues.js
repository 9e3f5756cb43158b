// All queues in one table. Only the rows in sight exist, so 10,000 queues scroll as smoothly as ten.

import {pauseQueue, resumeQueue} from "../actions/actions.js";
import {el, render} from "../base/dom.js";
import {count, counted, countIfKnown, duration, rate} from "../base/format.js";
import {queues, watchQueues} from "../data/queue_list.js";
import {perSecond} from "../data/rates.js";

const ROW_PIXELS = 40;   // as in styles/style.css
const ROWS_BEYOND = 12;  // above and below the window

const COLUMNS = [
  {key: "name", name: "Queue", show: null},
  {key: "ready", name: "Ready", show: count},
  {key: "leased", name: "Leased", show: count, look: "wide"},
  {key: "delayed", name: "Delayed", show: count, look: "wide"},
  {key: "retrying", name: "Retries", show: countIfKnown, hint: "They also count as delayed, ready or leased"},
  {key: "dead", name: "Dead", show: count},
  {key: "oldest", name: "Longest wait", show: (value) => (value ? duration(value) : "–"), look: "wide"},
  {key: "added", name: "Added", show: perSecond, look: "rate", hint: "New tasks per second"},
  {key: "ended", name: "Ended", show: perSecond, look: "rate", hint: "Tasks done, dead or cancelled per second"},
  {
    key: "growth",
    name: "Growth",
    look: "growth",
    hint: "Tasks added minus tasks finished, per second",
    show: (value) => (Math.abs(value) < 0.005 ? "–" : `${value < 0 ? "−" : "+"}${rate(Math.abs(value))}/s`)
  },
  {key: "workers", name: "Workers", show: countIfKnown, look: "wide"},
];

const address = (name) => `#/queues/${encodeURIComponent(name)}`;

function state(queue) {
  if (queue.stopped && queue.closed) return "stopped";
  return queue.stopped ? "paused" : queue.closed ? "refuses tasks" : "";
}

function row(queue, index, refresh) {
  const change = async () => {
    if (await (queue.stopped || queue.closed ? resumeQueue(queue.name) : pauseQueue(queue.name, "deliveries")))
      refresh();
  };
  return el("tr", {"data-key": queue.name, "aria-rowindex": index + 2},
      el("th", {scope: "row"}, el("a", {href: address(queue.name), title: queue.name}, queue.name),
          (state(queue) || queue.blocked || queue.stranded > 0) &&
              el("span", {class: "tag"}, state(queue) || (queue.blocked ? "held back" : "no worker"))),
      COLUMNS.slice(1).map(({key, show, look = ""}) => el("td", {
        class: `number ${look}${key === "dead" && queue.dead ? " bad" : ""}${queue[key] ? "" : " zero"}`,
      },
                               show(queue[key]))),
      el("td", {class: "act"},
          el("button",
              {class: "quiet", onclick: change, "aria-label": `${state(queue) ? "Resume" : "Pause"} ${queue.name}`},
              state(queue) ? "Resume" : "Pause")));
}

function compare(key) {
  if (key === "name") return (a, b) => (a.name < b.name ? -1 : 1);
  return (a, b) => b[key] - a[key] || (a.name < b.name ? -1 : 1);
}

// Arrow keys go from row to row.
function onRowKey(event) {
  const step = {ArrowDown: "nextElementSibling", ArrowUp: "previousElementSibling"}[event.key];
  const link = step && event.target.closest("tr")?.[step]?.querySelector("a");
  if (!link) return;
  event.preventDefault();
  link.focus();
}

class QueuesView {
  #shown = [];  // what matches the search, sorted

  constructor(main, query, signal) {
    this.signal = signal;
    this.search = query.get("search") ?? "";
    this.sort = query.get("sort") ?? "name";
    this.table = el("div", {onkeydown: onRowKey});
    this.summary = el("p", {class: "summary", role: "status"});
    render(main, el("header", {class: "title"}, el("h1", {}, "Queues"), this.summary, this.#field()), this.table);
    let frame = 0;
    const drawSoon = () => {
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(() => this.#draw());
    };
    addEventListener("scroll", drawSoon, {signal, passive: true});
    addEventListener("resize", drawSoon, {signal});
    this.refresh = watchQueues(() => this.#choose(), signal);
    this.#choose();
  }

  #field() {
    return el("input", {
      type: "search",
      placeholder: "Search",
      value: this.search,
      "aria-label": "Search queues",
      title: "Key /",
      oninput: (event) => this.#remember({search: event.target.value}),
      onkeydown: (event) => this.#onSearchKey(event.key),
    });
  }

  #onSearchKey(key) {
    if (key === "ArrowDown") this.table.querySelector("tbody a")?.focus();
    if (key === "Enter" && this.#shown.length === 1) location.hash = address(this.#shown[0].name);
  }

  // Keeps what the reader chose in the page's address, so it can be shared.
  #remember(change) {
    const {search, sort} = Object.assign(this, change);
    const query = new URLSearchParams({...(search && {search}), ...(sort !== "name" && {sort})});
    history.replaceState(null, "", `#/queues${query.size ? `?${query}` : ""}`);
    this.#choose();
  }

  #choose() {
    const word = this.search.trim().toLowerCase();
    this.#shown = (queues.all ?? []).filter(({name}) => name.toLowerCase().includes(word)).sort(compare(this.sort));
    this.#draw();
  }

  #head() {
    const cell = ({key, name, look = "", hint}) => {
      const sorted = this.sort === key && (key === "name" ? "ascending" : "descending");
      return el("th", {scope: "col", class: key !== "name" && `number ${look}`, title: hint, "aria-sort": sorted},
          el("button", {onclick: () => this.#remember({sort: key})}, name));
    };
    return el("thead", {}, el("tr", {}, COLUMNS.map(cell), el("th", {}, el("span", {class: "unseen"}, "Actions"))));
  }

  // The rows in sight, and empty ones that are as high as all others.
  #body() {
    const shown = this.#shown;
    const top = Math.max(0, -this.table.getBoundingClientRect().top);
    const first = Math.max(0, Math.floor(top / ROW_PIXELS) - ROWS_BEYOND);
    const last = Math.min(shown.length, Math.ceil((top + innerHeight) / ROW_PIXELS) + ROWS_BEYOND);
    // No queue has a line break in its name.
    const space = (rows, key) => rows > 0 &&
        el("tr", {class: "space", "data-key": `\n${key}`, "aria-hidden": "true"},
            el("td", {style: {height: `${rows * ROW_PIXELS}px`}}));
    return el("tbody", {}, space(first, "above"),
        shown.slice(first, last).map((queue, i) => row(queue, first + i, this.refresh)),
        space(shown.length - last, "below"));
  }

  #summaryText(all) {
    if (queues.failure) return `The queues can't be read: ${queues.failure.message}`;
    if (!queues.all) return "Reading …";
    const total = counted(all.length, "queue");
    return this.#shown.length === all.length ? total : `${count(this.#shown.length)} of ${total}`;
  }

  #draw() {
    if (this.signal.aborted) return;
    const all = queues.all ?? [];
    const hint = all.length ? "No queue has this in its name."
                            : ["No queue yet. Add a task: ", el("code", {}, "fila enqueue hello")];
    render(this.summary, this.#summaryText(all));
    render(this.table, el("table", {"aria-rowcount": this.#shown.length + 1}, this.#head(), this.#body()),
        queues.all && !this.#shown.length && el("p", {class: "empty"}, hint));
  }
}

export const queueTable = {
  title: "Queues",
  name: "queues",
  show: (main, {query}, signal) => new QueuesView(main, query, signal),
};
