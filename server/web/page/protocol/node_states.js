// The end of each node's log, and its part in the write section, at any place in the order of events. Pure.

import {search} from "./search.js";

const KINDS = new Set(["log_changed", "section_changed"]);

export class NodeStates {
  /** @type {Map<string, Item[]>} */
  #changes = new Map();  // "node/event" → its items, in order

  // Learns from an event that has got its place.
  /** @type {(item: Item) => void} */
  note(item) {
    if (!KINDS.has(item.name)) return;
    const key = `${item.node}/${item.name}`;
    if (!this.#changes.has(key)) this.#changes.set(key, []);
    this.#changes.get(key)?.push(item);
  }

  // Keeps what is needed from this place on.
  /** @type {(place: number) => void} */
  forget(place) {
    for (const items of this.#changes.values()) items.splice(0, search(items, ({at}) => at >= place) - 1);
  }

  /** @type {(id: number, name: string, place: number) => Named<string>|undefined} */
  #fields(id, name, place) {
    const items = this.#changes.get(`${id}/${name}`) ?? [];
    return items[search(items, ({at}) => at > place) - 1]?.fields;
  }

  // Its `epochs` are those of the last entries. Undefined if it is not known.
  /** @type {(id: number, place: number) => Log|undefined} */
  logOf(id, place) {
    const fields = this.#fields(id, "log_changed", place);
    return fields && {
      last: Number(fields.last),
      prepared: Number(fields.prepared),
      committed: Number(fields.committed),
      epochs: fields.epochs.split(",").filter(Boolean),
    };
  }

  // "held", "wanted" or "idle". Undefined if it is not known.
  /** @type {(id: number, place: number) => string|undefined} */
  sectionOf(id, place) {
    return this.#fields(id, "section_changed", place)?.state;
  }
}
