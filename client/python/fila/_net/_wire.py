"""Carries tries to nodes, and ends those whose node has stopped answering.

Calls that wait and large calls have connections of their own, so they never hold up small ones.

Silence alone does not show that a node is gone: the network may be slow, or busy with our own upload. So after a second
of silence the node gets a small question. Its calls are ended only if a question that was asked later is answered
first: by another node of the cluster, or on a new connection to the same address.

A node that is cut off from the others still answers, but holds its calls until it has a leader again. So they are also
ended if it names no leader twice in a row, and another node has named one in between.
"""

from __future__ import annotations

import abc
import contextlib
import functools
import threading
from typing import Callable, Dict, Iterator, List, Optional, Tuple

from fila._base import _clock
from fila._base._steps import LARGE_BYTES, Answer, Cancel, Probe, Outcome, Report, SharedTry, Try
from fila._base._thread_waits import block_thread
from fila._net._connection import CLIENT_CLOSED, Connection
from fila._settings import Settings
from fila.errors import Failure, no_answer, wrong_cluster
from fila.v1 import admin_pb2, cluster_pb2, set_pb2

TICK_SECONDS = 0.1
QUIET_SECONDS = 1.0  # until a silent node is asked; and at least, until the other nodes are
REDIAL_SECONDS = 2.0  # at least, until it is asked on a new connection
PROBE_SECONDS_MAX = 20.0
UNCLAIMED_SECONDS = 30.0  # for which an answer is kept that nobody has waited for
CALLS_PER_CONNECTION = 400  # a node allows 512
SMALL, WAITING, LARGE = "small", "waiting", "large"
CONNECTIONS_MAX = {SMALL: 3, WAITING: 12, LARGE: 1}  # per node; it allows 8,192 calls from one address
KEEPALIVE_SECONDS = {SMALL: 10, WAITING: 10, LARGE: 60}  # a ping waits behind an upload

_STATUS = cluster_pb2.GetClusterStatusRequest()


class Wire(abc.ABC):
    """Thread-safe, and bound to no event loop."""

    @abc.abstractmethod
    def start(self, step: Try, report: Report) -> Cancel:
        """Does not block."""

    @abc.abstractmethod
    def close(self) -> None:
        """The next try opens new connections."""

    def call(self, step: Try) -> Outcome:
        """Blocks."""
        outcome: Outcome = block_thread(functools.partial(self.start, step))
        return outcome


