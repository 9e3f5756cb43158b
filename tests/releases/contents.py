"""Fills the cluster of the last release with some of everything that it can store."""

import base64

from harness import wait_until

DAY = 86400
MAX_ATTEMPTS = 3
# Queues take these from the node that creates them, and must keep them under nodes with other flags.
FLAGS = ["--max_attempts", str(MAX_ATTEMPTS), "--dedup_window", "168h"]
LAST_QUEUE = "after-the-backup"
LEASE = "43200s"
LARGE = bytes(range(256)) * 20  # more than a page of the journal


def encoded(payload):
    return base64.b64encode(payload).decode()


class Contents:
    """Makes the calls, and notes in `expected` what a later version must know of them."""

    def __init__(self, nodes):
        self._nodes = nodes
        self._states = {}
        self.expected = {"queues": {}, "enqueues": [], "dequeues": [], "leases": [], "acks": []}

    def fill_first_half(self):
        """What is meant to reach the store."""
        self._fill_half("stored")

    def fill_second_half(self):
        """What is meant to stay in the journal."""
        self._fill_half("journal")
        # Entries in the journal that change tasks in the store.
        self._ack(self.expected["leases"].pop(0))
        self._hold(self._lease("stored"))
        self._add("stored", "late")

        self.expected["tasks"] = [self._nodes.task(*key) for key in self._states]
        for found, state in zip(self.expected["tasks"], self._states.values()):
            assert found["task"]["state"] == f"TASK_STATE_{state}", (found, state)
        self.expected["schedules"] = self._nodes.call("ListSchedules")["schedules"]

    def add_ready_lanes(self):
        """The last call, which is in no backup."""
        orders = {"plain": {}, "a-1": {"group": "a"}, "b-1": {"group": "b"}, "a-2": {"group": "a"},
                  "important": {"priority": 3}, "urgent": {"priority": 9, "group": "c"}}
        tasks = [{"task_id": task_id, "payload": encoded(task_id.encode()), **orders[task_id]} for task_id in orders]
        results = self._nodes.call("EnqueueBatch", queue=LAST_QUEUE, tasks=tasks)["results"]
        self.expected["queues"][LAST_QUEUE] = {}
        for task, result in zip(tasks, results):
            self.expected["enqueues"].append({"request": {"queue": LAST_QUEUE, "task": task}, **result})
            shown = {"queue": LAST_QUEUE, "task_id": task["task_id"], "state": "TASK_STATE_READY", "priority": 0,
                     "group": "", **orders[task["task_id"]]}
            self.expected["tasks"].append({"task": shown, "payload": task["payload"], "headers": {}})

    def _fill_half(self, queue):
        self.expected["queues"][queue] = {"settings": {"max_attempts": MAX_ATTEMPTS, "dedup_window": f"{7 * DAY}s"}}
        self._add_settled(queue)
        self._add_waiting(queue)
        self._add_tuned(f"{queue}-tuned")
        self._add_lanes(f"{queue}-lanes")
        self._add_schedules(queue)

    def _add_settled(self, queue):
        """Leaves no task ready."""
        for task_id in ("acked-later", "extended"):
            self._add(queue, task_id)
            self._hold(self._lease(queue))
        extended = self._nodes.settle("ExtendLease", self.expected["leases"][-1], lease_duration="40000s")
        assert extended == "ACK_STATUS_OK"
        for task_id in ("leased-1", "leased-2", "acked"):
            self._add(queue, task_id)
        request = {"queue": queue, "max_tasks": 3, "worker_id": "batch", "request_id": "r1", "lease_duration": LEASE}
        *leased, acked = self._nodes.call("Dequeue", **request)["tasks"]
        self.expected["dequeues"].append({"request": request, "tasks": leased})
        for task in leased:
            self._hold(task)
        self._ack(acked)
        for task_id in ("dead", "redriven"):
            self._add(queue, task_id, headers={"kind": task_id})
            for attempt in range(1, MAX_ATTEMPTS + 1):
                self._nack(self._lease(queue), "READY" if attempt < MAX_ATTEMPTS else "DEAD", reason=f"fault {attempt}",
                           delay="0s")
        self._add(queue, "retried-later")
        self._nack(self._lease(queue), "DELAYED", delay=f"{3 * DAY}s", reason="not yet")

    def _add_waiting(self, queue):
        for task_id in ("released", "retried", "timed-out"):
            self._add(queue, task_id)
        released, retried = self._lease(queue), self._lease(queue)
        self._lease(queue, lease_duration="1s")
        wait_until("a lease has expired", lambda: self._nodes.task(queue, "timed-out")["attempts"])
        self._nack(retried, "READY", reason="once more", delay="0s")
        self._nack(released, "READY", not_begun=True)
        assert self._nodes.call("RedriveTasks", queue=queue, task_ids=["redriven"])["redriven"] == "1"
        self._states[queue, "redriven"] = "READY"
        self._add(queue, "ready", headers={"from": "São Paulo", "empty": ""})
        self._add(queue, "empty", payload="")
        self._add(queue, "large", payload=encoded(LARGE))
        self._add(queue, "zeros", payload=encoded(bytes(len(LARGE))))
        self._add(queue, "delayed", "DELAYED", delay=f"{7 * DAY}s")
        self._add(queue, "delayed-large", "DELAYED", delay=f"{5 * DAY}s", payload=encoded(LARGE))

    def _add_tuned(self, queue):
        settings = {"lease_duration": "600s", "max_attempts": 7, "retry_delay": "60s", "retry_delay_max": "3600s",
                    "dedup_window": f"{DAY}s", "default_ttl": f"{100 * DAY}s", "expired_tasks": "EXPIRED_TASKS_DROP",
                    "dead_letter_retention": f"{90 * DAY}s", "max_tasks": 100, "max_bytes": 100_000, "max_leased": 50,
                    "rate": {"per_second": 1000, "burst": 100}}
        settings = self._nodes.call("CreateQueue", queue=queue, settings=settings)["settings"]
        self._add(queue, "rejected")
        self._nack(self._lease(queue), "DEAD", reject=True, reason="never")
        self._add(queue, "cancelled", "CANCELLED")
        self._nodes.call("CancelTasks", queue=queue, selection={"task_ids": ["cancelled"]})
        self._add(queue, "perishable", ttl=f"{10 * DAY}s")
        self._nodes.call("PauseQueue", queue=queue, enqueues=True)
        self.expected["queues"][queue] = {"settings": settings, "enqueues_paused": True}

    def _add_lanes(self, queue):
        settings = self._nodes.call("CreateQueue", queue=queue, settings={"ordered_groups": True})["settings"]
        self.expected["queues"][queue] = {"settings": settings}
        self._add(queue, "grouped", "DELAYED", group="a", delay=f"{DAY}s")
        self._add(queue, "urgent", "DELAYED", priority=9, group="b", delay=f"{DAY}s")

    def _add_schedules(self, queue):
        task = {"payload": encoded(b"tick"), "headers": {"from": "schedule"}}
        for name, when in (("yearly", {"cron": "0 3 1 7 *", "time_zone": "America/Sao_Paulo"}),
                           ("paused", {"every": "3600s", "missed": "MISSED_TICKS_ALL"})):
            self._nodes.call("CreateSchedule", schedule={"name": f"{queue}-{name}", "queue": "ticks", "task": task,
                                                         **when})
        self._nodes.call("PauseSchedule", name=f"{queue}-paused")

    def _add(self, queue, task_id, state="READY", **fields):
        task = {"task_id": task_id, "payload": encoded(f"{task_id} in {queue}".encode()), **fields}
        receipt = self._nodes.call("Enqueue", queue=queue, task=task)["receipt"]
        self.expected["enqueues"].append({"request": {"queue": queue, "task": task}, "receipt": receipt})
        self._states[queue, task_id] = state

    def _lease(self, queue, lease_duration=LEASE):
        return self._nodes.call("Dequeue", queue=queue, worker_id="worker", lease_duration=lease_duration)["tasks"][0]

    def _hold(self, task):
        self.expected["leases"].append(task)
        self._states[task["queue"], task["task_id"]] = "LEASED"

    def _ack(self, task):
        assert self._nodes.settle("Ack", task, encoded(b"the result")) == "ACK_STATUS_OK"
        self.expected["acks"].append(task)
        self._states[task["queue"], task["task_id"]] = "ACKED"

    def _nack(self, task, state, **fields):
        assert self._nodes.settle("Nack", task, **fields) == "ACK_STATUS_OK"
        self._states[task["queue"], task["task_id"]] = state
