"""Scenarios: prefetching changes only the speed."""

import random

from queues import Queue
from scenarios import scenario
from stage import wait_until

NO_PREFETCH = {"go": "it has no prefetch"}
MISHAPS = ("crash", "cancel", "timeout", "outage")


@scenario(without=NO_PREFETCH)
def a_last_attempt_is_not_prefetched(stage, client):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    queue.add(first="hang 1", second="echo")
    worker = client.worker(queue.node.address, queue.name, prefetch=5)
    wait_until("the handler begins", lambda: worker.attempts("first"))
    worker.process.kill()
    assert queue.state("second") == "READY"


@scenario(without=NO_PREFETCH)
def a_hung_handler_keeps_no_other_task(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(first="hang 1", second="echo")
    client.worker(queue.node.address, queue.name, prefetch=5)
    queue.wait_for("first", "LEASED")
    client.worker(queue.node.address, queue.name)
    assert queue.wait_for("second", "ACKED")["task"]["attempt"] == 1


@scenario(without=NO_PREFETCH)
def a_prefetched_task_does_not_begin_after_its_cancel(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(first="hang 1", cancelled="echo", last="echo")
    worker = client.worker(queue.node.address, queue.name, prefetch=5, lease=6)
    wait_until("the handler begins", lambda: worker.attempts("first"))
    queue.cancel("cancelled")
    queue.cancel("first")
    queue.wait_for("last", "ACKED")
    assert not worker.attempts("cancelled")


@scenario(without=NO_PREFETCH)
def a_distant_time_limit_leaves_prefetching_alone(stage, client):
    queue = Queue(stage.shared_node, stage.queue, time_limit="3600s")
    queue.add(first="hang 1", second="echo")
    worker = client.worker(queue.node.address, queue.name, prefetch=2)
    wait_until("the handler begins", lambda: worker.attempts("first"))
    queue.add(third="echo")
    wait_until("the worker holds all three", lambda: int(queue.call()["leased"]) == 3)


class Story:
    """In each episode, one task hangs among quick ones, and something goes wrong meanwhile."""

    def __init__(self, stage, client, attempts, prefetch):
        self.chance = random.Random(stage.seed)
        self.queue = Queue(stage.node(), stage.queue, max_attempts=attempts, lease_duration="5s")
        self.start = lambda: client.worker(self.queue.node.address, self.queue.name, prefetch=prefetch)
        self.worker = self.start()
        self.cancelled = set()

    def play(self):
        """Returns the tasks that are not done."""
        tasks = [task for mishap in self.chance.sample(MISHAPS, len(MISHAPS)) for task in self.episode(mishap)]
        self.worker.process.kill()
        return {task for task in tasks if self.queue.state(task) != "ACKED"}

    def episode(self, mishap):
        before, after = ([f"{mishap}-{side}{number}" for number in range(self.chance.randint(5, 25))] for side in "ba")
        limit = {"time_limit": "4s"} if mishap == "timeout" else {}
        tasks = [*before, mishap, *after]
        self.queue.call("/tasks:batch", {"atomic": True, "tasks": [
            {"task_id": task, "payload_text": "hang 1" if task == mishap else "echo", **limit} for task in tasks]})
        wait_until("the task hangs", lambda: self.worker.attempts(mishap))
        for task in before:
            self.queue.wait_for(task, "ACKED")
        if mishap == "crash":
            self.worker.process.kill()
            self.worker = self.start()
        elif mishap == "cancel":
            for task in *self.chance.sample(after, 3), mishap:
                self.queue.cancel(task)
                self.cancelled.add(task)
        elif mishap == "outage":
            self.queue.node.kill()
            wait_until("the lease runs out", lambda: self.worker.stopped(mishap))
            self.queue.node.restart()
        wait_until("all tasks end", self.is_drained)
        return tasks

    def is_drained(self):
        stats = self.queue.call()
        return not any(int(stats[state]) for state in ("ready", "leased", "delayed"))


@scenario(with_one_attempt=(1,), with_two_attempts=(2,))
def the_same_tasks_finish_with_and_without_prefetching(stage, client, attempts):
    # Odd seeds name a prefetch, and even ones leave it to the worker.
    for prefetch in 0, 20 if stage.seed % 2 else "":
        story = Story(stage, client, attempts, prefetch)
        undone = story.play()
        assert undone == story.cancelled | set(MISHAPS if attempts == 1 else ()), (stage.seed, prefetch, undone)
