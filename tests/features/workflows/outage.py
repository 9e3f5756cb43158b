"""A payment gateway is down: `fila` shows the cause in all queues, and retries nothing else."""

import datetime
import shlex
import signal
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import grpc
from harness import FILA, PATIENCE_SECONDS, wait_until
from harness.cluster import caller, own_environment
from stage import Case, Cluster, lease_of

import fila
from fila.v1 import admin_pb2

DOWN = "gateway 10.0.0.7 timed out after 3000 ms"
DECLINED = "card declined \x1b[2J"


class Outage(Case):
    """Each test has its own node, because these commands reach all queues."""

    @classmethod
    def setUpClass(cls) -> None:
        pass

    def setUp(self) -> None:
        callers = caller("root", "all", admin=["*"], enqueue=["*"], dequeue=["*"], monitor=True)
        self.cluster = self.enterContext(Cluster((1,)).guard("all", callers, caller("eu", "some", admin=["eu*"])))

    def fail_tasks(self, queue: str, count: int, reason: str = DOWN, *, dead: bool = False) -> None:
        c = self.cluster
        c.call(f"queues/{queue}/tasks:batch", {"tasks": [{}] * count})
        c.settle("nack", *c.lease(queue, count), reason=reason, **({"reject": True} if dead else {"delay": "3600s"}))

    def counts(self, queue: str) -> list[int]:
        [stats] = self.cluster.json("queue", "stats", queue)
        return [stats[key] for key in ("ready", "delayed", "dead")]

    def out(self, words: str) -> str:
        return self.cluster.fila(*words.split())

    def kind(self) -> str:
        return self.cluster.json("failures")[0]["kind"]

    def test_retries_are_apart_from_the_payments_of_tomorrow(self) -> None:
        self.fail_tasks("pay", 3)
        for _ in range(2):  # apart, so that one is the newest
            self.fail_tasks("pay", 1, DECLINED)
        self.fail_tasks("pay", 1, dead=True)
        self.cluster.add("pay", "tomorrow", delay="86400s")
        row = dict(zip(*map(str.split, self.out("queue list").splitlines()), strict=True))
        self.assertEqual((row["delayed"], row["retrying"]), ("6", "5"))
        self.assertIn("5 of its delayed tasks failed before", self.out("queue stats pay"))
        for choice in "--retrying", "--state retrying", "--retrying --state retrying":
            table = self.out(f"task list pay {choice}")
            self.assertEqual([table.count(text) for text in (DOWN, r"declined \x1b", "tomorrow")], [3, 2, 0])
        down, declined = self.cluster.json("failures")
        self.assertEqual(self.cluster.json("failure", "list", "pay"), [down, declined])
        self.assertIn("includes 1 scheduled or snoozed task;", self.said("task run --queue pay --all --dry-run"))
        self.assertEqual(self.out("task run --queue pay --retrying --dry-run"), "would be made ready: 5\n")
        self.assertEqual(self.out(f"task run --queue pay --cause {down['kind']}"), "made ready: 3\n")
        cancel = f"task cancel --queue pay --cause {declined['kind']}"
        self.assertIn("add --retrying", self.said(cancel, code=3))
        self.assertEqual(self.out(f"{cancel} --retrying"), "cancelled: 2\n")
        self.assertEqual(self.counts("pay"), [3, 1, 1])
        self.assertEqual(self.out("task run --queue pay --all"), "made ready: 1\n")

    def test_one_cause_in_more_queues_than_a_list_names(self) -> None:
        queues = [f"shop{number:02}" for number in range(12)]
        for queue in queues:
            self.fail_tasks(queue, 2)
            self.fail_tasks(queue, 1, dead=True)
            self.fail_tasks(queue, 1, DECLINED)
            self.fail_tasks(queue, 1, DECLINED, dead=True)
            self.cluster.add(queue, "tomorrow", delay="86400s")
        kind = self.kind()
        self.assertRegex(self.out("failures"), rf"example\n{kind} +24 +12 .* shop\d+ and 11 more +{DOWN}\n.*\\x1b")
        self.assertIn("24 tasks with other causes", self.said("failures --limit 1"))
        self.assertIn("would be made ready: 24\n", self.out(f"failure run {kind} --dry-run"))
        self.assertIn("would be redriven: 1\n", self.out(f"failure redrive {kind} --dry-run --queue shop03"))
        self.assertEqual(self.cluster.json("failure", "run", kind), [{"queue": each, "started": 2} for each in queues])
        self.assertIn("fila failure redrive", self.said(f"failure run {kind}", code=3))
        self.out("queue pause shop05")
        self.assertIn("queue shop05 is still paused", self.said(f"failure redrive {kind}"))
        self.assertEqual([self.counts(queue) for queue in queues], [[3, 2, 1]] * 12)

    def test_thousands_are_counted_in_part_but_all_retried(self) -> None:
        for dead in (False, True) * 3:
            self.fail_tasks("pay", 900, dead=dead)
        for queue in "", "pay":
            self.assertIn("only a part was counted in queue pay", self.said(f"failures {queue} --max-tasks 10"))
        for command in "run", "redrive":
            self.out(f"failure {command} {self.kind()}")
        self.assertEqual(self.counts("pay"), [5400, 0, 0])

    def test_a_span_is_about_the_failure_and_the_hints_keep_it(self) -> None:
        c = self.cluster
        c.call("queues/pay/tasks:batch", {"tasks": [{}] * 6})
        tasks = c.lease("pay")
        for retries, dead in (tasks[:1], tasks[1:2]), (tasks[2:4], tasks[4:]):
            c.settle("nack", *retries, reason=DOWN, delay="3600s")
            c.settle("nack", *dead, reason=DOWN, reject=True)
        night = c.task("pay", tasks[2]["task_id"])["last_attempt"]["end_time"]
        for span, count in (f"--since {night}", 2), (f"--until {night}", 1), ("--since 1h", 3), ("--until 1h", 0):
            for words in "dlq list pay", "task list pay --retrying", "task list pay --state dead":
                self.assertEqual(len(c.json(*f"{words} {span}".split())), count, (words, span))
            for words, key in ("failures", "dead"), ("failures pay", "retrying"), ("dlq causes pay", "tasks"):
                self.assertEqual(sum(each[key] for each in c.json(*f"{words} {span}".split())), count, (words, span))
        [cause] = c.json("dlq", "causes", "pay", "--since", "1h")
        self.assertIn("redriven 3,", self.out(f"dlq redrive pay --since 1h --cause {cause['id']} --dry-run"))
        for hint in self.said(f"failures --since {night}").splitlines():
            c.fila(*shlex.split(hint.partition(": fila ")[2]))
        self.assertEqual(self.counts("pay"), [4, 1, 1])
        self.said(f"dlq cancel pay --since {night}", code=3)

    def test_a_token_reaches_only_its_queues(self) -> None:
        for queue in "eu1", "eu2", "us":
            self.fail_tasks(queue, 1)
            self.fail_tasks(queue, 1, dead=True)
            self.cluster.add(queue, "order-17", delay="86400s")
        (self.cluster.folder / "token").write_text("some")
        [failure] = self.cluster.json("failures")
        self.assertEqual((failure["retrying"], failure["dead"], failure["total_queues"]), (2, 2, 2))
        self.assertEqual([task["queue"] for task in self.cluster.json("task", "find", "order-17")], ["eu1", "eu2"])
        for command in "run", "redrive":
            self.said(f"failure {command} {failure['kind']}")
            self.assertIn("PERMISSION_DENIED", self.said(f"failure {command} {failure['kind']} --queue us", code=1))
        (self.cluster.folder / "token").write_text("all")
        self.assertEqual([self.counts("eu2"), self.counts("us")], [[2, 1, 0], [0, 2, 1]])

    def test_a_task_is_found_by_its_id_alone(self) -> None:
        self.cluster.add("pay", "order-17")
        self.cluster.settle("nack", *self.cluster.lease("pay"), reason=DOWN, delay="3600s")
        for command in "get", "status", "run":
            self.assertIn("fila task find 'order-17'\n", self.said(f"task {command} order-17", code=3))
        self.assertRegex(self.out("task find order-17"), rf"\npay +delayed .* 1 +{DOWN}\n")
        self.assertIn("found no task", self.said("task find order-18", code=3))

    def test_a_wrong_choice_is_refused(self) -> None:
        for words in ("task cancel --retrying --state delayed", "task cancel --since 1h", "task run --state dead",
                      "task list --cause 0123456789ab --state ready", "failures --since 1h --until 2h", "failure run",
                      "dlq cancel --since 1h --until 2h", "failure redrive 0123456789ab-17", "failure run --cause="):
            self.said(words, code=2)
        self.assertRegex(self.said("failure run gateway", code=1), " cause: must be .*CAUSE_INVALID")

    def test_a_schedule_shows_its_last_run(self) -> None:
        c = self.cluster

        def expect(shown: str) -> None:
            self.assertRegex(self.out("schedule list"), f"last run\nbill .*  {shown}\n")

        self.out("queue create pay --keep-done 1h --dedup-window 1s")
        self.out("schedule create bill --every 1s --overlap skip --queue pay")
        [task] = wait_until("a tick", lambda: c.lease("pay", wait=5))
        self.out("schedule pause bill")
        expect("running")
        c.settle("nack", task, reason=DOWN, delay="0s")
        expect(f"retrying: {DOWN}")
        with fila.Client(c.servers, token_file=str(c.folder / "token")) as client:
            [bill] = client.list_schedules()
            self.assertEqual((bill.last_outcome, bill.last_reason, bill.last_task_id, client.get_queue("pay").retrying),
                             ("retrying", DOWN, task["task_id"], 1))
        c.settle("nack", *c.lease("pay"), reason="no account", reject=True)
        expect("dead: no account")
        self.out("dlq redrive pay")
        expect("waiting")
        c.settle("ack", *c.lease("pay"))
        expect("done")
        wait_until("only the history has it", lambda: c.call("queues/pay/tasks:ack", {"leases": [lease_of(task)]})
                   ["results"][0]["status"] == "ACK_STATUS_NOT_FOUND")
        expect("done")
        self.out("task erase --queue pay --all")
        expect("unknown")
        self.out("schedule resume bill")
        wait_until("another tick", lambda: c.task_ids("pay"))
        self.out("schedule pause bill")
        c.call("queues/pay:purge", {})
        expect("cancelled: its queue was purged")


