"""What history_contents.py has stored still does its job."""

from control_checks import ControlChecks
from harness import wait_until
from history_contents import BILL, REVOKE_KEYS, STACK_TRACES
from workflow_checks import HALVES

ENDED = {"stored": ["cancelled", "replaced", "bill", "purged"],
         "journal": ["cancelled", "replaced", "private", "bill", "purged"]}
REVOKED = {"stored": ["revoked", "unsent", "late"], "journal": ["revoked", "unsent"]}


def ids_of(history):
    return [found["task"]["task_id"] for found in history]


class HistoryChecks(ControlChecks):
    # A parent's time begins to run only when its inner set is abandoned.
    lasting_sets = ["journal-closed", "journal-nested-parent", "stored-closed", "stored-nested-parent"]

    def check_reads(self, node):
        super().check_reads(node)
        for half in HALVES:
            history = self.nodes.history(f"{half}-history", node)
            self.assertEqual(ids_of(history), ENDED[half])
            self.assert_has(history, self.expected["histories"][half])
            [bill] = self.nodes.history(f"{half}-history", node, group=BILL["group"])
            self.assertEqual([attempt["stack_trace"] for attempt in bill["attempts"]], STACK_TRACES)
            revoke_times = self.nodes.revoke_times(f"{half}-revokes", REVOKE_KEYS, node)
            self.assertCountEqual(revoke_times, REVOKED[half])
            self.assertEqual(revoke_times, self.expected["revokes"][half])

    def check_work_goes_on(self):
        for half in HALVES:
            for part, check in (("history", self.check_history), ("revokes", self.check_revokes),
                                ("daily", self.check_exact_rate), ("turns", self.check_turns),
                                ("outrun", self.check_outrun_key)):
                check(f"{half}-{part}")
                del self.expected["queues"][f"{half}-{part}"]
        super().check_work_goes_on()

    def check_time_has_passed(self):
        super().check_time_has_passed()
        for half in HALVES:
            wait_until("the history has expired",
                       lambda: self.nodes.call("GetQueueStats", queue=f"{half}-history")["kept_bytes"] == "0")
            wait_until("the task with the new ttl has expired",
                       lambda: self.nodes.call("GetQueueStats", queue=f"{half}-left")["dead"] == "1")
            self.assertEqual(self.nodes.drain(f"{half}-daily"), ["tomorrow"])
            self.assertIn("revoked", self.nodes.revoke_times(f"{half}-revokes", REVOKE_KEYS))

    def check_history(self, queue):
        self.nodes.call("RerunTask", queue=queue, task_id="bill", new_task_id="again")
        [again] = self.take(queue)
        self.assert_has(again, BILL)
        self.assertEqual(self.nodes.settle("Ack", again), "ACK_STATUS_OK")
        [cause] = self.nodes.call("ListCauses", queue=queue)["causes"]
        self.nodes.call("CancelTasks", queue=queue,
                        selection={"filter": {"cause": cause["id"], "states": ["TASK_STATE_DEAD_OF_CAUSE"]}})
        self.assert_has(self.nodes.history(queue)[:2], [
            {"task": {"task_id": "dead", "history_number": "7"}, "attempts": [{"stack_trace": STACK_TRACES[0]}]},
            {"task": {"task_id": "again", "history_number": "6"}}])
        self.nodes.call("EraseTasks", queue=queue, selection={"filter": {}})
        self.assert_has(self.nodes.call("GetQueueStats", queue=queue), {"kept": "0", "kept_bytes": "0"})

    def check_revokes(self, queue):
        """A new revoke finds the stored tasks by their keys, and ends their delays."""
        self.nodes.call("Revoke", scope=queue, keys=["late", "wanted"])
        self.assertCountEqual(self.nodes.revoke_times(queue, REVOKE_KEYS), REVOKE_KEYS)
        self.assertCountEqual(self.nodes.drain(queue), ["revoked", "late", "wanted"])

    def check_exact_rate(self, queue):
        self.assertEqual(self.take(queue), [])
        self.nodes.call("UpdateQueue", queue=queue, settings={"rate": {}})
        self.assertEqual(self.nodes.drain(queue), ["tomorrow"])

    def check_turns(self, queue):
        self.assertEqual(self.nodes.drain(queue), ["back-1", "new-1", "back-2", "new-2"])

    def check_outrun_key(self, queue):
        for leased in [leased for leased in self.expected["leases"] if leased["queue"] == queue]:
            self.expected["leases"].remove(leased)
            delay = {"older": "3600s", "newer": "0s"}[leased["task_id"]]
            self.assertEqual(self.nodes.settle("Nack", leased, delay=delay), "ACK_STATUS_OK")
        self.assertEqual(self.nodes.drain(queue), ["newer"])
        self.assertEqual(self.nodes.task(queue, "older")["task"]["replaced_by"], "newer")
