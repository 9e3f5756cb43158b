"""Adds to the contents what a release can store since 0.4.0. history_checks.py knows what to expect of it."""

from contents import DAY, LARGE, encoded
from control_contents import TRACE, ControlContents
from harness import wait_until
from workflow_checks import HALVES

BILL = {"payload": encoded(LARGE), "headers": {"kind": "bill"}, "priority": 4, "group": "ana", "time_limit": "600s"}
STACK_TRACES = ["in connect\nin send", "in render\nin send"]
REVOKE_KEYS = ("revoked", "unsent", "late", "wanted")


class HistoryContents(ControlContents):
    def fill_second_half(self):
        # Entries in the journal that change a history and a revoke key in the store.
        self._nodes.call("EraseTasks", queue="stored-history", selection={"task_ids": ["private"]})
        self._nodes.call("Revoke", scope="stored-revokes", keys=["late"])
        self._states["stored-revokes", "late"] = "READY"
        super().fill_second_half()
        self.expected["histories"] = {half: self._nodes.history(f"{half}-history") for half in HALVES}
        self.expected["revokes"] = {half: self._nodes.revoke_times(f"{half}-revokes", REVOKE_KEYS) for half in HALVES}
        for found in self._nodes.call("ListQueues")["queues"]:
            self.expected["queues"][found["queue"]].update(kept=found["kept"], kept_bytes=found["kept_bytes"])

    def _fill_half(self, queue):
        super()._fill_half(queue)
        self._add_history(f"{queue}-history")
        self._add_revokes(f"{queue}-revokes")
        self._add_exact_rate(f"{queue}-daily")
        self._add_turns(f"{queue}-turns")
        self._add_outrun_key(f"{queue}-outrun")
        self._add_across(f"{queue}-left", f"{queue}-right")
        self._add_ttl_for_existing(f"{queue}-left")

    def _create(self, queue, **settings):
        created = self._nodes.call("CreateQueue", queue=queue, settings=settings)
        self.expected["queues"][queue] = {"settings": created["settings"]}

    def _add_history(self, queue):
        """Tasks that were purged, done, replaced and cancelled, and a dead letter with a stack trace."""
        self._create(queue, keep_done=f"{30 * DAY}s", keep_done_bytes=5_000_000)
        self._add(queue, "purged", "CANCELLED")
        self._nodes.call("PurgeQueue", queue=queue)
        wait_until("the purged task is in the history", lambda: self._nodes.history(queue))
        self._add(queue, "bill", **BILL, **TRACE)
        for stack_trace in STACK_TRACES:
            self._nack(self._lease(queue), "READY", reason="once more", stack_trace=stack_trace, delay="0s")
        self._ack(self._lease(queue))
        self._add(queue, "private")
        self._ack(self._lease(queue))
        for task_id in ("replaced", "cancelled"):
            self._add(queue, task_id, "CANCELLED", replace_key="key")
        self._nodes.call("CancelTasks", queue=queue, selection={"task_ids": ["cancelled"]})
        self._add(queue, "dead")
        self._nack(self._lease(queue), "DEAD", reject=True, reason="status 503", stack_trace=STACK_TRACES[0])

    def _add_revokes(self, queue):
        """A revoke ends the delay of its task. The key "unsent" has no task."""
        for key, state in (("revoked", "READY"), ("late", "DELAYED"), ("wanted", "DELAYED")):
            self._add(queue, key, state, delay=f"{DAY}s", headers={"fila-revoke-key": f"{queue}/{key}"})
        self._nodes.call("Revoke", scope=queue, keys=["revoked", "unsent"])

    def _add_exact_rate(self, queue):
        """The day's only delivery is used up."""
        self._create(queue, rate={"per_second": 1 / DAY})
        for task_id in ("today", "tomorrow"):
            self._add(queue, task_id)
        self._ack(self._lease(queue))

    def _add_turns(self, queue):
        """The two oldest tasks have come back twice, so they take turns with the others."""
        for task_id in ("back-1", "back-2", "new-1", "new-2"):
            self._add(queue, task_id)
        for _ in range(2):
            for leased in self._lease(queue), self._lease(queue):
                self._nack(leased, "READY", delay="0s")

    def _add_outrun_key(self, queue):
        """A task is leased, and a newer one with its key waits for it. Before 0.7.0, that one was leased too."""
        self._add(queue, "older", replace_key="key")
        self._hold(self._lease(queue))
        self._add(queue, "newer", "DELAYED", replace_key="key")

    def _add_across(self, *queues):
        task = {"task_id": "across", "payload": encoded(b"both or neither")}
        added = self._nodes.call("EnqueueBatch", queue="-", atomic=True, tasks=[task | {"queue": to} for to in queues])
        for queue, result in zip(queues, added["results"]):
            self.expected["enqueues"].append({"request": {"queue": queue, "task": task}, **result})
            self._states[queue, "across"] = "READY"

    def _add_ttl_for_existing(self, queue):
        self._nodes.call("UpdateQueue", queue=queue, settings={"default_ttl": f"{DAY}s"}, apply_to_existing=True)
        wait_until("the ttl has reached the task", lambda: "expire_time" in self._nodes.task(queue, "across")["task"])
