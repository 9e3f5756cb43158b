// Which node to believe when the given addresses disagree (docs/internals/client-failover.md). Pure.

/** The parts of a GetClusterStatusResponse that matter here. */
export interface NodeStatus {
  cluster_id: string;
  node_id: number;
  leader_id: number;
  members: {node_id: number; http_url?: string; reachable?: boolean}[];
  configuration_index?: string;
  set_aside?: boolean;
  restored?: boolean;
}

const WAIT = 500;
const SHORT_WAIT = 100;  // a cluster that misses a voter may have been replaced, but mostly a machine is just down

/** The index of the last change to the voters. */
export const indexOf = (status: NodeStatus): bigint => BigInt(status.configuration_index ?? 0);

export const knowsLeaderOfSeveral = (status: NodeStatus): boolean => status.leader_id !== 0 && status.members.length > 1;

/** How long a new client waits for the other given addresses. */
export function waitAfter(status: NodeStatus): number {
  if (!knowsLeaderOfSeveral(status)) return WAIT;
  return status.members.every((voter) => voter.reachable) ? 0 : SHORT_WAIT;
}

const isVoter = (id: number, known: NodeStatus): boolean => known.members.some((voter) => voter.node_id === id);

/** Whether `lone`, which belongs to another cluster, may have been a voter of `known`. */
function mayHaveVoted(lone: NodeStatus, known: NodeStatus, hasSeveralAddresses: boolean): boolean {
  if (lone.members.length !== 1) return false;
  const {node_id: id, http_url: url} = lone.members[0];
  const wasVoter = known.members.some((voter) => voter.node_id === id || (url && voter.http_url === url));
  return indexOf(known) > 0 || (hasSeveralAddresses && known.members.length > 1 && wasVoter);
}

const mayBeReinstalled = (lone: NodeStatus, known: NodeStatus): boolean => !lone.restored && mayHaveVoted(lone, known, true);

/** Whether a client gives the cluster that it knows some time before it follows `rival`. */
export const isWaryOf = (rival: NodeStatus, known: NodeStatus, given: number): boolean =>
  mayHaveVoted(rival, known, given > 1) || (given > 1 && !!known.restored && known.members.length === 1 && !knowsLeaderOfSeveral(rival));

/** Whether that cluster must then have a leader to keep the client. */
export const needsLeaderAgainst = (rival: NodeStatus, known: NodeStatus): boolean => rival.leader_id !== 0 && !mayBeReinstalled(rival, known);

/** Above 0 if a client should believe `one`, below 0 for `other`, and 0 if nothing decides. */
export function compare(one: NodeStatus, other: NodeStatus): number {
  const prefer = (test: (status: NodeStatus, rival: NodeStatus) => boolean) => Number(test(one, other)) - Number(test(other, one));
  if (one.cluster_id === other.cluster_id) return prefer((status) => !status.set_aside) || Number(indexOf(one) - indexOf(other));
  return prefer((status) => !status.set_aside) || prefer((status) => status.cluster_id !== "") ||
    prefer((status, rival) => isVoter(status.node_id, status) && mayBeReinstalled(rival, status)) ||
    prefer((status) => status.leader_id !== 0) || prefer(knowsLeaderOfSeveral) || prefer((status) => !!status.restored);
}

/** How good a node is for calls to the cluster that `known` describes; 0 if it must get none. */
export function worthOf(status: NodeStatus, known: NodeStatus): number {
  const leadsAloneByMistake = status.members.length === 1 && status.leader_id === status.node_id && indexOf(status) < indexOf(known);
  if (status.cluster_id !== known.cluster_id || status.set_aside || leadsAloneByMistake) return 0;
  const votes = isVoter(status.node_id, known);
  return 1 + Number(status.leader_id === status.node_id) + 2 * Number(votes) + 4 * Number(status.leader_id !== 0);
}
