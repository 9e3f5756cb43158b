"""What control_contents.py has stored still does its job."""

from control_contents import TRACE
from harness import wait_until
from workflow_checks import HALVES, WorkflowChecks


class ControlChecks(WorkflowChecks):
    def check_reads(self, node):
        super().check_reads(node)
        for queue, groups in self.expected["groups"].items():
            self.assert_has(self.nodes.groups(queue, node), groups)
        for half in HALVES:
            self.assertEqual(self.nodes.task(f"{half}-keys", "draft", node)["task"]["replaced_by"], "delayed")
            self.assert_has(self.nodes.task(f"{half}-keys", "delivered", node)["attempts"],
                            [{"progress": {"done": "3"}}])

    def check_repeats(self):
        # This comes first, because resuming a temporary queue would make it an ordinary one.
        for half in HALVES:
            self.assertEqual(self.nodes.drain(f"{half}-replies"), ["reply"])
            del self.expected["queues"][f"{half}-replies"]
        super().check_repeats()

    def check_work_goes_on(self):
        for half in HALVES:
            for part, check in (("groups", self.check_groups), ("keys", self.check_keys),
                                ("nested", self.check_nested_sets)):
                check(f"{half}-{part}")
                del self.expected["queues"][f"{half}-{part}"]
        super().check_work_goes_on()
        self.check_temporary_queues_go()

    def check_time_has_passed(self):
        super().check_time_has_passed()
        for queue in self.expected["groups"]:
            wait_until(f"the snooze and the lease in {queue} have ended",
                       lambda: self.nodes.call("GetQueueStats", queue=queue)["ready"] == "6")
            self.assertCountEqual(self.nodes.drain(queue), ["early", "snoozed", "running", "limited", "slow"])
        self.check_temporary_queues_go()

    def check_groups(self, queue):
        self.assertEqual(self.take(queue), [])
        for group, settings in (("limited", {"max_leased": 2}), ("paused", {"paused": False}), ("slow", {"rate": {}}),
                                ("snoozed", {"paused": False})):
            self.nodes.call("UpdateGroup", queue=queue, group=group, settings=settings)
            self.assertEqual(self.nodes.drain(queue), [group])
        self.nodes.call("RunTasks", queue=queue, selection={"task_ids": ["early"]})
        self.assert_has(self.take(queue), [{"task_id": "early", "attempt": 1, "snoozes": 1, **TRACE}])

    def check_keys(self, queue):
        for key in ("delivered", "ready", "delayed"):
            self.nodes.call("Enqueue", queue=queue, task={"task_id": f"new-{key}", "replace_key": key})
        self.assertEqual(self.nodes.drain(queue), ["delivered", "new-ready", "new-delayed", "new-delivered"])
        self.assertEqual(self.nodes.task(queue, "delayed")["task"]["replaced_by"], "new-delayed")

    def check_nested_sets(self, queue):
        sets = (f"{queue}-parent", f"{queue}-child")
        self.nodes.call("RedriveTasks", queue=queue, max_tasks=1000)
        parent, child = (self.nodes.call("CloseSet", name=name)["set"] for name in sets)
        self.assertEqual([self.counts(name) for name in sets], ["CLOSED 1 0 0"] * 2)
        for task_id in ("dead", child["task_id"]):
            [task] = self.take(queue)
            self.assertEqual((task["task_id"], self.nodes.settle("Ack", task)), (task_id, "ACK_STATUS_OK"))
        self.assert_has(self.take(queue), [{"task_id": parent["task_id"], "deferred": True, **TRACE}])

    def check_temporary_queues_go(self):
        wait_until("the temporary queues have deleted themselves",
                   lambda: not any(one["queue"].endswith("-replies")
                                   for one in self.nodes.call("ListQueues")["queues"]))
