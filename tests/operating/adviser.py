"""An operator who knows nothing but what `fila status` says, and does that."""

import re
from collections.abc import Callable

from harness import wait_until
from harness.cluster import Cluster

SAVE_THEN_EMPTY = r"save its tasks with `(fila [^`]+)`, then restart it with an empty data directory"


class Operator:
    """`saved` has the files with the tasks of emptied nodes. `own` maps further advice to what a test does for it."""

    def __init__(self, cluster: Cluster, own: dict[str, Callable[..., None]] | None = None) -> None:
        self.cluster, self.saved, self.done = cluster, [], []
        self.backup = str(cluster.folder / "backup")
        self.actions = (own or {}) | {
            rf"^node (\d): .*{SAVE_THEN_EMPTY}$": self.empty,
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

    def empty(self, node: str, save: str) -> None:
        self.saved.append(self.cluster.folder / f"saved-{len(self.saved)}")
        save = save.replace("ITS_ADDRESS", self.cluster.address(int(node)))
        self.cluster.shell(save.replace("FILE", str(self.saved[-1])))
        self.cluster.stop(int(node))
        self.move_away(int(node))
        self.cluster.start(int(node))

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
