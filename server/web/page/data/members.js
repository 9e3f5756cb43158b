// The nodes of a GetClusterStatusResponse, whether they vote or not. Pure.

/** @type {Named<string>} */
const STANDINGS = {
  MEMBERSHIP_JOINING: "joining",
  MEMBERSHIP_REMOVED: "removed",
  MEMBERSHIP_ABSENT: "absent",
};

// By id.
/** @type {(status: api.Status|null) => api.Member[]} */
export const allNodes = (status) => [...status?.members ?? [], ...status?.non_voters ?? []].sort(
    (one, other) => one.node_id - other.node_id);

/** @type {(node: api.Member) => boolean} */
export const isUp = (node) => Boolean(node.reachable);

/** @type {(node: api.Member) => boolean} */
export const isSetAside = (node) => node.data_verdict === "DATA_VERDICT_SET_ASIDE";

// Why a node does not vote, in one word. Undefined for a voter.
/** @type {(node: api.Member) => string|undefined} */
export const standingOf = (node) => STANDINGS[node.membership];
