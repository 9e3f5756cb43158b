"""Scenarios: how a worker ends, because it is stopped or because it can't work."""

import re
import time

import clients
from failing import LAST_WORDS
from fronts import Front
from queues import Queue
from scenarios import scenario
from stage import Stage, wait_until

KILLS_COMMANDS = {"fila": "it kills a command that does not stop, so none can hold a place"}


@scenario(without_a_grace_period=("",), within_its_grace_period=(3600,))
def a_stopped_worker_finishes_what_has_begun(stage, client, grace):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(begun="sleep 4", waiting="echo")
    worker = client.worker(queue.node.address, queue.name, prefetch=1, lease=3600, grace=grace)
    wait_until("the handler begins", lambda: worker.attempts("begun"))
    worker.terminate()
    assert worker.process.finish() == 0
    assert (queue.state("begun"), queue.state("waiting")) == ("ACKED", "READY")
    assert not queue.get("waiting")["task"].get("attempt") and not worker.attempts("waiting")


@scenario()
def after_its_grace_period_a_worker_returns_its_tasks(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    tasks = {"obedient": "progress hang 1", "deaf": "progress stuck"}
    queue.add(**tasks)
    worker = client.worker(queue.node.address, queue.name, concurrency=2, lease=3600, grace=2)
    wait_until("the handlers begin", lambda: all(map(worker.attempts, tasks)))
    began = time.monotonic()
    worker.terminate()
    assert worker.process.finish() == 0
    assert time.monotonic() - began >= 2, "the handlers did not get their time"
    for task in tasks:
        found = queue.get(task)
        assert found["task"]["state"] == "TASK_STATE_READY", found
        attempt, = found["attempts"]
        assert "the worker was stopped" in attempt["reason"] and attempt.get("progress") == LAST_WORDS, attempt


def stop_in_an_outage(stage, client, grace, lease=3600):
    queue = Queue(stage.node(), stage.queue)
    queue.add(begun="sleep 4")
    worker = client.worker(queue.node.address, queue.name, lease=lease, grace=grace)
    wait_until("the handler begins", lambda: worker.attempts("begun"))
    queue.node.kill()
    worker.terminate()
    return queue, worker


@scenario()
def a_stopped_worker_delivers_its_ack_after_an_outage(stage, client):
    queue, worker = stop_in_an_outage(stage, client, grace="")
    time.sleep(16)  # the outage, which outlasts a call of most workers
    queue.node.restart()
    assert (worker.process.finish(), queue.state("begun")) == (0, "ACKED")


@scenario()
def a_stopped_worker_reports_an_ack_that_it_could_not_deliver(stage, client):
    _, worker = stop_in_an_outage(stage, client, grace=8)
    began = time.monotonic()
    assert worker.process.finish() != 0 and "may run again" in worker.process.log()
    stage.figure("the worker ends", time.monotonic() - began, 9)


@scenario()
def an_outage_does_not_hold_up_the_stop_of_an_idle_worker(stage: Stage, client: clients.Library) -> None:
    queue = Queue(stage.node(), stage.queue)
    worker = client.worker(queue.node.address, queue.name, grace=3600)
    wait_until("the worker waits for tasks", lambda: queue.node.call("workers").get("workers"))
    queue.node.kill()
    worker.terminate()
    began = time.monotonic()
    assert worker.process.finish() == 0
    stage.figure("the worker ends", time.monotonic() - began, 8)


@scenario()
def a_stopped_worker_does_not_wait_long_to_return_its_reserve(stage: Stage, client: clients.Library) -> None:
    queue, front = Queue(stage.shared_node, stage.queue), Front(stage, 1)
    front.says("real", {1: front.address}, 1).refuses_nacks = True
    queue.add(begun="sleep 4", waiting="echo")
    worker = client.worker(front.address, queue.name, prefetch=1, lease=3600, grace=3600)
    wait_until("the handler begins", lambda: worker.attempts("begun"))
    worker.terminate()
    queue.wait_for("begun", "ACKED")
    began = time.monotonic()
    assert worker.process.finish() == 0
    stage.figure("the worker ends", time.monotonic() - began, 8)


@scenario()
def a_stopped_worker_keeps_its_ack_beyond_its_lease(stage: Stage, client: clients.Library) -> None:
    queue, worker = stop_in_an_outage(stage, client, grace=3600, lease=15)
    time.sleep(22)  # the outage
    assert worker.process.running(), "it has given up, although a restarted cluster keeps leases for a while"
    queue.node.restart()
    assert worker.process.finish() == 0


@scenario()
def a_stop_uses_no_attempt_while_the_next_queue_is_full(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    following = Queue(stage.shared_node, f"{stage.queue}-next", max_tasks=1)
    following.add(other="echo")
    queue.add(first="then 1 10")
    worker = client.worker(queue.node.address, queue.name, next_queue=following.name)
    wait_until("the handler begins", lambda: worker.attempts("first"))
    worker.terminate()
    worker.process.finish()
    assert queue.state("first") == "READY" and not queue.get("first")["task"].get("attempt")


@scenario(without=KILLS_COMMANDS)
def a_worker_ends_when_stuck_handlers_hold_all_its_places(stage, client):
    """Python first replaces 200 of these handlers."""
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1, time_limit="3s")
    queue.add(**{f"stuck{number}": "stuck" for number in range(600)})
    worker = client.worker(queue.node.address, queue.name, concurrency=100, stuck=1)
    assert worker.process.finish() == 1
    assert re.search("stuck|hang|hung|stop", "".join(worker.process.log().splitlines()[-3:])), "it does not say why"
    assert queue.count("ready") > 0


@scenario()
def one_stuck_handler_does_not_end_a_worker(stage, client):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    client.enqueue(queue.node.address, queue.name, "stuck", task_id="stuck", time_limit=2)
    options = {} if isinstance(client, clients.Command) else {"stuck": 1}
    worker = client.worker(queue.node.address, queue.name, concurrency=2, **options)
    queue.wait_for("stuck", "DEAD")
    queue.add(slow="sleep 3", next="echo")  # so all places are held for longer than `stuck`
    queue.wait_for("slow", "ACKED")
    queue.wait_for("next", "ACKED")
    assert worker.process.running()
