// The frame around the views: navigation, theme, keys, and what the page has to say about itself.

import {el, render} from "./base/dom.js";
import {switchTheme, themeButton, watchTheme} from "./base/theme.js";
import {exposesToken, useToken, way} from "./data/api.js";
import {cluster, homeIsGone, nodeOf, onChange, watchCluster} from "./data/cluster.js";
import {isUp} from "./data/members.js";
import {protocol} from "./protocol/protocol.js";
import {allFailures} from "./views/all_failures.js";
import {findField, foundTasks} from "./views/find_task.js";
import {overview} from "./views/overview.js";
import {queue} from "./views/queue.js";
import {queueTable} from "./views/queues.js";
import {scheduleTable} from "./views/schedules.js";
import {oneSet, setTable} from "./views/sets.js";
import {task} from "./views/task.js";
import {oneWorker, workerTable} from "./views/workers.js";
import {inform} from "./widgets/dialog.js";

const RELOADED_FOR = "fila-reloaded-for";
const STEADY_FETCHES = 6;
const STEADY_PAUSE_MILLISECONDS = 500;
const LINKS = [
  ["#/", "Overview", "1"], ["#/queues", "Queues", "2"], ["#/protocol", "Protocol", "3"], ["#/sets", "Sets", "4"],
  ["#/schedules", "Schedules", "5"], ["#/workers", "Workers", "6"], ["#/failures", "Failures", "7"]
];
const KEYS = [
  ...LINKS.map(([, name, key]) => [key, name]),
  ["/", "Search or filter"],
  ["↑ ↓", "Go through the queues"],
  ["D", "Light or dark theme"],
  ["Space", "Protocol: pause, or go live"],
  ["← →", "Protocol: earlier, later"],
  ["+ −", "Protocol: zoom"],
  ["?", "These keys"],
];

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;  // somebody cut the link off
  }
}

const missing = {
  title: "No such page",
  show: (main) => main.append(el("header", {class: "title"}, el("h1", {}, "There is no such page")),
      el("p", {}, el("a", {href: "#/"}, "Go to the overview"))),
};

