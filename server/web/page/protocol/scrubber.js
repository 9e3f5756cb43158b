// The strip below the diagram: everything that is known, with the part in sight marked. Dragging moves through it.

import {fit, palette} from "./palette.js";

const BAR_PIXELS = 3;
const COUNT_MILLISECONDS = 400;  // counting 100,000 events takes a few milliseconds

export class Scrubber {
  #bars = [];
  #countedAt = 0;
  #version = -1;

  constructor(canvas, history) {
    this.canvas = canvas;
    this.history = history;
  }

  // How many events there are in each part of the strip, by algorithm, and where elections were.
  #count(width, now) {
    const {history} = this;
    if (history.version === this.#version || now - this.#countedAt < COUNT_MILLISECONDS) return;
    this.#version = history.version;
    this.#countedAt = now;
    this.#bars = Array.from({length: Math.ceil(width / BAR_PIXELS)}, () => ({total: 0, by: {}}));
    const span = Math.max(1, history.last - history.first + 1);
    for (const item of history.visible) {
      const bar = this.#bars[Math.floor(((item.column - history.first) / span) * this.#bars.length)];
      bar.total += 1;
      bar.by[item.algorithm] = (bar.by[item.algorithm] ?? 0) + 1;
    }
  }

  draw(start, end, now) {
    const {context, width, height} = fit(this.canvas);
    const colors = palette();
    this.#count(width, now);
    // A few crowded moments should not make all others look empty.
    const most = this.#bars.map((bar) => bar.total).sort((a, b) => a - b)[Math.floor(this.#bars.length * 0.97)] || 1;
    this.#bars.forEach((bar, i) => {
      let top = height;
      for (const [algorithm, number] of Object.entries(bar.by)) {
        const tall = (number / Math.max(most, bar.total)) * (height - 4);
        context.fillStyle = colors[algorithm];
        context.fillRect(i * BAR_PIXELS, top - tall, BAR_PIXELS - 1, tall);
        top -= tall;
      }
    });
    const span = Math.max(1, this.history.last - this.history.first + 1);
    const x = (column) => Math.min(width, Math.max(0, ((column - this.history.first) / span) * width));
    context.strokeStyle = colors.ink;
    context.lineWidth = 1.5;
    context.strokeRect(Math.min(x(start), width - 6) + 1, 1, Math.max(4, x(end) - x(start) - 2), height - 2);
  }

  columnAt(x) {
    return this.history.first + (x / this.canvas.clientWidth) * (this.history.last - this.history.first);
  }
}
