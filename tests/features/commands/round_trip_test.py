#!/usr/bin/python3
"""Saving and importing is a round trip. A seed fills three queues with tasks of every kind and in every state.

Imported into the same cluster, they change nothing. In an empty one, the same work runs in the same order.
"""

import argparse
import base64
import collections
import contextlib
import functools
import itertools
import json
import random
import subprocess
import sys
import time
import unittest
from datetime import datetime

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, PATIENCE_SECONDS, run, wait_until
from harness.cluster import Cluster

PERIOD = 1000  # seconds; all waits are whole periods, so none ends by itself
RETRY_PERIODS, DELAY_PERIODS = range(1, 4), range(4, 7)
QUEUES = "plain", "fair", "fifo"
PAYLOADS = b"", b"hello", "\ufeffol\u00e1\r\n\x7f\x85".encode(), bytes(range(256)), b'{"a": 1}', b"x" * 5000
KEPT = "payload", "headers", "group", "priority", "time_limit"

check = unittest.TestCase()


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


def periods_until(text):
    return round((seconds(text) - time.time()) / PERIOD)


class Queue:
    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name
        cluster.fila("queue", "create", name, "--keep-done", "1d", "--ordered-groups", str(name == "fifo").lower())

    def call(self, verb, **body):
        return self.cluster.call(f"queues/{self.name}/tasks:{verb}", body)

    def tasks(self):
        listed = self.cluster.call(f"queues/{self.name}/tasks?page_size=1000")["tasks"]
        return [one["task"] for one in listed]

    def lease(self, count=1):
        return self.call("dequeue", max_tasks=count, lease_duration="3600s")["tasks"]

    def settle(self, verb, task, **body):
        self.call(verb, leases=[{name: task[name] for name in ("task_id", "lease_token")}], **body)

    def work(self):
        """Runs all tasks, one at a time, and skips ahead from period to period. Yields (period, task)."""
        self.call("release", selection={"filter": {}})
        for period in range(max(DELAY_PERIODS) + 1):
            tasks = self.tasks()
            for group in {task["group"] for task in tasks for wait in task["waits_for"]
                          if wait["kind"] == "WAIT_KIND_GROUP_SNOOZE" and periods_until(wait["until"]) <= period}:
                self.cluster.fila("group", "resume", self.name, group)
            due = [task["task_id"] for task in tasks
                   if "due_time" in task and periods_until(task["due_time"]) <= period]
            if due:
                self.call("run", selection={"task_ids": due})
            while leased := self.lease():
                self.settle("ack", leased[0])
                yield period, leased[0]
        check.assertLessEqual({task["state"] for task in self.tasks()}, {"TASK_STATE_DEAD"})

    def order(self):
        """What Fila promises about the order of this queue's work. Groups take turns, but any of them can be first."""
        order = collections.defaultdict(list)
        for period, task in self.work():
            kept = task["task_id"], *(task.get(name) for name in KEPT)
            if task["task_id"].startswith("outrun"):  # a newer task may cancel it, but not after an import
                continue
            if task["task_id"].startswith("suspect"):  # it has an order of its own, until an import clears it
                order[task["task_id"]].append(kept)
            elif self.name == "fifo" and task["group"]:
                order[task["group"]].append(kept)  # without the period, because an import ends the wait of a retry here
            else:
                order[period, task["group"]].append(kept)
                order[period].append(task["priority"])
        return order


