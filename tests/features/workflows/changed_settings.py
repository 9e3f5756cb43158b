"""Low rates, what `fila queue update` does to the tasks in a queue, and what the next task of `--then` keeps."""

import json
import re

from harness import wait_until
from stage import Case


class ChangedSettings(Case):
    def update(self, queue, *options):
        """Returns stderr."""
        done = self.cluster.run("--json", "queue", "update", queue, *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("settings", json.loads(done.stdout))
        return done.stderr

    def follow(self, note):
        """Runs the command at the end of a note."""
        self.cluster.shell(re.fullmatch(r"fila: .*: (fila .*)\n", note)[1] + " 2>&1")

    def counts(self, queue):
        stats = self.cluster.call(f"queues/{queue}")
        return [int(stats[state]) for state in ("ready", "leased", "delayed", "dead")]

    def test_a_rate_is_exact_and_can_be_typed_as_it_is_shown(self):
        c = self.cluster
        c.fila("queue", "create", "rates")
        for typed, seconds, shown in (("6/h", 600, "6 per hour"), ("1 a day", 86400, "1 per day"),
                                      ("2/week", 302400, "2 per week"), ("1/month", 2592000, "1 per 30 days"),
                                      ("1/7s", 7, "1 per 7 seconds"), ("1/31d", 2678400, "1 per 31 days"),
                                      ("90/min", 2 / 3, "1.5 per second"), ("0.1", 10, "6 per minute"),
                                      ("0.007", 1000 / 7, "0.007 per second")):
            for text in typed, shown:
                self.assertEqual(self.update("rates", "--rate", text, "--rate-per-group", text), "")
                [own] = c.json("group", "update", "rates", "ana", "--rate", text)
                settings = c.call("queues/rates")["settings"]
                for rate in settings["rate"], settings["rate_per_group"], own["settings"]["rate"]:
                    self.assertAlmostEqual(rate["per_second"] * seconds, 1, places=8, msg=text)
            self.assertEqual(c.fila("queue", "stats", "rates").count(f"  {shown}, 1 at once\n"), 2, typed)
        refused = c.run("queue", "update", "rates", "--rate", "1/year")
        self.assertEqual(refused.returncode, 2)
        self.assertIn("1 per 31 days", refused.stderr)

    def test_a_longest_retry_delay_below_the_shortest_gets_a_note(self):
        created = self.cluster.run("queue", "create", "delays", "--retry-delay", "1m", "--retry-delay-max", "10s")
        self.assertIn("--retry-delay-max (10s) is below --retry-delay, so every retry waits 1m\n", created.stderr)
        self.assertEqual(self.update("delays", "--lease", "5s"), "")
        self.assertEqual(self.update("delays", "--retry-delay", "10s"), "")
        self.assertIn("every retry waits 11s", self.update("delays", "--retry-delay", "11s"))
        self.assertEqual(self.update("delays", "--retry-delay-max", "0"), "")

    def test_a_ttl_and_a_retention_reach_existing_tasks_only_on_request(self):
        c = self.cluster
        c.fila("queue", "create", "old")
        self.assertEqual(self.update("old", "--ttl", "0", "--dead-retention", "1h"), "")
        c.fill("old", ana=3)
        c.settle("nack", *c.lease("old", most=1), reject=True)
        ttl = self.update("old", "--ttl", "1s")
        self.assertIn("the 2 tasks", ttl)
        self.assertFalse(c.task("old", "ana-1").get("expire_time"))
        self.follow(ttl)
        wait_until("the tasks expire", lambda: self.counts("old") == [0, 0, 0, 3])
        retention = self.update("old", "--dead-retention", "1s")
        self.assertIn("the 3 dead letters", retention)
        self.follow(retention)
        wait_until("the dead letters are dropped", lambda: self.counts("old") == [0, 0, 0, 0])
        self.assertEqual(c.run("queue", "update", "old", "--max-tasks", "5", "--existing").returncode, 2)

    def test_other_settings_name_what_they_leave_alone_and_the_remedy_works(self):
        c = self.cluster
        c.fila("queue", "create", "past", "--retry-delay", "1h", "--max-attempts", "2")
        c.fill("past", ana=4)
        done, retried, dead, _ = c.lease("past")
        c.settle("ack", done)
        c.settle("nack", retried, delay="0s")
        c.settle("nack", dead, reject=True)
        self.assertEqual(self.update("past", "--max-tasks", "2"), "", "the dead letter does not count")
        self.assertIn("has 2 tasks", self.update("past", "--max-tasks", "1"))
        self.assertIn("keep their window", self.update("past", "--dedup-window", "1h"))
        self.assertIn("--state dead", self.update("past", "--expired", "drop"))
        for change, counts in ((("--retry-delay", "1m"), [1, 1, 0, 1]), (("--time-limit", "1h"), [2, 0, 0, 1]),
                               (("--max-attempts", "5"), [3, 0, 0, 0])):
            note = self.update("past", *change)
            self.assertEqual(self.update("past", *change), "", "nothing has changed")
            self.follow(note)
            self.assertEqual(self.counts("past"), counts, note)
        c.fila("group", "update", "past", "ana", "--rate", "1")
        self.assertEqual(self.update("past", "--max-leased-per-group", "2"), "")
        self.follow(self.update("past", "--rate-per-group", "9").replace("GROUP", "ana"))
        self.assertNotIn("settings", c.call("queues/past/groups")["groups"][0])

    def test_a_new_rate_names_the_leased_tasks_and_the_burst_that_it_resets(self):
        c = self.cluster
        c.fill("held", ana=3)
        c.lease("held", most=2)
        self.follow(self.update("held", "--rate", "2", "--burst", "7"))
        self.assertEqual(self.counts("held"), [3, 0, 0, 0])
        self.assertIn("add --burst 7", self.update("held", "--rate", "3"))

    def test_the_next_task_keeps_what_the_worker_is_asked_to_keep(self):
        c = self.cluster
        work = ("work", "--queue", "first", "--wait", "60s", "--exec", 'printf "$FILA_PRIORITY"')
        for kept, expected in (("", ("", 0)), ("group", ("ana", 0)), ("priority", ("", 7)),
                               ("group,priority", ("ana", 7))):
            c.add("first", f"keeps-{kept}", group="ana", priority=7)
            c.fila(*work, "--then", "second", *(("--then-keep", kept) if kept else ()))
            [task] = c.json("work", "--queue", "second", "--wait", "60s")
            self.assertEqual((task["group"], task["priority"], task["payload"]), (*expected, "7"))
        for wrong in ("--then-keep", "group"), ("--then", "second", "--then-keep", "group,ttl"):
            self.assertEqual(c.run(*work, *wrong).returncode, 2)
