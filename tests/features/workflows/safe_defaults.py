"""With default settings, a confirmed task runs, and work that was done is not done again."""

from harness import wait_until
from stage import Case, lease_of, seconds_between


class SafeDefaults(Case):
    def ids(self, queue):
        return [task["task_id"] for task in self.cluster.lease(queue)]

    def test_a_new_call_runs_an_ended_id_but_a_retry_does_not_even_after_a_failover(self):
        c = self.cluster
        c.add("again", "purged", request_id="first")
        c.fila("queue", "purge", "again")
        c.add("again", "dead", request_id="first")
        c.settle("nack", *c.lease("again"), reject=True)
        c.add("again", "cancelled", request_id="first", delay="3600s")
        c.fila("task", "cancel", "--queue", "again", "cancelled")
        killed = c.kill_leader()
        self.addCleanup(c.wait_ready)
        self.addCleanup(c.start, killed)
        ended = {"dead": "DEAD", "purged": "CANCELLED", "cancelled": "CANCELLED"}
        for task_id, state in ended.items():
            self.assertEqual(c.add("again", task_id, request_id="first")["first_state"], f"FIRST_TASK_STATE_{state}")
            self.assert_refused("TASK_ID_ENDED", "queues/again/tasks", {"task_id": task_id})
        self.assert_refused("TASK_ID_CONFLICT", "queues/again/tasks",
                            {"task_id": "dead", "request_id": "other", "payload_text": "other"})
        self.assertEqual(self.ids("again"), [])
        for task_id in ended:
            self.assertFalse(c.add("again", task_id, request_id="second")["duplicate"])
        self.assertEqual([(task["task_id"], task["attempt"]) for task in c.lease("again")],
                         [("dead", 2), ("purged", 1), ("cancelled", 1)])

    def test_next_tasks_and_runs_of_a_schedule_use_a_cancelled_id_again(self):
        c = self.cluster
        c.fila("schedule", "create", "sync", "--every", "300d", "--queue", "next")
        for task_id in "step", "run":
            c.add("next", task_id)
        c.fila("queue", "purge", "next")
        c.add("first", "a")
        [task] = c.lease("first")
        c.call("queues/first/tasks:complete",
               {"lease": lease_of(task), "follow_ups": [{"queue": "next", "task": {"task_id": "step"}}]})
        self.assert_refused("TASK_ID_ENDED", "schedules/sync:run", {"task_id": "run"})
        c.call("schedules/sync:run", {"task_id": "run", "request_id": "new"})
        self.assertEqual(self.ids("next"), ["step", "run"])

    def test_a_rerun_can_use_the_id_of_the_cancelled_task(self):
        c = self.cluster
        c.fila("queue", "create", "reruns", "--keep-done", "1h")
        c.add("reruns", "a")
        c.fila("task", "cancel", "--queue", "reruns", "a")
        self.assert_refused("TASK_ID_ENDED", "queues/reruns/tasks:rerun", {"task_id": "a", "new_task_id": "a"})
        c.fila("task", "rerun", "--queue", "reruns", "a", "--new-id", "a")
        self.assertEqual(self.ids("reruns"), ["a"])

    def test_a_nack_backs_off_unless_it_has_a_delay(self):
        c = self.cluster
        c.add("nacks", "a")
        for _ in range(10):
            c.settle("nack", *c.lease("nacks"), delay="0s")
        c.settle("nack", *c.lease("nacks"))
        task = c.task("nacks", "a")
        self.assertGreater(seconds_between(task["last_attempt"]["end_time"], task["due_time"]), 100)

    def test_an_ack_counts_for_a_task_whose_only_lease_has_expired(self):
        c = self.cluster
        c.fila("queue", "create", "slow", "--max-attempts", "1", "--lease", "1s")
        c.add("slow", "a")
        [task] = c.call("queues/slow/tasks:dequeue", {"request_id": "r"})["tasks"]
        wait_until("it is dead", lambda: c.task("slow", "a")["state"] == "TASK_STATE_DEAD")
        c.settle("ack", task)
        self.assertEqual(c.task("slow", "a")["state"], "TASK_STATE_ACKED")

    def test_a_task_says_that_it_waits_for_its_key(self):
        c = self.cluster
        c.add("keys", "draft", replace_key="doc")
        [draft] = c.lease("keys")
        c.add("keys", "final", replace_key="doc")
        c.add("keys", "other", replace_key="sheet")
        self.assertEqual(self.ids("keys"), ["other"])
        self.assertIn("Task draft is running", c.fila("task", "get", "--queue", "keys", "final"))
        c.settle("ack", draft)
        self.assertEqual(self.ids("keys"), ["final"])

    def test_a_fifo_group_says_that_its_first_task_waits_for_a_key(self):
        c = self.cluster
        c.fila("queue", "create", "moved", "--ordered-groups", "yes")
        c.add("moved", "draft", replace_key="doc", group="ana")
        self.assertEqual(self.ids("moved"), ["draft"])
        c.add("moved", "final", replace_key="doc", group="bob")
        c.add("moved", "behind", group="bob")
        self.assertEqual(self.ids("moved"), [])
        self.assertIn("Task final waits for a running task with its debounce key",
                      c.fila("task", "get", "--queue", "moved", "behind"))

    def test_bad_request_ids_and_webhook_ids_are_refused(self):
        for reason, task in (("REQUEST_ID_INVALID", {"request_id": "x" * 129}),
                             ("WEBHOOK_ID_INVALID", {"webhook_id": "a.b"}),
                             ("WEBHOOK_ID_INVALID", {"webhook_id": "x" * 129})):
            self.assert_refused(reason, "queues/bad/tasks", task)
