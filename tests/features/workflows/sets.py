"""Fan-in: a set adds its follow-up task exactly once, with the right counts."""

import grpc
from harness import PATIENCE_SECONDS, wait_until
from stage import Case, Cluster, lease_of, reason_of

from fila.v1 import queue_pb2, queue_pb2_grpc


class SetCase(Case):
    def open(self, name, *options):
        """Its follow-up goes to the queue NAME-end."""
        self.cluster.fila("set", "open", name, "the end", "--queue", f"{name}-end", *options)

    def assert_follow_up(self, name, done, failed, cluster=None):
        cluster = cluster or self.cluster
        self.assertEqual(cluster.counts(name), ("FINISHED", 0, done, failed))
        [task] = cluster.lease(f"{name}-end")
        self.assertEqual((task["task_id"], task["payload_text"], task["set"]),
                         (cluster.call(f"sets/{name}")["set"]["task_id"], "the end", ""))
        self.assertEqual(task["headers"],
                         {"fila-set": name, "fila-set-done": str(done), "fila-set-failed": str(failed)})
        cluster.settle("ack", task)
        self.assertEqual(cluster.call(f"queues/{name}-end")["added"], "1")


class Sets(SetCase):
    def test_the_last_member_of_a_closed_set_adds_the_follow_up(self):
        c = self.cluster
        self.open("album")
        c.fila("enqueue", "--queue", "small", "--set", "album", text="a\nb\n")
        c.fila("enqueue", "--queue", "large", "--set", "album", "--task-id", "c", "c")
        c.fila("enqueue", "--queue", "large", "--set", "album", "--task-id", "c", "c")
        self.assertRegex(c.fila("task", "get", "--queue", "large", "c"), r"\nset +album\n")
        self.assertRegex(c.fila("task", "list", "--queue", "large"), r"worker +set +payload\nc .* album +c\n")
        c.settle("ack", *c.lease("small"))
        self.assertEqual(c.fila("set", "close", "album"), "closed: 1 pending, 2 done, 0 failed\n")
        waiting = self.start("set", "wait", "album")
        c.settle("nack", *c.lease("large"), delay="0s")
        self.assertEqual(c.counts("album"), ("CLOSED", 1, 2, 0))
        self.assert_refused("QUEUE_NOT_FOUND", "queues/album-end")
        [last] = c.lease("large")
        self.assertEqual(last["set"], "album")
        c.settle("ack", last)
        c.settle("ack", last)
        self.assertEqual(waiting.communicate(timeout=PATIENCE_SECONDS)[0], "finished: 0 pending, 3 done, 0 failed\n")
        self.assertEqual(waiting.returncode, 0)
        self.open("album")
        c.fila("set", "close", "album")
        self.assert_follow_up("album", done=3, failed=0)
        self.assert_refused("SET_NOT_OPEN", "queues/small/tasks", {"set": "album"})

    def test_a_parent_waits_for_the_follow_ups_of_its_sets(self) -> None:
        c = self.cluster
        self.open("year")
        for month in ("may", "june"):
            self.open(month, "--parent", "year")
        c.add("days", "one", set="may")
        c.fila("set", "close", "may")
        self.assertEqual(c.fila("set", "close", "year"), "closed: 2 pending, 0 done, 0 failed\n")
        self.assertRegex(c.fila("set", "show", "may"), r"\nparent +year\n")
        self.assertRegex(c.fila("set", "list"), r"\nmay .* may-end +year\n")
        c.fila("set", "delete", "june")
        c.settle("ack", *c.lease("days"))
        [report] = c.lease("may-end")
        self.assertEqual((report["set"], report["headers"]["fila-set"]), ("year", "may"))
        self.assertEqual(c.counts("year"), ("CLOSED", 1, 0, 1))
        c.settle("ack", report)
        self.assert_follow_up("year", done=1, failed=1)
        for parent in ("year", "no-such-set"):
            self.assert_refused("SET_NOT_OPEN", "sets", {"name": "july", "task": {"set": parent}})

    def test_a_redriven_member_counts_again(self) -> None:
        c = self.cluster
        self.open("forgiving")
        c.add("flaky", "one", set="forgiving")
        for queue, options in ("flaky", []), ("second-chance", ["--to", "second-chance"]):
            c.settle("nack", *c.lease("flaky"), reject=True)
            self.assertEqual(c.counts("forgiving"), ("OPEN", 0, 0, 1), queue)
            c.fila("dlq", "redrive", "--queue", "flaky", *options)
            self.assertEqual(c.counts("forgiving"), ("OPEN", 1, 0, 0), queue)
        c.fila("set", "close", "forgiving")
        c.settle("ack", *c.lease("second-chance"))
        self.assert_follow_up("forgiving", done=1, failed=0)

    def test_an_open_set_waits_although_nothing_is_pending(self):
        c = self.cluster
        self.open("early")
        c.add("early", "one", set="early")
        c.settle("ack", *c.lease("early"))
        self.assertEqual(c.counts("early"), ("OPEN", 0, 1, 0))
        self.assertEqual(c.json("set", "close", "early")[0]["set"]["state"], "SET_STATE_FINISHED")
        self.assert_follow_up("early", done=1, failed=0)

    def test_dead_cancelled_expired_and_purged_members_count_as_failed(self):
        c = self.cluster
        self.open("mixed")
        c.fila("queue", "create", "dropped", "--expired", "drop")
        for queue in ("done", "dead", "cancelled", "purged", "deleted"):
            c.add(queue, "one", set="mixed")
        for queue in ("expired", "dropped"):
            c.add(queue, "one", set="mixed", ttl="1s")
        c.settle("ack", *c.lease("done"))
        c.settle("nack", *c.lease("dead"), reject=True)
        c.fila("task", "cancel", "--queue", "cancelled", "--task-id", "one")
        c.fila("queue", "purge", "purged")
        c.fila("queue", "delete", "deleted", "--force")
        c.fila("set", "close", "mixed")
        waited = c.run("set", "wait", "mixed")
        self.assertEqual((waited.returncode, waited.stdout), (1, "finished: 0 pending, 1 done, 6 failed\n"))
        self.assert_follow_up("mixed", done=1, failed=6)

    def test_members_add_members_to_a_closed_set(self):
        c = self.cluster
        self.open("tree")
        c.add("trunk", "trunk", set="tree")
        c.fila("set", "close", "tree")
        [trunk] = c.lease("trunk")
        branches = [{"queue": "branches", "task": {"set": "tree"}}] * 2
        c.call("queues/trunk/tasks:complete", {"lease": lease_of(trunk), "follow_ups": branches})
        self.assertEqual(c.counts("tree"), ("CLOSED", 2, 1, 0))
        c.shell("""fila work --queue branches --count 2 --exec 'fila enqueue --queue leaves --set "$FILA_SET" leaf'""")
        self.assertEqual(c.counts("tree"), ("CLOSED", 2, 3, 0))
        c.settle("ack", *c.lease("leaves"))
        self.assert_follow_up("tree", done=5, failed=0)

    def test_a_full_or_paused_queue_takes_the_follow_up(self):
        c = self.cluster
        c.fila("queue", "create", "full-end", "--max-tasks", "1")
        c.add("full-end", "first")
        c.fila("queue", "create", "paused-end")
        c.fila("queue", "pause", "paused-end", "--enqueues")
        for name, reason, ready in (("full", "QUEUE_FULL", "2"), ("paused", "QUEUE_PAUSED", "1")):
            self.assert_refused(reason, f"queues/{name}-end/tasks", {})
            self.open(name)
            c.fila("set", "close", name)
            self.assertEqual(c.call(f"queues/{name}-end")["ready"], ready)

    def test_the_follow_up_keeps_its_fields(self):
        c = self.cluster
        self.open("rich", "--header", "to=ana", "--priority", "7", "--group", "ana", "--time-limit", "1h")
        task_id = c.json("set", "close", "rich")[0]["set"]["task_id"]
        found = c.call(f"queues/rich-end/tasks/{task_id}")
        self.assertEqual([found["task"][key] for key in ("priority", "group", "time_limit")], [7, "ana", "3600s"])
        self.assertEqual(found["headers"]["to"], "ana")

    def test_an_abandoned_or_deleted_set_adds_nothing_and_leaves_its_members(self):
        c = self.cluster
        self.open("left", "--abandon-after", "1s")
        self.open("gone")
        c.add("gone", "one", set="gone")
        c.fila("set", "close", "gone")
        self.assertEqual(c.fila("set", "delete", "gone"), "deleted\n")
        self.open("gone")
        c.settle("ack", *c.lease("gone"))
        self.assertEqual(c.counts("gone"), ("OPEN", 0, 0, 0))
        wait_until("the set is forgotten", lambda: c.run("set", "show", "left").returncode == 3)
        self.assert_refused("SET_NOT_FOUND", "sets/left:close", {})
        for name in ("left", "gone"):
            self.assert_refused("QUEUE_NOT_FOUND", f"queues/{name}-end")

    def test_sets_are_listed_in_pages_and_completed(self):
        c = self.cluster
        for name in ("zz-1", "zz-2", "zz-3"):
            self.open(name)
        page = c.call("sets?page_size=2&page_token=zz")
        self.assertEqual(([one["name"] for one in page["sets"]], page["next_page_token"]), (["zz-1", "zz-2"], "zz-3"))
        self.assertEqual(c.json("set", "list")[-1]["name"], "zz-3")
        self.assertRegex(c.fila("set", "list"), r"\nzz-3 +open +0 +0 +0 +zz-3-end( +-)?\n")
        self.assertRegex(c.fila("set", "show", "zz-3"), r"state +open\n(.*\n)*abandon after +168h\n")
        for words in (("set", "close"), ("enqueue", "--set")):
            wait_until("a name is offered", lambda: c.run("__complete", *words, "zz-3").stdout == "zz-3\t0 pending\n")

    def test_every_way_in_refuses_a_set_that_is_not_open(self):
        c = self.cluster
        self.open("ways")
        tasks = [{"set": "ways"}, {"set": "nowhere"}, {"set": "No Name"}]
        results = c.call("queues/ways/tasks:batch", {"tasks": tasks})["results"]
        self.assertEqual([reason_of(one["error"]) for one in results[1:]], ["SET_NOT_OPEN", "SET_INVALID"])
        self.assert_refused("SET_NOT_OPEN", "queues/ways/tasks:batch", {"tasks": tasks[:2], "atomic": True})
        with grpc.insecure_channel(c.address(1)) as channel:
            message = queue_pb2.EnqueueStreamRequest(queue="ways", sequence=1, tasks=tasks)
            [answer] = queue_pb2_grpc.QueueServiceStub(channel).EnqueueStream(iter([message]), PATIENCE_SECONDS)
        self.assertEqual([(one.position, one.result.error.code) for one in answer.results], [(1, 9), (2, 3)])
        first, _ = c.lease("ways")
        follow_ups = [{"queue": "ways", "task": task} for task in tasks[:2]]
        self.assert_refused("SET_NOT_OPEN", "queues/ways/tasks:complete",
                            {"lease": lease_of(first), "follow_ups": follow_ups})
        self.assertEqual(c.counts("ways"), ("OPEN", 2, 0, 0))
        refused = c.run("enqueue", "--set", "nowhere", "x")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("set does not exist or has finished", refused.stderr)

    def test_bad_input_gets_its_reason_and_opens_nothing(self):
        c = self.cluster
        self.open("taken")
        for reason, fields in (("SET_INVALID", {"name": ""}), ("SET_INVALID", {"name": "a" * 81}),
                               ("SET_DIFFERS", {"name": "taken"}), ("QUEUE_INVALID", {"queue": "Mail"}),
                               ("ABANDON_AFTER_OUT_OF_RANGE", {"abandon_after": "0.5s"}),
                               ("ABANDON_AFTER_OUT_OF_RANGE", {"abandon_after": "-1s"}),
                               ("ABANDON_AFTER_OUT_OF_RANGE", {"abandon_after": "31622401s"}),
                               ("TASK_ID_NOT_ALLOWED", {"task": {"task_id": "x"}}),
                               ("DELIVER_AT_NOT_ALLOWED", {"task": {"deliver_at": "2026-01-01T00:00:00Z"}}),
                               ("REPLACE_KEY_WITH_SET", {"task": {"set": "taken", "replace_key": "k"}}),
                               ("HEADER_RESERVED", {"task": {"headers": {"fila-set-failed": "0"}}}),
                               ("PRIORITY_OUT_OF_RANGE", {"task": {"priority": 10}}),
                               ("TASK_TOO_LARGE", {"task": {"payload_text": "x" * 65537}})):
            self.assert_refused(reason, "sets", {"name": "bad", **fields})
        self.assert_refused("SET_NOT_FOUND", "sets/bad")
        self.assert_refused("SET_NOT_FOUND", "sets/bad", None, "DELETE")
        self.assert_refused("SET_INVALID", "sets/Bad")
        self.assert_refused("PAGE_SIZE_OUT_OF_RANGE", "sets?page_size=1001")
        self.assert_refused("SET_NOT_ALLOWED", "schedules", {"name": "bad", "every": "60s", "task": {"set": "taken"}})
        for wrong in (("set", "open", "Bad"), ("set", "close"), ("enqueue", "--set", "", "x")):
            self.assertEqual(c.run(*wrong).returncode, 2, wrong)


