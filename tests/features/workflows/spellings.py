"""The natural spelling of a command works, or `fila` names the right one."""

import re

from harness import TOP
from stage import Case


class Spellings(Case):
    def test_aliases_work_and_values_stay_as_they_are(self):
        c = self.cluster
        c.add("retry", "--id")
        c.add("retry", "show")
        c.settle("nack", *c.lease("retry"), reject=True)
        self.assertIn("redriven 1, dead 1,", c.fila("dlq", "retry", "retry", "--id", "--id"))
        self.assertEqual(len(c.json("task", "list", "retry")), 2)
        self.said("set open get")
        for command in ("task show --queue retry show", "task get --queue retry --id=show", "queue get retry",
                        "task get --queue retry -- --id", "queue show retry", "set get get",
                        "work --queue retry --concurrency 2 --wait 60s"):
            self.assertEqual(self.said(command), "")
        self.assertIn("--to\t", c.shell("fila __complete dlq retry --t"))

    def test_a_refusal_names_the_right_spelling(self):
        for command, hint in (("work mail", "too many; a queue needs --queue (fila"),
                              ("task get mail 17", "a queue needs --queue"),
                              ("enqueue mail hello", "a queue needs --queue; text with spaces"),
                              ("enqueue --queue mail hello there", "too many; text with spaces"),
                              ("task list mail dead", "a state needs --state ("),
                              ("dlq redrive mail 17", "a task needs --task-id ("),
                              ("status mail", "fila queue stats?"), ("enqueue --id order-17 x", "--task-id ("),
                              ("task retry 17", "fila dlq redrive"), ("dlq purge mail", "mean cancel?"),
                              ("queue configure mail", "mean update?"), ("backup", "fila cluster snapshot?"),
                              ("queue update mail --default-ttl=1h", "mean --ttl?"),
                              ("queue update mail --concurrency 2", "mean --max-leased?"),
                              ("enqueue -q mail x", "mean --queue?"), ("task list --state failed", "dead")):
            self.assertIn(hint, self.said(command, code=2))

    def test_every_command_in_a_hint_exists(self):
        table = (TOP / "client/cli/base/spellings.cc").read_text()
        for words, option in re.findall(r'"fila((?: [a-z]+)+)(?: (--[a-z-]+))?', table):
            self.assertRegex(self.cluster.fila(*words.split(), "--help"), f"(?s)Usage: fila{words} .*{option}")

    def test_a_queue_that_is_read_as_an_id(self):
        self.cluster.add("orders", "17")
        self.assertIn("did you mean --queue orders?", self.said("task cancel orders 17", code=3))
        self.assertNotIn("did you mean", self.said("task cancel 17", code=3))
        self.assertEqual(self.cluster.task_ids("orders"), {"17"})

    def test_the_sender_is_not_the_id(self):
        for words in "--id 17 x", "--id=17 x", "--id 17 --task-id 17 x", "--id 17 --payload x", "x --id 17", "--id 17":
            self.assertRegex(self.said(f"enqueue --queue ids {words}", code=2), '"--id".*--task-id.*--header source=')
        self.said("queue stats ids", code=3)

    def test_unread_input_is_refused_unless_it_belongs_to_the_script(self):
        def said(script):
            return self.cluster.shell(f"seq 3 > list; {{ {script}; }} 2>&1 | grep -v ^ACK || true")

        for script in ("fila enqueue mail <<< one", "fila enqueue mail < list", "timeout 60 fila enqueue mail < list"):
            self.assertIn("fila enqueue --queue mail\n", said(f"{script}; true"), script)
        self.assertEqual(self.cluster.shell("fila enqueue mail < list 2>/dev/null; echo $?"), "2\n", "nothing is added")
        for command in "fila enqueue $x", "fila enqueue --queue q $x", "timeout 60 fila enqueue $x":
            loop = f"while read x; do {command}; echo $x; done"
            self.assertEqual(said(f"{loop} < list; cat list | {loop}"), "1\n2\n3\n" * 2)
        self.assertEqual(said("mkfifo silent; fila enqueue slow <> silent; true"), "")
        self.cluster.fila("queue", "create", "slow")
        self.assertIn("--queue slow", said("fila enqueue slow <> silent; true"))
