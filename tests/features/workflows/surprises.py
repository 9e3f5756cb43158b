"""What `fila` says on stderr when a command succeeds, but does less than people take it to do."""

import json

from stage import Case, seconds_between


class Surprises(Case):
    def test_draining_a_queue_names_what_stays_in_it(self):
        c = self.cluster
        drain = "work --queue mail --json --parallel 8 --count 0 --wait 1s"
        c.fill("mail", ana=2)
        self.assertEqual(self.said(drain), "")
        c.fill("mail", bob=4)
        c.settle("nack", c.lease("mail", most=3)[0], reject=True)
        c.add("mail", "later", delay="3600s", payload_text="reminder")
        note, _, advice = self.said(drain).partition("; to print them: ")
        self.assertEqual(note, "fila: work: queue mail still has tasks (2 leased, 1 delayed, 1 dead)")
        printed = [json.loads(line) for line in c.shell(advice).splitlines()]
        self.assertEqual(sorted(task["payload"] for task in printed), ["", "", "", "reminder"])
        c.fill("mail", eve=2)
        self.assertEqual(self.said("work --queue mail --wait 60s"), "", "it was asked for only one")
        c.fila("queue", "pause", "mail")
        self.assertIn("(1 ready, 2 leased, ", self.said(drain, code=3))

    def test_a_task_that_expires_before_it_is_due(self):
        for options in "--delay 1h --ttl 1m", "--delay 1h --ttl 1h --count 3", "--delay 1d --ttl 1h --json":
            self.assertIn("EXPIRES_BEFORE_DUE", self.said(f"enqueue --queue late {options} x", code=1))
        for options in "--delay 1m --ttl 1h", "--ttl 1m", "--delay 1h --ttl 1m --replace-key a --max-delay 9s":
            self.assertEqual(self.said(f"enqueue --queue late {options} x"), "", options)
        tomorrow = self.cluster.shell("date -u -d tomorrow +%FT%TZ").strip()
        self.assertIn("EXPIRES_BEFORE_DUE", self.said(f"enqueue --queue late --at {tomorrow} --ttl 1h x", code=1))
        self.assertEqual(self.said(f"enqueue --queue late --at {tomorrow} --ttl 2d x"), "")
        for command in "set open {} --queue late", "schedule create {} --every 1d --queue late":
            self.assertIn("EXPIRES_BEFORE_DUE", self.said(command.format("short") + " --delay 1h --ttl 1m x", code=1))
            self.assertEqual(self.said(command.format("long") + " --delay 1m --ttl 1h x"), "")

    def test_no_way_to_add_a_task_lets_the_ttl_of_its_queue_end_before_it_is_due(self):
        c = self.cluster
        c.fila("queue", "create", "brief", "--ttl", "1m")
        c.add("saved", "a", delay="3600s", payload_text="x")
        late = "--queue brief --delay 1h"
        file = r'[schedules.filed]\nevery = "1d"\nqueue = "brief"\ndelay = "1h"'
        for command in (f"fila enqueue {late} --task-id one x", f"seq 50 | fila enqueue {late}",
                        f"fila set open brief {late}", f"fila schedule create brief --every 1d {late}",
                        "fila schedule run brief", f"printf '{file}' | fila apply -",
                        "fila task list --queue saved --json --payload | fila task import --queue brief"):
            self.assertEqual(c.shell(f"{command} 2>&1 >/dev/null"), "")
        self.assertEqual({round(seconds_between(task["due_time"], task["expire_time"]))
                          for task in c.json("task", "list", "brief")}, {60})

    def test_a_repeat_with_other_options_is_explained_once(self):
        self.said("enqueue --queue ranked --task-id a x")
        self.assertRegex(self.said("enqueue --queue ranked --task-id a --priority 5 x"),
                         r"\Afila: task a: .*\(OPTIONS_IGNORED\)\n.*added before.*\n\Z")

    def test_the_id_of_a_task_that_will_not_run_can_be_used_again(self):
        c = self.cluster
        again = "enqueue --queue taken --task-id a x"
        self.said(again)
        c.shell("fila task list --queue taken --json --payload > taken.jsonl")
        for command in again, f"task import {c.folder}/taken.jsonl":
            c.settle("nack", *c.lease("taken"), reject=True)
            self.assertEqual((self.said(command), c.task("taken", "a")["state"]), ("", "TASK_STATE_READY"))
            self.said("task cancel --queue taken a")
            self.assertEqual((self.said(command), c.task("taken", "a")["state"]), ("", "TASK_STATE_READY"))

    def test_a_schedule_brings_a_deleted_queue_back(self):
        c = self.cluster
        c.fila("schedule", "create", "daily", "--every", "1d", "--queue", "reports", "x")
        for queue in "reports", "other":
            c.fila("queue", "create", queue)
        self.assertEqual(self.said("queue delete other"), "")
        self.assertIn("schedule daily will create queue reports again", self.said("queue delete reports"))
        c.fila("schedule", "pause", "daily")
        c.fila("queue", "create", "reports")
        self.assertEqual(self.said("queue delete reports"), "")

    def test_a_benchmark_says_where_its_tasks_stay(self):
        bench = "bench --concurrency 1000 --messages"
        self.assertIn("stay in the queue bench; ", self.said(f"{bench} 10000"))
        self.assertIn("stay in the queues b-1 to b-3; ", self.said(f"{bench} 10000 --queue b --queues 3"))
        for options in "100", "10000 --mode cycle", "10000 --json":
            self.assertEqual(self.said(f"{bench} {options}"), "", options)
