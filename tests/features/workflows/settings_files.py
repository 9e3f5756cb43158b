"""`fila export` and `fila apply`."""

import base64
import re
import tomllib

from harness.cluster import caller
from stage import Case, Cluster

EVERYTHING = """
[queues."mail.eu"]
lease = "1m30s"
max_attempts = 0
time_limit = "2h"
retry_delay = "1.5s"
retry_delay_max = "10m"
ttl = "2d"
expired = "drop"
ordered_groups = true
dead_retention = "30d"
keep_done = "7d"
keep_done_bytes = "512MiB"
dedup_window = "1h"
max_tasks = 1000
max_bytes = 123456
max_tasks_per_group = 100
max_leased = 7
max_leased_per_group = 2
rate = "1 per 7 seconds"
rate_per_group = "50 per second"
burst_per_group = 5

[queues."mail.eu".groups."Zoë \\"Z\\" #1"]
rate = 0
max_leased = 0
max_tasks = 0

[queues."mail.eu".groups.ana]
rate = "6 per hour"
burst = 2

[queues."mail.eu".groups.vip]
max_tasks = 5000
weight = 3

[schedules.binary]
every = "1d"
queue = "default"
payload_base64 = "/wA="

[schedules.report]
cron = "30 6 * * mon-fri"
time_zone = "Europe/Lisbon"
queue = "mail.eu"
payload = "line\\r\\n\\u0000é"
headers = { "a b" = "c", kind = "report" }
priority = 9
group = "ana"
delay = "5s"
ttl = "1h"
time_limit = "1m"
replace_key = "k"
max_delay = "1h"
missed = "all"
overlap = "skip"
"""


