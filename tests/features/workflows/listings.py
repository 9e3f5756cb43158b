"""What lists show: the start of each payload, and a queue's groups."""

import base64

from harness.cluster import Refused
from stage import Case


class Previews(Case):
    def previews(self, queue, *payloads):
        """Adds the payloads, and returns the (text, size) that the pages list for them."""
        for payload in payloads:
            self.cluster.call(f"queues/{queue}/tasks", {"payload": base64.b64encode(payload).decode()})
        listed, token = [], ""
        while True:
            page = self.cluster.call(f"queues/{queue}/tasks?with_preview=true&page_token={token}", node=1)
            listed += page["tasks"]
            if not (token := page["next_page_token"]):
                break
        self.assertEqual([task.get("payload", "") for task in listed], [""] * len(payloads))
        return [(task["preview"]["text"], int(task["preview"]["payload_bytes"])) for task in listed]

    def test_text_is_cut_between_characters(self):
        self.assertEqual(
            self.previews("texts", b"", b'{"to":\t"<ana>"}\r\n', b"x" * 200, b"x" * 201, ("x" + "😀" * 60).encode()),
            [("", 0), ('{"to":\t"<ana>"}\r\n', 17), ("x" * 200, 200), ("x" * 200, 201), ("x" + "😀" * 49, 241)])

    def test_other_bytes_show_only_their_size(self):
        self.assertEqual(self.previews("bytes", b"\xff\xd8\xff", b"\x08\x01\x12\x03abc", b"\x80" * 300, b"ab\xc3"),
                         [("", 3), ("", 7), ("", 300), ("", 3)])

    def test_large_payloads_are_all_listed(self):
        self.assertEqual(self.previews("large", *[b"y" * 900_000] * 5), [("y" * 200, 900_000)] * 5)

    def test_a_preview_leaves_the_whole_payload_as_it_is(self):
        self.cluster.fila("enqueue", "--queue", "both", "z" * 300)
        [task] = self.cluster.call("queues/both/tasks?with_preview=true&with_payload=true&payloads=text")["tasks"]
        self.assertEqual((task["payload_text"], task["preview"]["text"]), ("z" * 300, "z" * 200))

    def test_the_command_line_shows_them(self):
        c = self.cluster
        self.previews("shown", b"to ana\nhello", b"\xff\xd8", ("x" + "é" * 50).encode())
        self.assertRegex(c.fila("task", "list", "--queue", "shown"),
                         r"payload\n.* to ana\\nhello\n.* \(2 B, not text\)\n.* xé{29}\.\.\.\n$")
        self.assertNotIn("preview", c.json("task", "list", "--queue", "shown")[0])
        c.settle("nack", c.lease("shown")[0], reject=True)
        self.assertRegex(c.fila("dlq", "list", "shown"), r"payload\n.* to ana\\nhello\n$")