class _Node:
    """Guarded by the wire's lock. Times are by the wire's clock, unless they say otherwise."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.lanes: Dict[str, List[Connection]] = {SMALL: [], WAITING: [], LARGE: []}
        self.retired: List[Connection] = []  # no new calls
        self.calls = 0  # in progress, without probes
        self.heard_at = 0.0  # or when it got a call after having none
        self.round_trip = 0.0
        self.status = cluster_pb2.GetClusterStatusResponse()
        self.probes: List[Connection] = []  # on which a probe is in progress, oldest first
        self.first_probe_at = self.last_probe_at = self.answered_probe_at = -1e9  # when they began
        self.waiters: List[Tuple[float, Report]] = []  # for a probe; until when, by _clock.now()
        self.wanted = False  # a Probe step has timed out
        self.unclaimed: Optional[Tuple[float, Answer]] = None  # until when, by _clock.now()

    @property
    def is_leaderless(self) -> bool:
        return bool(self.status.cluster_id) and not self.status.leader_id

    def take_connections(self) -> List[Connection]:
        taken = [each for group in (*self.lanes.values(), self.retired, self.probes) for each in group]
        self.lanes, self.retired, self.probes = {lane: [] for lane in self.lanes}, [], []
        return taken


class GrpcWire(Wire):
    """With gRPC in this process. A thread watches the nodes for as long as there are calls."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._lock = threading.RLock()
        self._later: List[Callable[[], object]] = []  # to do once the lock is free
        self._nodes: Dict[str, _Node] = {}
        self._watching = False
        self._clock = 0.0  # stands still while this process does, because answers then wait unread

    def start(self, step: Try, report: Report) -> Cancel:
        if isinstance(step, Probe):
            self._await_probe(step, report)
            return lambda: None
        return self._start(step, *self._begin(step), report)

    def call(self, step: Try) -> Outcome:
        """Small calls go without gRPC's thread for futures, which is faster. Others must not: each thread that blocks
        in gRPC takes the GIL five times a second, and can't be freed from a write that hangs."""
        if isinstance(step, Probe) or _lane_of(step) != SMALL:
            return super().call(step)
        node, connection = self._begin(step)
        began = _clock.now()
        outcome: Optional[Outcome] = None
        try:
            if step.cluster not in ("", connection.cluster):
                outcome = _refusal(step, connection, connection.call(Try(step.node, _STATUS, step.timeout)))
            outcome = outcome or connection.call(rest_of(step, began))
            return outcome
        finally:
            self._end(node, began, outcome)

    def close(self) -> None:
        with self._locked():
            for node in self._nodes.values():
                self._cut(node, CLIENT_CLOSED)
                node.unclaimed = None

    @contextlib.contextmanager
    def _locked(self) -> Iterator[None]:
        with self._lock:
            yield
            later, self._later = self._later, []
        for action in later:
            action()

    def _start(self, step: Try, node: _Node, connection: Connection, report: Report) -> Cancel:
        began = _clock.now()
        cancels: List[Cancel] = []
        cancelled = False

        def end(outcome: Outcome) -> None:
            self._end(node, began, outcome)
            report(outcome)

        def checked(status: Outcome) -> None:
            refusal = no_answer("the call was cancelled") if cancelled else _refusal(step, connection, status)
            if refusal:
                return end(refusal)
            cancels.append(connection.start(rest_of(step, began), end))
            if cancelled:
                cancel()

        def cancel() -> None:
            nonlocal cancelled
            cancelled = True
            while cancels:
                cancels.pop()()

        if step.cluster in ("", connection.cluster):
            return connection.start(step, end)
        connection.start(Try(step.node, _STATUS, step.timeout), checked)
        return cancel

    def _begin(self, step: Try) -> Tuple[_Node, Connection]:
        lane = _lane_of(step)
        with self._lock:
            node = self._node(step.node)
            connection = self._connection(node, lane)
            if not node.calls:
                node.heard_at = self._clock
            node.calls += 1
            self._watch()
        return node, connection

    def _end(self, node: _Node, began: float, outcome: Optional[Outcome]) -> None:
        with self._lock:
            node.calls -= 1
            if isinstance(outcome, Answer) or (isinstance(outcome, Failure) and outcome.error.reason):
                node.heard_at = self._clock
                node.round_trip = min(node.round_trip, _clock.now() - began)
            if isinstance(outcome, Answer) and isinstance(outcome.response, cluster_pb2.GetClusterStatusResponse):
                node.status = outcome.response
                self._forget_removed(node)

    def _forget_removed(self, source: _Node) -> None:
        index = source.status.configuration_index
        kept = {*self._settings.servers, *(member.address for member in source.status.members)}
        for node in list(self._nodes.values()):
            is_unused = node is not source and not node.calls and not node.probes
            if is_unused and index and node.status.configuration_index <= index and node.address not in kept:
                self._cut(self._nodes.pop(node.address), f"{node.address} was removed")

    def _node(self, address: str) -> _Node:
        return self._nodes.get(address) or self._nodes.setdefault(address, _Node(address))

    def _connection(self, node: _Node, lane: str) -> Connection:
        connections = node.lanes[lane]
        for connection in list(connections):
            if len(connection.calls) < CALLS_PER_CONNECTION:
                if connection.usable:
                    return connection
                connections.remove(connection)
                node.retired.append(connection)
        if len(connections) < CONNECTIONS_MAX[lane]:
            connections.append(Connection(self._settings, node.address, KEEPALIVE_SECONDS[lane]))
        return min(connections, key=lambda connection: len(connection.calls))

    def _await_probe(self, step: Probe, report: Report) -> None:
        with self._locked():
            node = self._node(step.node)
            unclaimed, node.unclaimed = node.unclaimed, None
            if unclaimed and _clock.now() < unclaimed[0]:
                self._later.append(functools.partial(report, unclaimed[1]))
                return
            if not node.probes:
                self._probe(node)
            node.waiters.append((_clock.now() + step.timeout, report))
            if step.timeout <= 0:
                self._end_waiters(node)

    def _probe(self, node: _Node) -> None:
        """While a probe is in progress, the next one makes a new connection, which looks up the name again."""
        if node.probes:
            connection = Connection(self._settings, node.address, KEEPALIVE_SECONDS[SMALL])
        else:
            connection = self._connection(node, SMALL)
            node.first_probe_at = self._clock
        node.probes.append(connection)
        node.last_probe_at = self._clock
        report = functools.partial(self._probe_ended, node, connection, self._clock, _clock.now())
        self._later.append(lambda: connection.start(Try(node.address, _STATUS, PROBE_SECONDS_MAX), report))
        self._watch()

    def _probe_ended(self, node: _Node, connection: Connection, at: float, began: float, outcome: Outcome) -> None:
        with self._locked():
            if connection not in node.probes:
                return
            node.probes.remove(connection)
            is_extra = connection not in node.lanes[SMALL] + node.retired
            self._later += [functools.partial(report, outcome) for _, report in node.waiters]
            was_awaited, node.waiters = bool(node.waiters), []
            if not isinstance(outcome, Answer):
                if is_extra:
                    node.retired.append(connection)
                elif isinstance(outcome, Failure) and outcome.broken and self._clock - node.heard_at >= QUIET_SECONDS:
                    self._cut(node, str(outcome.error))  # the other connections may never learn it
                return
            if is_extra and node.heard_at <= node.first_probe_at:
                self._cut(node, f"the connection to {node.address} is dead")
            node.retired += [each for each in node.probes if each not in node.lanes[SMALL]]
            node.probes = []
            if is_extra:
                (node.retired if node.lanes[SMALL] else node.lanes[SMALL]).append(connection)
            if node.wanted and not was_awaited:
                node.unclaimed = _clock.now() + UNCLAIMED_SECONDS, outcome
            connection.cluster = outcome.response.cluster_id
            leaderless_at = node.answered_probe_at if node.is_leaderless else at
            node.status, node.wanted, node.round_trip = outcome.response, False, _clock.now() - began
            node.heard_at, node.answered_probe_at = self._clock, at
            if node.calls and node.is_leaderless:
                self._leave_if_cut_off(node, leaderless_at)

    def _leave_if_cut_off(self, node: _Node, leaderless_at: float) -> None:
        for other in self._others(node):
            is_led = other.status.leader_id and other.status.configuration_index >= node.status.configuration_index
            is_between = leaderless_at <= other.answered_probe_at < node.answered_probe_at
            if is_led and is_between and other.status.cluster_id == node.status.cluster_id:
                return self._cut(node, f"{node.address} has lost its leader")
            if not other.probes and self._clock - other.last_probe_at >= QUIET_SECONDS:
                self._probe(other)

    def _end_waiters(self, node: _Node) -> None:
        now = _clock.now()
        for until, report in node.waiters:
            if until <= now:
                node.wanted = True
                self._later.append(functools.partial(report, no_answer(f"{node.address} does not answer")))
        node.waiters = [waiter for waiter in node.waiters if waiter[0] > now]

    def _cut(self, node: _Node, why: str) -> None:
        self._later += [functools.partial(each.close, why) for each in node.take_connections()]
        self._later += [functools.partial(report, no_answer(why)) for _, report in node.waiters]
        node.waiters = []

    def _watch(self) -> None:
        if not self._watching:
            threading.Thread(target=self._tick_while_busy, name="fila-watch", daemon=True).start()
            self._watching = True

    def _tick_while_busy(self) -> None:
        busy, never = True, threading.Event()
        while busy:
            before = _clock.now()
            never.wait(TICK_SECONDS)  # not time.sleep: a thread that has used gevent's can crash Python's exit
            with self._locked():
                self._clock += min(_clock.now() - before, 3 * TICK_SECONDS)
                for node in list(self._nodes.values()):
                    self._tick(node)
                busy = self._watching = any(node.calls or node.probes for node in self._nodes.values())

    def _tick(self, node: _Node) -> None:
        self._end_waiters(node)
        self._later += [functools.partial(each.close, "the connection was replaced") for each in node.retired
                        if not each.calls]
        node.retired = [each for each in node.retired if each.calls]
        is_silent = node.calls and self._clock - node.heard_at >= QUIET_SECONDS
        if not node.probes:
            if (is_silent or (node.calls and node.is_leaderless)) and self._clock - node.last_probe_at >= QUIET_SECONDS:
                self._probe(node)
            return
        if (is_silent or node.waiters) and self._clock - node.last_probe_at >= max(REDIAL_SECONDS, 3 * node.round_trip):
            self._probe(node)
        doubted_at = max(node.first_probe_at, node.heard_at) + max(QUIET_SECONDS, 3 * node.round_trip)
        if is_silent and self._clock >= doubted_at:
            self._ask_others(node, doubted_at)

    def _others(self, node: _Node) -> List[_Node]:
        addresses = {member.address for member in node.status.members}.union(self._nodes) - {node.address, ""}
        return [self._node(address) for address in addresses if self._settings.may_call(address)]

    def _ask_others(self, node: _Node, doubted_at: float) -> None:
        for other in self._others(node):
            if other.answered_probe_at >= doubted_at and other.status.cluster_id == node.status.cluster_id:
                return self._cut(node, f"{node.address} has stopped answering")
            if not other.probes and other.last_probe_at < max(doubted_at, self._clock - QUIET_SECONDS):
                self._probe(other)


def _lane_of(step: Try) -> str:
    request = step.request
    if isinstance(step, SharedTry):  # its callers' tasks are small, however many they are
        return SMALL
    if isinstance(request, set_pb2.GetSetRequest) and not request.HasField("wait"):
        return SMALL
    if "wait" in request.DESCRIPTOR.fields_by_name:
        return WAITING
    has_large_answer = isinstance(request, (admin_pb2.ListTasksRequest, admin_pb2.GetTaskRequest,
                                            admin_pb2.GetTaskStatusRequest))
    return LARGE if has_large_answer or request.ByteSize() > LARGE_BYTES else SMALL


def rest_of(step: Try, began: float) -> Try:
    return Try(step.node, step.request, step.timeout - (_clock.now() - began), step.cluster)


def _refusal(step: Try, connection: Connection, status: Outcome) -> Optional[Failure]:
    """Why the step must not be sent on the connection, given the answer to GetClusterStatus there."""
    if not isinstance(status, Answer):
        return no_answer(str(status.error if isinstance(status, Failure) else status))
    connection.cluster = status.response.cluster_id
    return None if connection.cluster == step.cluster else wrong_cluster(step.node)