class SettingsFiles(Case):
    def apply(self, text, *options, encoding="utf-8"):
        path = self.cluster.folder / "fila.toml"
        path.write_bytes(text.encode(encoding))
        return self.cluster.run("apply", path, *options)

    def exported(self):
        return tomllib.loads(self.cluster.fila("export"))

    def own_cluster(self):
        """For tests that look at everything, or prune."""
        self.cluster = self.enterContext(Cluster((1,)))
        self.cluster.wait_ready()
        return self.cluster

    def test_every_setting_comes_back_as_it_was_written(self):
        c = self.own_cluster()
        self.assertEqual(self.apply(EVERYTHING).returncode, 0)
        c.call("queues/reply/tasks?temporary_queue=true", {})
        self.assertEqual(c.fila("export").partition("\n")[2], EVERYTHING)
        self.assertEqual(self.apply(EVERYTHING, "--prune").stdout, "nothing to change\n")
        self.assertEqual(base64.b64decode(c.json("schedule", "list")[0]["schedule"]["task"]["payload_base64"]),
                         b"\xff\0")
        paths = c.call("openapi.json")["components"]["schemas"]
        [settings] = [schema for name, schema in paths.items() if name.endswith("QueueSettings")]
        self.assertEqual(len(tomllib.loads(EVERYTHING)["queues"]["mail.eu"]), len(settings["properties"]) + 2,
                         "a key for each setting, a burst and the groups")

    def test_each_of_many_queues_is_compared_with_its_own_settings(self):
        c = self.own_cluster()
        text = "".join(f"[queues.q{n}]\nmax_leased = {n}\n[queues.q{n}.groups.g{n}]\nmax_leased = {n}\n"
                       for n in range(1, 80))
        self.assertEqual(self.apply(text).returncode, 0)
        queues = self.exported()["queues"]
        self.assertEqual({name: (queue["max_leased"], queue["groups"]) for name, queue in queues.items()},
                         {f"q{n}": (n, {f"g{n}": {"max_leased": n}}) for n in range(1, 80)})
        c.fila("queue", "delete", "q40")
        c.fila("group", "reset", "q77", "g77")
        self.assertEqual(re.findall(r"(?m)^\w+ \[.*", self.apply(text).stdout),
                         ["create [queues.q40]", "change [queues.q40.groups.g40]", "change [queues.q77.groups.g77]"])

    def test_only_prune_removes_and_nothing_ends_a_pause_or_a_task(self):
        c = self.own_cluster()
        self.apply(EVERYTHING)
        c.fila("queue", "create", "other", "--max-attempts", "3", "--max-leased", "1")
        c.add("other", "waiting")
        c.fila("queue", "pause", "mail.eu")
        c.fila("group", "pause", "mail.eu", "ana")
        c.fila("schedule", "pause", "report")
        small = '[queues."mail.eu"]\nmax-leased = 8\n[schedules.report]\nevery = "1h"\nqueue = "mail.eu"\n'
        before = self.exported()
        self.assertRegex(self.apply(small, "--dry-run", "--prune").stdout,
                         r"(?s)  - max_leased = 7\n  \+ max_leased = 8\n.*delete \[schedules.binary\]")
        self.assertEqual(self.exported(), before)

        self.apply(small)
        before["queues"]["mail.eu"]["max_leased"] = 8
        del before["schedules"]["report"]["cron"], before["schedules"]["report"]["time_zone"]
        before["schedules"]["report"]["every"] = "1h"
        self.assertEqual(self.exported(), before)

        self.assertIn("leaves the history of mail.eu alone", self.apply(small, "--prune").stderr)
        defaults = {"max_attempts": 20, "dedup_window": "10m"}
        self.assertEqual(self.exported(), {
            "queues": {"mail.eu": defaults | {"max_leased": 8, "keep_done": "7d", "keep_done_bytes": "512MiB"},
                       "other": defaults},
            "schedules": {"report": {"every": "1h", "queue": "mail.eu"}}})
        self.assertTrue(c.call("queues/mail.eu")["deliveries_paused"] and c.json("schedule", "list")[0]["paused"])
        self.assertTrue(c.json("group", "list", "mail.eu")[0]["settings"]["paused"])
        self.assertEqual(c.task_ids("other"), {"waiting"})
        self.assertEqual(self.apply("# nothing\n", "--prune").returncode, 2)

    def test_what_stays_is_named_and_reset_spares_other_queues(self):
        self.own_cluster()
        self.assertEqual(self.apply(EVERYTHING).stderr + self.apply(EVERYTHING).stderr, "")
        self.said("queue create other --rate 1")
        self.said("schedule create extra --every 1d --queue mail.eu")
        before = self.exported()
        small = '[queues."mail.eu".groups.ana]\n[schedules.report]\ncron = "30 6 * * mon-fri"\nqueue = "mail.eu"\n'
        for options in (), ("--dry-run",):
            done = self.apply(small, *options)
            self.assertEqual((done.returncode, done.stdout), (0, "nothing to change\n"))
            for line in re.findall(r"(?m)^(?!every|cron|queue|payload|headers)\w+ = .*", EVERYTHING):
                self.assertIn(line, done.stderr)
            self.assertRegex(done.stderr, r"(?s)payload, headers, .*\[schedules.extra\].*--reset")
            self.assertNotRegex(done.stderr, r"queues.other|binary")
        self.apply(small, "--reset", "--dry-run")
        self.assertEqual(self.exported(), before)
        self.cluster.shell(self.apply(small, "--reset").stderr.rpartition(": ")[2])
        before["queues"]["mail.eu"] = {"max_attempts": 20, "dedup_window": "10m"}
        before["schedules"] = {"binary": before["schedules"]["binary"], **tomllib.loads(small)["schedules"]}
        self.assertEqual(self.exported(), before)
        for options in (), ("--reset",):
            done = self.apply(small, *options)
            self.assertEqual(done.stdout + done.stderr, "nothing to change\n")

    def test_a_team_resets_its_queue_with_the_permission_for_that_queue(self):
        self.cluster = self.enterContext(Cluster((1,)).guard("secret", caller("team", "secret", admin=["mail"])))
        self.said("queue create mail --rate 1 --max-attempts 3")
        done = self.apply("[queues.mail]", "--reset")
        self.assertEqual(done.stdout, 'change [queues.mail]\n  - rate = "1 per second"\n')
        self.assertIn("max_attempts and dedup_window", done.stderr)
        self.assertEqual(self.apply('[queues.mail]\nmax_attempts = 3\ndedup_window = "10m"').stderr, "")

    def test_a_change_gets_the_notes_of_queue_update(self):
        for queue in "typed", "filed":
            self.cluster.fill(queue, ana=3)
            self.cluster.lease(queue, most=1)
        notes = self.said("queue update typed --ttl 1h --time-limit 1h --max-tasks 2").replace("typed", "filed")
        self.assertEqual(notes.count("\n"), 3)
        text = '[queues.filed]\nttl = "1h"\ntime_limit = "1h"\nmax_tasks = 2\n'
        self.assertEqual(self.apply(text, "--dry-run").stderr, notes)
        self.assertEqual(self.apply(text).stderr, notes)
        self.assertEqual(self.apply(text + "max_leased = 9").stderr, "")
        self.assertIn("--ttl 0 --existing", self.apply("[queues.filed]", "--reset").stderr)

    def test_a_file_removes_no_task_from_a_history(self):
        c = self.cluster
        c.fila("queue", "create", "kept", "--keep-done", "30d")
        c.add("kept", "a", payload_text="x" * 5000)
        c.settle("ack", *c.lease("kept", 1))
        for line in ("keep_done = 0", 'keep_done_bytes = "4KiB"'):
            ran = self.apply(f"[queues.first]\n[queues.kept]\n{line}\n")
            self.assertIn("would remove tasks from the history of kept", ran.stderr)
        self.assertNotIn("first", self.exported()["queues"])
        self.assertEqual(self.apply('[queues.kept]\nkeep_done = "7d"\n').returncode, 0)
        self.assertEqual(c.call("queues/kept")["kept"], "1")

    def test_more_groups_than_a_page_has_are_exported(self):
        text = "".join(f"[queues.big.groups.c{number}]\nmax_leased = {number + 1}\n" for number in range(1050))
        self.assertEqual(self.apply(text).returncode, 0)
        self.assertEqual(self.exported()["queues"]["big"]["groups"], tomllib.loads(text)["queues"]["big"]["groups"])
        self.assertIn("stay in 1030 more groups", self.apply("[queues.big]").stderr)

    def test_a_zero_that_means_the_default_is_no_change_the_second_time(self):
        self.cluster.fila("queue", "create", "zeros", "--dedup-window", "1h")
        text = "[queues.zeros]\nmax_attempts = 5\ndedup_window = 0\nrate = 1\nburst = 0\nlease = 0\n"
        self.assertIn('+ dedup_window = "10m"', self.apply(text).stdout)
        self.assertEqual(self.apply(text).stdout, "nothing to change\n")

    def test_a_mistake_names_its_line_and_nothing_is_changed(self):
        for table, line in (("queues.a", 'lease = "0.5s"'), ("queues.a", "lease = 30"), ("queues.a", "atempts = 3"),
                            ("queues.a", "max_attempts = 1001"), ("queues.a", "burst = 3"), ("queues.a", "ttl = 1d"),
                            ("queues.a", "paused = true"), ("queues.a", "max_tasks = -1"), ("queues.a", "rate = [1]"),
                            ("queues.a.groups.g", 'rate = "fast"'), ("schedules.s", 'cron = "61 * * * *"'),
                            ("queues.a", "[queues.Mail]"), ("queues.a", "[queues.mail.eu]"), ("queues.a", "[queue.b]"),
                            ("queues.a", "[schedules.s]"), ("schedules.s", 'time_zone = "Mars"\ncron = "@daily"'),
                            ("schedules.s", 'priority = 10\nevery = "1h"')):
            done = self.apply(f"[queues.untouched]\n\n[{table}]\n{line}\n")
            self.assertEqual((done.returncode, re.findall(r"fila\.toml:(\d+): ", done.stderr)), (2, ["4"]), done.stderr)
        self.assertNotIn("untouched", self.exported().get("queues", {}))

    def test_files_are_read_as_people_save_them(self):
        text = ('# Zoë\r\n[queues.saved]\r\n\tretry-delay = " 2 min "  # why\r\n'
                '[queues.saved.groups."Zoë"]\r\nrate = 0.5')
        self.assertEqual(self.apply(text).returncode, 0)
        self.assertEqual(self.apply(text, encoding="utf-8-sig").stdout, "nothing to change\n")
        for encoding in ("cp1252", "utf-16", "utf-16-be"):
            self.assertRegex(self.apply(text, encoding=encoding).stderr, r"fila\.toml:1: .*save it as UTF-8", encoding)
