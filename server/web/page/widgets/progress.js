// How far a task or a set is.

import {el} from "../base/dom.js";
import {count} from "../base/format.js";

// A bar that fills with `done`, and then with `failed`. The text beside it has the numbers.
/** @type {(total: number, done: number, failed?: number) => Content} */
export function progressBar(total, done, failed = 0) {
  /** @type {(number: number, look: string) => Content} */
  const part = (number, look) =>
      number > 0 && el("span", {class: look, style: {width: `${Math.min(100, 100 * number / total).toFixed(1)}%`}});
  return el("span", {class: "progress", "aria-hidden": "true"}, part(done, "done"), part(failed, "failed"));
}

// What a worker has reported, such as "3 of 10, resizing".
/** @type {(progress: api.Progress) => string} */
export function progressText({done, total, note}) {
  const steps = Number(total) ? `${count(done)} of ${count(total)}` : (Number(done) || !note) && `${count(done)} done`;
  return [steps, note].filter(Boolean).join(", ");
}

/** @type {(progress: api.Progress) => Content} */
export function taskProgress(progress) {
  const total = Number(progress.total ?? 0);
  return [total > 0 && progressBar(total, Number(progress.done ?? 0)), progressText(progress)];
}
