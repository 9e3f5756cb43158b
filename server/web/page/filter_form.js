// The fields above a queue's list of tasks.

import {el} from "./dom.js";
import {taskAddress} from "./links.js";
import {isEnded, problemOf} from "./task_filter.js";

const PERIODS = new Map([
  ["", "At any time"], ["1h", "In the last hour"], ["1d", "In the last day"], ["7d", "In the last week"],
  ["30d", "In the last 30 days"]
]);

const field = (label, properties) =>
    el("label", {"data-key": properties.name}, label, el("input", {autocomplete: "off", ...properties}));

function idOpener(queue) {
  const onchange = ({target: {value}}) => {
    if (value.trim()) location.hash = taskAddress(queue, value.trim());
  };
  return field("Task id", {name: "open", placeholder: "opens it", onchange});
}

// The address can have a period that is not on offer.
function periodField(chosen, choose) {
  const option = (value) =>
      el("option", {value, selected: value === chosen}, PERIODS.get(value) ?? `In the last ${value}`);
  return el("label", {"data-key": "within"}, "Ended",
      el("select", {name: "within", onchange: ({target}) => choose("within", target.value)},
          [...new Set([...PERIODS.keys(), chosen])].map(option)));
}

// `choose` gets the name and text of a filter that has changed. A filter that is set always has a field.
export function filterForm(queue, query, state, choose) {
  const filter = (name, label, placeholder) => {
    const onchange = ({target}) => {
      // Spaces can be part of a name.
      const text = name === "older" ? target.value.trim() : target.value;
      target.setCustomValidity(problemOf(name, text));
      if (target.reportValidity()) choose(name, text);
    };
    return field(label, {name, value: query.get(name) ?? "", placeholder, onchange});
  };
  const ended = isEnded(state);
  return el("form", {class: "filters", "data-key": "filters", onsubmit: (event) => event.preventDefault()},
      ended ? filter("id", "Task id") : idOpener(queue), filter("group", "Group"),
      filter("header", "Header", "name=value"),
      (state === "leased" || query.has("worker")) && filter("worker", "Worker"),
      (!ended || query.has("older")) && filter("older", "Older than", "10m"),
      ended && periodField(query.get("within") ?? "", choose));
}
