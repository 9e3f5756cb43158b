#!/usr/bin/python3
"""What the nodes remember of their events and outages, and who sees the steps of tasks."""

import contextlib
import datetime
import http.client
import json
import re
import signal
import subprocess
import sys
import time
import unittest

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../../client"]

from harness import FILA, PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster, caller
from sandbox.proxy import Proxy


def leases_of(cluster, queue, count):
    tasks = cluster.call(f"queues/{queue}/tasks:dequeue", {"max_tasks": count})["tasks"]
    return [{name: task[name] for name in ("task_id", "lease_token")} for task in tasks]


def add_dead_letters(cluster, ids):
    cluster.call("queues/mail/tasks:batch", {"tasks": [{"task_id": one} for one in ids]})
    while leases := leases_of(cluster, "mail", 100):
        cluster.call("queues/mail/tasks:nack", {"leases": leases, "reject": True})


@contextlib.contextmanager
def watch(cluster, token=None):
    """Yields an iterator of `name detail` for all of node 1's events from now on."""
    connection = http.client.HTTPConnection("127.0.0.1", cluster.http_port(1), timeout=PATIENCE_SECONDS)
    with contextlib.closing(connection):
        connection.request("GET", "/v1/cluster/events", headers={"Authorization": f"Bearer {token}"} if token else {})
        lines = connection.getresponse()
        assert next(lines).startswith(b"data:")  # the watch has begun
        yield (f"{event['name']} {event['detail']}" for line in lines if line.startswith(b"data:")
               for event in json.loads(line[5:])["events"])


def steps_until(events, last):
    """Without their indexes."""
    steps = []
    for event in events:
        if event.startswith(last):
            return steps
        if event.startswith("task_step"):
            steps.append(event.removeprefix("task_step ").rpartition(" index=")[0])


class PastEvents(unittest.TestCase):
    def test_frequent_events_displace_no_election_and_a_follower_repeats_nothing(self):
        cluster = self.enterContext(Cluster(flags=["--mutex_mode=classic"]))  # logs two events for each write
        wait_until("node 3 leads", lambda: cluster.leader() == 3)
        link = self.enterContext(contextlib.closing(Proxy(cluster.address(3))))
        output = cluster.folder / "followed"
        follower = self.enterContext(subprocess.Popen(
            [FILA, "--direct", "--server", link.listen("127.0.0.1:0"), "cluster", "events", "--follow"],
            stdout=self.enterContext(output.open("w")), stderr=subprocess.DEVNULL))
        self.addCleanup(follower.terminate)
        add_dead_letters(cluster, ["the first"])
        wait_until("it is printed", lambda: 'task_id="the first"' in output.read_text())
        cluster.call("queues/other/tasks", {}, node=3)
        wait_until("a frequent event follows", lambda: "request_cs" in output.read_text().partition("the first")[2])
        link.lead_to(None)
        for _ in range(600):
            cluster.call("queues/other/tasks", {}, node=3)
        add_dead_letters(cluster, ["the last"])
        past = cluster.fila("--direct", "--server", cluster.address(3), "cluster", "events")
        self.assertIn("election_win", past)
        self.assertNotIn(output.read_text().splitlines()[-1], past)
        link.lead_to(cluster.address(3))
        wait_until("it follows again", lambda: "the last" in output.read_text())
        self.assertEqual(output.read_text().count("election_win"), past.count("election_win"))