class BrokenQueues(unittest.TestCase):
    def run_everywhere(self, **listed: object) -> subprocess.CompletedProcess:
        """Against a stand-in for a node, where each queue has two pages. The second fails in those called broken."""
        def run_tasks(data: bytes, context: grpc.ServicerContext) -> bytes:
            request = admin_pb2.RunTasksRequest.FromString(data)
            if request.queue == "deleted":
                context.abort(grpc.StatusCode.NOT_FOUND, "no such queue")
            if request.selection.page_token and request.queue.startswith("broken"):
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "it is broken")
            token = "" if request.selection.page_token else "2"
            return admin_pb2.RunTasksResponse(started=1, next_page_token=token).SerializeToString()

        failures = admin_pb2.ListFailuresResponse(**listed).SerializeToString()
        server = grpc.server(ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("fila.v1.AdminService", {
            "ListFailures": grpc.unary_unary_rpc_method_handler(lambda *_: failures),
            "RunTasks": grpc.unary_unary_rpc_method_handler(run_tasks)})])
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        self.addCleanup(server.stop, None)
        done = subprocess.run([FILA, "--direct", "--server", address, "failure", "run", "0123456789ab"], check=False,
                              env=own_environment(), capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done

    def test_an_error_hides_nothing_that_was_done(self) -> None:
        done = self.run_everywhere(incomplete_queues=["broken", "deleted", "pay"])
        self.assertEqual(done.stdout, "made ready in broken: 1\nmade ready in pay: 2\nmade ready: 3\n")
        self.assertRegex(done.stderr, r"^fila: failure run: queue broken: it is broken.*\n$")

    def test_it_says_what_it_has_not_tried(self) -> None:
        queues = ["broken1", "broken2", "broken3", "pay"]
        self.assertIn("stopped before queue pay", self.run_everywhere(incomplete_queues=queues).stderr)
        self.assertIn("left out", self.run_everywhere(incomplete_queues=["pay"], queues_left_out=True).stderr)


class DownSince(Case):
    def test_a_node_is_down_since_it_was_last_reached(self) -> None:
        c = self.cluster

        def first() -> dict:
            return c.view(2)["members"][0]

        before = datetime.datetime.now(datetime.UTC)
        wait_until("node 1 is reached", lambda: "down_since" not in first())
        c.kill(1, signal.SIGSTOP)
        since = wait_until("it is down", lambda: first().get("down_since"))
        self.assertLess(before, datetime.datetime.fromisoformat(since))
        self.assertEqual((first()["down_since"], first()["down_since_start"]), (since, False))
        c.kill(2)
        c.start(2)
        self.assertTrue(first()["down_since_start"])
        c.kill(1, signal.SIGCONT)
        wait_until("it is back", lambda: "down_since" not in first())
