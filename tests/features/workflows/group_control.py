"""Rates, own limits, pauses and snoozes of groups."""

import itertools

from harness import PATIENCE_SECONDS, wait_until
from limits import by_group
from stage import Case, seconds_between
from waiting import summary

SLOW = "0.001"  # per second: no test lasts until the next delivery


class GroupControl(Case):
    def assert_held(self, queue: str, task_id: str, *kinds: str, demand: int) -> None:
        """On every node, and apart from workers."""
        for node in self.cluster.ids:
            reasons = self.cluster.call(f"queues/{queue}/tasks/{task_id}", node=node)["task"]["waits_for"]
            self.assertCountEqual([one for one in summary(reasons) if "WORKER" not in one], kinds, node)
            self.assertEqual(int(self.cluster.call(f"queues/{queue}", node=node)["demand"]), demand, node)

    def listed(self, *arguments: str) -> list[str]:
        return [group["group"] for group in self.cluster.json("group", "list", *arguments)]

    def test_a_rate_holds_in_every_period_across_a_killed_leader(self) -> None:
        c = self.cluster
        rate, burst = 10, 40  # the bucket takes longer to fill than a failover, so a new, full one would show
        said = c.fila("queue", "create", "paced", "--rate-per-group", str(rate), "--burst-per-group", str(burst))
        self.assertRegex(said, r"group rate +10 per second, 40 at once\n")
        c.fila("group", "update", "paced", "slow", "--rate", SLOW)
        c.fill("paced", ana=400, bob=400, slow=2)
        tasks = c.lease("paced")
        self.assertEqual(by_group(tasks), {"ana": burst, "bob": burst, "slow": 1})
        killed = c.kill_leader()
        self.addCleanup(c.wait_ready)
        self.addCleanup(c.start, killed)
        for _ in range(5):
            tasks += c.lease("paced", wait=20)
        self.assertEqual(by_group(tasks)["slow"], 1)
        for group in ("ana", "bob"):
            own = [task for task in tasks if task["task_id"].startswith(group)]
            self.assertGreater(len(own), burst)
            self.assertEqual([task["task_id"] for task in own], [f"{group}-{number}" for number in range(len(own))])
            for first, last in itertools.combinations(range(len(own)), 2):
                # All leases are equally long, so their deadlines give the cluster times of the deliveries.
                period = seconds_between(own[first]["lease_deadline"], own[last]["lease_deadline"])
                self.assertLessEqual(last - first + 1, rate * period + burst + 1e-6, (own[first], own[last]))

    def test_a_customer_who_sends_one_task_at_a_time_is_limited(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "trickle", "--rate-per-group", SLOW, "--burst-per-group", "2")
        for priority in range(2):
            c.add("trickle", f"ana-{priority}", group="ana", priority=priority)
            c.settle("ack", *c.lease("trickle"))
        c.fila("queue", "purge", "trickle")
        c.add("trickle", "ana-2", group="ana", priority=9)
        c.add("trickle", "ana-3", group="ana", priority=9)
        self.assert_held("trickle", "ana-2", "GROUP_RATE", demand=0)  # its next delivery is not due in 30 s
        c.fill("trickle", bob=3, none=3)
        self.assertEqual(by_group(c.lease("trickle")), {"bob": 2, "none": 3})
        c.fila("queue", "update", "trickle", "--rate-per-group", "0")
        self.assertEqual(by_group(c.lease("trickle", wait=20)), {"ana": 2, "bob": 1})

    def test_a_waiting_dequeue_wakes_when_a_snooze_of_the_group_ends(self) -> None:
        c = self.cluster
        c.fill("nap", ana=2)
        [first] = c.lease("nap", most=1)
        c.settle("nack", first, snooze=True, whole_group=True, delay="0.5s")
        c.fila("task", "cancel", "--queue", "nap", "ana-0")  # so that only the group's timer is left
        [second] = c.lease("nap", wait=20)
        waited = seconds_between(first["lease_deadline"], second["lease_deadline"])
        self.assertTrue(0.5 <= waited < 20, waited)

    def test_a_paused_group_keeps_its_order_and_wakes_a_worker_when_it_resumes(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "paused")
        self.assertRegex(c.fila("group", "pause", "paused", "ana"), r"paused +yes\n")
        c.fill("paused", ana=3, bob=1)
        self.assert_held("paused", "ana-0", "GROUP_PAUSE", demand=1)
        worker = self.start("work", "--queue", "paused", "--count", "4", "--wait", "20s",
                            "--exec", 'echo "$FILA_TASK_ID/$FILA_ATTEMPT" >> order')
        wait_until("the other group is done", lambda: c.task("paused", "bob-0")["state"] == "TASK_STATE_ACKED")
        self.assertRegex(c.fila("group", "resume", "paused", "ana"), r"paused +no\n")
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 0)
        self.assertEqual(c.shell("cat order").split(), ["bob-0/1", "ana-0/1", "ana-1/1", "ana-2/1"])

    def test_a_snooze_is_explained_and_a_resume_frees_the_rest_of_its_group(self) -> None:
        c = self.cluster
        c.fill("busy", ana=3)
        [first] = c.lease("busy", most=1)
        for _ in range(2):
            c.settle("nack", first, snooze=True, whole_group=True, delay="3600s", reason="HTTP 429")
        self.assert_held("busy", "ana-0", "SNOOZE", "GROUP_SNOOZE", demand=0)
        self.assert_held("busy", "ana-1", "GROUP_SNOOZE", demand=0)
        self.assertRegex(c.fila("task", "get", "--queue", "busy", "ana-0"),
                         r"(?s)attempts +0\n.*snoozes +1\nlast snooze +HTTP 429\n.*waits for +snooze, until ")
        self.assertRegex(c.fila("task", "list", "--queue", "busy"), r"snoozes\nana-0 .* 1\n")
        self.assertRegex(c.fila("group", "list", "busy"), r"held by\nana .* group snooze, until \d{4}-")
        c.fila("group", "resume", "busy", "ana")
        self.assertEqual([task["task_id"] for task in c.lease("busy", wait=20)], ["ana-1", "ana-2"])
        self.assert_held("busy", "ana-0", "SNOOZE", demand=2)

    def test_own_settings_replace_those_of_the_queue_until_they_are_reset(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "own", "--max-leased-per-group", "2", "--rate-per-group", SLOW,
               "--burst-per-group", "3")
        c.fila("group", "update", "own", "vip", "--rate", "0")
        self.assertRegex(c.fila("group", "update", "own", "vip", "--max-leased", "5"),
                         r"^rate +no limit\nmax leased +5\nmax tasks +as the queue says\nweight +1\npaused +no\n$")
        c.fila("group", "pause", "own", "gone")
        c.fill("own", vip=9, ana=4, bob=1)
        self.assertEqual(by_group(c.lease("own")), {"vip": 5, "ana": 2, "bob": 1})
        self.assertEqual(self.listed("own"), ["vip", "ana", "bob", "gone"])
        self.assertEqual(self.listed("own", "--restricted"), ["vip", "ana", "gone"])
        self.assertEqual(self.listed("own", "bob", "--restricted"), [])
        self.assertRegex(c.fila("group", "list", "own", "vip"),
                         r"own rate +own max leased +held by\nvip +9 +4 +5 +0 +0 +no limit +5 +group limit\n$")
        self.assertRegex(c.fila("group", "reset", "own", "vip", "--rate"), r"^rate +as the queue says\nmax leased +5\n")
        c.fila("group", "update", "own", "vip", "--max-leased", "0")
        self.assertEqual(by_group(c.lease("own", wait=20)), {"vip": 3})
        for group in ("vip", "gone"):
            c.fila("group", "reset", "own", group)
        self.assertEqual(["settings" in group for group in c.json("group", "list", "own")], [False] * 3)
        self.assertEqual(c.run("group", "pause", "nowhere", "ana").returncode, 3)
