"""Which node to ask. The addresses that the user gave decide which cluster is meant.

An address that a node advertises can mean something else here, for example behind a tunnel. So it is used only if the
node there reports the same cluster id. Otherwise calls go to a given address, whose node forwards them. A node
that does not vote is the last choice. If the given addresses disagree, _node_ranking says which one to believe.
"""

from __future__ import annotations

import contextlib
import logging
from typing import Callable, Dict, Iterator, List, Optional, Sequence, Set, Tuple

from fila._base import _clock
from fila._base._steps import Probe, Pause, Steps, Try
from fila._net import _roster
from fila._net._node_ranking import is_conclusive, most_credible, outranks, wait_after
from fila._net._roster import Roster, Status
from fila.errors import Failure, no_answer, wrong_cluster
from fila.v1 import cluster_pb2

PROBE_SECONDS = 0.5  # for a node to show that it is there, before the next one is asked too
GLANCE_SECONDS = 0.1  # the same for the first search, which asks the given addresses in turns
LOOK_SECONDS = 10.0  # at most, between tries to reach the leader; and between checks of a given address
VOTER_POLL_SECONDS = 2.0  # for the voters to show that their cluster still runs
VOTER_POLL_PAUSE = 0.2
QUESTION_SECONDS = 5.0  # for one in the background

log = logging.getLogger("fila")


