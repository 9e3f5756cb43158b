"""Scenarios: sets of tasks, and progress."""

import base64
import time

from queues import Queue
from scenarios import scenario
from stage import wait_until
from working import ONE_FOLLOW_UP


@scenario()
def a_set_adds_its_follow_up_after_its_last_member(stage, client):
    queue, name = Queue(stage.shared_node, stage.queue, max_attempts=1), stage.queue
    said = client.sets(queue.node.address, queue.name, name, "open counts", "open echo", "add echo", "batch fail",
                       "close", "list")
    assert said == ["open 0 0 0", "SET_DIFFERS", "added", "added", "closed 2 0 0", "closed 2 0 0"], said
    client.worker(queue.node.address, queue.name, concurrency=2)
    said = client.sets(queue.node.address, queue.name, name, "wait", "result", "add echo", "batch echo")
    assert said == ["finished 0 1 1", f"{name} 1 1", "SET_NOT_OPEN", "SET_NOT_OPEN"], said
    assert queue.count("added") == 3


@scenario(without=ONE_FOLLOW_UP)
def a_handler_adds_members_to_its_set(stage, client):
    queue, name = Queue(stage.shared_node, stage.queue), stage.queue
    queue.node.call("sets", {"name": name, "queue": f"{queue.name}-next", "task": {}})
    queue.call("/tasks:batch", {"tasks": [{"payload": base64.b64encode(b"spawn 3").decode(), "set": name}]})
    queue.node.call(f"sets/{name}:close", {})
    client.worker(queue.node.address, queue.name)
    wait_until("the set has finished", lambda: Queue(queue.node, f"{queue.name}-next").count("ready"))
    assert queue.node.call(f"sets/{name}")["set"]["done"] == "4"


@scenario()
def a_deleted_set_takes_no_members(stage, client):
    queue, name = Queue(stage.shared_node, stage.queue), stage.queue
    said = client.sets(queue.node.address, queue.name, name, "open echo", "get", "delete", "get", "delete", "add echo")
    assert said == ["open 0 0 0", "open 0 0 0", "deleted", "SET_NOT_FOUND", "SET_NOT_FOUND", "SET_NOT_OPEN"], said


@scenario()
def progress_arrives_about_once_a_second(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(busy="report")
    began, seen = time.monotonic(), set()
    worker = client.worker(queue.node.address, queue.name, lease=3600)  # so no extension is due

    def three_reports():
        if progress := queue.get("busy")["task"].get("progress"):
            assert progress["total"] == "1000000" and progress["note"].startswith("€" * 80), progress
            seen.add(progress["done"])
        return len(seen) == 3
    wait_until("three reports", three_reports)
    assert time.monotonic() - began > 2, "reports are a second apart"
    queue.cancel("busy")
    wait_until("the handler stops", lambda: worker.stopped("busy"))