class Floods(unittest.TestCase):
    def test_a_backlog_is_counted_and_a_single_task_is_named(self):
        cluster = self.enterContext(Cluster((1,)))

        def reported(what, queue):
            counts = re.findall(rf"tasks?_{what} queue={queue} (?:count=(\d+)|task_id)", cluster.log(1))
            return sum(int(count or 1) for count in counts)

        cluster.fila("enqueue", "--queue", "held", "--count", "1000", "x")
        cluster.call("queues/held/tasks:dequeue", {"max_tasks": 1000, "lease_duration": "1s"})
        with watch(cluster) as events:
            cluster.fila("enqueue", "--queue", "push", "--ttl", "1s", "--count", "20000", "x")
            next(event for event in events if event.startswith("tasks_dead queue=push"))
        wait_until("all are logged", lambda: (reported("dead", "push"), reported("requeued", "held")) == (20000, 1000))
        add_dead_letters(cluster, [f"task-{number}" for number in range(300)])
        cluster.stop(1)
        self.assertEqual(reported("dead", "mail"), 300)
        self.assertIn("task_dead queue=mail task_id=task-0 ", cluster.log(1))
        self.assertLess(cluster.log(1).count("\n"), 1000)


class Outages(unittest.TestCase):
    def test_a_leader_counts_from_when_its_majority_fell_silent(self):
        cluster = self.enterContext(Cluster(flags=["--heartbeat_timeout=3s"]))
        wait_until("node 3 leads", lambda: cluster.leader() == 3)
        cluster.fila("enqueue", "x")
        for follower in 1, 2:
            cluster.kill(follower, signal.SIGSTOP)
        frozen = time.time()
        lasting, = wait_until("the leader gives up", lambda: [
            outage for outage in json.loads(cluster.get(3, "/web/state"))["outages"] if outage["seconds"] is None])
        self.assertLess(datetime.datetime.fromisoformat(lasting["start"]).timestamp(), frozen + 1.5, "not 3 s later")


class TaskSteps(unittest.TestCase):
    def test_name_what_happened_and_nothing_else(self):
        cluster = self.enterContext(Cluster((1,)))
        with watch(cluster) as events:
            cluster.call("queues/a/tasks", {"task_id": "x"})
            cluster.call("queues/-/tasks:batch", {"tasks": [
                {"queue": "b", "task_id": "y z"}, {"queue": "a", "task_id": "x"}, {"queue": "c", "task_id": "w"}]})
            stale = leases_of(cluster, "a", 1)
            cluster.call("queues/a/tasks:nack", {"leases": stale, "delay": "0s"})
            leases = leases_of(cluster, "a", 1)
            cluster.call("queues/a/tasks:ack", {"leases": stale})
            cluster.call("queues/a/tasks:ack", {"leases": leases})
            cluster.fila("work", "--queue", "b", "--exec", "true", "--then", "d")
            cluster.call("queues/many/tasks:batch", {"tasks": [{}] * 1000})
            add_dead_letters(cluster, ["end"])
            steps = steps_until(events, "task_step queue=mail")
        self.assertEqual(steps[:9], [
            "queue=a task_id=x step=added", 'queue=b task_id="y z" step=added', "queue=c task_id=w step=added",
            *(f"queue=a task_id=x step={step}" for step in ("leased", "failed", "leased", "acked")),
            *(f'queue=b task_id="y z" step={step}' for step in ("leased", "acked"))])
        self.assertEqual([step.split()[0] for step in steps[9:]], ["queue=d"] + ["queue=many"] * 16)

    def test_need_admin_for_their_queue(self):
        cluster = Cluster((1,)).guard("all", caller("ops", "all", admin=["*"], enqueue=["*"], dequeue=["*"]),
                                      caller("graphs", "monitor", monitor=True),
                                      caller("team", "some", monitor=True, admin=["shop-*"]))
        with cluster, watch(cluster, "monitor") as of_monitor, watch(cluster, "some") as of_team:
            for queue in "bank", "shop-eu":
                cluster.call(f"queues/{queue}/tasks", {"task_id": "x"})
            add_dead_letters(cluster, ["end"])
            self.assertEqual(steps_until(of_monitor, "task_dead"), [])
            self.assertEqual(steps_until(of_team, "task_dead"), ["queue=shop-eu task_id=x step=added"])


if __name__ == "__main__":
    main(jobs=4)