// The view for #/queues/NAME/tasks/ID?…, and its parameters.
function route() {
  const [path, ...query] = location.hash.replace(/^#\/?/, "").split("?");
  const [first, name, tasks, ...id] = path.split("/").map(decode);
  const parameters = {queue: name, id: id.join("/") || undefined, query: new URLSearchParams(query.join("?"))};
  if (!first) return [overview, parameters];
  if (first === "protocol") return [protocol, parameters];
  if (first === "failures" && !name) return [allFailures, {query: parameters.query}];
  if (first === "tasks" && name) return [foundTasks, {id: decode(path.slice("tasks/".length))}];
  if (first === "schedules" && !name) return [scheduleTable, {}];
  if (first === "sets" && !tasks) return name ? [oneSet, {id: name, query: parameters.query}] : [setTable, {}];
  if (first === "workers" && !tasks) return name ? [oneWorker, {id: name}] : [workerTable, {query: parameters.query}];
  if (first !== "queues" || (tasks && tasks !== "tasks")) return [missing, {}];
  return [parameters.id ? task : name ? queue : queueTable, parameters];
}

let leave = new AbortController();

function show() {
  if (location.hash === "#main") return;  // the link that skips the navigation
  leave.abort();
  leave = new AbortController();
  const [view, parameters] = route();
  const main = document.getElementById("main");
  main.className = view.name ?? "";
  main.replaceChildren();
  document.title = `${parameters.id ?? parameters.queue ?? view.title} · Fila`;
  view.show(main, parameters, leave.signal);
  drawTop();
  scrollTo(0, 0);
}

// One bar per node, the leader's is taller: the health of the cluster in every view.
function brand() {
  const {status, failure} = cluster;
  const members = status?.members ?? [{}, {}, {}];
  const known = status && !failure;
  return el("a", {class: "brand", href: "#/", "aria-label": "Fila, overview"},
      el("span", {class: "bars", "aria-hidden": "true"}, members.map((member) => el("span", {
        class: !known                             ? "unknown"
            : !isUp(member)                       ? "down"
            : member.node_id === status.leader_id ? "leader"
                                                  : "up",
      }))),
      "Fila");
}

function drawTop() {
  const here = location.hash.split("?")[0] || "#/";
  render(document.getElementById("top"), brand(),
      el("nav", {"aria-label": "Views"},
          LINKS.map(([href, name, key]) => el("a", {
            href,
            "aria-current": (href === "#/" ? here === href : here.startsWith(href)) && "page",
            title: `Key ${key}`,
          },
                        name))),
      findField(), themeButton("Light or dark (key D)"));
}

function tokenForm() {
  const use = (event) => {
    event.preventDefault();
    const {token, insecure} = event.target.elements;
    useToken(token.value.trim(), {allowInsecure: insecure?.checked});
    location.reload();
  };
  return el("form", {class: "token", onsubmit: use, "data-key": "token"}, el("label", {"for": "token"}, "Token"),
      el("input", {id: "token", name: "token", type: "password", autocomplete: "off", required: true}),
      el("button", {}, "Use it"), el("small", {}, "It stays in this tab."), exposesToken(way.home) && insecureChoice());
}

// A browser can't read FILA_CLIENT_ALLOW_INSECURE_TOKEN, and only the reader knows the way from there to the node.
function insecureChoice() {
  return el("label", {class: "insecure"}, el("input", {id: "insecure", type: "checkbox", required: true}),
      "Send it in plain text, because this network is already encrypted. ",
      "If it is not, open this page with https, or through a tunnel to localhost.");
}

// What the reader should know about the page itself, in one quiet line.
function notice() {
  if (cluster.failure) return "";
  const name = (url) => (nodeOf(url) ? `node ${nodeOf(url)}` : "another node");
  if (homeIsGone()) return `The page goes on with ${name(way.current)}, because ${name(way.home)} does not answer.`;
  if (cluster.denied) return cluster.denied;
  return cluster.live === false ? "Live events don't arrive, so the page asks every 2 seconds." : "";
}

function drawNotice() {
  render(document.getElementById("notice"), way.tokenMissing ? tokenForm() : notice());
}

// Single keys, except where somebody types.
function onKey(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, textarea, select, dialog")) return;
  const link = LINKS.find(([, , key]) => key === event.key);
  if (link)
    location.hash = link[0];
  else if (event.key === "d")
    switchTheme();
  else if (event.key === "?") {
    inform("Keys",
        el("dl", {class: "settings"},
            KEYS.map(([key, does]) => el("div", {}, el("dt", {}, does), el("dd", {class: "mono"}, key)))));
  } else if (event.key === "/") {
    event.preventDefault();
    (document.querySelector("main input:not(.customer input)") ?? document.querySelector(".find input")).focus();
  }
}

let reloading;

// Chromium drops its requests when the machine's network changes, as it does for a while after a container starts. A
// page that is loading then would need further tries.
async function untilSteady() {
  for (let inARow = 0; inARow < STEADY_FETCHES;) {
    await new Promise((done) => setTimeout(done, STEADY_PAUSE_MILLISECONDS));
    const fetched = await fetch("icon.svg", {cache: "no-store"}).then(({ok}) => ok, () => false);
    inARow = fetched ? inARow + 1 : 0;
  }
}

// This page may call the nodes that were known when it was loaded. For a new one, it has to be loaded again: once, in
// case the node's own settings forbid it.
function onBlocked(event) {
  if (event.effectiveDirective !== "connect-src" || way.current !== way.home) return;
  const {origin} = new URL(event.blockedURI);
  if (sessionStorage.getItem(RELOADED_FOR) === origin) return;
  sessionStorage.setItem(RELOADED_FOR, origin);
  reloading ??= untilSteady().then(() => location.reload());
}

const forever = new AbortController().signal;
onChange(() => {
  drawTop();
  drawNotice();
}, forever);
addEventListener("hashchange", show);
addEventListener("keydown", onKey);
addEventListener("securitypolicyviolation", onBlocked);
watchCluster(forever);
watchTheme(drawTop);
show();
