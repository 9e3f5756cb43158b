"""What a failure leaves behind for whoever waits or looks, and what counts as waiting."""

from harness import wait_until
from stage import Case, lease_of

REPORT = {"done": "3", "total": "10", "note": "resizing"}


class Failures(Case):
    def end_of(self, queue):
        """How the task "one" ends, and why."""
        def answer():
            found = self.cluster.call(f"queues/{queue}/tasks:wait", {"task_id": "one", "wait": "5s"})
            return found["end"] != "TASK_END_UNSPECIFIED" and found
        ended = wait_until("it ends", answer)
        return ended["end"].removeprefix("TASK_END_"), ended["reason"]

    def test_an_expired_lease_is_a_reason_and_keeps_its_progress(self):
        c = self.cluster
        c.fila("queue", "create", "silent", "--max-attempts", "1")
        c.add("silent", "one")
        [task] = c.lease("silent")
        lease = lease_of(task) | {"progress": REPORT}
        c.call("queues/silent/tasks:extend", {"leases": [lease], "lease_duration": "1s"})
        self.assertEqual(self.end_of("silent"), ("DEAD", "lease expired"))
        self.assertEqual(c.task("silent", "one")["last_attempt"]["progress"], REPORT)
        self.assertRegex(c.fila("task", "get", "--queue", "silent", "one"),
                         r"end +last progress\n.* lease expired +3/10 resizing\n")

    def test_a_nack_can_carry_the_last_progress_and_lack_a_reason(self):
        c = self.cluster
        c.add("mute", "one")
        [task] = c.lease("mute")
        c.call("queues/mute/tasks:nack", {"leases": [lease_of(task) | {"progress": REPORT}], "reject": True})
        self.assertEqual(self.end_of("mute"), ("DEAD", "its worker gave no reason"))
        self.assertEqual(c.task("mute", "one")["last_attempt"]["progress"], REPORT)

    def test_the_end_of_a_ttl_is_a_reason_and_hides_no_earlier_one(self):
        c = self.cluster
        c.add("late", "one", ttl="1s")
        c.fila("queue", "create", "dropping", "--expired", "drop")
        c.add("dropping", "one", ttl="1s")
        self.assertEqual(self.end_of("late"), ("DEAD", "not delivered within its ttl"))
        self.assertEqual(self.end_of("dropping"), ("CANCELLED", "not delivered within its ttl"))
        c.add("retried", "one", ttl="5s")
        c.settle("nack", *c.lease("retried"), reason="no such mailbox", delay="3600s")
        self.assertEqual(self.end_of("retried"), ("DEAD", "not delivered within its ttl; before that: no such mailbox"))
        self.assertNotIn("due_time", c.task("retried", "one"))

    def test_the_age_metrics_leave_out_a_delay_and_the_api_does_not(self):
        c = self.cluster
        c.add("reminders", "one", delay="2s")
        metric = 'fila_queue_oldest_task_age_seconds{queue="reminders"}'
        waited = wait_until("it is ready", lambda: c.metric(1, metric))
        age = c.call("queues/reminders", node=1)["oldest_age"]
        self.assertGreater(float(age.removesuffix("s")) - waited, 1.9)

    def test_a_tick_does_not_overlap_a_run_by_hand(self):
        c = self.cluster
        c.fila("schedule", "create", "report", "--every", "1s", "--queue", "reports", "--overlap", "skip")
        c.fila("schedule", "pause", "report")
        self.addCleanup(c.fila, "schedule", "delete", "report")
        c.fila("schedule", "run", "report")
        *ticks, run = c.lease("reports")
        for tick in ticks:  # if one came before the pause
            c.settle("ack", tick)
        [before] = c.json("schedule", "list")
        c.fila("schedule", "resume", "report")
        wait_until("a tick is skipped", lambda: c.json("schedule", "list")[0]["skipped"] > before["skipped"])
        self.assertEqual(c.lease("reports"), [])
        c.settle("ack", run)
        wait_until("a tick adds its task", lambda: c.lease("reports"))
