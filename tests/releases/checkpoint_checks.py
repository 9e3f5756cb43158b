"""What checkpoint_contents.py has stored still does its job."""

from checkpoint_contents import CHECKPOINTS, RETRIES
from contents import encoded
from harness import wait_until
from history_checks import HistoryChecks
from workflow_checks import HALVES


class CheckpointChecks(HistoryChecks):
    def check_reads(self, node):
        super().check_reads(node)
        self.assert_has(self.nodes.call("ListFailures", node)["failures"], self.expected["failures"])
        for half in HALVES:
            self.assertEqual({task_id: self.nodes.task(f"{half}-checkpoints", task_id, node)["checkpoint"]
                              for task_id in CHECKPOINTS}, CHECKPOINTS)
            listed = self.nodes.call("ListTasks", node, queue=f"{half}-retries",
                                     filter={"states": ["TASK_STATE_RETRYING"]})["tasks"]
            self.assertCountEqual([one["task"]["task_id"] for one in listed], RETRIES)

    def check_work_goes_on(self):
        for half in HALVES:
            for part, check in (("checkpoints", self.check_checkpoints), ("retries", self.check_retries_run)):
                check(f"{half}-{part}")
                del self.expected["queues"][f"{half}-{part}"]
        super().check_work_goes_on()

    def check_time_has_passed(self):
        super().check_time_has_passed()
        for half in HALVES:
            queue = f"{half}-checkpoints"
            wait_until("the lease has expired", lambda: self.nodes.call("GetQueueStats", queue=queue)["ready"] == "2")
            self.assertEqual({task["task_id"]: task["checkpoint"] for task in self.take(queue)},
                             {task_id: CHECKPOINTS[task_id] for task_id in ("running", "waiting")})

    def check_checkpoints(self, queue):
        """A late save changes nothing, and each task's next delivery has its checkpoint."""
        [running] = (leased for leased in self.expected["leases"] if leased["queue"] == queue)
        self.expected["leases"].remove(running)
        late = {"task_id": "running", "lease_token": running["lease_token"], "checkpoint": encoded(b"late"),
                "checkpoint_number": 4}
        self.nodes.call("Nack", queue=queue, leases=[late], delay="0s")
        self.nodes.call("RedriveTasks", queue=queue, task_ids=["dead"])
        self.assertEqual({task["task_id"]: task["checkpoint"] for task in self.take(queue)}, CHECKPOINTS)

    def check_retries_run(self, queue):
        """The scheduled task goes on waiting, and the count falls as the retries end."""
        self.nodes.call("RunTasks", queue=queue, selection={"filter": {"states": ["TASK_STATE_RETRYING"]}})
        self.assertCountEqual(self.nodes.drain(queue), ["delayed", "ready"])
        self.assert_has(self.nodes.call("GetQueueStats", queue=queue),
                        {"retrying": "1", "retrying_delayed": "0", "leased": "1", "delayed": "1"})
