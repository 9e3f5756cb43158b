"""Each thing that a task can wait for, as every node tells it, and the number for autoscalers."""

import uuid

from harness import wait_until
from harness.cluster import caller
from stage import LONG_LEASE, Case, Cluster


def summary(reasons):
    """Such as ["GROUP_ORDER a@w1", "WORKERS_BUSY"]: each kind, with the blocking tasks and their workers."""
    return [" ".join([reason["kind"].removeprefix("WAIT_KIND_"),
                      *("@".join(filter(None, (task["task_id"], task["worker_id"]))) for task in reason["blocking"])])
            for reason in reasons]


class Waiting(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.add("probe", "one")
        for node in cls.cluster.ids:  # at first, nodes don't know each other's versions or workers
            wait_until(f"node {node} knows the workers",
                       lambda: cls.cluster.call("queues/probe", node=node)["waits_for"])

    def take(self, queue, worker, lease=LONG_LEASE, most=1):
        request = {"worker_id": worker, "max_tasks": most, "lease_duration": lease, "request_id": str(uuid.uuid4())}
        return self.cluster.call(f"queues/{queue}/tasks:dequeue", request)["tasks"]

    def reasons(self, queue, task_id, node=None):
        return self.cluster.call(f"queues/{queue}/tasks/{task_id}", node=node)["task"]["waits_for"]

    def assert_waits(self, queue, task_id, *expected):
        """Apart from workers. The leader and the followers must agree, also in lists."""
        for node in self.cluster.ids:
            [listed] = [one["task"] for one in self.cluster.call(f"queues/{queue}/tasks", node=node)["tasks"]
                        if one["task"]["task_id"] == task_id]
            for reasons in self.reasons(queue, task_id, node), listed["waits_for"]:
                self.assertEqual([one for one in summary(reasons) if "WORKER" not in one], list(expected), node)

    def demand(self, queue):
        return int(self.cluster.call(f"queues/{queue}")["demand"])

    def test_no_worker_and_then_a_busy_one(self):
        c = self.cluster
        c.add("lonely", "a")
        c.add("lonely", "b")
        for node in c.ids:
            wait_until("no worker", lambda: summary(self.reasons("lonely", "b", node)) == ["NO_WORKER"])
        wait_until("the command says so", lambda: "waits for  no worker: No worker takes tasks from this queue."
                   in c.fila("task", "get", "--queue", "lonely", "b"))
        self.start("work", "--queue", "lonely", "--wait", "1h", "--exec", "sleep 1000")
        wait_until("it has begun", lambda: c.task("lonely", "a")["state"] == "TASK_STATE_LEASED")
        for node in c.ids:
            wait_until("a busy worker", lambda: summary(self.reasons("lonely", "b", node)) == ["WORKERS_BUSY"])
        self.assertEqual(self.reasons("lonely", "a"), [])
        wait_until("the queue says so", lambda: summary(c.json("queue", "stats", "lonely")[0]["waits_for"])
                   == ["WORKERS_BUSY"])

    def test_a_pause_holds_ready_and_delayed_tasks_and_leaves_no_demand(self):
        c = self.cluster
        c.add("paused", "later", delay="3600s")
        c.add("paused", "now")
        self.assert_waits("paused", "now")
        self.assertEqual(self.demand("paused"), 1)
        c.fila("queue", "pause", "paused")
        self.assert_waits("paused", "now", "PAUSE")
        self.assert_waits("paused", "later", "PAUSE", "DELAY")
        self.assertEqual(self.reasons("paused", "later")[1]["until"], c.task("paused", "later")["due_time"])
        self.assertRegex(c.fila("queue", "stats", "paused"),
                         r"paused +demand.*\n.* deliveries +0\b.*\n.*\n\n"
                         r"oldest task +now\nwaits for +pause: .* fila queue resume paused\n")
        self.assertRegex(c.fila("task", "get", "--queue", "paused", "later"), r"\nwaits for +delay, until \d+-.* UTC: ")
        self.assertEqual(c.call("queues/paused")["demand"], "0", "autoscalers need the field when it is 0")
        for node in c.ids:
            self.assertEqual(c.metric(node, 'fila_queue_demand{queue="paused"}'), 0)

    def test_the_rate(self):
        c = self.cluster
        c.fila("queue", "create", "slow", "--rate", "0.001", "--burst", "1")
        for task_id in "abc":
            c.add("slow", task_id)
        self.assertEqual(self.demand("slow"), 1)
        c.settle("ack", *self.take("slow", "w"))
        self.assert_waits("slow", "b", "RATE")
        self.assertIn("rate of 0.001 per second", self.reasons("slow", "b")[0]["text"])
        self.assertEqual(self.demand("slow"), 0)

    def test_a_rate_that_has_recovered_holds_nothing(self):
        c = self.cluster
        c.fila("queue", "create", "quick", "--rate", "5", "--burst", "1")
        c.add("quick", "a")
        c.add("quick", "b")
        self.take("quick", "w")
        wait_until("the rate has recovered", lambda: "RATE" not in summary(self.reasons("quick", "b")))

    def test_limits_name_their_holders(self):
        c = self.cluster
        c.fila("queue", "create", "limited", "--max-leased", "2", "--max-leased-per-group", "1")
        for task_id in ("ana-1", "bob-1", "ana-2", "eve-1"):
            c.add("limited", task_id, group=task_id[:3])
        self.take("limited", "ws-1")
        self.take("limited", "ws-2")
        self.assert_waits("limited", "eve-1", "QUEUE_LIMIT ana-1@ws-1 bob-1@ws-2")
        self.assert_waits("limited", "ana-2", "GROUP_LIMIT ana-1@ws-1", "QUEUE_LIMIT ana-1@ws-1 bob-1@ws-2")
        [got] = c.json("task", "get", "--queue", "limited", "ana-2")
        self.assertEqual(got["task"]["waits_for"][0]["text"], "Its group has reached its limit of 1 task at a time "
                         "(--max-leased-per-group, or its own). Task ana-1 is running on worker ws-1.")
        self.assertEqual(c.call("queues/limited")["oldest_task_id"], "ana-2")
        self.assertEqual([one["demand"] for one in c.json("queue", "list") if one["queue"] == "limited"], [2])
        self.assertEqual(c.metric(1, 'fila_queue_demand{queue="limited"}'), 2)

    def test_a_monitor_gets_the_reasons_without_ids(self):
        callers = caller("owner", "all", admin=["*"], enqueue=["*"], dequeue=["*"]), caller("eye", "look", monitor=True)
        c = self.cluster = self.enterContext(Cluster(ids=(1,)).guard("all", *callers))
        c.fila("queue", "create", "mail", "--max-leased", "1")
        c.add("mail", "secret-1")
        c.add("mail", "secret-2", group="secret-group")
        self.take("mail", "secret-worker")
        shown = c.call("queues/mail")
        self.assertEqual(shown["oldest_task_id"], "secret-2")
        self.assertEqual(summary(shown["waits_for"])[0], "QUEUE_LIMIT secret-1@secret-worker")
        c.token = "look"
        shown = c.call("queues/mail")
        self.assertEqual(summary(shown["waits_for"])[0], "QUEUE_LIMIT")
        self.assertNotIn("secret", str(shown))

    def test_an_ordered_group_and_a_retry(self):
        c = self.cluster
        c.fila("queue", "create", "ordered", "--ordered-groups", "yes")
        for task_id in "abc":
            c.add("ordered", task_id, group="g")
        self.assert_waits("ordered", "c", "GROUP_ORDER a")
        self.assertEqual(self.demand("ordered"), 1)
        [task] = self.take("ordered", "w")
        self.assert_waits("ordered", "c", "GROUP_ORDER a@w")
        c.settle("nack", task, delay="3600s")
        self.assert_waits("ordered", "a", "RETRY")
        self.assert_waits("ordered", "c", "GROUP_ORDER a")
        self.assertIn("Task a waits for its retry.", self.reasons("ordered", "c")[0]["text"])

    def test_higher_priorities(self):
        self.cluster.add("ranked", "low")
        self.cluster.add("ranked", "high", priority=5)
        self.assert_waits("ranked", "low", "PRIORITY high")
        self.assert_waits("ranked", "high")

    def test_suspects(self):
        c = self.cluster
        c.add("suspects", "a")
        c.add("suspects", "b")
        self.take("suspects", "killed", lease="1s", most=2)
        wait_until("the leases have expired", lambda: c.call("queues/suspects")["ready"] == "2")
        self.take("suspects", "w")
        self.assert_waits("suspects", "b", "SUSPECT a@w")
        self.assertEqual(self.take("suspects", "w"), [])
        c.fila("queue", "update", "suspects", "--max-attempts", "2")
        self.assert_waits("suspects", "b", "SUSPECT")
        self.assertIn("a worker that has no other task", self.reasons("suspects", "b")[-1]["text"])
