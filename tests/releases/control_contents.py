"""Adds to the contents what a release can store since 0.3.0. control_checks.py knows what to expect of it."""

from contents import DAY
from workflow_contents import WorkflowContents

TRACE = {"traceparent": "00-11111111111111112222222222222222-3333333333333333-01", "tracestate": "shop=7"}


class ControlContents(WorkflowContents):
    def fill_second_half(self):
        # An entry in the journal that replaces a task in the store.
        self._add("stored-keys", "late", replace_key="ready")
        self._states["stored-keys", "ready"] = "CANCELLED"
        super().fill_second_half()
        self.expected["groups"] = {queue: self._nodes.groups(queue) for queue in ("stored-groups", "journal-groups")}

    def _fill_half(self, queue):
        super()._fill_half(queue)
        self._add_groups(f"{queue}-groups")
        self._add_keys(f"{queue}-keys")
        self._add_nested_sets(f"{queue}-nested")
        self._add_temporary(f"{queue}-replies")

    def _add_groups(self, queue):
        """Each group has a ready task, and is held back in another way. The rate allows one task in 1,000 s."""
        created = self._nodes.call("CreateQueue", queue=queue, settings={"rate_per_group": {"per_second": 0.001}})
        self.expected["queues"][queue] = {"settings": created["settings"]}
        for group, settings in (("paused", {"paused": True}), ("snoozed", {"rate": {}}),
                                ("limited", {"max_leased": 1, "rate": {"per_second": 50, "burst": 9}})):
            self._nodes.call("UpdateGroup", queue=queue, group=group, settings=settings)
        self._add(queue, "done", group="slow")
        self._ack(self._lease(queue))
        self._add(queue, "running", group="limited")
        self._hold(self._lease(queue))
        self._add(queue, "early", group="snoozed", **TRACE)
        self._nack(self._lease(queue), "DELAYED", snooze=True, whole_group=True, delay=f"{DAY}s", reason="too early")
        for group in ("limited", "paused", "slow", "snoozed"):
            self._add(queue, group, group=group)

    def _add_keys(self, queue):
        self._add(queue, "delivered", replace_key="delivered")
        self._update("Nack", self._lease(queue), {"progress": {"done": 3, "total": 10}}, delay="0s")
        self._add(queue, "ready", replace_key="ready")
        for task_id, state in (("draft", "CANCELLED"), ("delayed", "DELAYED")):
            self._add(queue, task_id, state, replace_key="delayed", delay=f"{7 * DAY}s", max_delay=f"{DAY}s")

    def _add_nested_sets(self, queue):
        """Both are open. The only member of the child is dead."""
        parent, child = f"{queue}-parent", f"{queue}-child"
        self._nodes.call("OpenSet", name=parent, queue=queue, task=TRACE)
        self._nodes.call("OpenSet", name=child, queue=queue, task={"set": parent}, count_redriven=True)
        self._add(queue, "dead", set=child)
        self._nack(self._lease(queue), "DEAD", reject=True)

    def _add_temporary(self, queue):
        self._nodes.call("Enqueue", queue=queue, temporary_queue=True, task={"task_id": "reply", "ttl": f"{DAY}s"})
        self._states[queue, "reply"] = "READY"
