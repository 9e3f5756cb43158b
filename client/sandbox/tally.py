"""Compares three records: the producer's receipts, what the workers did, and what the cluster still has."""

import collections
import threading
import time
from typing import Iterator

from nodes import NO_ANSWER, Cluster, Node

QUEUE = "sandbox"
TASKS = f"/v1/queues/{QUEUE}/tasks"
CHECK_SECONDS = 0.3
ENDED = ("TASK_STATE_ACKED", "TASK_STATE_CANCELLED")


class Tally:
    """Each confirmed task is done, waiting, lost, or was ended by somebody outside the sandbox. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sent = 0
        self._unconfirmed: set[str] = set()
        self._confirmed: set[str] = set()
        self._begun: collections.Counter[str] = collections.Counter()
        self._finished: set[str] = set()
        self._gone: set[str] = set()  # confirmed, but the cluster knows nothing of them
        self._ended: set[str] = set()  # the cluster says so
        self._ending: set[str] = set()  # it has said so only once
        self._checked = False

    def new_task(self) -> str:
        with self._lock:
            self._sent += 1
            task = f"task-{self._sent}"
            self._unconfirmed.add(task)
            return task

    def confirm(self, task: str) -> None:
        with self._lock:
            self._unconfirmed.remove(task)
            self._confirmed.add(task)

    def begin(self, task: str) -> None:
        with self._lock:
            self._begun[task] += 1

    def finish(self, task: str) -> None:
        with self._lock:
            self._finished.add(task)

    def reset(self) -> None:
        """Goes on counting only the tasks that are waiting or unconfirmed."""
        with self._lock:
            self._confirmed = self._waiting()

    def counts(self) -> dict[str, int]:
        """`checked` is false while the cluster can't say what it has."""
        with self._lock:
            unfinished = self._confirmed - self._finished
            return {"confirmed": len(self._confirmed), "done": len(self._confirmed & self._finished),
                    "waiting": len(self._waiting()), "lost": len(unfinished & self._gone),
                    "repeated": sum(times - 1 for task, times in self._begun.items() if task in self._confirmed),
                    "elsewhere": len(unfinished & self._ended), "unconfirmed": len(self._unconfirmed),
                    "checked": self._checked}

    def _waiting(self) -> set[str]:
        return self._confirmed - self._finished - self._gone - self._ended

    def keep_checking(self, cluster: Cluster) -> None:
        """Never returns."""
        while True:
            try:
                if leader := cluster.leader:
                    self._check(leader)
                else:
                    self._checked = False
            except NO_ANSWER:
                self._checked = False
            time.sleep(CHECK_SECONDS)

    def _check(self, node: Node) -> None:
        """The reads are consistent, so they must show every task that was confirmed before they began."""
        with self._lock:
            expected = self._waiting()
        # A list can miss a task that changes meanwhile, so only the answer about the task itself counts.
        states = {task: node.call(f"{TASKS}/{task}").get("task", {}).get("state")
                  for task in expected.difference(listed(node))}
        with self._lock:
            self._gone.update(task for task, state in states.items() if state is None)
            # A worker's report can come a moment after its ack.
            ending = {task for task, state in states.items() if state in ENDED}
            self._ended |= ending & self._ending
            self._ending = ending
            self._checked = True


def listed(node: Node) -> Iterator[str]:
    """The ids of the queue's first thousand tasks. The sandbox sends no more while so many wait."""
    return (one["task"]["task_id"] for one in node.call(f"{TASKS}?page_size=1000").get("tasks", []))