class Groups(Case):
    def add(self, queue, tasks):
        for at in range(0, len(tasks), 1000):
            self.cluster.call(f"queues/{queue}/tasks:batch", {"tasks": tasks[at:at + 1000], "atomic": True})

    def test_a_group_is_counted_over_all_priorities_and_states(self):
        c = self.cluster
        self.add("mixed", [{"group": "ana", "priority": 9}] * 3 + [{"group": "ana"}, {"group": "ana", "delay": "3600s"}]
                 + [{"group": "bob", "priority": 1}] * 2 + [{"priority": 2}, {}])
        _, failed, dead = c.lease("mixed", 3)
        c.settle("nack", failed, delay="3600s")
        c.settle("nack", dead, reject=True)
        both = {"queue": "mixed", "waits_for": []}
        self.assertEqual(c.json("group", "list", "mixed"),
                         [{"group": "ana", "tasks": 5, "ready": 1, "in_progress": 2, "retrying": 1, "dead": 1, **both},
                          {"group": "bob", "tasks": 2, "ready": 2, "in_progress": 0, "retrying": 0, "dead": 0, **both}])
        self.assertRegex(c.fila("group", "list", "mixed"),
                         r"^group +tasks +ready +in progress +retrying +dead\nana +5 +1 +2 +1 +1\nbob ")
        c.call("queues/mixed:purge", {})
        self.assertEqual(c.fila("group", "list", "mixed"), "no groups\n")

    def test_failing_groups_are_listed_with_the_worst_first(self) -> None:
        c = self.cluster
        c.fill("failing", ana=1, zoe=2)
        first, *others = sorted(c.lease("failing"), key=lambda task: task["task_id"])
        c.settle("nack", first, delay="3600s")
        c.settle("nack", *others, reject=True)
        c.fill("failing", ana=5, **{f"g{number}": 3 for number in range(120)})
        for limit in "100", "0":
            listed = c.json("group", "list", "failing", "--failing", "--limit", limit)
            self.assertEqual([(row["group"], row["retrying"], row["dead"]) for row in listed],
                             [("zoe", 0, 2), ("ana", 1, 0)])
        self.assertIn("the worst of 2 groups", self.said("group list failing --failing --limit 1"))

    def test_one_group_is_listed_in_all_queues_that_have_it(self) -> None:
        c = self.cluster
        for queue, size in ("each-a", 1), ("each-b", 0), ("each-c", 3), ("each-d", 2):
            c.fill(queue, wide=size, wider=1)
        listed = c.json("group", "list", "--group", "wide", "--all-queues")
        self.assertEqual([(row["queue"], row["tasks"]) for row in listed],
                         [("each-c", 3), ("each-d", 2), ("each-a", 1)])
        self.assertRegex(c.fila("group", "list", "--group", "wide", "--all-queues"), r"^queue +tasks.*\neach-c +3 ")
        path = "queues/-/groups?group=wide&all_queues=true&max_groups=2"
        self.assertEqual(c.call(path)["total_groups"], "3")
        page = c.call(f"{path}&by_name=true")
        rest = c.call(f"{path}&by_name=true&page_token={page['next_page_token']}")
        self.assertEqual([row["queue"] for row in page["groups"] + rest["groups"]], ["each-a", "each-c", "each-d"])
        self.assertEqual((rest["next_page_token"], c.call(f"{path}&only_failing=true")["groups"]), ("", []))
        self.assert_refused("GROUP_INVALID", "queues/-/groups?all_queues=true")

    def test_the_fullest_are_found_behind_thousands_of_others(self):
        tasks = [{"group": f"g{number:04}", "priority": number % 3} for number in range(3500)]
        self.add("many", tasks + [{"group": "g3499", "priority": 5}] * 2 + [{"group": "g1000", "priority": 7}])
        listed = self.cluster.call("queues/many/groups?max_groups=4")
        self.assertEqual([(group["group"], group["tasks"]) for group in listed["groups"]],
                         [("g3499", "3"), ("g1000", "2"), ("g0000", "1"), ("g0001", "1")])
        self.assertEqual(listed["total_groups"], "3500")
        everyone = ["g3499", "g1000"] + [f"g{number:04}" for number in range(3499) if number != 1000]
        for limit, shown in (4, 4), (1001, 1001), (3500, 3500), (0, 3500):
            done = self.cluster.run("group", "list", "many", "--limit", str(limit))
            self.assertEqual([row.split()[0] for row in done.stdout.splitlines()[1:]], everyone[:shown])
            self.assertEqual("the fullest of 3500 groups; --limit 0" in done.stderr, shown < 3500, done.stderr)

    def test_bad_requests_say_what_is_wrong(self):
        with self.assertRaisesRegex(Refused, "QUEUE_NOT_FOUND"):
            self.cluster.call("queues/nowhere/groups")
        with self.assertRaisesRegex(Refused, "max_groups.*0-1,000"):
            self.cluster.call("queues/nowhere/groups?max_groups=1001")


class Schedules(Case):
    def test_the_next_run_is_also_shown_in_the_zone_of_the_schedule_or_of_the_reader(self):
        for zone, reader, shown in (
                ("--time-zone Asia/Tokyo", "BRT3", r"12-31 21:30:00 UTC \(\w{3} 06:30 Asia/Tokyo\)"),
                ("--time-zone Europe/London", "BRT3", r"01-01 06:30:00 UTC \(\w{3} 06:30 Europe/London\)"),
                ("", "BRT3", r"01-01 06:30:00 UTC \(\w{3} 03:30 local time\)"),
                ("", "UTC", r"01-01 06:30:00 UTC(?! \()")):
            for command in f"create year --cron '30 6 1 1 *' --replace {zone}", "list", "resume year":
                self.assertRegex(self.cluster.shell(f"TZ={reader} fila schedule {command}"), shown)
