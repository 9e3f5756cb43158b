// The nodes of a GetClusterStatusResponse, whether they vote or not. Pure.

const STANDINGS = {
  MEMBERSHIP_JOINING: "joining",
  MEMBERSHIP_REMOVED: "removed",
  MEMBERSHIP_ABSENT: "absent",
};

// By id. `status` can be null.
export const allNodes = (status) => [...status?.members ?? [], ...status?.non_voters ?? []].sort(
    (one, other) => one.node_id - other.node_id);

export const isUp = (node) => Boolean(node.reachable);

// Why the cluster can't rely on a node; empty if it can. Nodes before version 0.4.0 don't say so themselves.
export const whyUnfit = (node) => node.unfit || node.condition || (node.reachable ? "" : "is down");

export const isSetAside = (node) => node.data_verdict === "DATA_VERDICT_SET_ASIDE";

// Why a node does not vote, in one word. Undefined for a voter.
export const standingOf = (node) => STANDINGS[node.membership];
