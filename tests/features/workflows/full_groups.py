"""A group's weight, and the limit on its unfinished tasks."""

import json
import subprocess
from typing import Any

import harness.cluster
from harness import PATIENCE_SECONDS, wait_until
from stage import Case, lease_of


def lines(queue: str, *ids: str, **fields: str) -> str:
    """Saved tasks. Each id begins with its group."""
    tasks = ({"queue": queue, "task_id": one, "group": one.split("-")[0], "state": "TASK_STATE_READY"} for one in ids)
    return "".join(json.dumps({"task": task | fields, "payload": "x"}) + "\n" for task in tasks)


class FullGroups(Case):
    def refusal(self, *call: Any) -> Any:
        with self.assertRaises(harness.cluster.Refused) as raised:
            self.cluster.call(*call)
        return json.loads(str(raised.exception))

    def assert_full(self, group: str, status: Any) -> None:
        info, retry = status["details"]
        self.assertEqual((status["code"], info["reason"], info["metadata"]["group"]), (8, "QUEUE_FULL", group))
        self.assertIn("retry_delay", retry)
        self.assertRegex(status["message"], f'group "{group}" is full.*fila group update')

    def sizes(self, queue: str) -> dict[str, int]:
        return {row["group"]: row["tasks"] for row in self.cluster.json("group", "list", queue)}

    def test_every_way_in_names_the_full_group(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "named", "--max-tasks-per-group", "1", "--keep-done", "1h")
        c.fill("named", ana=1)
        c.settle("ack", *c.lease("named"))
        c.add("named", "stays", group="ana")
        ana, bob = {"group": "ana"}, {"group": "bob"}
        self.assert_full("ana", self.refusal("queues/named/tasks", ana))
        self.assert_full("ana", self.refusal("queues/named/tasks:batch", {"tasks": [bob, {}, ana], "atomic": True}))
        several = [bob | {"queue": "elsewhere"}, ana | {"queue": "named"}]
        self.assert_full("ana", self.refusal("queues/-/tasks:batch", {"tasks": several, "atomic": True}))
        self.assert_full("ana", self.refusal("queues/named/tasks:rerun", {"task_id": "ana-0"}))
        results = c.call("queues/named/tasks:batch", {"tasks": [{"priority": 10}, bob, {}, ana]})["results"]
        self.assertEqual(["receipt" in result for result in results], [False, True, True, False])
        self.assert_full("ana", results[3]["error"])
        c.add("before", "first")
        request = {"lease": lease_of(c.lease("before")[0]), "follow_ups": [{"queue": "named", "task": ana}]}
        self.assert_full("ana", self.refusal("queues/before/tasks:complete", request))
        self.assertIn('group "ana" is full', c.run("enqueue", "--queue", "named", "--group", "ana", "--timeout", "2s",
                                                   "x").stderr)
        c.fila("schedule", "create", "named", "--queue", "named", "--group", "ana", "--every", "1s", "x")
        self.addCleanup(c.fila, "schedule", "delete", "named")
        wait_until("the schedule says why", lambda: "group is full" in c.fila("schedule", "list"))
        self.assertEqual(self.sizes("named"), {"ana": 1, "bob": 1})

    def test_a_group_has_its_own_weight_and_limit_until_they_are_reset(self) -> None:
        c = self.cluster
        self.assertRegex(c.fila("queue", "create", "own", "--max-tasks", "9", "--max-tasks-per-group", "1"),
                         r"max tasks +9, and 1 per group\n")
        self.assertRegex(c.fila("group", "update", "own", "vip", "--weight", "3", "--max-tasks", "4"),
                         r"max tasks +4\nweight +3\n")
        c.fill("own", vip=4, ana=1)
        self.assert_full("vip", self.refusal("queues/own/tasks", {"group": "vip"}))
        self.assertRegex(c.fila("group", "list", "own"), r"weight +own max tasks\nvip .* 3 +4\nana .* - +-\n$")
        self.assertIn("the group has 4 tasks", self.said("group update own vip --max-tasks 2"))
        self.assertIn("the queue's --max-tasks allows less", self.said("group update own vip --max-tasks 0"))
        self.assertIn("fila group reset own GROUP --max-tasks", self.said("queue update own --max-tasks-per-group 2"))
        self.assertRegex(c.fila("group", "reset", "own", "vip", "--max-tasks"), r"queue says\nweight +3\n")
        self.assertIn("refused for 1 group with more", self.said("queue update own --max-tasks-per-group 3"))
        c.fila("group", "reset", "own", "vip")
        self.assertEqual(c.json("group", "list", "own", "--restricted"), [])
        for weight in "0", "101":
            self.said(f"group update own vip --weight {weight}", code=2)
            (c.folder / "weight.toml").write_text(f"[queues.own.groups.vip]\nweight = {weight}\n")
            self.assertIn("must be 1-100", self.said(f"apply {c.folder / 'weight.toml'}", code=2))

    def saved(self, queue: str) -> str:
        """The path of a file with 20 tasks of ana, and then 3 of bob."""
        self.cluster.fill(f"{queue}-old", ana=20, bob=3)
        path = self.cluster.folder / f"{queue}.json"
        path.write_text(self.cluster.fila("task", "list", "--queue", f"{queue}-old", "--json", "--payload"))
        self.cluster.fila("queue", "create", queue, "--max-tasks-per-group", "5")
        return str(path)

    def test_an_import_adds_the_tasks_of_a_full_group_last(self) -> None:
        c = self.cluster
        process = self.start("task", "import", "--queue", "imported", "--timeout", "1h", self.saved("imported"),
                             stderr=subprocess.DEVNULL)
        wait_until("the others are there", lambda: self.sizes("imported") == {"ana": 5, "bob": 3})
        c.fila("group", "update", "imported", "ana", "--max-tasks", "0")
        self.assertEqual((process.communicate(timeout=PATIENCE_SECONDS)[0], process.returncode), ("added: 23\n", 0))
        self.assertEqual([task["task_id"] for task in c.lease("imported") if task["group"] == "ana"],
                         [f"ana-{number}" for number in range(20)])

    def test_an_import_stops_at_a_group_that_stays_full(self) -> None:
        done = self.cluster.run("task", "import", "--queue", "stops", "--timeout", "2s", self.saved("stops"))
        self.assertRegex(done.stderr,
                         r'(?s)"ana" is full.*stopped at line 6: from there on, only some tasks were added')
        self.assertEqual((done.returncode, self.sizes("stops")), (1, {"ana": 5, "bob": 3}))

    def work_off(self, queue: str, done: list[str]) -> int:
        """Finishes the tasks that can run, and adds their ids to `done`. Returns its length."""
        if tasks := self.cluster.lease(queue):
            self.cluster.settle("ack", *tasks)
            done += [task["task_id"] for task in tasks]
        return len(done)

    def test_a_stuck_group_holds_up_no_other_full_group_of_an_import(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "beside", "--max-tasks-per-group", "5", "--dedup-window", "1h")
        c.fila("group", "pause", "beside", "stuck")
        live = [f"live-{number}" for number in range(40)]  # they take longer than the timeout
        path = c.folder / "beside.json"
        path.write_text(lines("beside", *(f"stuck-{number}" for number in range(8)), *live))
        process = self.start("task", "import", "--timeout", "2s", path, stderr=subprocess.PIPE)
        done: list[str] = []
        wait_until("it stops", lambda: self.work_off("beside", done) >= 0 and process.poll() is not None)
        self.work_off("beside", done)
        out, said = process.communicate()
        self.assertEqual((done, out, process.returncode), (live, "added: 45\n", 1))
        self.assertRegex(said, r'(?s)line 6: .*"stuck" is full.*stopped at line 6: from there on, only some tasks')
        c.fila("group", "update", "beside", "stuck", "--max-tasks", "0")
        self.assertIn("added: 3\n", c.fila("task", "import", path, "--resume", said.split()[-1]))
        self.assertEqual(self.sizes("beside"), {"stuck": 8})

    def test_an_import_retries_a_full_group_while_its_pipe_is_open(self) -> None:
        self.cluster.fila("queue", "create", "piped", "--max-tasks-per-group", "5")
        process = self.start("task", "import", "-", stdin=subprocess.PIPE)
        ids = [f"ana-{number}" for number in range(24)]
        done: list[str] = []
        for end in 12, 24:
            process.stdin.write(lines("piped", *ids[end - 12:end]))
            process.stdin.flush()
            wait_until("all have run", lambda: self.work_off("piped", done) == end)
        self.assertEqual((done, process.communicate(timeout=PATIENCE_SECONDS)[0]), (ids, "added: 24\n"))

    def test_no_imported_task_passes_a_waiting_one_with_its_replace_key(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "keyed", "--max-tasks-per-group", "1")
        path = c.folder / "keyed.json"
        path.write_text(lines("keyed", "zoe-0") + lines("keyed", "zoe-1", "ana-0", replace_key="k")
                        + lines("keyed", "bob-0"))
        process = self.start("task", "import", "--keep-replace-keys", "--timeout", "1h", path)
        wait_until("the others are there", lambda: self.sizes("keyed") == {"zoe": 1, "bob": 1})
        c.fila("group", "update", "keyed", "zoe", "--max-tasks", "0")
        self.assertEqual(process.communicate(timeout=PATIENCE_SECONDS)[0], "added: 4\n")
        self.assertEqual({task["task_id"] for task in c.lease("keyed")}, {"zoe-0", "ana-0", "bob-0"})
