"""Scenarios: however an attempt fails, the task pauses, and people learn why and how far it got."""

import base64
import re

from clients import Library
from queues import Queue, seconds_between
from scenarios import scenario
from stage import Stage, wait_until
from working import PRECISION

LAST_WORDS = {"done": "3", "total": "10", "note": "last words"}  # what the payload `progress` reports


def check_explained(client, queue, end, reason):
    attempt, = queue.wait_for("doomed", "DEAD")["attempts"]
    assert attempt["end"] == f"ATTEMPT_END_{end}" and re.search(reason, attempt.get("reason", "")), attempt
    assert attempt.get("progress") == LAST_WORDS, attempt
    said = client.wait(queue.node.address, queue.name, "doomed")[1]
    assert attempt["reason"].splitlines()[0].strip() in said, (attempt, said)


@scenario(an_error=("fail", {}, "NACKED", r"\w"), a_crash=("crash", {}, "NACKED", r"\w"),
          a_refused_follow_up=(f"then 1 {2 << 20}", {}, "NACKED", "follow-up"),
          a_timeout=("hang 1", {"time_limit": "4s"}, "TIMED_OUT", "timed out"))
def reason_and_progress_are_kept_after(stage, client, action, settings, end, reason):
    queue, payload = Queue(stage.shared_node, stage.queue, max_attempts=1, **settings), f"progress {action}"
    queue.add(doomed=payload)
    next_queue = f"{queue.name}-next" if action.startswith("then") else ""
    worker = client.worker(queue.node.address, queue.name, next_queue=next_queue)
    check_explained(client, queue, end, reason)
    queue.add(next="echo")
    wait_until("the worker goes on", lambda: worker.attempts("next"))


@scenario()
def a_crash_keeps_its_stack_trace(stage: Stage, client: Library) -> None:
    """That of a command is its stderr."""
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    queue.add(doomed="crash")
    client.worker(queue.node.address, queue.name)
    attempt, = queue.wait_for("doomed", "DEAD")["attempts"]
    assert "crashed" in attempt.get("stack_trace", ""), attempt


@scenario()
def reason_and_progress_are_kept_after_a_killed_worker(stage, client):
    queue, payload = Queue(stage.shared_node, stage.queue, max_attempts=1), "progress hang 1"
    queue.add(doomed=payload)
    worker = client.worker(queue.node.address, queue.name, lease=5)
    wait_until("the node has the report", lambda: queue.get("doomed")["task"].get("progress"))
    worker.process.kill()
    check_explained(client, queue, "EXPIRED", "lease expired")


@scenario()
def tasks_that_time_out_pause_so_that_others_get_a_turn(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    hanging = ("one", "other")
    for task in hanging:
        queue.call("/tasks:batch", {"tasks": [
            {"task_id": task, "payload": base64.b64encode(b"hang 20").decode(), "time_limit": "1s"}]})
    queue.add(healthy="echo")
    client.worker(queue.node.address, queue.name, concurrency=2)
    queue.wait_for("healthy", "ACKED")
    # By the sixth attempt, a pause is three times as long as the time limit.
    assert all(queue.get(task)["task"]["attempt"] < 10 for task in hanging), queue.get("one")
    wait_until("four attempts have ended", lambda: len(queue.get("one").get("attempts", [])) >= 4)
    attempts = queue.get("one")["attempts"]
    waits = [seconds_between(one["end_time"], other["lease_time"]) for one, other in zip(attempts, attempts[1:])]
    assert all(wait >= 0.1 * 2 ** number - PRECISION for number, wait in enumerate(waits)), waits
    assert {attempt["end"] for attempt in attempts} == {"ATTEMPT_END_TIMED_OUT"}, attempts
