"""Scenarios: what the list of workers shows of each client."""

import re
import socket

from examples import Example
from queues import Queue
from scenarios import scenario
from stage import wait_until


def workers_of(queue):
    return queue.node.call(f"workers?queue={queue.name}")["workers"]


def assert_described(worker, queue, client):
    version = queue.node.call("cluster")["members"][0]["version"]
    own = rf"fila-(cpp|go|python|typescript)/{re.escape(version)}"
    assert re.fullmatch(r"grpc-(ruby/.+|java)" if isinstance(client, Example) else own, worker["library"]), worker
    assert (worker["host"], worker["address"]) == (socket.gethostname(), "127.0.0.1"), worker
    assert worker["queues"] == [queue.name], worker


@scenario()
def a_waiting_worker_is_listed_with_its_host_and_library(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    client.worker(queue.node.address, queue.name)
    [worker] = wait_until("it waits", lambda: [worker for worker in workers_of(queue) if worker["waiting"]])
    assert_described(worker, queue, client)


@scenario()
def a_busy_worker_describes_itself_to_a_node_that_has_restarted(stage, client):
    """It asks for no task, so the node learns this from the extensions of its lease."""
    queue = Queue(stage.node(), stage.queue)
    queue.add(long="report")
    client.worker(queue.node.address, queue.name)
    wait_until("it reports", lambda: queue.get("long")["task"].get("progress"))
    queue.node.kill()
    queue.node.cluster.start(queue.node.number)
    queue.node.cluster.wait_ready(queue.node.number)
    [worker] = wait_until("it is heard", lambda: [worker for worker in workers_of(queue) if worker["library"]])
    assert_described(worker, queue, client)
    [task] = worker["tasks"]
    assert (task["task_id"], task["attempt"], task["progress"]["total"]) == ("long", 1, "1000000"), worker
    assert not worker["waiting"], worker
