"use strict";
// Which node to believe when the given addresses disagree (docs/internals/client-failover.md). Pure.
Object.defineProperty(exports, "__esModule", { value: true });
exports.worthOf = exports.compare = exports.needsLeaderAgainst = exports.isWaryOf = exports.waitAfter = exports.knowsLeaderOfSeveral = exports.indexOf = void 0;
const WAIT = 500;
const SHORT_WAIT = 100; // a cluster that misses a voter may have been replaced, but mostly a machine is just down
/** The index of the last change to the voters. */
const indexOf = (status) => BigInt(status.configuration_index ?? 0);
exports.indexOf = indexOf;
const knowsLeaderOfSeveral = (status) => status.leader_id !== 0 && status.members.length > 1;
exports.knowsLeaderOfSeveral = knowsLeaderOfSeveral;
/** How long a new client waits for the other given addresses. */
function waitAfter(status) {
    if (!(0, exports.knowsLeaderOfSeveral)(status))
        return WAIT;
    return status.members.every((voter) => voter.reachable) ? 0 : SHORT_WAIT;
}
exports.waitAfter = waitAfter;
const isVoter = (id, known) => known.members.some((voter) => voter.node_id === id);
/** Whether `lone`, which belongs to another cluster, may have been a voter of `known`. */
function mayHaveVoted(lone, known, hasSeveralAddresses) {
    if (lone.members.length !== 1)
        return false;
    const { node_id: id, http_url: url } = lone.members[0];
    const wasVoter = known.members.some((voter) => voter.node_id === id || (url && voter.http_url === url));
    return (0, exports.indexOf)(known) > 0 || (hasSeveralAddresses && known.members.length > 1 && wasVoter);
}
const mayBeReinstalled = (lone, known) => !lone.restored && mayHaveVoted(lone, known, true);
/** Whether a client gives the cluster that it knows some time before it follows `rival`. */
const isWaryOf = (rival, known, given) => mayHaveVoted(rival, known, given > 1) || (given > 1 && !!known.restored && known.members.length === 1 && !(0, exports.knowsLeaderOfSeveral)(rival));
exports.isWaryOf = isWaryOf;
/** Whether that cluster must then have a leader to keep the client. */
const needsLeaderAgainst = (rival, known) => rival.leader_id !== 0 && !mayBeReinstalled(rival, known);
exports.needsLeaderAgainst = needsLeaderAgainst;
/** Above 0 if a client should believe `one`, below 0 for `other`, and 0 if nothing decides. */
function compare(one, other) {
    const prefer = (test) => Number(test(one, other)) - Number(test(other, one));
    if (one.cluster_id === other.cluster_id)
        return prefer((status) => !status.set_aside) || Number((0, exports.indexOf)(one) - (0, exports.indexOf)(other));
    return prefer((status) => !status.set_aside) || prefer((status) => status.cluster_id !== "") ||
        prefer((status, rival) => isVoter(status.node_id, status) && mayBeReinstalled(rival, status)) ||
        prefer((status) => status.leader_id !== 0) || prefer(exports.knowsLeaderOfSeveral) || prefer((status) => !!status.restored);
}
exports.compare = compare;
/** How good a node is for calls to the cluster that `known` describes; 0 if it must get none. */
function worthOf(status, known) {
    const leadsAloneByMistake = status.members.length === 1 && status.leader_id === status.node_id && (0, exports.indexOf)(status) < (0, exports.indexOf)(known);
    if (status.cluster_id !== known.cluster_id || status.set_aside || leadsAloneByMistake)
        return 0;
    const votes = isVoter(status.node_id, known);
    return 1 + Number(status.leader_id === status.node_id) + 2 * Number(votes) + 4 * Number(status.leader_id !== 0);
}
exports.worthOf = worthOf;