class SetsAndFaults(SetCase):
    def test_the_counts_are_exact_although_the_leader_dies_among_the_members(self):
        c = self.cluster
        self.open("storm")
        c.fila("enqueue", "--queue", "storm", "--set", "storm", "--count", "200", "x")
        c.fila("set", "close", "storm")
        [held] = c.lease("storm", most=1)
        self.start("work", "--queue", "storm", "--count", "0", "--parallel", "4", "--exec", "true")
        wait_until("the worker is busy", lambda: c.counts("storm")[2] > 0)
        killed = c.kill_leader()
        wait_until("one member is left", lambda: c.counts("storm")[1] == 1)
        c.settle("ack", held)
        self.assert_follow_up("storm", done=200, failed=0)
        c.start(killed)
        c.wait_ready()

    def test_a_set_goes_on_after_a_restart_and_after_a_restore(self):
        c = self.cluster
        self.open("kept")
        c.fila("enqueue", "--queue", "kept", "--set", "kept", "--count", "3", "x")
        c.settle("ack", *c.lease("kept", most=1))
        c.settle("nack", *c.lease("kept", most=1), reject=True)
        c.fila("set", "close", "kept")
        c.fila("cluster", "snapshot", f"{c.folder}/backup")
        for node in c.ids:
            c.kill(node)
        for node in c.ids:
            c.start(node)
        restored = self.enterContext(Cluster((1,), ("--restore", f"{c.folder}/backup")))
        for cluster in (c, restored):
            cluster.wait_ready()
            self.assertEqual(cluster.counts("kept"), ("CLOSED", 1, 1, 1))
            cluster.settle("ack", *cluster.lease("kept"))
            self.assert_follow_up("kept", done=2, failed=1, cluster=cluster)
