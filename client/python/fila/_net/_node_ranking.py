"""Which node to believe when the given addresses disagree. The rules are in docs/internals/client-failover.md."""

from __future__ import annotations

from typing import Dict, Tuple

from fila._net._roster import Roster, Status

WAIT_SECONDS = 0.5
SHORT_WAIT_SECONDS = 0.1  # a cluster that misses a voter may have been replaced, but mostly a machine is just down


def is_conclusive(status: Status) -> bool:
    """Whether the node knows a leader of several voters. No other cluster takes a running client away from it."""
    return not status.set_aside and status.leader_id != 0 and len(status.members) > 1


def wait_after(status: Status) -> float:
    """How many seconds a new client waits for the other given addresses."""
    if not is_conclusive(status):
        return WAIT_SECONDS
    return 0.0 if all(member.reachable for member in status.members) else SHORT_WAIT_SECONDS


def outranks(one: Status, other: Status) -> bool:
    """Never true in both directions."""
    if one.set_aside != other.set_aside:
        return other.set_aside
    if one.cluster_id == other.cluster_id:
        return bool(one.cluster_id) and not one.set_aside and not _roster_of(one).believes(other)
    if not one.cluster_id or not other.cluster_id:
        return not other.cluster_id
    return _standing(one, other) > _standing(other, one)


def most_credible(answers: Dict[str, Status]) -> str:
    """The first address whose answer no other one outranks."""
    return min(answers, key=lambda node: any(outranks(other, answers[node]) for other in answers.values()))


def _roster_of(status: Status) -> Roster:
    return Roster(status.cluster_id).after(status)


def _standing(one: Status, other: Status) -> Tuple[bool, bool, bool, bool]:
    """First, whether it is from a voter whose cluster may have lost the other node to a reinstall."""
    roster = _roster_of(one)
    suspects = roster.is_from_voter(one) and roster.may_be_reinstall(other)
    return suspects, one.leader_id != 0, is_conclusive(one), one.restored
