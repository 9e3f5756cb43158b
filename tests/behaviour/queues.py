"""A queue as a scenario sees it from outside, through a node's HTTP API."""

import base64
import datetime

from stage import wait_until


class Queue:
    def __init__(self, node, name, **settings):
        self.node, self.name = node, name
        if settings:
            node.call("queues", {"queue": name, "settings": settings})

    def call(self, path="", body=None):
        return self.node.call(f"queues/{self.name}{path}", body)

    def add(self, group="", /, **payloads):
        """Adds tasks, given as id=payload."""
        tasks = [{"task_id": name, "group": group, "payload": base64.b64encode(text.encode()).decode()}
                 for name, text in payloads.items()]
        self.call("/tasks:batch", {"tasks": tasks, "atomic": True})

    def count(self, state):
        return int((self.call() or {}).get(state, 0))

    def get(self, task):
        return self.call(f"/tasks/{task}")

    def state(self, task):
        """Such as READY or ACKED; None if there is no such task."""
        found = self.get(task)
        return found and found["task"]["state"].removeprefix("TASK_STATE_")

    def wait_for(self, task, state):
        """Returns the task with its history. Fails at once if it ends in another way."""
        def reached():
            now = self.state(task)
            assert now == state or now not in ("ACKED", "DEAD", "CANCELLED"), f"{task} is not {state}: {self.get(task)}"
            return now == state
        wait_until(f"task {task} is {state}", reached)
        return self.get(task)

    def lease_all(self):
        tasks = self.call("/tasks:dequeue", {"max_tasks": 1000, "lease_duration": "600s"})["tasks"]
        return [{"task_id": task["task_id"], "lease_token": task["lease_token"]} for task in tasks]

    def cancel(self, task):
        self.call("/tasks:cancel", {"selection": {"task_ids": [task]}})


def seconds_between(earlier, later):
    return (datetime.datetime.fromisoformat(later) - datetime.datetime.fromisoformat(earlier)).total_seconds()
