// What the page knows about the cluster. All views share it, and it keeps itself up to date.

import {call, callNode, learnUrls, Refused, way} from "./api.js";
import {follow, repeat} from "./live.js";
import {mergeOutages} from "./outages.js";

const STATUS_MILLISECONDS = 2_000;
const STATE_MILLISECONDS = 5_000;
const OTHERS_MILLISECONDS = 15_000;  // only their disks and outages are of interest
const HOME_MILLISECONDS = 3_000;     // while the node that served the page is gone

export const cluster = {
  status: null,       // the newest GetClusterStatusResponse
  state: null,        // the newest /web/state of the node that answers
  others: new Map(),  // url → /web/state of the other nodes
  failure: null,      // why no node answers, if none does
  failedSince: 0,
  denied: "",       // why this reader may not see the state
  live: undefined,  // whether its events arrive
};

const listeners = new Set();

// Calls `listener` after each change, until the signal aborts.
export function onChange(listener, signal) {
  listeners.add(listener);
  signal.addEventListener("abort", () => listeners.delete(listener), {once: true});
}

const changed = () => listeners.forEach((listener) => listener());

export const homeIsGone = () => way.current !== way.home && !cluster.others.has(way.home);

// The node id of a url, as far as it is known.
export const nodeOf = (url) =>
    url === way.home ? way.homeId : cluster.state?.nodes.find((node) => node.url === url)?.node_id;

async function readStatus(signal) {
  try {
    cluster.status = await call("GET", "/v1/cluster", {signal});
    cluster.failure = null;
  } catch (error) {
    if (!cluster.failure) cluster.failedSince = Date.now();
    cluster.failure = error;
  }
  changed();
}

async function readState(signal) {
  try {
    cluster.state = await call("GET", "/web/state", {signal});
    cluster.denied = "";
    changed();
  } catch (error) {
    // If no node answers, readStatus reports it.
    if (error instanceof Refused) cluster.denied = error.message;
  }
}

async function readOthers(signal) {
  const others = way.urls.filter((url) => url !== way.current);
  await Promise.all(others.map(async (url) => {
    try {
      cluster.others.set(url, await callNode(url, "GET", "/web/state", {signal}));
      changed();  // a frozen node keeps the rest waiting
    } catch {
      cluster.others.delete(url);
    }
  }));
  for (const url of cluster.others.keys())
    if (!others.includes(url)) cluster.others.delete(url);
  changed();
}

// Other events can happen many times a second, and would only cause work.
const changesStatus = ({name}) => /^(leader|election|handover|configuration)_|_joining$/.test(name);

// Follows the events of whichever node answers: an election shows at once, not at the next poll.
async function followCurrent(refresh, signal) {
  while (!signal.aborted) {
    const moved = new AbortController();
    const node = way.current;
    onChange(() => way.current !== node && moved.abort(), moved.signal);
    await follow(node, {recent: 1, logged_only: true}, {
      onEvents: (events) => events.some(changesStatus) && refresh(),
      onOpen(open) {
        if (cluster.live === open) return;
        cluster.live = open;
        refresh();
      },
    },
        AbortSignal.any([signal, moved.signal]));
  }
}

export function watchCluster(signal) {
  const statusNow = repeat(async () => {
    const node = way.current;
    await readStatus(signal);
    if (way.current !== node) othersNow();
  }, STATUS_MILLISECONDS, signal);
  const othersNow = repeat(readOthers, () => (homeIsGone() ? HOME_MILLISECONDS : OTHERS_MILLISECONDS), signal);
  const stateNow = repeat(async () => {
    const newest = JSON.stringify(cluster.state?.outages[0]);
    await readState(signal);
    // The others can tell whether a new outage was one of the cluster.
    const isNew = JSON.stringify(cluster.state?.outages[0]) !== newest;
    if (cluster.state && (learnUrls(cluster.state) || isNew)) othersNow();
  }, STATE_MILLISECONDS, signal);
  followCurrent(() => {
    statusNow();
    stateNow();
  }, signal);
}

// All leaderless times, newest first.
export const outages = () =>
    mergeOutages([cluster.state, ...cluster.others.values()].filter(Boolean), Boolean(cluster.status?.leader_id));

// The /web/state of a node, if the browser can reach it.
export function stateOf(id) {
  return [cluster.state, ...cluster.others.values()].find((state) => state?.node_id === id);
}
