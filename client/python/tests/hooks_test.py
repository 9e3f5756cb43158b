#!/usr/bin/python3
"""Hooks around enqueues and handlers, on a real node."""

import contextlib
import pickle
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import main
from harness.cluster import Cluster

import fila

PARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
cluster = None


def setUpModule():
    global cluster
    cluster = unittest.enterModuleContext(Cluster(ids=(1,)))


class Recorder(fila.Hook):
    """Notes where it is, and signs each task. Each fault happens once: it names a place at which to raise."""

    def __init__(self, name="", notes=None, faults=()):
        self.name, self.notes, self.faults = name, [] if notes is None else notes, list(faults)

    def at(self, place):
        self.notes.append(self.name + place)
        if place in self.faults:
            self.faults.remove(place)
            raise RuntimeError(f"broken {place}")

    @contextlib.contextmanager
    def around_enqueue(self, call):
        self.at("before follow-up" if call.follow_up else "before enqueue")
        yield lambda task: task.headers.update(via=task.headers["via"] + self.name)
        self.at("after enqueue")

    @contextlib.contextmanager
    def around_handler(self, task):
        self.at("before handler")
        yield
        self.at("after handler")


class Suppressor(fila.Hook):
    def around_enqueue(self, call):
        return contextlib.suppress(Exception)

    def around_handler(self, task):
        return contextlib.suppress(Exception)


class Hooks(unittest.TestCase):
    def client(self, *hooks):
        return self.enterContext(fila.Client(cluster.servers, hooks=hooks))

    def work(self, client, queue, handler):
        """Runs a worker until the handler returns at the attempt that its payload names."""
        def handle(task):
            if task.attempt == task.json():
                client.stop()
            return handler(task)
        client.run(fila.worker(queue)(handle), stuck=None)

    def test_nest_in_their_order_and_see_every_task(self):
        notes = []
        client = self.client(Recorder("1", notes), Recorder("2", notes))
        client.enqueue("order", 1)
        self.work(client, "order", lambda task: fila.Done(task.headers, then=(("next", each) for each in "a")))
        self.assertEqual(notes, ["1before enqueue", "2before enqueue", "2after enqueue", "1after enqueue",
                                 "1before handler", "2before handler", "1before follow-up", "2before follow-up",
                                 "2after enqueue", "1after enqueue", "2after handler", "1after handler"])
        pickle.loads(pickle.dumps(client)).enqueue_many("next", ["b", "c"])
        client.open_set("set", "next")
        client.close_set("set")
        tasks = cluster.json("work", "--queue", "next", "--count", "4")
        self.assertEqual([task["headers"]["via"] for task in tasks], ["12"] * 4)

    def test_a_failure_before_an_enqueue_reaches_the_caller_and_a_later_one_does_not(self):
        client = self.client(Recorder(faults=["before enqueue", "after enqueue"]))
        with self.assertRaisesRegex(RuntimeError, "broken before enqueue"):
            client.enqueue("adding", "a", id="a")
        with self.assertLogs("fila", "ERROR"):
            self.assertEqual(client.enqueue("adding", "b", id="b").task_id, "b")
        self.assertEqual(cluster.task_ids("adding"), {"b"})

    def test_a_failure_around_a_handler_makes_the_task_come_again(self):
        client = self.client(Recorder(faults=["before handler", "before follow-up", "after handler"]))
        receipt = client.enqueue("again", 4)
        with self.assertLogs("fila", "WARNING"):
            self.work(client, "again", lambda task: fila.Done(task.attempt, then=[("once", None)]))
        self.assertEqual((client.wait(receipt).json(), len(cluster.task_ids("once"))), (4, 1))

    def test_can_not_suppress_a_failure(self):
        client = self.client(Suppressor())
        receipt = client.enqueue("loud", 2)
        with self.assertRaises(fila.Conflict):
            client.enqueue("loud", "other", id=receipt.task_id)
        with self.assertLogs("fila", "WARNING"):
            self.work(client, "loud", lambda task: 1 / (task.attempt - 1))
        self.assertEqual(client.wait(receipt).json(), 1)

    def test_a_bad_follow_up_still_makes_a_dead_letter(self):
        client = self.client(Recorder())
        receipt = client.enqueue("bad", 1)
        with self.assertLogs("fila", "WARNING"):
            self.work(client, "bad", lambda task: fila.Done(then=["no pair"]))
        with self.assertRaisesRegex(fila.TaskFailed, "follow-up tasks can't be added: then.0. must be a pair"):
            client.wait(receipt)

    def test_without_any_a_follow_up_keeps_the_trace(self):
        client = self.client()
        client.enqueue("plain", fila.NewTask(1, traceparent=PARENT, tracestate="a=b"))
        self.work(client, "plain", lambda task: fila.Done(then=[("kept", fila.NewTask(None, id="7"))]))
        task = cluster.call("queues/kept/tasks/7")
        self.assertEqual((task["traceparent"], task["tracestate"]), (PARENT, "a=b"))

    def test_must_be_hooks(self):
        for hooks in Recorder(), [Recorder]:
            with self.assertRaisesRegex(TypeError, "list of fila.Hook"):
                fila.Client(cluster.servers, hooks=hooks)


if __name__ == "__main__":
    main()
