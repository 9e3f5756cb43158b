"""Stories with tasks that don't end by themselves. Their payloads are those of tests/behaviour/clients.py."""

import base64
import re

import clients
from harness import wait_until
from mix import FOR_EVER
from queues import Queue
from stage import Node

EXPORT = "steps stop"  # saves the next step, and hands itself back once its worker stops
LAST_STEP = 3
HOURLY = 1 / 3600


def add(queue: Queue, name: str, count: int, payload: str, group: str = "") -> list[str]:
    task_ids = [f"{name}-{number}" for number in range(count)]
    queue.add(group, **dict.fromkeys(task_ids, payload))
    return task_ids


def logged(worker: clients.Worker, pattern: str) -> list[str]:
    assert worker.process.running(), "the worker has ended"
    return re.findall(pattern, worker.process.log())


def saves(worker: clients.Worker, count: int) -> dict[str, int]:
    """The step of each task, once so many have saved one."""
    pattern = r"saves (\S+ \d+)\n"
    wait_until(f"{count} handlers save a checkpoint", lambda: len(logged(worker, pattern)) >= count)
    return {task: int(step) for task, step in map(str.split, logged(worker, pattern))}


def checkpoint_of(queue: Queue, task: str) -> bytes:
    return base64.b64decode(queue.get(task).get("checkpoint", "")).strip()


def exports_go_on_together_after_a_kill(node: Node, name: str, client: clients.Library) -> None:
    queue = Queue(node, name)
    exports = add(queue, "export", 12, EXPORT)[:6]
    worker = client.worker(node.address, name, concurrency=6, lease=6)
    assert saves(worker, 6) == dict.fromkeys(exports, 1)
    # A command doesn't wait for its save.
    wait_until("the node has the checkpoints", lambda: all(checkpoint_of(queue, task) == b"1" for task in exports))
    worker.process.kill()
    wait_until("the leases have expired", lambda: queue.count("ready") == 12)
    steps = saves(client.worker(node.address, name, concurrency=6), 6)
    assert steps == dict.fromkeys(exports, 2), steps


def deploy(queue: Queue, client: clients.Library, slots: int) -> None:
    """Ten exports wait, and two can start."""
    exports = add(queue, "export", 10, EXPORT, group="ana")[:2]
    for step in range(1, LAST_STEP + 1):
        worker = client.worker(queue.node.address, queue.name, concurrency=slots, lease=3600, grace=3600)
        steps = saves(worker, 2)
        assert steps == dict.fromkeys(exports, step), steps
        worker.terminate()
        assert worker.process.finish() == 0
        assert queue.count("ready") == 10, queue.call()
    client.worker(queue.node.address, queue.name, concurrency=slots)
    assert [queue.wait_for(task, "ACKED")["task"]["attempt"] for task in exports] == [1, 1]


def the_same_exports_go_on_after_deploys(node: Node, name: str, client: clients.Library) -> None:
    deploy(Queue(node, name), client, slots=2)


def deploys_use_none_of_the_queues_rate(node: Node, name: str, client: clients.Library) -> None:
    """With free slots, a stopping worker has a dequeue under way, which can get the tasks that it hands back."""
    deploy(Queue(node, name, rate={"per_second": HOURLY, "burst": 2}), client, slots=4)


def deploys_use_none_of_a_groups_rate(node: Node, name: str, client: clients.Library) -> None:
    deploy(Queue(node, name, rate_per_group={"per_second": HOURLY, "burst": 2}), client, slots=4)


def slow_tasks_leave_slots_to_a_busy_group(node: Node, name: str, client: clients.Library) -> None:
    """The quick tasks come back for ever, and run first so that a worker with an automatic prefetch has a buffer."""
    def starts(kind: str) -> int:
        return len(logged(worker, f"begins {kind}-"))

    queue, slots = Queue(node, name), 8
    add(queue, "quick", 1000, f"snooze 0 {FOR_EVER}", group="ana")
    worker = client.worker(node.address, name, concurrency=slots)
    wait_until("quick tasks run", lambda: starts("quick") >= 200)
    add(queue, "slow", 100, f"hang {FOR_EVER}", group="big-corp")
    wait_until("slow tasks run", lambda: starts("slow") >= 2)
    enough = starts("quick") + 300
    wait_until("quick tasks go on", lambda: starts("quick") >= enough or starts("slow") >= slots)
    assert starts("slow") < slots, "the slow group has every slot"


STORIES = [exports_go_on_together_after_a_kill, the_same_exports_go_on_after_deploys,
           deploys_use_none_of_the_queues_rate, deploys_use_none_of_a_groups_rate,
           slow_tasks_leave_slots_to_a_busy_group]
