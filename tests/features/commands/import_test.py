#!/usr/bin/python3
"""`fila task import`, and the manual's way from a backup into a working cluster."""

import base64
import hashlib
import json
import signal
import subprocess
import sys
import time
import unittest
from datetime import datetime, timedelta, timezone

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, FILAD, PATIENCE_SECONDS, free_ports, main, manual, wait_until
from harness.cluster import Cluster, caller, own_environment

PAST = "2020-01-01T00:00:00Z"
SOON = (datetime.now(timezone.utc) + timedelta(hours=1)).isoformat()


def saved(task_id, payload="hello", state="READY", **fields):
    return {"task": {"queue": "mail", "task_id": task_id, "state": f"TASK_STATE_{state}", **fields}, "payload": payload}


def lines(*tasks):
    return "".join(json.dumps(task) + "\n" for task in tasks)


class Import(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster((1,)))

    def check(self, text, *flags, code=0, **counts):
        """Imports from stdin, and compares the counts that are not zero. Returns stderr."""
        done = subprocess.run([FILA, "task", "import", "--json", *flags], env=self.cluster.environment, check=False,
                              input=text, text=True, capture_output=True, timeout=PATIENCE_SECONDS)
        found = {name: count for name, count in json.loads(done.stdout).items() if count}
        self.assertEqual((done.returncode, found), (code, counts), done.stderr)
        return done.stderr

    def tasks(self, queue="mail", cluster=None):
        listed = (cluster or self.cluster).json("task", "list", "--queue", queue, "--payload")
        return {one["task"]["task_id"]: one | one["task"] for one in listed}

    def import_from_pipe(self):
        return subprocess.Popen([FILA, "task", "import", "-"], env=self.cluster.environment, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def guarded_cluster(self):
        """`fila` gets a token that can only enqueue, while call() stays an admin."""
        self.cluster = self.enterContext(Cluster((1,)).guard(
            "of-admin", caller("admin", "of-admin", admin=["*"], enqueue=["*"], dequeue=["*"]),
            caller("shop", "of-shop", enqueue=["*"])))
        self.act_as("shop")

    def act_as(self, name):
        (self.cluster.folder / "token").write_text(f"of-{name}")

    def follow_the_manual(self):
        """Returns what the import prints."""
        port = str(free_ports(1))
        start, health, listing, put_back = (
            command.replace("50151", port).replace("10.0.0.2:50051", self.cluster.servers)
            for command in manual.commands("docs/operate/backups.md", "Put saved tasks back"))
        spare = self.enterContext(subprocess.Popen([FILAD, *start.split()[1:]], cwd=self.cluster.folder,
                                                   env=own_environment(), stderr=subprocess.DEVNULL))
        self.addCleanup(spare.kill)
        wait_until("the spare node is ready", lambda: self.cluster.run(*health.split()[1:]).returncode == 0)
        self.cluster.shell(listing)
        return self.cluster.shell(put_back)

    def test_the_manual_puts_saved_tasks_back(self):
        stray = self.enterContext(Cluster((1,)))
        stray.call("queues/mail/tasks", {
            "task_id": "rich", "payload": base64.b64encode(bytes(range(256))).decode(), "headers": {"to": "zoë"},
            "priority": 3, "group": "shop", "time_limit": "70s", "delay": "3600s", "ttl": "7200s"})
        stray.call("queues/mail/tasks", {"task_id": "empty"})
        stray.fila("enqueue", "--queue", "mail", "--count", "150", "hello")
        stray.call("sets", {"name": "album", "queue": "mail", "task": {}})
        stray.call("sets/album:close", {})
        stray.fila("queue", "create", "bad", "--max-attempts", "1")
        stray.fila("enqueue", "--queue", "bad", "hello")
        stray.run("work", "--queue", "bad", "--exec", "false")
        for cluster in stray, self.cluster:
            for name in "finished", "shared":
                cluster.fila("enqueue", "--task-id", name, "hello")
        self.cluster.fila("work")
        stray.fila("cluster", "snapshot", "--local", self.cluster.folder / "stray-tasks")

        self.assertEqual(self.follow_the_manual(), "added: 153\nalready there: 1\nalready ended here: 1\n"
                                                   "skipped, dead: 1 (--include-dead runs them again)\n")
        before, after = self.tasks(cluster=stray), self.tasks()
        for name in "task_id", "state", "payload", "payload_base64", "headers", "priority", "group", "time_limit":
            self.assertEqual(*([task.get(name) for task in side.values()] for side in (before, after)), name)
        for name in "due_time", "expire_time":
            self.assertAlmostEqual(*(datetime.fromisoformat(side["rich"][name]).timestamp()
                                     for side in (before, after)), delta=30)
        self.check("", self.cluster.folder / "tasks.jsonl", already_there=154, already_ended=1, skipped_dead=1)

    def test_only_unfinished_tasks_run_by_default(self):
        later = "2200-01-01T00:00:00Z"
        text = lines(saved("leased", state="LEASED", due_time=later), saved("dead", state="DEAD", expire_time=later),
                     saved("late", expire_time=PAST), saved("done", state="ACKED"), saved("gone", state="CANCELLED"),
                     saved("due", "\0" * 2**20, state="DELAYED", due_time="2020-01-01 00:00:00+0100"))
        self.check(text, added=2, skipped_dead=1, skipped_expired=1, skipped_ended=2)
        self.check(text, "--include-dead", added=2, already_there=2, skipped_ended=2)
        self.assertEqual({name: (task["state"], task.get("expire_time")) for name, task in self.tasks().items()},
                         dict.fromkeys(["leased", "due", "dead", "late"], ("TASK_STATE_READY", None)))

    def test_the_tasks_of_the_cluster_are_kept(self):
        self.cluster.fila("enqueue", "--queue", "mail", "--task-id", "new", "--replace-key", "page", "newer")
        said = self.check(lines(saved("a"), saved("old", replace_key="page"), saved("new"), saved("b")),
                          code=1, added=3, added_without_replace_key=1, conflicts=1)
        self.assertIn("line 3: not added: queue mail has a task new with another payload", said)
        self.assertEqual(list(self.tasks()), ["new", "a", "old", "b"])
        self.check(lines(saved("wanted", replace_key="page")), "--keep-replace-keys", added=1)
        self.assertNotIn("new", self.tasks())

    def test_a_retry_stays_first_in_its_fifo_group(self):
        retry = saved("open", state="DELAYED", group="ana", attempt=1, due_time=SOON)  # old releases saved no more
        behind = saved("close", group="ana", waits_for=[{"kind": "WAIT_KIND_GROUP_ORDER"}, {"kind": 99}])
        self.cluster.fila("queue", "create", "mail", "--ordered-groups", "yes")
        self.check(lines(retry), added=1, added_without_wait=1)
        self.cluster.fila("enqueue", "--queue", "mail", "--group", "ana", "later")
        self.assertEqual(self.cluster.fila("work", "--queue", "mail", "--exec", "xargs"), "hello\n")
        self.assertEqual(self.check(lines(retry), "--queue", "fair", added=1), "")
        self.assertEqual(self.tasks("fair")["open"]["state"], "TASK_STATE_DELAYED")
        (self.cluster.folder / "fifo.jsonl").write_text(lines(retry, behind))
        refused = self.cluster.run("task", "import", "--queue", "bare", self.cluster.folder / "fifo.jsonl")
        self.assertEqual((refused.returncode, "--ordered-groups yes" in refused.stderr), (1, True), refused.stderr)
        self.assertNotIn("bare", self.cluster.fila("queue", "list"))

    def test_tasks_of_a_fifo_group_that_are_due_together_become_ready_in_their_order(self):
        self.cluster.fila("queue", "create", "mail", "--ordered-groups", "yes")
        self.check(lines(*(saved(str(number), state="DELAYED", group="ana", due_time=SOON) for number in range(3000))),
                   added=3000)
        times = [datetime.fromisoformat(task["due_time"]) for task in self.tasks().values()]
        self.assertTrue(times == sorted(times))
        self.assertAlmostEqual(times[-1], datetime.fromisoformat(SOON), delta=timedelta(seconds=PATIENCE_SECONDS))

    def test_a_slow_call_postpones_only_its_fifo_groups_by_more_than_a_second(self):
        due, second = datetime.fromisoformat(SOON), timedelta(seconds=1)

        def task(name, group="", due=due):
            return saved(name, state="DELAYED", group=group, due_time=str(due), expire_time=str(due + second / 2))

        self.cluster.fila("queue", "create", "mail", "--ordered-groups", "yes")
        with self.import_from_pipe() as process:  # its calls have 1, 2 and 4 tasks
            print(lines(task("first", "ana")), end="", file=process.stdin, flush=True)
            wait_until("the task is added", self.tasks)
            self.cluster.kill(1, signal.SIGSTOP)
            print(lines(task("slow"), task("slow-ana", "ana")), end="", file=process.stdin, flush=True)
            time.sleep(2)  # this is what makes the call slow
            self.cluster.kill(1, signal.SIGCONT)
            last = task("earlier", due=due - 60 * second), task("plain"), task("ana", "ana"), task("bob", "bob")
            said, _ = process.communicate(lines(*last), PATIENCE_SECONDS)
        dues, expiries = ({name: datetime.fromisoformat(task[field]) for name, task in self.tasks().items()}
                          for field in ("due_time", "expire_time"))
        on_time = dues["earlier"] + 60 * second  # for the tasks of the last call, however long that took
        self.assertLess(dues["plain"] - on_time, 1.01 * second)
        self.assertLess(dues["bob"] - on_time, 0.01 * second)
        self.assertGreaterEqual(dues["ana"], dues["slow-ana"])
        for name in dues:
            self.assertGreater(expiries[name] - dues[name], 0.49 * second, name)
        self.assertNotIn("ttl", said)

    def test_a_task_that_would_expire_before_it_is_due_runs_only_on_request(self):
        later = str(datetime.fromisoformat(SOON) + timedelta(hours=1))
        snooze = {"kind": "WAIT_KIND_GROUP_SNOOZE", "until": later}
        text = lines(saved("a", group="ana", expire_time=SOON, waits_for=[snooze]), saved("fine"),
                     saved("b", state="DELAYED", due_time=later, expire_time=SOON))
        self.assertEqual(self.check(text, added=1, skipped_expiring=2), "")
        self.assertEqual(self.check(text, "--include-dead", added=2, already_there=1), "")
        self.assertEqual({name: (task["state"], task.get("expire_time")) for name, task in self.tasks().items()},
                         {"fine": ("TASK_STATE_READY", None), **dict.fromkeys("ab", ("TASK_STATE_DELAYED", None))})

    def test_tasks_that_were_purged_or_cancelled_or_have_died_run_again(self):
        self.cluster.fila("enqueue", "--queue", "mail", "--count", "250", "hello")
        text = self.cluster.fila("task", "list", "mail", "--json", "--payload")
        for _ in range(2):
            self.cluster.fila("queue", "purge", "mail")
            self.check(text, added=250)
        self.cluster.run("work", "--queue", "mail", "--exec", "exit 65")
        self.cluster.fila("task", "cancel", "--queue", "mail", list(self.tasks())[-1])
        self.check(text, added=2, already_there=248)
        self.assertEqual([task["state"] for task in self.tasks().values()], ["TASK_STATE_READY"] * 250)

    def test_a_follow_up_that_stays_dead_is_no_success(self):
        self.guarded_cluster()
        self.act_as("admin")
        self.cluster.call("sets", {"name": "album", "queue": "mail", "task": {}})
        self.cluster.call("sets/album:close", {})
        text = self.cluster.fila("task", "list", "mail", "--json", "--payload")
        self.cluster.run("work", "--queue", "mail", "--exec", "exit 65")
        for name in "admin", "shop":
            self.act_as(name)
            self.check(text, code=1, already_dead=1)

    def test_a_listing_that_has_failed_halfway_is_not_taken_for_the_whole(self):
        self.cluster.fila("enqueue", "--queue", "mail", "--count", "1001", "x" * 200)
        with subprocess.Popen([FILA, "task", "list", "mail", "--json", "--payload"], env=self.cluster.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as listing:
            first = listing.stdout.readline()  # the rest of its first page does not fit into the pipe
            self.cluster.fila("queue", "delete", "mail", "--force")
            text = first + listing.stdout.read()
        self.assertNotEqual(listing.returncode, 0)
        self.assertIn("the input lacks tasks", self.check(text, code=1, added=1000, stopped_at_line=1001))

    def test_only_a_task_with_an_enqueue_time_gets_a_webhook_id(self):
        self.check(lines(saved("written"), saved("listed", enqueue_time="2026-01-01T00:00:00.000001Z"),
                         saved("own", enqueue_time=PAST, webhook_id="mine")), "--queue", "other", added=3)
        derived = "msg_" + hashlib.sha256(b"mail 1767225600 1000 listed").hexdigest()[:32]
        self.assertEqual([task["webhook_id"] for task in self.tasks("other").values()], ["", derived, "mine"])

    def test_a_producer_ends_a_wait_only_if_the_input_shows_fifo_groups(self):
        self.guarded_cluster()
        retries = [saved(task, state="DELAYED", group="ana", attempt=1, due_time=SOON, queue=queue)
                   for queue in ("one", "mail") for task in ("open", "pay", "ship")]
        behind = saved("close", group="ana", waits_for=[{"kind": "WAIT_KIND_GROUP_ORDER"}])
        self.assertEqual(self.check(lines(*retries, behind), added=7, added_without_wait=3), "")
        self.check(lines(*(retry | {"payload": "other"} for retry in retries)), code=1, conflicts=6)
        self.act_as("admin")
        self.assertEqual([self.tasks(queue)["open"]["state"] for queue in ("one", "mail")],
                         ["TASK_STATE_DELAYED", "TASK_STATE_READY"])
        self.cluster.stop(1)
        self.assertLessEqual(self.cluster.log(1).count("call_denied"), 6)  # per queue: the settings twice, and one task

    def test_a_follow_up_that_cannot_be_read_is_no_conflict(self):
        self.guarded_cluster()
        self.cluster.call("sets", {"name": "album", "queue": "mail", "task": {}})
        self.cluster.call("sets/album:close", {})
        self.act_as("admin")
        text = self.cluster.fila("task", "list", "mail", "--json", "--payload")
        self.act_as("shop")
        self.assertIn("could not read it", self.check(text, already_there=1))
        self.act_as("admin")
        self.cluster.fila("work", "--queue", "mail")
        self.check(text, already_ended=1)

    def test_a_retry_is_added_although_a_later_task_has_its_key(self):
        # A redrive ignores keys, so their queue may well have run both.
        retries = (saved(name, state="DELAYED", attempt=1, due_time=SOON, replace_key="page") for name in "ab")
        self.check(lines(*retries), added=2, added_without_replace_key=2)

    def test_a_follow_up_is_a_conflict_only_if_it_differs(self):
        self.cluster.call("sets", {"name": "album", "queue": "mail", "task": {
            "headers": {f"h{number}": "" for number in range(64)}}})  # with the set's own, more than an enqueue takes
        self.cluster.call("sets", {"name": "small", "queue": "mail", "task": {}})
        for name in "album", "small":
            self.cluster.call(f"sets/{name}:close", {})
        large, small = self.cluster.json("task", "list", "mail", "--payload")
        self.check(lines(large, small, small | {"payload": "other"}), code=1, already_there=2, conflicts=1)

    def test_a_task_joins_its_set_if_that_is_open(self):
        self.cluster.call("sets", {"name": "open"})
        self.check(lines(saved("a"), saved("b", set="gone"), saved("c", set="open")), added=3, added_without_set=1)
        self.assertEqual([(name, task["set"]) for name, task in self.tasks().items()],
                         [("a", ""), ("b", ""), ("c", "open")])

    def test_a_mistake_stops_the_import_at_its_line(self):
        self.cluster.fila("enqueue", "--task-id", "a", "hello")
        mistakes = {'no "payload"': self.cluster.json("task", "list")[0], "GROUP_INVALID": saved("c", group="\n"),
                    "HTTP API": self.cluster.call("queues/default/tasks")["tasks"][0]}
        for number, (words, bad) in enumerate(mistakes.items()):
            text = lines(saved("a"), saved("b")) + "\n" + lines(bad, saved("d"))
            said = self.check(text, "--queue", str(number), code=1, added=2, stopped_at_line=4)
            self.assertRegex(said, f"line 4: .*{words}")
        self.assertEqual({task["task_id"] for task in self.cluster.json("task", "list", "--all-queues")}, {"a", "b"})
        self.check("\r\n", code=3)

    def test_the_ids_of_imported_next_tasks_are_not_given_out_again(self):
        old = self.enterContext(Cluster((1,)))
        for cluster, task in (old, "first"), (self.cluster, "second"):
            cluster.fila("enqueue", "--queue", "start", "--task-id", task, "same")
            cluster.fila("work", "--queue", "start", "--count", "1", "--exec", "cat", "--then", "mail")
        self.check(old.fila("task", "list", "--queue", "mail", "--json", "--payload"), added=1)
        self.assertEqual(len(self.tasks()), 2)

    def test_no_task_overtakes_one_that_does_not_fit(self):
        self.cluster.fila("queue", "create", "mail", "--max-bytes", "500")
        text = lines(saved("a"), saved("large", "x" * 499), saved("b"))
        file = self.cluster.folder / "tasks"
        file.write_text(text)
        self.assertIn("stopped at line", self.cluster.run("task", "import", "--timeout", "1s", file).stderr)
        self.cluster.fila("queue", "update", "mail", "--max-bytes", "0")
        self.cluster.fila("task", "import", text=text)
        self.assertEqual(list(self.tasks()), ["a", "large", "b"])

    def test_resuming_brings_back_no_task_that_has_ended_since(self):
        first = lines(saved("dead"), saved("cancelled"))
        said = self.check(first + lines(saved("c", group="\n")), code=1, added=2, stopped_at_line=3)
        self.cluster.fila("task", "cancel", "--queue", "mail", "cancelled")
        self.cluster.run("work", "--queue", "mail", "--exec", "exit 65")
        self.check(first + lines(saved("c")), *said.split()[-2:], code=1, added=1, already_ended=1, already_dead=1)

    def test_a_pipe_is_imported_as_it_arrives_until_a_signal(self):
        self.cluster.fila("queue", "create", "mail")
        with self.import_from_pipe() as process:
            print(lines(saved("a", state="LEASED", replace_key="page")), end="", file=process.stdin, flush=True)
            wait_until("the task is added", self.tasks)
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(PATIENCE_SECONDS), 130)
            self.assertRegex(process.stdout.read(), "added: 1\n.*\nfila: stopped by a signal at line 2")


if __name__ == "__main__":
    main(jobs=4)
