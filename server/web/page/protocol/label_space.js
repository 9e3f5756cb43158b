// Remembers where one frame of the diagram has words, so that others can stay clear of them. Pure.

const CELL_PIXELS = 4;
const ROW_CELLS = 100_000;
const STEPS = [-2, -1, 0, 1, 2];  // about the height of a letter, to each side
const AROUND = STEPS.flatMap((y) => STEPS.map((x) => y * ROW_CELLS + x));

/** @type {(label: Label) => number[]} */
function cellsOf({middle: [x, y], width, angle = 0}) {
  return Array.from({length: Math.ceil(width / CELL_PIXELS)}, (_, i) => {
    const by = (i + 0.5) * CELL_PIXELS - width / 2;
    return Math.round((y + by * Math.sin(angle)) / CELL_PIXELS) * ROW_CELLS +
        Math.round((x + by * Math.cos(angle)) / CELL_PIXELS);
  });
}

export class LabelSpace {
  /** @type {Set<number>} */
  #taken = new Set();

  // Takes the first of these places that is free, and returns it.
  /** @type {<Place extends Label>(places: Iterable<Place>) => Place?} */
  takeFirst(places) {
    for (const place of places) {
      if (cellsOf(place).some((cell) => this.#taken.has(cell))) continue;
      this.take(place);
      return place;
    }
    return null;
  }

  /** @type {(label: Label) => void} */
  take(label) {
    for (const cell of cellsOf(label))
      for (const by of AROUND) this.#taken.add(cell + by);
  }
}
