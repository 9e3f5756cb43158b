// The buttons that were pressed. The sandbox's program keeps them by name, so they can be shown in either language.
// A name has two keys of words_en.js, for the place and the label: "node.kill". A move of the tour is "tour.clock.1".

import {fill} from "../base/translation.js";

import {words} from "./language.js";
import {stateNow} from "./sandbox.js";

// The action that records a press. `nodes`: the node, or both ends of the link, that the button belongs to.
/** @type {(name: string, nodes?: number[]) => box.Action} */
export const press = (name, nodes = []) => ({do: "press", button: name, nodes});

// A row for the protocol view's list.
/** @type {(press: box.Press) => {when: number, where: string, label: string}} */
export function rowOf({time_ms: when, button, nodes}) {
  const [place, key, move] = button.split(".");
  const texts = place === "tour" ? [words().in_tour, words().tour[key]?.moves?.[Number(move)]?.[0]]
                                 : [words()[place], words()[key]];
  const values = {nodes: nodes.join("–"), top: stateNow().nodes.length};
  const [where, label] = texts.map((text) => (typeof text === "string" ? fill(text, values) : button));
  return {when, where, label};
}
