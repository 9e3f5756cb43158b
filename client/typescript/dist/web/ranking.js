const WAIT = 500;
const SHORT_WAIT = 100;
export const indexOf = (status) => BigInt(status.configuration_index ?? 0);
export const knowsLeaderOfSeveral = (status) => status.leader_id !== 0 && status.members.length > 1;
export function waitAfter(status) {
    if (!knowsLeaderOfSeveral(status))
        return WAIT;
    return status.members.every((voter) => voter.reachable) ? 0 : SHORT_WAIT;
}
const isVoter = (id, known) => known.members.some((voter) => voter.node_id === id);
function mayHaveVoted(lone, known, hasSeveralAddresses) {
    if (lone.members.length !== 1)
        return false;
    const { node_id: id, http_url: url } = lone.members[0];
    const wasVoter = known.members.some((voter) => voter.node_id === id || (url && voter.http_url === url));
    return indexOf(known) > 0 || (hasSeveralAddresses && known.members.length > 1 && wasVoter);
}
const mayBeReinstalled = (lone, known) => !lone.restored && mayHaveVoted(lone, known, true);
export const isWaryOf = (rival, known, given) => mayHaveVoted(rival, known, given > 1) || (given > 1 && !!known.restored && known.members.length === 1 && !knowsLeaderOfSeveral(rival));
export const needsLeaderAgainst = (rival, known) => rival.leader_id !== 0 && !mayBeReinstalled(rival, known);
export function compare(one, other) {
    const prefer = (test) => Number(test(one, other)) - Number(test(other, one));
    if (one.cluster_id === other.cluster_id)
        return prefer((status) => !status.set_aside) || Number(indexOf(one) - indexOf(other));
    return prefer((status) => !status.set_aside) || prefer((status) => status.cluster_id !== "") ||
        prefer((status, rival) => isVoter(status.node_id, status) && mayBeReinstalled(rival, status)) ||
        prefer((status) => status.leader_id !== 0) || prefer(knowsLeaderOfSeveral) || prefer((status) => !!status.restored);
}
export function worthOf(status, known) {
    const leadsAloneByMistake = status.members.length === 1 && status.leader_id === status.node_id && indexOf(status) < indexOf(known);
    if (status.cluster_id !== known.cluster_id || status.set_aside || leadsAloneByMistake)
        return 0;
    const votes = isVoter(status.node_id, known);
    return 1 + Number(status.leader_id === status.node_id) + 2 * Number(votes) + 4 * Number(status.leader_id !== 0);
}