class Story:
    """Takes a queue through every step twice, in an order and with tasks that the seed chooses.

    A step yields new tasks, and gets them back leased. No task returns twice: it would lose its place, and get it back
    from the import.
    """

    def __init__(self, queue, seed):
        self.queue, self.cluster, self.random = queue, queue.cluster, random.Random(f"{seed} {queue.name}")
        self.names = (f"{queue.name}-{number}" for number in itertools.count())
        self.expiring = []

    def play(self):
        self.wait_for_a_key()
        steps = [step(self) for name, step in 2 * list(vars(Story).items()) if name.startswith("step_")]
        self.random.shuffle(steps)
        wanted = [(step, next(step)) for step in steps]
        self.add(*(task for _, tasks in wanted for task in tasks))
        leased = {task["task_id"]: task for task in self.queue.lease(1000)}
        self.random.shuffle(wanted)
        for step, tasks in wanted:
            self.add(*(self.task(group=task["group"]) for task in tasks * 2), self.task())
            with contextlib.suppress(StopIteration):
                step.send([leased[task["task_id"]] | task for task in tasks])

    def has_settled(self):
        states = {task["task_id"]: task["state"] for task in self.queue.tasks()}
        return all(states[task_id] == f"TASK_STATE_{state}" for task_id, state in self.expiring)

    def own_group(self):
        return "" if self.queue.name == "plain" else next(self.names)

    def task(self, **fields):
        choice = self.random.choice
        group = choice(["", "ana", "bob", "zoë"]) if self.queue.name == "fair" else self.own_group()
        return {"task_id": next(self.names), "payload": base64.b64encode(choice(PAYLOADS)).decode(), "group": group,
                "headers": choice([{}, {"to": "zoë", "a": ""}]), "priority": choice([0, 0, 0, 3, 9]),
                **choice([{}, {"ttl": "86400s"}, {"time_limit": "7200s"}]),
                **choice([{}, {"traceparent": f"00-{'1' * 32}-{'2' * 16}-01"}]), **fields}

    def template(self):
        """For a set or a schedule, which gives the task its id."""
        return {name: value for name, value in self.task().items() if name not in ("task_id", "traceparent")}

    def wait(self, periods):
        return f"{self.random.choice(periods) * PERIOD}s"

    def add(self, *tasks):
        self.queue.call("batch", tasks=tasks, atomic=True)

    def newer(self, task, periods):
        self.add(self.task(replace_key=task["replace_key"], group=task["group"], delay=self.wait(periods)))

    def wait_for_a_key(self):
        self.add(self.task(task_id=f"outrun-{next(self.names)}", replace_key="outrun"))
        self.queue.lease()
        self.add(self.task(replace_key="outrun"))
        check.assertEqual(self.queue.lease(), [], "it waits for its key")

    def step_leased(self):
        yield [self.task()]

    def step_retry(self):
        later, now = yield [self.task(), self.task()]
        self.queue.settle("nack", later, delay=self.wait(RETRY_PERIODS))
        self.queue.settle("nack", now, delay="0s")

    def step_snooze(self):
        alone, with_group = yield [self.task(), self.task(group=self.own_group())]
        self.queue.settle("nack", alone, snooze=True, delay=self.wait(RETRY_PERIODS))
        self.queue.settle("nack", with_group, snooze=True, whole_group=True, delay=self.wait(RETRY_PERIODS))

    def step_delay(self):
        [task] = yield [self.task()]
        wait = self.wait(DELAY_PERIODS)
        self.add(*(self.task(group=task["group"], delay=wait) for _ in range(5)))

    def step_expiry(self):
        [task] = yield [self.task(task_id=f"suspect-{next(self.names)}")]
        self.queue.settle("extend", task, lease_duration="1s")
        self.add(late := self.task(ttl="1s"))
        self.expiring += [(task["task_id"], "READY"), (late["task_id"], "DEAD")]

    def step_end(self):
        done, cancelled, first = yield [self.task() for _ in range(3)]
        self.queue.settle("ack", done)
        self.queue.call("cancel", selection={"task_ids": [cancelled["task_id"]]})
        self.queue.call("rerun", task_id=done["task_id"], new_task_id=next(self.names))
        self.queue.call("complete", lease={name: first[name] for name in ("task_id", "lease_token")},
                        follow_ups=[{"queue": self.queue.name, "task": self.template()}])

    def step_redrive(self):
        tasks = yield [self.task() for _ in range(4)]
        for task in tasks:
            self.queue.settle("nack", task, reject=True)
        _, moved, *slow = (task["task_id"] for task in tasks)
        self.queue.call("redrive", task_ids=slow, rate=1 / PERIOD)
        self.queue.call("redrive", task_ids=[moved], to_queue="moved")

    def step_debounce(self):
        early, late, leased = yield [self.task(task_id=prefix + next(self.names), replace_key=next(self.names))
                                     for prefix in ("outrun-", "", "outrun-")]
        fifo = self.queue.name == "fifo"
        for task, periods in (early, [0] if fifo else [0, 1]), (late, DELAY_PERIODS):
            self.queue.settle("nack", task, delay=self.wait([2]))
            self.newer(task, DELAY_PERIODS)
            self.newer(task, periods)
        self.newer(leased, DELAY_PERIODS if fifo else [0])

    def step_set(self):
        unfinished, finished = next(self.names), next(self.names)
        for name in unfinished, finished:
            self.cluster.call("sets", {"name": name, "queue": self.queue.name, "task": self.template()})
        [member] = yield [self.task(set=finished)]
        self.add(self.task(set=unfinished))
        self.cluster.call(f"sets/{finished}:close", {})
        self.queue.settle("ack", member)
        self.cluster.call(f"sets/{unfinished}", method="DELETE")  # an import adds no sets, so no follow-up may come

    def step_schedule(self):
        yield [self.task()]
        name = next(self.names)
        self.cluster.call("schedules", {"name": name, "every": "8640000s", "queue": self.queue.name,
                                        "task": self.template()})
        self.cluster.call(f"schedules/{name}:run", {})


