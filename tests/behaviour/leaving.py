"""Scenarios: a client leaves a node that still accepts connections, but can't serve its calls."""

import itertools
import signal

import grpc

from connecting import Busy
from fronts import Front
from queues import Queue
from scenarios import scenario
from stage import free_address, wait_until

from fila.v1 import queue_pb2


class Linked:
    """Three nodes with links between them, which clients don't use. Node 3 leads."""

    def __init__(self, stage):
        addresses = {number: free_address() for number in (1, 2, 3)}
        self._links = {pair: stage.link(target=addresses[pair[1]]) for pair in itertools.permutations(addresses, 2)}
        self._peers = {own: {peer: link.address for (one, peer), link in self._links.items() if one == own}
                       for own in addresses}
        self._nodes = dict(zip(addresses, stage.three_nodes(list(addresses.values()), peers_of_each=self._peers)))
        self.servers, self.queue = ",".join(addresses.values()), Queue(self._nodes[1], stage.queue)

    def wait_for_leader(self, number):
        wait_until(f"node {number} leads", lambda: self._nodes[1].call("cluster").get("leader_id") == number)

    def kill(self, number):
        self._nodes[number].kill()

    def start(self, number):
        self._nodes[number].cluster.start(number, peers=self._peers[number])

    def freeze(self, number):
        self._nodes[number].kill(signal.SIGSTOP)

    def cut_off(self, number):
        for pair, link in self._links.items():
            if number in pair:
                link.lead_to(None)

    def silence(self, number):
        """Its links lose everything, but don't break."""
        for pair, link in self._links.items():
            if number in pair:
                link.fall_silent()


def note_times(stage, busy, target):
    for who, seconds in zip(("producer", "worker"), busy.go_on()):
        stage.figure(f"the {who} went on", seconds, target)


@scenario(frozen=(Linked.freeze, 3), cut_off=(Linked.cut_off, 5))
def a_leader_is_left_if_it_is(stage, client, fault, target):
    nodes = Linked(stage)
    busy = Busy(client, nodes.servers, nodes.queue)
    fault(nodes, 3)
    note_times(stage, busy, target)


@scenario(frozen=(Linked.freeze,), cut_off=(Linked.cut_off,))
def a_former_leader_is_left_if_it_is(stage, client, fault):
    """The worker's call stays there when another node takes over."""
    nodes = Linked(stage)
    nodes.kill(3)
    nodes.wait_for_leader(2)
    busy = Busy(client, nodes.servers, nodes.queue, concurrency=2)
    nodes.queue.add(slow="sleep 4")  # its ack tells the worker of the new leader
    nodes.queue.wait_for("slow", "LEASED")
    nodes.start(3)
    nodes.wait_for_leader(3)
    nodes.queue.wait_for("slow", "ACKED")
    fault(nodes, 2)
    note_times(stage, busy, 5)


@scenario(without={"go": "its waits never give up", "typescript": "fronts script only gRPC; checks.mjs has this"})
def a_refused_wait_asks_only_for_the_rest_of_its_time(stage, client):
    """So it outlasts a node with too many waits, which answers a call that has no time left to wait."""
    def answer(request, call):
        waits.append(queue_pb2.WaitTaskRequest.FromString(request).wait.ToMilliseconds())
        if len(waits) == 1:
            call.abort(grpc.StatusCode.ABORTED, "not now")
        return queue_pb2.WaitTaskResponse(end=queue_pb2.TASK_END_DONE, result=b"done").SerializeToString()

    front, waits = Front(stage, 1), []
    front.says("real", {1: front.address}, 1).answers["WaitTask"] = answer
    assert client.wait(front.address, stage.queue, "a")[0].strip() == "done"
    assert waits[1] < waits[0], waits
