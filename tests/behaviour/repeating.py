"""Scenarios: work is repeated when a caller asks for that, and not because an answer or an ack is late."""

import base64
import concurrent.futures
import pathlib
import re
from typing import Callable

from clients import Library, Receipt, Worker
from network import Link
from queues import Queue
from scenarios import scenario
from stage import Stage, wait_until

LOSS = "may get it too|may be delivered again|may run again|had ended"  # as workers log an ack that did not count
KILLS_COMMANDS = {"fila": "it kills a command whose lease is lost"}


@scenario(without={"fila": "each of its calls is a process of its own"})
def each_call_of_a_producer_brings_back_an_ended_task(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue)
    producer = client.producer(queue.node.address, queue.name, task_id="same")
    ends: list[Callable[[], object]] = [
        lambda: None, lambda: queue.cancel("same"), lambda: queue.call(":purge", {}),
        lambda: queue.call("/tasks:nack", {"leases": queue.lease_all(), "reject": True})]
    for end in ends:
        end()
        assert producer.add("x") == ("same", "new") and queue.state("same") == "READY"


def purge_before_the_answer(stage: Stage, add: Callable[[str], Receipt]) -> Receipt:
    """`add` gets an address. Its request has the word "unanswered"."""
    node, link = stage.node_behind_link()
    queue, threads = Queue(node, stage.queue), concurrent.futures.ThreadPoolExecutor(1)
    stage.callback(threads.shutdown, wait=False)
    link.loses_answers_after = b"unanswered"
    adding = threads.submit(add, link.address)
    wait_until("the node has the task", lambda: queue.count("ready"))
    queue.call(":purge", {})
    assert not adding.done()
    link.repair(node.address)
    receipt = adding.result()
    assert (queue.state(receipt.task_id), queue.count("ready")) == ("CANCELLED", 0)
    return receipt


@scenario()
def a_retry_brings_back_no_task_with_a_chosen_id(stage: Stage, client: Library) -> None:
    receipt = purge_before_the_answer(stage, lambda address: client.enqueue(address, stage.queue, "x", "unanswered"))
    assert receipt == ("unanswered", "cancelled"), receipt


@scenario()
def a_resent_batch_brings_back_no_task(stage: Stage, client: Library) -> None:
    purge_before_the_answer(stage, lambda address: client.batch(address, stage.queue, ["unanswered"])[0])


def with_a_long_backoff(stage: Stage, payload: str) -> Queue:
    """Its task has two attempts left. After the first, the backoff would be minutes."""
    queue = Queue(stage.shared_node, stage.queue, max_attempts=17)
    queue.add(worn=payload)
    for _ in range(15):
        queue.call("/tasks:nack", {"leases": queue.lease_all(), "delay": "0s"})
    return queue


@scenario(without={"fila": "an exit code can't name a pause"})
def a_pause_of_zero_means_at_once(stage: Stage, client: Library) -> None:
    queue = with_a_long_backoff(stage, "retry 0")
    client.worker(queue.node.address, queue.name)
    queue.wait_for("worn", "DEAD")


@scenario()
def a_stopped_worker_returns_its_task_without_a_pause(stage: Stage, client: Library) -> None:
    queue = with_a_long_backoff(stage, "hang 20")
    worker = client.worker(queue.node.address, queue.name, grace=1)
    wait_until("the handler begins", lambda: worker.attempts("worn"))
    worker.terminate()
    assert (worker.process.finish(), queue.state("worn")) == (0, "READY")


class Outage:
    """A worker that has begun the task "late", and then reaches no node. The handler ends once `gate` exists."""

    def __init__(self, stage: Stage, client: Library, action: str, attempts: int, concurrency: int = 1) -> None:
        node, link = stage.node_behind_link()
        self.link: Link = link
        self.queue = Queue(node, stage.queue, max_attempts=attempts)
        self.following = Queue(node, f"{stage.queue}-next")
        self.gate: pathlib.Path = stage.folder / "gate"
        self.queue.add(late=f"until {self.gate} {action}")
        self.worker: Worker = client.worker(link.address, stage.queue, lease=3, concurrency=concurrency,
                                            next_queue=self.following.name * action.startswith("then"))
        wait_until("the handler begins", lambda: self.worker.attempts("late"))
        link.lead_to(None)

    def await_expiry(self) -> None:
        wait_until("the lease expires", lambda: self.queue.state("late") in ("READY", "DEAD"))

    def check_done_once(self) -> None:
        self.link.lead_to(self.queue.node.address)
        wait_until("the task is done", lambda: self.queue.state("late") == "ACKED")
        self.worker.terminate()
        assert self.worker.process.finish() == 0 and self.worker.attempts("late") == [1]
        assert not re.search(LOSS, self.worker.process.log())


@scenario(ack=("echo done", 20), ack_of_a_dead_letter=("echo done", 1), completion=("then 1 10", 20))
def an_outage_that_outlasts_the_lease_loses_no(stage: Stage, client: Library, action: str, attempts: int) -> None:
    """The worker's own dequeue, for its idle slot, must not overtake the ack."""
    outage = Outage(stage, client, action, attempts, concurrency=2)
    outage.gate.touch()
    outage.await_expiry()
    outage.check_done_once()
    assert outage.following.count("ready") == action.startswith("then")


@scenario(without=KILLS_COMMANDS, ack=("echo done",), completion=("then 1 10",))
def a_handler_that_outlasts_its_lost_lease_still_sends_its(stage: Stage, client: Library, action: str) -> None:
    outage = Outage(stage, client, action, attempts=1)
    outage.await_expiry()
    outage.gate.touch()
    outage.check_done_once()
    assert outage.following.count("ready") == action.startswith("then")


def check_giving_up(stage: Stage, client: Library, action: str) -> None:
    node, link = stage.node_behind_link()
    queue = Queue(node, stage.queue, max_attempts=1)
    queue.add(half=action)
    worker = client.worker(link.address, queue.name, lease=3)
    wait_until("the handler begins", lambda: worker.attempts("half"))
    link.lead_to(None)
    wait_until("the handler returns", lambda: worker.stopped("half"))
    link.lead_to(node.address)
    worker.terminate()
    assert worker.process.finish() == 0
    queue.wait_for("half", "DEAD")


@scenario(without=KILLS_COMMANDS | {"cpp": "a handler says that it is done, so it can't do that by just returning"})
def a_handler_that_returns_because_its_lease_is_lost_is_not_done(stage: Stage, client: Library) -> None:
    check_giving_up(stage, client, "quit")


@scenario(without=KILLS_COMMANDS)
def a_handler_that_returns_because_it_can_not_save_is_not_done(stage: Stage, client: Library) -> None:
    check_giving_up(stage, client, "unsaved")


@scenario()
def a_part_of_a_result_does_not_pass_for_the_whole(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(cut="x")
    lease, = queue.lease_all()
    ending = {"result": base64.b64encode(b"the start").decode(), "result_problem": "the rest is missing"}
    queue.call("/tasks:ack", {"leases": [lease | ending]})
    waiter = client.waiter(queue.node.address, queue.name, "cut")
    assert waiter.finish() != 0 and "the rest is missing" in waiter.log(), waiter.output()
