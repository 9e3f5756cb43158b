"""Scenarios: a client reaches the right cluster, on the networks that real applications have."""

import subprocess
import time

import network
from harness import Skipped
from queues import Queue
from scenarios import scenario
from stage import free_address, wait_until

# A client that fails to notice a silent node still leaves it in the end, when an attempt times out or gRPC's keepalive
# closes the connection. For a waiting worker that takes at least 30 s, which is also the timeout of every call. A node
# without a leader gives up a moment earlier.
FALLBACK_SECONDS = 29


def round_trip(producer, queue):
    """Adds a task, and waits until a worker has done it."""
    queue.wait_for(producer.add("echo").task_id, "ACKED")


class Busy:
    """A producer and a worker that have found their node."""

    def __init__(self, client, servers, queue, concurrency=""):
        self._queue, self._producer = queue, client.producer(servers, queue.name)
        # A short lease would shorten its waits.
        self._worker = client.worker(servers, queue.name, concurrency, lease=3600)
        for _ in range(3):
            self._fallback_at = time.monotonic() + FALLBACK_SECONDS  # the worker's last wait begins after this
            round_trip(self._producer, queue)

    def go_on(self):
        """Fails unless the client notices by itself that its node is gone. Returns the seconds that each one took."""
        def has_a_task():  # the node can give the first ones to a wait whose connection is dead
            return any(map(self._worker.attempts, tasks)) or tasks.append(self._producer.add("echo").task_id)

        began = time.monotonic()
        tasks = [self._producer.add("echo").task_id]
        added = time.monotonic()
        wait_until("the worker has a task", has_a_task, FALLBACK_SECONDS)
        delivered = time.monotonic()
        assert delivered < self._fallback_at, "the worker has left only at its fallback"
        if not self._worker.attempts(tasks[0]):
            self._queue.call("/tasks:release", {"selection": {"task_ids": tasks[:1]}})
        self._queue.wait_for(tasks[0], "ACKED")
        return added - began, delivered - began


@scenario()
def round_trips_can_take_two_seconds(stage, client):
    node, link = stage.node_behind_link(delay=1.0)
    worker = client.worker(link.address, stage.queue)
    client.enqueue(link.address, stage.queue, "echo far", task_id="far")
    assert client.wait(link.address, stage.queue, "far")[0].strip() == "far"
    assert worker.attempts("far") == [1]
    assert Queue(node, stage.queue).state("far") == "ACKED"


@scenario()
def a_large_batch_crosses_a_slow_uplink(stage, client):
    node, link = stage.node_behind_link(delay=0.025, uplink=200_000)
    receipts = client.batch(link.address, stage.queue, ["x" * 4000] * 700)
    assert len({receipt.task_id for receipt in receipts}) == 700
    assert Queue(node, stage.queue).count("ready") == 700


@scenario(from_the_start=(True,), after_a_reconnect=(False,))
def advertised_addresses_lead_to_another_cluster(stage, client, from_the_start):
    """As when the client has a tunnel to one node, and a local cluster on the ports that the nodes advertise."""
    other = Queue(stage.shared_node, stage.queue)
    other.add(untouched="echo")
    addresses = [free_address() for _ in range(3)]
    links = [stage.link(target=other.node.address if from_the_start else address) for address in addresses]
    follower = stage.three_nodes(addresses, advertised=[link.address for link in links])[0]
    own = Queue(follower, stage.queue)
    worker, producer = client.worker(follower.address, own.name), client.producer(follower.address, own.name)
    for _ in range(3):
        round_trip(producer, own)
    for link in links:
        link.lead_to(other.node.address)
    for _ in range(3):
        round_trip(producer, own)
    assert other.count("ready") == 1 and other.state("untouched") == "READY" and not worker.attempts("untouched")


@scenario()
def work_goes_on_after_the_leader_is_killed(stage, client):
    nodes = stage.three_nodes()
    servers, queue = ",".join(node.address for node in nodes), Queue(nodes[0], stage.queue)
    client.worker(servers, queue.name)
    producer = client.producer(servers, queue.name)
    round_trip(producer, queue)
    nodes[-1].kill()
    round_trip(producer, queue)


@scenario()
def the_given_address_gets_a_new_cluster(stage, client):
    """As after a restore."""
    old = stage.node()
    client.worker(old.address, stage.queue)
    producer = client.producer(old.address, stage.queue)
    round_trip(producer, Queue(old, stage.queue))
    old_id = old.call("cluster")["cluster_id"]
    old.kill()
    new = stage.node(address=old.address)
    assert new.call("cluster")["cluster_id"] != old_id
    round_trip(producer, Queue(new, stage.queue))


@scenario(old_one_refuses=(network.Link.close,), old_one_is_silent=(network.Link.fall_silent,))
def a_name_gets_a_new_address(stage, client, leave):
    hosts, port = stage.folder / "hosts", network.endpoint(free_address())[1]
    own_hosts = {"LD_PRELOAD": "libnss_wrapper.so", "NSS_WRAPPER_HOSTS": str(hosts)}
    if subprocess.run(["true"], env=own_hosts, capture_output=True, check=False).stderr:
        raise Skipped("libnss-wrapper is not installed")
    client.environment |= own_hosts | {"GRPC_DNS_RESOLVER": "native", "GODEBUG": "netdns=cgo"}
    name = f"node.test:{port}"
    queue = Queue(stage.node(*network.advertising(name)), stage.queue)

    def move_to(host):
        link = stage.link(f"{host}:{port}", target=queue.node.address)
        draft = stage.new_path("hosts")
        draft.write_text(f"{host} node.test\n")
        draft.replace(hosts)
        return link

    old = move_to("127.0.0.2")
    # nss_wrapper notices a change only if the file's time differs by a second.
    wait_until("a second has passed", lambda: time.time() > hosts.stat().st_mtime + 1.1)
    busy = Busy(client, name, queue)
    move_to("127.0.0.3")
    leave(old)
    stage.figure("the producer found the new address", busy.go_on()[0], 10)


@scenario(without={"fila": "it waits for one task per process"}, heavy=True)
def thousands_of_waits_hold_up_nothing(stage, client):
    # More threads of Python starve the machine when they wake together.
    node, waits = stage.node(), 2000 if stage.queue.startswith("python-") else 5000
    idle, busy = Queue(node, f"{stage.queue}-idle"), Queue(node, stage.queue)
    for first in range(0, waits, 1000):
        idle.add(**{str(number): "" for number in range(first, first + 1000)})
    crowd = client.crowd(node.address, busy.name, waits)
    # A wait keeps its stream for longer than the driver's timeout, and the first task outlasts the driver's lease.
    for number, payload in enumerate(["sleep 8", "echo"]):
        crowd.process.send([payload])
        task = wait_until("a receipt", lambda: crowd.process.lines()[number:])[0].split()[0]
        wait_until("the worker has the task", lambda: crowd.attempts(task), FALLBACK_SECONDS)
        busy.wait_for(task, "ACKED")
        assert crowd.attempts(task) == [1]
    idle.call(":purge", {})
    wait_until("all waits have ended", lambda: "cancelled" in crowd.process.lines())
