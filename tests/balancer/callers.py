"""Producers, workers and waiters behind the balancer. Workers and waiters sit in a call until be_served() gives them
something to do, so a fault finds them waiting."""

import collections
import itertools
import threading

import wires
from harness import wait_until
from queues import Queue

PAUSE_SECONDS = 0.05  # between the calls of a producer, and after a failure


class Caller:
    """Its be_served() returns when it has done a piece of work that did not exist before."""

    waits = True  # in a call, between two pieces of work

    def __init__(self, nodes, name):
        self.name = name
        self.queue = Queue(nodes, "default" if name.startswith("legacy") else name.lower().replace(" ", "-"))
        self.confirmed, self.failures = [], collections.Counter()

    def add_task(self):
        """Past the balancer."""
        task = f"given-{len(self.confirmed)}"
        self.queue.add(**{task: "echo"})
        self.confirmed.append(task)
        return task

    def lost_tasks(self):
        confirmed = set(self.confirmed)
        listed = {each["task"]["task_id"] for each in self.queue.call("/tasks?page_size=1000")["tasks"]}
        return [task for task in confirmed - listed if not self.queue.get(task)]


class Plain(Caller):
    """Runs step() again and again on a thread of its own, and counts the calls that fail."""

    def __init__(self, stage, nodes, name, wire):
        super().__init__(nodes, name)
        self.wire, self._over = wire(nodes.front), threading.Event()
        self.prepare()
        threading.Thread(target=self._run, daemon=True).start()
        stage.callback(self.wire.close)
        stage.callback(self._over.set)

    def prepare(self):
        pass

    def _run(self):
        while not self._over.wait(0 if self.waits else PAUSE_SECONDS):
            try:
                self.step()
            except wires.CallFailed as failure:
                self.failures[str(failure)] += 1
                self._over.wait(PAUSE_SECONDS)
            except ValueError:  # what gRPC raises on a closed channel
                if not self._over.is_set():
                    raise


class Producer(Plain):
    waits = False

    def prepare(self):
        self._ids = map(str, itertools.count())

    def step(self):
        task = next(self._ids)
        self.wire.enqueue(self.queue.name, task)
        self.confirmed.append(task)

    def be_served(self):
        wanted = len(self.confirmed) + 2  # the first may have begun before now
        wait_until("a task is confirmed", lambda: len(self.confirmed) >= wanted)


class Working(Caller):
    def be_served(self):
        def has_done_one():
            states = set(map(self.queue.state, tasks))
            if not states & {"READY", "ACKED"}:  # they may have gone to a call that the worker no longer hears
                tasks.append(self.add_task())
            return "ACKED" in states
        tasks = []
        wait_until("a task is done", has_done_one)


class Worker(Plain, Working):
    def step(self):
        self.wire.work(self.queue.name)


class Waiter(Plain):
    def prepare(self):
        self._ended = 0
        self.add_task()

    def step(self):
        self._ended += self.wire.has_ended(self.queue.name, self.confirmed[self._ended])

    def be_served(self):
        awaited = self._ended
        self.add_task()  # for its next wait
        self.queue.cancel(self.confirmed[awaited])
        wait_until("the task's end is seen", lambda: self._ended > awaited)


class OwnProducer(Caller):
    """One of our clients. It ends if a call fails."""

    waits = False

    def __init__(self, nodes, name, client):
        super().__init__(nodes, f"{name} producer")
        self._producer = client.producer(nodes.front["grpc"], self.queue.name)

    def be_served(self):
        self.confirmed.append(self._producer.add("echo").task_id)


class OwnWorker(Working):
    def __init__(self, nodes, name, client):
        super().__init__(nodes, f"{name} worker")
        client.worker(nodes.front["grpc"], self.queue.name, lease=3600)  # a short lease would shorten its waits


PLAIN = {
    "stub Enqueue": (Producer, wires.Stub),
    "stub Dequeue": (Worker, wires.Stub),
    "stub Consume": (Worker, wires.Stream),
    "stub WaitTask": (Waiter, wires.Stub),
    "HTTP enqueue": (Producer, wires.Http),
    "HTTP enqueue anew": (Producer, wires.HttpWithoutKeepAlive),
    "HTTP dequeue": (Worker, wires.Http),
    "HTTP wait": (Waiter, wires.Http),
    "legacy enqueue": (Producer, wires.Legacy),
    "legacy dequeue": (Worker, wires.Legacy),
}


def start_all(stage, nodes, clients):
    """The plain callers, and a producer and a worker for each of {name: client}."""
    return [*(kind(stage, nodes, name, wire) for name, (kind, wire) in PLAIN.items()),
            *(kind(nodes, name, client) for name, client in clients.items() for kind in (OwnProducer, OwnWorker))]