def save(cluster, *flags):
    return cluster.json("task", "list", "--all-queues", "--payload", *flags)


def load(cluster, saved, *flags):
    """Returns the counts that are not zero."""
    done = subprocess.run([FILA, "task", "import", "--json", *flags], env=cluster.environment, check=False, text=True,
                          input="".join(json.dumps(one) + "\n" for one in saved), capture_output=True,
                          timeout=PATIENCE_SECONDS)
    check.assertEqual((done.returncode, done.stderr), (0, ""))
    return {name: count for name, count in json.loads(done.stdout).items() if count}


def filled(cluster, seed):
    """Returns the queues and their saved tasks."""
    queues = [Queue(cluster, name) for name in (*QUEUES, "moved")]
    stories = [Story(queue, seed) for queue in queues[:-1]]
    for story in stories:
        story.play()
    wait_until("leases and ttls have ended", lambda: all(story.has_settled() for story in stories))
    return queues, save(cluster)


def everything(cluster):
    tasks = save(cluster) + save(cluster, "--state", "done", "--state", "cancelled")
    for one in tasks:
        for name in "age", "waits_for":  # time changes these
            one["task"].pop(name, None)
    return tasks, cluster.call("sets")["sets"]


def same_cluster(seed):
    with Cluster((1,)) as cluster:
        queues, saved = filled(cluster, seed)
        before = everything(cluster)
        for flags in [], ["--keep-replace-keys"]:
            check.assertNotIn("added", load(cluster, before[0], *flags))
            check.assertEqual(everything(cluster), before)
        for queue in queues:
            queue.order()
        check.assertNotIn("added", load(cluster, saved))
        dead = save(cluster, "--state", "dead")
        check.assertEqual(load(cluster, saved, "--include-dead")["added"], len(dead))
        check.assertEqual([one["task"]["task_id"] for one in save(cluster, "--state", "ready")],
                          [one["task"]["task_id"] for one in dead])


def check_times(saved, imported):
    """Tasks that were due together become ready in their order, even for a worker that waits for the first.

    Outside FIFO groups, that holds only until the import has postponed them by a second.
    """
    originals = {one["task"]["task_id"]: one["task"] for one in saved}
    together = collections.defaultdict(list)
    for task in (one["task"] for one in imported):
        original = originals[task["task_id"]]
        check.assertEqual("expire_time" in task, "expire_time" in original)
        for name in {"due_time", "expire_time"} & set(task) & set(original):
            if periods_until(task[name]) == periods_until(original[name]):  # otherwise its group was snoozed
                check.assertAlmostEqual(seconds(task[name]), seconds(original[name]), delta=PATIENCE_SECONDS)
        if "due_time" in task and "due_time" in original:
            due = seconds(task["due_time"])
            if task["queue"] == "fifo" and task["group"]:
                together["fifo", original["due_time"], task["group"]].append(due)
            else:
                together[task["queue"], original["due_time"]].append(min(due, seconds(original["due_time"]) + 0.99))
    for times in together.values():
        check.assertEqual(times, sorted(times))


def empty_cluster(seed):
    with Cluster((1,)) as old, Cluster((1,)) as new:
        originals, saved = filled(old, seed)
        copies = [Queue(new, queue.name) for queue in originals]
        load(new, saved)
        check_times(saved, save(new))
        check.assertNotIn("added", load(new, saved))
        for original, copy in zip(originals, copies):
            found, expected = copy.order(), original.order()
            for key in expected | found:
                check.assertEqual(found[key], expected[key], f"in queue {copy.name}, for {key}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", help="run only these, such as SameCluster")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default 1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds (default 1)")
    options = parser.parse_args()
    tests = {f"RoundTrip.{name}.Seed{seed}": functools.partial(test, seed)
             for seed in range(options.seed, options.seed + options.seeds)
             for name, test in (("SameCluster", same_cluster), ("EmptyCluster", empty_cluster))}
    sys.exit(run(tests, jobs=2, patterns=options.patterns))


if __name__ == "__main__":
    main()
