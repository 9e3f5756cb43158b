// Asks before the only action that loses tasks.

import {el} from "../base/dom.js";
import {openDialog} from "../widgets/dialog.js";

import {say} from "./language.js";

// Calls `wipe` if the reader agrees. Enter and Escape cancel.
/** @type {(wipe: () => void) => void} */
export function askToWipe(wipe) {
  openDialog(el("dialog", {"aria-labelledby": "question"},
      el("form", {method: "dialog"}, el("h2", {id: "question"}, `${say("wipe")}?`), el("p", {}, say("wipe_warning")),
          el("footer", {}, el("button", {class: "quiet"}, say("cancel")),
              el("button", {class: "danger", onclick: wipe}, say("wipe"))))));
}
