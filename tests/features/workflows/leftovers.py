"""A command that does a part says what is left, and the command that it names does the rest."""

import re

from harness import wait_until
from stage import Case


class Leftovers(Case):
    def follow(self, notes, count=1):
        """Runs the command at the end of each note. Returns their output."""
        commands = re.findall(r"(?m)^fila: .*: (fila .*)$", notes)
        self.assertEqual(len(commands), count, notes)
        return "".join(self.cluster.shell(command) for command in commands)

    def test_a_resume_names_the_other_pauses(self):
        c = self.cluster
        c.add("held", "a", group="-Zoë's")
        self.said("queue pause held --enqueues --deliveries")
        self.assertEqual(self.said("group pause held --group=-Zoë's"), "")
        for command in "group resume held bob", "group reset held bob", "queue resume held --enqueues":
            self.assertIn("queue held is still paused", self.said(command))
        self.said("queue pause held --enqueues")
        self.follow(self.said("queue resume held --deliveries"), 2)
        c.add("held", "b")
        self.assertEqual(len(c.lease("held")), 2)
        self.assertEqual(self.said("queue resume held"), "")

    def test_making_a_task_ready_names_the_pauses_in_its_way(self):
        c = self.cluster
        self.said("queue create slow --keep-done 1d")
        c.fill("slow", ana=3)
        done, dead, _ = c.lease("slow")
        c.settle("ack", done)
        c.settle("nack", dead, reject=True)
        c.add("slow", "later", delay="3600s", group="ana")
        c.add("slow", "free", delay="3600s", group="bob")
        self.said("group pause slow ana")
        self.assertEqual(self.said("task run --queue slow free"), "")
        self.said("queue pause slow")
        for command in ("task run --queue slow later", "task release --queue slow --all", "dlq redrive slow",
                        "task rerun --queue slow ana-0", "schedule create slow --every 1d --queue slow --group ana",
                        "schedule resume slow", "schedule run slow"):
            self.assertRegex(self.said(command), r"\A.*queue slow is still paused.*\n.*group ana is still .*\n\Z")

    def test_run_redrive_and_rerun_point_to_each_other(self):
        c = self.cluster
        self.said("queue create again --keep-done 1d")
        c.fill("again", ana=2)
        done, dead = c.lease("again")
        c.settle("ack", done)
        c.settle("nack", dead, reject=True)
        c.add("again", "later", delay="3600s")
        self.assertIn("fila dlq redrive", self.said("task rerun --queue again ana-1", code=3))
        self.follow(self.said("task run --queue again ana-0 ana-1", code=3), 2)
        self.follow(self.said("dlq redrive again --task-id later", code=3))
        self.assertEqual(len(c.lease("again")), 3)
        self.assertEqual(self.said("task rerun --queue again ana-0 --new-id copy"), "")
        self.assertIn("change --new-id", self.said("task rerun --queue again ana-0 --new-id copy"))

    def test_purge_and_erase_name_the_data_that_stays(self):
        c = self.cluster
        c.add("data", "secret")
        self.said("work --queue data --wait 60s --exec pwd")
        for which in "secret", "--all":
            self.assertIn("result stays readable", self.said(f"task erase --queue data {which}", code=3))
        self.assertEqual(self.said("queue purge data"), "")
        self.said("queue update data --keep-done 1d")
        c.fill("data", ana=2, bob=1)
        self.follow(self.said("task erase --queue data bob-0", code=3))
        self.assertEqual(self.said("task erase --queue data --group bob"), "")
        self.assertIn("have not ended stay", self.said("task erase --queue data --group ana", code=3))
        note = self.said("queue purge data")
        wait_until("they are in the history", lambda: c.call("queues/data")["kept"] == "2")
        self.assertEqual(self.follow(note), "erased: 2\n")

    def test_a_change_of_a_group_names_what_it_does_not_reach(self):
        c = self.cluster
        c.fill("groups", ana=1)
        c.lease("groups")
        c.add("groups", "later", delay="3600s", group="ana")
        self.assertEqual(self.said("group pause groups bob") + self.said("group resume groups bob"), "")
        self.follow(self.said("group pause groups ana"))
        self.follow(self.said("group resume groups ana"))
        self.assertEqual(len(c.lease("groups")), 2)
        self.said("queue update groups --rate 5 --ordered-groups yes")
        self.assertEqual(self.said("group update groups bob --rate 5 --burst 7 --max-leased 1"), "")
        self.assertIn("add --burst 7", self.said("group update groups bob --rate 4"))
        self.assertRegex(self.said("group update groups bob --rate 0 --max-leased 2"), "--rate .*\n.*--ordered-groups")

    def test_a_stopped_schedule_names_its_tasks(self):
        c = self.cluster
        c.add("ticks", "other")
        self.said("schedule create rare --every 1d --queue ticks")
        self.said("schedule create tick --every 1s --overlap skip --queue ticks")
        wait_until("a tick", lambda: len(c.task_ids("ticks")) == 2)
        self.assertEqual(self.said("schedule delete rare"), "")
        self.assertIn("will still run", self.said("schedule pause tick"))
        self.follow(self.said("schedule delete tick"))
        self.assertEqual(c.task_ids("ticks"), {"other"})

    def test_a_set_names_its_members_and_its_end(self):
        self.said("queue create albums")
        self.said("set open album --queue albums")
        self.assertIn("set album will create queue albums again", self.said("queue delete albums"))
        self.cluster.add("photos", "photo-1", set="album")
        self.assertIn("1 pending member will still run", self.said("set delete album"))
        self.assertEqual(self.said("set open empty"), "")
        self.assertIn("(SET_EMPTY)", self.said("set close empty"))
        self.assertIn("delete the old set. (SET_FINISHED)", self.said("set open empty"))
        self.said("set delete empty")
        self.assertEqual(self.said("set open empty") + self.said("set delete empty"), "")
        self.said("set open over")
        self.said("set close over")
        self.assertIn("its follow-up task was added", self.said("set delete over"))

    def test_a_ttl_for_existing_tasks_spares_their_delays(self):
        self.cluster.add("reminders", "soon", delay="3600s")
        self.assertEqual(self.said("queue update reminders --ttl 10m --existing"), "")
        task = self.cluster.task("reminders", "soon")
        self.assertGreater(task["expire_time"], task["due_time"])
        self.assertEqual(self.said("queue update reminders --ttl 0 --existing"), "")
