"""What the page can see of the sandbox, and what it can do to it. Nothing else is possible from outside."""

import re
import secrets
import threading
from typing import Any, Callable, Iterable, TypeVar

from children import Children
from clients import HANGS, UNCONFIRMED_MAX, WORKS, Producer, Workers
from feed import Feed
from nodes import HOST, LINK_STATES, MUTEX_MODES, Cluster, Node
from proxy import in_background
from tally import Tally
from timeline import Timeline

T = TypeVar("T")
Action = dict[str, Any]


class Wrong(Exception):
    """Says what is wrong with a request."""


def one_of(action: Action, field: str, allowed: Iterable[T]) -> T:
    value, choices = action.get(field), list(allowed)
    for choice in choices:
        if type(choice) is type(value) and choice == value:
            return choice
    listed = ", ".join(map(str, choices)) if not isinstance(allowed, range) else f"{choices[0]} to {choices[-1]}"
    raise Wrong(f"{field} must be one of: {listed}")


def button_of(action: Action) -> str:
    button = action.get("button")
    if not isinstance(button, str) or not re.fullmatch(r"[a-z0-9_.]{1,40}", button):
        raise Wrong("button must be a name, such as node.kill")
    return button


class Sandbox:
    """Starts the nodes. Thread-safe."""

    def __init__(self, children: Children, filad: str, fila: str, size: int, flags: list[str]) -> None:
        self.cluster = Cluster(children, filad, size, flags)
        self._tally, self._feed = Tally(), Feed()
        self._timeline = Timeline(self._feed.now_ms)
        self._producer = Producer(self.cluster, self._tally)
        self._workers = Workers(children, fila, self.cluster, self._tally)
        self._run = secrets.token_hex(8)  # tells a page that is still open that this is another sandbox
        self._lock = threading.Lock()
        for node in self.cluster.nodes.values():
            self.cluster.start(node)
            in_background(self.cluster.watch, node)
            in_background(self._feed.follow, node)
        in_background(self._tally.keep_checking, self.cluster)
        in_background(self._producer.send_steadily)

    def state(self, events_known: int) -> dict[str, Any]:
        count, events = self._feed.after(events_known)
        cluster = self.cluster
        tally = self._tally.counts() | ({} if cluster.leader else {"checked": False})
        return {"run": self._run, "events": events, "events_known": count, "tally": tally, **self._timeline.state(),
                "nodes": [describe(node) for node in cluster.nodes.values()],
                "links": [{"between": between, "state": link.state} for between, link in cluster.links.items()],
                "mutex_mode": cluster.mutex_mode, "steady": self._producer.steady, "workers": self._workers.count}

    def act(self, actions: object) -> dict[str, Any]:
        """Does a list of actions without a pause, or none if one is Wrong. Returns the ids of the new tasks."""
        if not isinstance(actions, list) or not all(isinstance(action, dict) for action in actions):
            raise Wrong('send a list of actions, such as [{"do": "kill", "node": 1}]')
        steps = [self._plan(action) for action in actions]
        with self._lock:
            return {"tasks": [task for step in steps for task in step() or ()]}

    def close(self) -> None:
        """Nothing is started afterwards."""
        self._lock.acquire()
        self._workers.kill()
        for node in self.cluster.nodes.values():
            node.kill()

    def _plan(self, action: Action) -> Callable[[], list[str] | None]:
        cluster = self.cluster

        def node() -> Node:
            return cluster.nodes[one_of(action, "node", cluster.nodes)]

        pairs = [list(between) for between in cluster.links]
        plans: dict[str, Callable[[], tuple[Any, ...]]] = {
            "kill": lambda: (Node.kill, node()),
            "freeze": lambda: (Node.freeze, node()),
            "start": lambda: (cluster.start, node()),
            "link": lambda: (self._set_links, [tuple(one_of(action, "between", pairs))],
                             one_of(action, "state", LINK_STATES)),
            "mutex": lambda: (cluster.set_mutex_mode, one_of(action, "mode", MUTEX_MODES)),
            "send": lambda: (self._producer.send, one_of(action, "count", range(1, UNCONFIRMED_MAX + 1)),
                             node() if "node" in action else None),
            "steady": lambda: (setattr, self._producer, "steady", one_of(action, "on", (True, False))),
            "worker": lambda: (self._workers.start, WORKS),
            "dying_worker": lambda: (self._workers.start, HANGS),
            "stop_workers": lambda: (self._workers.stop,),
            "heal": lambda: (self._heal,),
            "reset": lambda: (self._tally.reset,),
            "wipe": lambda: (self._wipe,),
            "press": lambda: (self._timeline.note_press, button_of(action),
                              one_of(action, "nodes", [[], *([number] for number in cluster.nodes), *pairs])),
        }
        function, *arguments = plans[one_of(action, "do", plans)]()
        return lambda: function(*arguments)

    def _set_links(self, pairs: list[tuple[int, int]], state: str) -> None:
        links = self.cluster.links
        # This comes first, because the nodes react at once.
        self._timeline.note_cuts([pair for pair in links if (state if pair in pairs else links[pair].state) == "cut"])
        for pair in pairs:
            links[pair].set(state)

    def _heal(self) -> None:
        self._set_links(list(self.cluster.links), "works")
        for node in self.cluster.nodes.values():
            self.cluster.start(node)

    def _wipe(self) -> None:
        self._workers.kill()  # they would refuse the new cluster
        self.cluster.wipe()
        self._heal()  # a new cluster forms only when all its nodes reach each other


def describe(node: Node) -> dict[str, Any]:
    return {"id": node.id, "state": node.state, "leader": node.leader, "url": f"http://{HOST}:{node.http_port}/",
            "pid": node.process.pid if node.process and node.state != "down" else None}
