"""An operator who knows nothing but what `fila status` says, and does that."""

import re
from collections.abc import Callable

from harness import wait_until
from harness.cluster import Cluster


class Operator:
    """`saved` has the files with the tasks of emptied nodes. `own` maps further advice to what a test does for it.

    Of several sides, it keeps the one with node `keep`, or else the one with the most nodes.
    """

    def __init__(self, cluster: Cluster, own: dict[str, Callable[..., None]] | None = None, keep: int = 0) -> None:
        self.cluster, self.saved, self.done, self.keep = cluster, [], [], keep
        self.backup = str(cluster.folder / "backup")
        self.actions = (own or {}) | {
            r"To give up a side.*\s1. Save its tasks: `(fila [^`]+)`": self.give_up_sides,
            r"run `(fila cluster recover)`": cluster.shell,
            r"If it is back at the address in `peers`, run `(fila [^`]+)`": cluster.shell,
            r"^node (\d): runs, but its `peers` lack node \d.*: complete the list, and restart it": self.restart,
            r"^node \d: wiped: .*until you run `(fila [^`]+)`$": cluster.shell,
            r"save the tasks\swith `(fila [^`]+)`. Then stop all nodes, move their data\sdirectories away, and start "
            r"them with `--restore FILE`": self.save_and_restore,
            r"stop all nodes,\smove their data directories away, and start them with `--restore` and your last backup":
                self.restore,
        }

    def heal(self) -> list[str]:
        """Returns the advice that it has followed, once all nodes are ready and the status has no complaint."""
        wait_until("the advice leads to a healthy cluster", self.step)
        self.cluster.fila("cluster", "verify")
        return self.done

    def step(self) -> bool:
        status = self.cluster.run("status").stdout
        for advice, action in self.actions.items():
            if found := re.search(advice, status, re.M):
                assert len(self.done) < 6, f"the advice goes in circles: {self.done}"
                self.done.append(found[0])
                action(*found.groups())
                self.settle(found[0])
                return False
        return all(map(self.cluster.is_ready, self.cluster.ids)) and not re.search(r"^(node \d|warning):", status, re.M)

    def settle(self, advice: str) -> None:
        """The other nodes need a moment to see what was done."""
        wait_until(f"this is gone: {advice}", lambda: advice not in (self.cluster.run("status").stdout or advice))

    def move_away(self, node: int) -> None:
        self.cluster.shell(f"mv {node} {node}.away-{len(self.done)}")

    def restart(self, node: str) -> None:
        self.cluster.stop(int(node))
        self.cluster.start(int(node))

    def give_up_sides(self, save: str) -> None:
        sides = sorted(self.cluster.status()["sides"], key=lambda one: (self.keep in one["nodes"], len(one["nodes"])))
        for side in sides[:-1]:
            self.saved.append(self.cluster.folder / f"saved-{len(self.saved)}")
            self.cluster.shell(save.replace("ADDRESS", side["address"]).replace("FILE", str(self.saved[-1])))
            for node in side["nodes"]:
                self.cluster.stop(node)
                self.move_away(node)
            for node in side["nodes"]:
                self.cluster.start(node)

    def save_and_restore(self, save: str) -> None:
        self.cluster.shell(save.replace("FILE", self.backup))
        self.restore()

    def restore(self) -> None:
        for node in self.cluster.ids:
            self.cluster.stop(node)
            self.move_away(node)
        for node in self.cluster.ids:
            self.cluster.start(node, "--restore", self.backup)
        self.cluster.wait_ready()