class Route:
    """Threads can share it: the worst that a race costs is a call to another node of the same cluster."""

    def __init__(self, given: Sequence[str], may_call: Callable[[str], bool]) -> None:
        self.node = ""  # the one that is asked: the leader, if it can be reached
        self.only_cluster = ""  # for fila.testing: any other refuses the calls, even at a given address
        self._given = tuple(given)
        self._may_call = may_call  # for advertised addresses
        self._roster = Roster()
        self._source = self._given[0]  # the given address that has reported the cluster
        self._ids: Dict[str, int] = {}  # of the cluster's nodes, by the address at which they last answered
        self._last_voter: Dict[str, Status] = {}  # the last answer from a voter, by its address
        self._leader = ""  # as last heard
        self._failed: Dict[str, float] = {}  # when, for nodes that have not answered since
        self._look_at, self._look_pause = 0.0, PROBE_SECONDS  # for a leader among these
        self._check_at = 0.0
        self._compares = len(self._given) > 1
        self._late: List[str] = []  # given addresses that were silent when a single voter was chosen
        self._late_at = self._late_until = 0.0  # when to look for their answers

    @property
    def nodes(self) -> List[str]:
        return list(dict.fromkeys([*self._given, *filter(self._may_call, self._roster.addresses)]))

    def cluster_for(self, node: str) -> str:
        """The cluster that the node must belong to. Empty for a given address that may get a new one unnoticed."""
        is_checked = self._roster.changed_at or (self._compares and len(self._roster.voters) > 1)
        return self.only_cluster or (self._roster.cluster if is_checked or node not in self._given else "")

    def answered(self, leader: str) -> None:
        self._leader = leader or self._leader

    def failed(self, node: str) -> None:
        """It hangs, or has lost the others, who may have a new leader."""
        self._failed[node] = _clock.now()
        if self.node == node:
            self.node = ""

    def find(self, deadline: float) -> Steps[str]:
        """The leader, or another node if the leader can't be reached: that one forwards the calls."""
        if self.node and self.node not in self._given and _clock.now() >= self._check_at:
            yield from self._check_source(deadline)
        if self._late and _clock.now() >= self._late_at:
            yield from self._collect_late_answers(deadline)
        node = self.node or (yield from self._search(deadline))
        leader = self._leader
        if leader in ("", node) or not self._may_call(leader):
            return node
        if leader in self._failed and _clock.now() < self._look_at:
            return node
        self._look_at = _clock.now() + self._look_pause
        self._look_pause = min(2 * self._look_pause, LOOK_SECONDS)
        status = yield from self._look(leader, deadline)
        if status is None:
            return node
        if not self._roster.believes(status):
            self._failed[leader] = _clock.now()
            self.node = ""  # the next call asks whether the given addresses have a new id
            return node
        self.node, self._look_pause = leader, PROBE_SECONDS
        return leader

    def questions(self) -> Iterator[Try]:
        """For the MemberRefresher, which passes each outcome to refreshed()."""
        for node in self._in_order() if self._roster.cluster else ():
            yield Try(node, cluster_pb2.GetClusterStatusRequest(), QUESTION_SECONDS)

    def refreshed(self, node: str, status: Optional[Status]) -> bool:
        """Whether no other node needs to be asked."""
        if status is not None:
            self._reconsider(node, status)
        if status is None or not self._roster.owns(status) or self._is_stray(status):
            self._failed[node] = _clock.now()
            if self._compares and self.node == node:
                self.node = ""
            return False
        self._note(node, status)
        serves = all(self._merits(status))
        if serves and self._lacks_vote(self.node):  # the last resort is no longer needed
            self.node = ""
        return serves and (is_conclusive(status) or not self._compares)

    def _reconsider(self, node: str, status: Status) -> None:
        """Leaves a single voter if another given address outranks it."""
        if self._roster.is_wary_of(status, len(self._given)):  # a search decides that
            return
        known = [last for at, last in self._last_voter.items() if at != node and len(last.members) == 1]
        if node in self._given and self._compares and any(outranks(status, last) for last in known):
            self._adopt(node, status)
            self.node = ""

    def _collect_late_answers(self, deadline: float) -> Steps[None]:
        """Does not wait for them."""
        late, self._late_at = self._late, _clock.now() + PROBE_SECONDS
        for node in late:
            with contextlib.suppress(Failure):
                status = yield from self._ask(node, 0.0)
                self._late = [other for other in self._late if other != node]
                self._reconsider(node, status)
                self._note(node, status)
        if _clock.now() >= self._late_until:
            self._late = []

    def _check_source(self, deadline: float) -> Steps[None]:
        """The given addresses can lead to a new cluster while the old one still runs."""
        self._check_at = _clock.now() + LOOK_SECONDS
        status = yield from self._look(self._source, deadline)
        if status is None:
            self._source = self._given[(self._given.index(self._source) + 1) % len(self._given)]
        elif status.cluster_id not in ("", self._roster.cluster) and not self._roster.may_be_wiped_founder(status):
            self.node = ""

    def _search(self, deadline: float) -> Steps[str]:
        """The first voter that knows a leader; failing that, any node that answers."""
        self._learn(self._roster.updated(_roster.shared(self._given)))
        if self._compares and not self._roster.cluster and (node := (yield from self._start(deadline))):
            return node
        found: Dict[str, Status] = {}
        aside: Dict[str, Status] = {}
        others: Dict[str, Status] = {}  # given addresses with a new id
        suspects: Dict[str, Status] = {}  # the same, but the voters are asked first
        problem = no_answer("there was no time to ask a node")
        for node in self._in_order():
            if _clock.now() >= deadline:
                break
            if others and node not in self._given:
                continue
            try:
                status = yield from self._probe(node, min(PROBE_SECONDS, deadline - _clock.now()))
            except Failure as failure:
                if node in self._given and not failure.retry:
                    raise
                problem = failure if failure.retry else problem
                continue
            if status.set_aside and node in self._given:
                aside[node] = status
            elif self._is_stray(status):
                self._failed[node] = _clock.now()
                problem = no_answer(f"{node} has data that does not belong to the cluster")
            elif status.cluster_id == self._roster.cluster or (node in self._given and not status.cluster_id):
                found[node] = status
                if all(self._merits(status)):
                    break
            elif node in self._given:
                (suspects if self._roster.is_wary_of(status, len(self._given)) else others)[node] = status
            else:
                self._failed[node] = _clock.now()
                problem = wrong_cluster(node)
        given = [status for node, status in found.items() if node in self._given and status.cluster_id
                 and (is_conclusive(status) or not any(outranks(other, status) for other in others.values()))]
        if others and not any(status.leader_id or self._roster.is_from_voter(status) for status in given):
            found = others
        elif suspects and not any(status.leader_id for status in found.values()):
            found = yield from self._weigh(found, suspects)
        if not found:
            if aside:  # its refusal says what to do
                return next(iter(aside))
            raise problem
        node = max(found, key=lambda node: self._merits(found[node]))
        self._adopt(node, found[node])
        return node

    def _start(self, deadline: float) -> Steps[str]:
        """Lets the most credible given address define the cluster. Returns a node to call, or "" to search on."""
        answers, silent = yield from self._compare(deadline)
        best = most_credible(answers)
        for node in dict.fromkeys([best, *answers]):
            self._note(node, answers[node])
        if not self._roster.cluster:  # no answer was fit for that
            return best
        best = max([best, *answers], key=lambda node: self._merits(answers[node]))
        if not all(self._merits(answers[best])):
            return ""
        self._adopt(best, answers[best])
        if not is_conclusive(answers[best]):
            self._late, self._late_until = silent, _clock.now() + LOOK_SECONDS
        return best

    def _compare(self, deadline: float) -> Steps[Tuple[Dict[str, Status], List[str]]]:
        """Asks the given addresses until the evidence suffices. Returns one answer or more, and the silent ones."""
        answers: Dict[str, Status] = {}
        left, until = list(self._in_order()), _clock.now() + PROBE_SECONDS
        problem = no_answer("there was no time to ask a node")
        unasked = len(left)
        while left and _clock.now() < (deadline if unasked > 0 else min(until, deadline)):
            node, began, unasked = left.pop(0), _clock.now(), unasked - 1
            try:
                status = yield from self._ask(node, GLANCE_SECONDS)
            except Failure as failure:
                if not failure.retry and not answers:
                    raise
                problem = failure
                if _clock.now() >= began + GLANCE_SECONDS:  # its answer can still come
                    left.append(node)
                continue
            wait = wait_after(status)
            until = min(until if answers else deadline, _clock.now() + wait)
            answers[node] = status
            if not wait:
                break
        if not answers:
            raise problem
        return answers, left

    def _is_stray(self, status: Status) -> bool:
        return status.set_aside or (self._compares and self._roster.is_old_image(status))

    def _in_order(self) -> Iterator[str]:
        """Each node once, the most promising first. That includes those that are learned meanwhile."""
        asked: Set[str] = set()
        while left := [node for node in self.nodes if node not in asked]:
            node = min(left, key=lambda node: (self._failed.get(node, 0.0), self._lacks_vote(node), node != self.node))
            asked.add(node)
            yield node

    def _merits(self, status: Status) -> Tuple[bool, bool, bool]:
        """Of the node that has answered, the most important first."""
        return self._roster.believes(status), bool(status.leader_id), self._roster.is_from_voter(status)

    def _lacks_vote(self, node: str) -> bool:
        return self._ids.get(node) not in (None, *self._roster.voters)

    def _weigh(self, found: Dict[str, Status], suspects: Dict[str, Status]) -> Steps[Dict[str, Status]]:
        """Chooses between the known cluster, in which no leader was found, and the suspects."""
        rivals = {node: status for node, status in suspects.items() if self._roster.needs_leader_against(status)}
        if not rivals and any(map(self._roster.is_from_voter, found.values())):
            return found
        return (yield from self._poll_voters(needs_leader=bool(rivals))) or rivals or suspects

    def _poll_voters(self, *, needs_leader: bool) -> Steps[Dict[str, Status]]:
        """A voter that answers, if any. A call's deadline must not cut this short, or it would decide the matter."""
        until, before = _clock.now() + VOTER_POLL_SECONDS, self._last_voter
        while True:
            for node in self._in_order():
                with contextlib.suppress(Failure):
                    yield from self._probe(node, PROBE_SECONDS)
                last = self._last_voter  # it may have answered another call
                if last is not before and any(status.leader_id or not needs_leader for status in last.values()):
                    return last
            if _clock.now() >= until:
                return {}
            yield Pause(VOTER_POLL_PAUSE)

    def _adopt(self, node: str, status: Status) -> None:
        if node in self._given and status.cluster_id:
            if status.cluster_id != self._roster.cluster:
                log.warning("%s now belongs to cluster %s instead of %s", node, status.cluster_id, self._roster.cluster)
                self._roster, self._ids = Roster(status.cluster_id), {}
                self._note(node, status)
            self._source, self._check_at = node, _clock.now() + LOOK_SECONDS
        self._leader = next((member.address for member in status.members if member.node_id == status.leader_id), "")
        self.node = node

    def _note(self, node: str, status: Status) -> None:
        self._failed.pop(node, None)
        if node in self._given and status.cluster_id and not status.set_aside and not self._roster.cluster:
            self._roster, self._source = Roster(status.cluster_id), node
        if status.cluster_id == self._roster.cluster and not self._is_stray(status):
            self._ids[node] = status.node_id
            self._learn(self._roster.after(status))
            if self._roster.is_from_voter(status):
                self._last_voter = {node: status}
        else:
            self._ids.pop(node, None)

    def _learn(self, roster: Roster) -> None:
        before = self._roster
        if roster == before:
            return
        self._roster = roster
        _roster.share(self._given, roster)
        if self._lacks_vote(self.node):
            self.node = ""
        for node in set(before.addresses) - set(self.nodes):
            self._ids.pop(node, None)
            self._failed.pop(node, None)
            if self._leader == node:
                self._leader = ""

    def _look(self, node: str, deadline: float) -> Steps[Optional[Status]]:
        """For a call that has a node already. It does not wait for one that has failed before."""
        seconds = 0.0 if node in self._failed else min(PROBE_SECONDS, (deadline - _clock.now()) / 2)
        try:
            return (yield from self._probe(node, seconds))
        except Failure:
            return None

    def _ask(self, node: str, seconds: float) -> Steps[Status]:
        try:
            answer = yield Probe(node, cluster_pb2.GetClusterStatusRequest(), seconds)
        except Failure as failure:
            self._failed[node] = _clock.now()
            failure.error.maybe_done = False  # this was only a question
            raise
        status: Status = answer.response
        return status

    def _probe(self, node: str, seconds: float) -> Steps[Status]:
        status = yield from self._ask(node, seconds)
        self._note(node, status)
        return status
