"""What workflow_contents.py has stored still does its job."""

from harness import wait_until
from workflow_contents import FOLLOW_UP, TIME_LIMIT

HALVES = ("stored", "journal")


class WorkflowChecks:
    """Extends the checks of StoredData in releases_test.py."""

    lasting_sets = ["journal-closed", "stored-closed"]

    def check_reads(self, node):
        super().check_reads(node)
        self.assert_has(self.nodes.call("ListSets", node)["sets"], self.expected["sets"])
        for half in HALVES:
            self.assertEqual([self.counts(f"{half}-{state}", node) for state in ("open", "closed", "finished")],
                             [f"OPEN {2 if half == 'stored' else 1} 1 1", "CLOSED 2 1 1", "FINISHED 0 1 1"])
            limited = {task_id: self.nodes.task(f"{half}-limits", task_id, node)
                       for task_id in ("a-1", "timed-out", "no-result")}
            self.assert_has(limited, {"a-1": {"task": {"progress": {"done": "3", "total": "10", "note": "a-1"}}},
                                      "timed-out": {"attempts": [{"end": "ATTEMPT_END_TIMED_OUT"}]},
                                      "no-result": {"result_problem": "it was too large"}})

    def check_work_goes_on(self):
        for half in HALVES:
            for part, check in (("limits", self.check_group_limit), ("suspects", self.check_suspects),
                                ("careful", self.check_skipped_ticks), ("order", self.check_order)):
                check(f"{half}-{part}")
                del self.expected["queues"][f"{half}-{part}"]
        super().check_work_goes_on()
        for half in HALVES:
            self.check_follow_up(f"{half}-closed", done=3)
            self.nodes.call("CloseSet", name=f"{half}-open")
            self.check_follow_up(f"{half}-open", done=3 if half == "stored" else 2)

    def check_time_has_passed(self):
        super().check_time_has_passed()
        wait_until("the abandoned and the finished sets are forgotten",
                   lambda: [one["name"] for one in self.nodes.call("ListSets")["sets"]] == self.lasting_sets)
        for half in HALVES:
            [attempt] = wait_until("an attempt has ended", lambda: self.nodes.task(f"{half}-limits", "a-1")["attempts"])
            self.assertEqual(attempt["end"], "ATTEMPT_END_TIMED_OUT")

    def check_group_limit(self, queue):
        self.assert_has(self.take(queue), [{"task_id": "b-1", "time_limit": "900s"}])
        held = next(leased for leased in self.expected["leases"] if leased["queue"] == queue)
        self.expected["leases"].remove(held)
        self.assertEqual(self.nodes.settle("Ack", held), "ACK_STATUS_OK")
        self.assert_has(self.take(queue), [{"task_id": "a-3", "time_limit": TIME_LIMIT}])

    def check_suspects(self, queue):
        self.assertEqual([[task["task_id"] for task in self.take(queue, worker)] for worker in ("worker", "b", "c")],
                         [["innocent"], ["suspect-1"], ["suspect-2"]])

    def check_skipped_ticks(self, name):
        skipped = self.nodes.schedule(name)["skipped"]
        self.nodes.call("ResumeSchedule", name=name)
        wait_until("another tick is skipped", lambda: self.nodes.schedule(name)["skipped"] != skipped)
        self.assertEqual(self.nodes.schedule(name)["tasks"], "1")
        [tick] = self.take(name)
        self.assertEqual(self.nodes.settle("Ack", tick), "ACK_STATUS_OK")
        wait_until("the next tick adds its task", lambda: self.nodes.schedule(name)["tasks"] == "2")

    def check_order(self, queue):
        self.assertEqual(self.nodes.drain(queue), ["d-1", "c-1", "a-1", "b-1", "a-2", "a-3"])

    def check_follow_up(self, name, done):
        self.assertEqual(self.counts(name), f"FINISHED 0 {done} 1")
        [stored] = (one for one in self.expected["sets"] if one["name"] == name)
        self.assert_has(self.nodes.task(stored["queue"], stored["task_id"]), {
            "task": {field: FOLLOW_UP[field] for field in ("priority", "group", "time_limit")},
            "payload": FOLLOW_UP["payload"],
            "headers": {**FOLLOW_UP["headers"], "fila-set": name, "fila-set-done": str(done), "fila-set-failed": "1"}})
        self.assertEqual(self.nodes.drain(stored["queue"]), [stored["task_id"]])

    def counts(self, name, node=3):
        found = self.nodes.call("GetSet", node, name=name)["set"]
        return "{state} {pending} {done} {failed}".format(**found).removeprefix("SET_STATE_")

    def take(self, queue, worker="test"):
        return self.nodes.call("Dequeue", queue=queue, max_tasks=10, worker_id=worker, lease_duration="600s")["tasks"]
