"""Adds to the contents what a release can store since 0.2.0. workflow_checks.py knows what to expect of it."""

from contents import DAY, LARGE, Contents, encoded
from harness import wait_until

TIME_LIMIT = "42000s"  # shorter than the leases
FOLLOW_UP = {"payload": encoded(LARGE), "headers": {"to": "ana"}, "priority": 7, "group": "g", "time_limit": "600s"}


class WorkflowContents(Contents):
    def fill_second_half(self):
        # An entry in the journal that changes a set in the store.
        self._add("stored-sets", "late", set="stored-open")
        super().fill_second_half()
        self.expected["sets"] = self._nodes.call("ListSets")["sets"]
        for found in self._nodes.call("ListQueues")["queues"]:
            self.expected["queues"].setdefault(found["queue"], {}).update(added=found["added"])

    def _fill_half(self, queue):
        super()._fill_half(queue)
        self._add_sets(queue)
        self._add_limits(f"{queue}-limits")
        self._add_suspects(f"{queue}-suspects")
        self._add_skipped_ticks(f"{queue}-careful")
        self._add_order(f"{queue}-order")

    def _add_sets(self, half):
        queue = f"{half}-sets"
        for state, to in (("open", "later"), ("closed", "later"), ("finished", "ends")):
            name = f"{half}-{state}"
            self._nodes.call("OpenSet", name=name, queue=f"{half}-{to}", task=FOLLOW_UP, abandon_after=f"{30 * DAY}s")
            self._add(queue, f"{state}-done", set=name)
            self._ack(self._lease(queue))
            self._add(queue, f"{state}-dead", set=name)
            self._nack(self._lease(queue), "DEAD", reject=True)
        self._add(queue, "leased", set=f"{half}-closed")
        self._hold(self._lease(queue))
        self._add(queue, "delayed", "DELAYED", set=f"{half}-closed", delay=f"{DAY}s")
        self._add(queue, "ready", set=f"{half}-open")
        self._nodes.call("CloseSet", name=f"{half}-closed")
        finished = self._nodes.call("CloseSet", name=f"{half}-finished")["set"]
        self._states[finished["queue"], finished["task_id"]] = "READY"

    def _add_limits(self, queue):
        """The group "a" is at its limit, and its leases have a time limit and a progress."""
        settings = {"max_leased_per_group": 2, "time_limit": TIME_LIMIT, "retry_delay": f"{DAY}s"}
        settings = self._nodes.call("CreateQueue", queue=queue, settings=settings)["settings"]
        self.expected["queues"][queue] = {"settings": settings}
        self._add(queue, "timed-out", "DELAYED", time_limit="1s")
        self._lease(queue)
        wait_until("an attempt has timed out", lambda: self._nodes.task(queue, "timed-out")["attempts"])
        self._add(queue, "no-result")
        self._update("Ack", self._lease(queue), {"result_problem": "it was too large"})
        self._states[queue, "no-result"] = "ACKED"
        for task_id in ("a-1", "a-2"):
            self._add(queue, task_id, group="a")
            leased = self._lease(queue)
            self._update("ExtendLease", leased, {"progress": {"done": 3, "total": 10, "note": task_id}},
                         lease_duration=f"{DAY // 2}s")
            self._hold(leased)
        self._add(queue, "a-3", group="a")
        self._add(queue, "b-1", group="b", time_limit="900s")

    def _add_suspects(self, queue):
        """The worker "worker" holds one suspect, and two more wait."""
        for number in range(3):
            self._add(queue, f"suspect-{number}")
        self._nodes.call("Dequeue", queue=queue, max_tasks=3, worker_id="killed", lease_duration="1s")
        wait_until("the leases have expired", lambda: self._nodes.call("GetQueueStats", queue=queue)["ready"] == "3")
        self._hold(self._lease(queue))
        self._add(queue, "innocent")

    def _add_skipped_ticks(self, name):
        """The schedule is paused, so that its counts stay as they are."""
        self._nodes.call("CreateSchedule", schedule={"name": name, "queue": name, "every": "1s",
                                                     "overlap": "OVERLAP_SKIP"})
        wait_until("a tick is skipped", lambda: self._nodes.schedule(name)["skipped"] != "0")
        self._nodes.call("PauseSchedule", name=name)
        [tick] = self._nodes.call("ListTasks", queue=name)["tasks"]
        self._states[name, tick["task"]["task_id"]] = "READY"
        self._nodes.call("CreateSchedule", schedule={"name": f"{name}-last-day", "queue": name, "cron": "0 3 L 7 ?"})

    def _add_order(self, queue):
        for task_id, priority in (("a-1", 0), ("a-2", 0), ("a-3", 0), ("b-1", 0), ("c-1", 3), ("d-1", 9)):
            self._add(queue, task_id, group=task_id[0], priority=priority)

    def _update(self, method, leased, of_lease, **fields):
        lease = {"task_id": leased["task_id"], "lease_token": leased["lease_token"], **of_lease}
        [result] = self._nodes.call(method, queue=leased["queue"], leases=[lease], **fields)["results"]
        assert result["status"] == "ACK_STATUS_OK", result
