"""Reads nodes as an open web page does, until SIGTERM. For words_test.sh.

usage: open_page.py MARKER HTTP_PORT...

Creates the file MARKER once it has seen a task with a priority and a group. A node may be down, but one that answers
must answer properly. Exits with 1 after a wrong answer, or if a view was never read.
"""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import signal
import sys
import threading
import urllib.parse

sys.path.append(f"{sys.path[0]}/..")

from harness import wait_for_stop

LOCAL = "consistency=READ_CONSISTENCY_LOCAL"
VIEWS = {"page", "state", "cluster", "events", "metrics", "queues", "queue", "tasks", "task"}
stopping = threading.Event()


@contextlib.contextmanager
def get(port, path):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=8)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status == 503:
            raise ConnectionError("the node is starting")
        assert response.status == 200, f"{path} at port {port}: {response.status} {response.read()[:300]}"
        yield response


def refresh(port, seen):
    def read(view, path):
        with get(port, path) as response:
            body = response.read()
        seen[view] += 1
        return body

    assert b"app.js" in read("page", "/")
    assert b"# TYPE fila_" in read("metrics", "/metrics")
    assert "samples" in json.loads(read("state", "/web/state"))
    assert len(json.loads(read("cluster", "/v1/cluster"))["members"]) == len(sys.argv[2:])
    for queue in json.loads(read("queues", f"/v1/queues?page_size=1000&{LOCAL}"))["queues"]:
        path = f"/v1/queues/{queue['queue']}"
        assert json.loads(read("queue", f"{path}?{LOCAL}"))["dead"] == "0"
        for state in ("TASK_STATE_READY", "TASK_STATE_LEASED"):
            page = json.loads(read("tasks", f"{path}/tasks?filter.states={state}&page_size=50&{LOCAL}"))
            tasks = [listed["task"] for listed in page["tasks"]]
            assert all(task["state"] == state for task in tasks), tasks
            for task in [task for task in tasks if task["priority"] and task["group"]][:1]:
                shown = json.loads(read("task", f"{path}/tasks/{urllib.parse.quote(task['task_id'])}?{LOCAL}"))
                assert shown["task"]["task_id"] == task["task_id"], shown
                pathlib.Path(sys.argv[1]).touch()


def follow(port, seen):
    with get(port, "/v1/cluster/events?recent=1&logged_only=true") as response:
        while not stopping.is_set() and (line := response.readline()).endswith(b"\n"):
            if line.startswith(b"data:"):
                seen["events"] += len(json.loads(line[5:]).get("events", []))


def repeat(look, port):
    seen = collections.Counter()
    try:
        while not stopping.wait(0.5):
            with contextlib.suppress(OSError, http.client.HTTPException):
                look(port, seen)
    finally:
        stopping.set()
    return seen


def main():
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    jobs = [(look, int(port)) for port in sys.argv[2:] for look in (refresh, follow)]
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        counts = pool.map(lambda job: repeat(*job), jobs)
        wait_for_stop(stopping)
        seen = sum(counts, collections.Counter())
    print("the page read:", ", ".join(f"{view} {count}" for view, count in sorted(seen.items())))
    assert set(seen) == VIEWS, f"never read: {VIEWS - set(seen)}"


if __name__ == "__main__":
    main()
