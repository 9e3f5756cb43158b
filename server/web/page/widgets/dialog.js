// Asks before anything changes, and shows how to do the same in a terminal.

import {el, render} from "../base/dom.js";

import {filaCommand, grpcurlCommand} from "./commands.js";

const COPIED_MILLISECONDS = 1500;
const REPORT_MILLISECONDS = 8000;

function command(text) {
  const copy = async (event) => {
    const button = event.currentTarget;
    await navigator.clipboard.writeText(text);
    button.textContent = "Copied";
    setTimeout(() => {
      button.textContent = "Copy";
    }, COPIED_MILLISECONDS);
  };
  // Browsers only offer the clipboard to pages from this machine, or over HTTPS.
  return el("div", {class: "command"}, el("pre", {tabindex: "0"}, text),
      navigator.clipboard && el("button", {type: "button", class: "quiet", onclick: copy}, "Copy"));
}

// Opens a dialog, which closes when the reader goes to another view. Returns a signal that aborts when it is closed.
export function openDialog(dialog) {
  const closed = new AbortController();
  addEventListener("hashchange", () => dialog.close(), {signal: closed.signal});
  dialog.addEventListener("close", () => {
    closed.abort();
    dialog.remove();
  });
  document.body.append(dialog);
  dialog.showModal();
  return closed.signal;
}

let reported = 0;

// Says for a while, in a quiet line, what was done.
function report(text) {
  const line = document.getElementById("done");
  line.textContent = text;
  clearTimeout(reported);
  reported = setTimeout(() => line.replaceChildren(), REPORT_MILLISECONDS);
}

// Shows some text in a dialog.
export function inform(title, ...content) {
  openDialog(el("dialog", {"aria-labelledby": "question"},
      el("form", {method: "dialog"}, el("h2", {id: "question"}, title), content,
          el("footer", {}, el("button", {class: "main"}, "Close")))));
}

class Question {
  #state;      // "busy", "ready", "stuck" (nothing can be done) or "done"
  #line = {};  // { text, bad }: how it goes
  #replaced = false;
  #dialog = el("dialog", {"aria-labelledby": "question"});
  #closed;  // a signal that aborts with the dialog

  constructor(action, finish) {
    this.action = action;
    this.#set(action.count ? "busy" : "ready", action.count && "Counting …");
    if (action.fields) this.#dialog.querySelector(".fields").append(...action.fields);
    this.#dialog.addEventListener(
        "close", () => finish(this.#replaced ? action.instead.ask() : this.#state === "done"));
    this.#closed = openDialog(this.#dialog);
    this.#focus();
    if (action.count) this.#count();
  }

  #set(state, text, bad = false) {
    this.#state = state;
    this.#line = {text, bad};
    this.#draw();
  }

  // Enter does what is harmless. What can't be undone takes a deliberate step.
  #focus() {
    const {fields, danger} = this.action;
    const go = !danger && this.#state === "ready";
    this.#dialog.querySelector(fields ? ".fields input" : go ? "[data-key=go]" : "[data-key=back]").focus();
  }

  async #count() {
    try {
      this.#set("ready", await this.action.count((progress) => this.#set("busy", progress), this.#closed));
      this.#focus();
    } catch (error) {
      this.#set("stuck", error.message, true);
    }
  }

  async #submit(event) {
    event.preventDefault();
    if (this.#state !== "ready") return;
    const {elements} = event.target;
    const progress = (text) => this.#set("busy", text);
    progress("Working …");
    try {
      report(await this.action.run(progress, this.#closed, elements));
      this.#state = "done";
      this.#dialog.close();
    } catch (error) {
      if (this.#closed.aborted) report(error.message);
      this.#set("ready", error.message, true);
    }
  }

  #terminal() {
    const {commands, fila, grpcurl} = this.action;
    const [words, request] = commands ? commands(this.#dialog.querySelector("form")?.elements) : [fila, grpcurl];
    return words?.length !== 0 &&
        el("div", {class: "terminal", "data-key": "terminal"}, el("h3", {}, "In a terminal"),
            words && command(filaCommand(words)), request && command(grpcurlCommand(...request)));
  }

  #draw() {
    const {title, quote, text, verb, danger, fields, instead} = this.action;
    const other = () => {
      this.#replaced = true;
      this.#dialog.close();
    };
    const back = {type: "button", class: "quiet", "data-key": "back", onclick: () => this.#dialog.close()};
    const go = {class: danger ? "danger" : "main", "data-key": "go", disabled: this.#state !== "ready"};
    const form = {onsubmit: (event) => this.#submit(event), oninput: () => this.#draw()};
    render(this.#dialog,
        el("form", form, el("h2", {id: "question"}, title), quote && el("p", {class: "quote"}, quote),
            el("p", {}, text), fields && el("div", {class: "fields", "data-kept": true}),
            el("p", {class: this.#line.bad ? "outcome bad" : "outcome", role: "status"}, this.#line.text),
            this.#terminal(),
            el("footer", {}, el("button", back, "Back"),
                instead && el("button", {type: "button", onclick: other}, instead.label), el("button", go, verb))));
  }
}

// Shows a dialog and does the action if the reader agrees. Resolves to whether it was done.
//
// - title, text, verb: the question, what will happen, and the button's word; `danger` if it can't be undone
// - fila, grpcurl: the same in a terminal, as the words after `fila` (null if none are safe), and as [method, request]
//   (absent if no single call does it)
// - quote: optional; a user's text that the question is about
// - instead: optional { label, ask }; a button that leads to another question
// - fields: optional elements of a form. Then `commands` returns [fila, grpcurl] for the form's elements;
//   `fila` is empty while they change nothing
// - count: optional; counts what will be affected, and returns a sentence; throws if there is nothing to do
// - run: does it, and returns a sentence about the outcome, which stays in sight when the dialog has closed
//
// The last two get a function to show progress, and a signal that aborts when the dialog is closed; `run` also gets the
// form's elements.
export const ask = (action) => new Promise((finish) => new Question(action, finish));
