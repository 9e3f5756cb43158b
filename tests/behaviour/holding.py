"""Scenarios: a worker keeps its long tasks through faults, and loses them only when it can't work."""

import os
import signal
from typing import Callable

import clients
from clients import Library, Worker
from harness import free_address, freeze
from harness.cluster import caller
from harness.tls import Authority
from leaving import Linked
from network import endpoint
from queues import Queue
from renewing import EVERYTHING, Secret, files_of, new_node
from scenarios import scenario
from stage import Stage, wait_until

ONLY_EXAMPLES = {tuple(clients.ALL): "it checks what the examples do with a stream whose leases the node keeps"}


def await_renewals(queue: Queue, task: str, count: int) -> None:
    """Fails if the task's first lease ends instead."""
    def has_them() -> bool:
        found = queue.get(task)["task"]
        assert (found["state"], found["attempt"]) == ("TASK_STATE_LEASED", 1), queue.get(task)
        ends.add(found["due_time"])
        return len(ends) > count

    ends: set[str] = set()
    wait_until(f"the lease of {task} is renewed", has_them)


def await_beginnings(worker: Worker, *tasks: str) -> None:
    wait_until("the handlers begin", lambda: all(map(worker.attempts, tasks)))


@scenario()
def a_worker_runs_as_many_tasks_at_once_as_it_is_given(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(one="hang 1", two="hang 1", three="hang 1", four="echo")
    worker = client.worker(queue.node.address, queue.name, concurrency=3, prefetch=0, lease=6)
    await_beginnings(worker, "one", "two", "three")
    await_renewals(queue, "three", 1)
    assert not worker.attempts("four")
    queue.cancel("three")
    queue.wait_for("four", "ACKED")


@scenario()
def the_task_of_a_suspended_worker_comes_back(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(long="hang 1")
    worker = client.worker(queue.node.address, queue.name, lease=5)
    await_beginnings(worker, "long")
    freeze(worker.process.pid)
    # At 40 s, the node would close the silent connection anyway.
    wait_until("the task is back", lambda: queue.state("long") == "READY", 30)
    os.kill(worker.process.pid, signal.SIGCONT)
    wait_until("the handler stops", lambda: worker.stopped("long"))
    queue.wait_for("long", "ACKED")


@scenario(without=ONLY_EXAMPLES, killed=(Linked.kill, 12), frozen=(Linked.freeze, 30), cut_off=(Linked.silence, 20),
          reset=(Linked.cut_off, 20))
def a_long_task_runs_once_if_its_node_is(stage: Stage, client: Library, fault: Callable[[Linked, int], None],
                                         lease: int) -> None:
    """The worker has no free slot, and is stopping. At first it can reach only the leader."""
    nodes, gate = Linked(stage), stage.folder / "gate"
    *followers, leader = nodes.servers.split(",")
    links = [stage.link() for _ in followers]
    nodes.queue.add(long=f"until {gate} echo", waiting="echo")
    worker = client.worker(",".join([leader, *(link.address for link in links)]), stage.queue, lease=lease)
    await_beginnings(worker, "long")
    worker.terminate()
    for link, follower in zip(links, followers):
        link.lead_to(follower)
    fault(nodes, 3)
    nodes.wait_for_leader(2)
    await_renewals(nodes.queue, "long", 3)
    gate.touch()
    assert worker.process.finish() == 0 and worker.attempts("long") == [1]
    assert (nodes.queue.state("long"), nodes.queue.state("waiting")) == ("ACKED", "READY")
    assert not worker.attempts("waiting"), "the new stream has forgotten the stop"


@scenario(without=ONLY_EXAMPLES)
def handlers_that_compute_keep_their_leases(stage: Stage, client: Library) -> None:
    """They outlast the silence that a node allows, and the lease after it."""
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    queue.add(one="spin 16", other="spin 16")
    worker = client.worker(queue.node.address, queue.name, concurrency=2, lease=3)
    for task in "one", "other":
        assert not queue.wait_for(task, "ACKED").get("attempts")
    assert "has ended" not in worker.process.log()


@scenario(without=ONLY_EXAMPLES)
def any_failure_is_nacked_and_logged(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    queue.add(failed="fail", crashed="crash", garbled="garble")
    worker = client.worker(queue.node.address, queue.name, lease=3600)
    for task in "failed", "crashed", "garbled":
        attempt, = queue.wait_for(task, "DEAD")["attempts"]
        assert attempt["end"] == "ATTEMPT_END_NACKED" and task in attempt["reason"], attempt
        assert f"task {task} failed: " in worker.process.log()


@scenario(without=ONLY_EXAMPLES)
def an_ended_lease_and_a_stale_ack_are_logged(stage: Stage, client: Library) -> None:
    """The worker hears nothing until the second handler has returned, so it sends that ack."""
    node, link = stage.node_behind_link()
    queue, gate = Queue(node, stage.queue), stage.folder / "gate"
    queue.add(heard="hang 1", unheard=f"until {gate} echo")
    worker = client.worker(link.address, queue.name, concurrency=2, lease=3600)
    await_beginnings(worker, "heard", "unheard")
    queue.cancel("heard")
    wait_until("it logs the end", lambda: "task heard has ended: LEASE_END_CANCELLED" in worker.process.log())
    link.lead_to(None)
    queue.cancel("unheard")
    gate.touch()
    wait_until("the handler returns", lambda: "returns unheard" in worker.process.log())
    link.lead_to(node.address)
    wait_until("it logs the ack", lambda: "task unheard is done, but may run again" in worker.process.log())


@scenario(without=ONLY_EXAMPLES)
def a_handler_that_ignores_the_end_of_its_lease_keeps_its_slot_until_it_returns(stage: Stage, client: Library) -> None:
    queue, gate = Queue(stage.shared_node, stage.queue), stage.folder / "gate"
    queue.add(deaf=f"until {gate} echo", next="echo")
    worker = client.worker(queue.node.address, queue.name, lease=3600)
    await_beginnings(worker, "deaf")
    queue.cancel("deaf")
    wait_until("it logs the end", lambda: "task deaf has ended" in worker.process.log())
    gate.touch()
    queue.wait_for("next", "ACKED")
    assert worker.process.log().index("returns deaf") < worker.process.log().index("begins next")


@scenario(without=ONLY_EXAMPLES)
def an_idle_worker_stops_while_its_node_is_frozen(stage: Stage, client: Library) -> None:
    queue = Queue(stage.node(), stage.queue)
    worker = client.worker(queue.node.address, queue.name)
    wait_until("the worker waits for tasks", lambda: queue.node.call("workers").get("workers"))
    queue.node.kill(signal.SIGSTOP)
    worker.terminate()
    wait_until("it ends before keepalive breaks its stream", lambda: not worker.process.running(), 9)
    assert worker.process.finish() == 0


@scenario(without=ONLY_EXAMPLES)
def a_second_signal_ends_a_worker(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(first="stuck")
    worker = client.worker(queue.node.address, queue.name)
    await_beginnings(worker, "first")
    wait_until("it ends", lambda: worker.terminate() or not worker.process.running())
    assert worker.process.finish() == 1


@scenario(without=ONLY_EXAMPLES)
def a_worker_uses_tls_and_a_token_with_a_list_of_nodes(stage: Stage, client: Library) -> None:
    node, token = new_node(stage), "t" * 32
    node.guard(token, caller("app", token, **EVERYTHING))
    queue = Queue(node.start_all(), stage.queue)
    queue.add(first="echo")
    secret = Secret(stage, client, token_file=f"{token}\n", **files_of(node.authority, node.authority.issue()))
    client.environment["FILA_TLS_NAME"] = "127.0.0.1"
    # Nothing listens at the first address, and the node's certificate doesn't have it.
    servers = f"127.0.0.2:{endpoint(free_address())[1]},{node.servers}"
    worker = client.worker(servers, queue.name)
    queue.wait_for("first", "ACKED")
    worker.terminate()
    assert worker.process.finish() == 0
    queue.add(second="echo")

    def distrusts(address: str) -> None:
        doubter = client.worker(address, queue.name)
        wait_until("it fails", lambda: doubter.attempts("second") or doubter.process.log().count("failed: ") > 3)
        doubter.process.kill()
        assert queue.state("second") == "READY"

    with_other_name = stage.link(servers.split(",")[0], target=node.servers)
    client.environment["FILA_TLS_NAME"] = "127.0.0.2"
    distrusts(with_other_name.address)
    client.environment["FILA_TLS_NAME"] = "127.0.0.1"
    trusted = client.environment["FILA_CLIENT_TLS_CA"]
    client.environment["FILA_CLIENT_TLS_CA"] = str(Authority(stage.new_path("ca")).folder / "ca.pem")
    distrusts(node.servers)
    client.environment["FILA_CLIENT_TLS_CA"] = trusted

    (secret.folder / "wrong").write_text("w" * 32)
    client.environment["FILA_CLIENT_TOKEN_FILE"] = str(secret.folder / "wrong")
    assert client.worker(node.servers, queue.name).process.finish() == 1
