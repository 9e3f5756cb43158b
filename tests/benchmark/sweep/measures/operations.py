"""Rows for what operators do to nodes, per stored task."""

from ..nodes import LEADER
from ..trial import Trial
from . import Row

FOLLOWER = 1
LOOK_SECONDS = 0.02


def _store(trial: Trial, n: int, size: int) -> int:
    """Gives the nodes this backlog and nothing else, unless an earlier row has left it. Returns its length."""
    nodes, count = trial.nodes, trial.scaled(n)
    if nodes.shared.get("backlog") != (count, size):
        if "backlog" in nodes.shared:
            nodes.wipe(*nodes.ids)
            nodes.start_all()
        trial.prepare("add", count, size, queue="backlog")
        nodes.shared["backlog"] = count, size
    return count


def backup(name: str, n: int, size: int) -> Row:
    def measure(trial: Trial) -> None:
        with trial.timed(_store(trial, n, size)):
            trial.fila("cluster", "snapshot", "-")

    return Row(name, "work", measure)


def restart(name: str, n: int, size: int) -> Row:
    """Of a follower that was killed."""
    def measure(trial: Trial) -> None:
        nodes, count = trial.nodes, _store(trial, n, size)
        nodes.crash(FOLLOWER)
        with trial.timed(count, has_log=False):
            nodes.start(FOLLOWER)
            trial.watch(lambda: nodes.is_ready(FOLLOWER), LOOK_SECONDS)

    return Row(name, "add", measure)


def catch_up(name: str, n: int, size: int) -> Row:
    """Of a follower with an empty disk."""
    def measure(trial: Trial) -> None:
        nodes, count = trial.nodes, _store(trial, n, size)
        goal = nodes.metric(LEADER, "fila_applied_index")
        nodes.wipe(FOLLOWER)
        with trial.timed(count, has_log=False):
            nodes.start(FOLLOWER)
            trial.watch(lambda: (nodes.metric(FOLLOWER, "fila_applied_index") or 0) >= goal, 0.1)
        nodes.fila("cluster", "replace-member", "--node", FOLLOWER)
        nodes.wait_ready()

    return Row(name, "add", measure)


def restore(name: str, n: int, size: int) -> Row:
    """Of all three nodes."""
    def measure(trial: Trial) -> None:
        nodes, count, path = trial.nodes, _store(trial, n, size), trial.nodes.folder / "backup"
        with path.open("w") as saved:
            trial.fila("cluster", "snapshot", "-", stdout=saved)
        with trial.timed(count, has_log=False):
            nodes.wipe(*nodes.ids)
            for node in nodes.ids:
                nodes.start(node, "--restore", path)
            trial.watch(lambda: all(map(nodes.is_ready, nodes.ids)), LOOK_SECONDS)
        nodes.start_all()

    return Row(name, "add", measure)
