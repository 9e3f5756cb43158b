"""A set knows its members: it keeps their results, shares them, and recovers from their failures."""

from typing import Any

from harness import http, wait_until
from sets import SetCase
from stage import lease_of


class SetMembers(SetCase):
    def members(self, name: str, *options: str) -> list[tuple[str, str, str]]:
        return [(one["queue"], one["task_id"], one["state"].removeprefix("SET_MEMBER_STATE_"))
                for one in self.cluster.json("set", "members", name, *options)]

    def finish(self, queue: str) -> None:
        """Acknowledges the ready tasks. Each result is its task's id in capitals."""
        leases = [lease_of(task) | {"result_text": task["task_id"].upper()} for task in self.cluster.lease(queue)]
        self.cluster.call(f"queues/{queue}/tasks:ack", {"leases": leases})

    def reject(self, queue: str) -> None:
        self.cluster.settle("nack", *self.cluster.lease(queue, most=1000), reject=True)

    def test_results_outlast_the_dedup_window_but_not_their_set(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "brief", "--dedup-window", "1s")
        self.open("long")
        c.add("brief", "a", set="long")
        c.add("brief", "b", set="long")
        self.finish("brief")
        c.add("brief", "loner")
        self.finish("brief")
        wait_until("a later task is forgotten", lambda: not c.add("brief", "loner")["duplicate"])
        c.fila("set", "close", "long")
        self.reject("long-end")
        [follow_up] = c.task_ids("long-end")
        for name in "long", follow_up:
            self.assertEqual(c.fila("set", "members", name, "--results"), "A\nB\n")
        self.assertEqual(c.call("queues/brief/tasks:wait?payloads=text", {"task_id": "a"})["result_text"], "A")
        self.assertFalse(c.add("brief", "b")["duplicate"])
        c.fila("set", "delete", "long")
        self.assert_refused("SET_NOT_FOUND", "sets/long/members")
        wait_until("the result is gone",
                   lambda: http(f"{c.url(1)}/v1/queues/brief/tasks:wait", {"task_id": "a"})[0] == 404)

    def test_results_are_printed_only_if_every_member_has_one(self) -> None:
        c = self.cluster
        self.open("partial")
        c.add("partial", "good", set="partial")
        self.finish("partial")
        c.add("partial", "bad", set="partial")
        for state in "pending", "dead":
            for options in (), ("--json",):
                failed = c.run("set", "members", "partial", "--results", *options)
                self.assertEqual(failed.returncode, 1)
                self.assertNotIn("good", failed.stdout.lower())
                self.assertIn(f"task bad has no result: it is {state}; --state done leaves out", failed.stderr)
            self.assertEqual(c.fila("set", "members", "partial", "--results", "--state", "done"), "GOOD\n")
            if state == "pending":
                self.reject("partial")
        self.assertEqual(c.run("set", "members", "partial", "--results", "--state", "dead").returncode, 2)

    def test_no_result_is_printed_if_a_later_one_was_cut(self) -> None:
        c = self.cluster
        self.open("cut")
        for task_id, result in ("small", "1"), ("large", "x" * 70_000):
            c.add("cut", task_id, set="cut")
            c.call("queues/cut/tasks:ack", {"leases": [lease_of(c.lease("cut")[0]) | {"result_text": result}]})
        failed = c.run("set", "members", "cut", "--results", "--state", "done")
        self.assertEqual((failed.returncode, failed.stdout), (1, ""))
        self.assertIn("the result of large", failed.stderr)

    def test_sets_wait_for_a_task_that_they_share_and_all_get_its_result(self) -> None:
        c = self.cluster
        for name in "first", "second":
            self.open(name)
            self.assertIsNone(c.add("shared", "cat", set=name).get("warning"))
            self.assertEqual(c.fila("set", "close", name), "closed: 1 pending, 0 done, 0 failed\n")
        self.finish("shared")
        self.open("late")
        c.add("shared", "cat", set="late")
        c.fila("set", "close", "late")
        for name in "first", "second", "late":
            self.assertEqual(c.fila("set", "members", name, "--results"), "CAT\n")
            self.assert_follow_up(name, done=1, failed=0)
        self.assertEqual(c.call("queues/shared")["added"], "1")

    def test_a_cancel_spares_what_others_have_added_too(self) -> None:
        c = self.cluster
        self.open("stopped")
        self.open("going")
        c.add("spared", "callers")
        for task_id in "own", "both", "callers":
            c.add("spared", task_id, set="stopped")
        c.add("spared", "both", set="going")
        self.assertEqual(c.fila("set", "cancel", "stopped"),
                         "cancelled 1 member; left 2 tasks that others have added too\n")
        self.assertEqual((c.counts("stopped"), c.counts("going")), (("OPEN", 0, 0, 3), ("OPEN", 1, 0, 0)))
        self.assertEqual({task["task_id"] for task in c.lease("spared")}, {"both", "callers"})

    def test_a_set_that_requires_success_waits_for_a_redrive_also_to_another_queue(self) -> None:
        c = self.cluster
        self.open("strict", "--require-success")
        c.add("rows", "row", set="strict")
        c.fila("set", "close", "strict")
        self.reject("rows")
        waited = c.run("set", "wait", "strict")
        self.assertEqual((waited.returncode, waited.stdout), (1, "failed: 0 pending, 0 done, 1 failed\n"))
        self.assertEqual(self.members("strict", "--state", "failed"), [("rows", "row", "DEAD")])
        self.assert_refused("QUEUE_NOT_FOUND", "queues/strict-end")
        self.assertEqual(c.fila("set", "redrive", "strict"), "redrove 1 member\n")
        self.assertEqual(c.counts("strict"), ("CLOSED", 1, 0, 0))
        self.reject("rows")
        c.fila("dlq", "redrive", "--queue", "rows", "--to", "mended")
        self.finish("mended")
        self.assertEqual(self.members("strict"), [("mended", "row", "DONE")])
        self.assert_follow_up("strict", done=1, failed=0)

    def test_failures_can_be_accepted(self) -> None:
        c = self.cluster
        self.open("lenient", "--require-success")
        c.add("lenient", "one", set="lenient")
        c.fila("set", "cancel", "lenient")
        self.assertEqual(c.fila("set", "close", "lenient"), "failed: 0 pending, 0 done, 1 failed\n")
        self.assertEqual(self.members("lenient"), [("lenient", "one", "CANCELLED")])
        c.fila("set", "close", "lenient", "--accept-failures")
        self.assert_follow_up("lenient", done=0, failed=1)

    def test_inner_sets_inherit_the_need_for_success_and_recover_through_the_outer_one(self) -> None:
        c = self.cluster
        self.open("outer", "--require-success")
        self.open("inner", "--parent", "outer")
        c.add("deep", "one", set="inner")
        for name in "inner", "outer":
            c.fila("set", "close", name)
        self.reject("deep")
        self.assertEqual((c.counts("inner"), c.counts("outer")), (("FAILED", 0, 0, 1), ("FAILED", 0, 0, 1)))
        self.assertIn("Wait for them. If `fila set list`", c.run("set", "close", "outer", "--accept-failures").stderr)
        self.assertEqual([one["inner_set"] for one in c.json("set", "members", "outer")], ["inner"])
        self.assertEqual(c.fila("set", "redrive", "outer"), "redrove 1 member\n")
        self.finish("deep")
        self.finish("inner-end")
        self.assert_follow_up("outer", done=1, failed=0)

    def test_many_members_are_listed_cancelled_and_redriven_in_pages(self) -> None:
        c = self.cluster
        self.open("many")
        ids = [f"{number:04}" for number in range(1100)]
        for part in ids[:1000], ids[1000:]:
            c.call("queues/many/tasks:batch", {"tasks": [{"task_id": each, "set": "many"} for each in part]})
            self.reject("many")
        page: dict[str, Any] = c.call("sets/many/members?page_size=2")
        after = c.call(f"sets/many/members?page_size=2&page_token={page['next_page_token']}")
        self.assertEqual([one["task_id"] for one in page["members"] + after["members"]], ids[:4])
        self.assertEqual(self.members("many", "--state", "dead"), [("many", each, "DEAD") for each in ids])
        self.assertEqual(c.json("set", "redrive", "many")[0]["redriven"], 1100)
        self.assertEqual(c.json("set", "cancel", "many")[0]["cancelled"], 1100)
        self.assertEqual(c.counts("many"), ("OPEN", 0, 0, 1100))
        for reason, query in (("PAGE_TOKEN_INVALID", "page_token=x"), ("PAGE_SIZE_OUT_OF_RANGE", "page_size=1001"),
                              ("MEMBER_STATE_INVALID", "states=SET_MEMBER_STATE_UNSPECIFIED")):
            self.assert_refused(reason, f"sets/many/members?{query}")

    def test_an_empty_set_and_a_name_that_is_used_again_get_warnings(self) -> None:
        c = self.cluster
        request = {"name": "nightly", "queue": "nightly-end", "task": {}}
        self.assertIsNone(c.call("sets", request).get("warning"))
        self.assertEqual(c.call("sets/nightly:close", {})["warning"]["reason"], "SET_EMPTY")
        self.assertEqual(c.call("sets", request)["warning"]["reason"], "SET_FINISHED")

    def test_only_force_closes_the_set_of_an_outbox(self) -> None:
        c = self.cluster
        c.call("sets", {"name": "relayed", "queue": "relayed-end", "task": {}, "from_outbox": True})
        self.assert_refused("SET_FROM_OUTBOX", "sets/relayed:close", {})
        self.assertEqual(c.fila("set", "close", "relayed", "--force"), "finished: 0 pending, 0 done, 0 failed\n")

    def test_members_and_results_survive_a_restart(self) -> None:
        c = self.cluster
        self.open("lasting", "--require-success")
        for task_id, end in ("good", self.finish), ("bad", self.reject):
            c.add("lasting", task_id, set="lasting")
            end("lasting")
        c.fila("set", "close", "lasting")
        for node in c.ids:
            c.kill(node)
        for node in c.ids:
            c.start(node)
        c.wait_ready()
        self.assertEqual(c.counts("lasting"), ("FAILED", 0, 1, 1))
        c.fila("set", "redrive", "lasting")
        self.finish("lasting")
        self.assertEqual(c.fila("set", "members", "lasting", "--results"), "GOOD\nBAD\n")
        self.assert_follow_up("lasting", done=2, failed=0)
