"""Stand-ins for nodes that an operator has got wrong. Each says about itself what the scenario wants."""

import concurrent.futures
import sys
import threading
from typing import Any, Callable, Iterator, Sequence

import grpc

import http_front
import network
from harness import PATIENCE_SECONDS, TOP, free_address
from stage import Stage

sys.path.insert(0, str(TOP / "client/python"))

from fila.v1 import cluster_pb2

SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"  # as HealthCheckResponse


class Front(grpc.GenericRpcHandler):  # type: ignore[misc]
    """Answers questions about the cluster itself, and passes all other calls on to the shared node."""

    def __init__(self, stage: Stage, node: int) -> None:
        self.status = cluster_pb2.GetClusterStatusResponse(node_id=node)
        self.visits = 0  # questions and calls
        self.calls: list[str] = []  # the methods that it has served
        self.answers: dict[str, Callable[[bytes, Any], bytes]] = {}  # for methods that are not passed on
        self.refuses_nacks = False  # as if there were no leader
        self.awake, self.has_answered = threading.Event(), threading.Event()
        self.awake.set()
        self._channel = stage.enter_context(grpc.insecure_channel(stage.shared_node.address))
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(32), [self])
        self.address = free_address()
        server.add_insecure_port(self.address)
        server.start()
        http_front.serve(stage, self)
        stage.callback(lambda: server.stop(0).wait())
        stage.callback(lambda: self.awake.set())

    def says(self, cluster: str, voters: dict[int, str], leader: int, **fields: Any) -> "Front":
        members = [cluster_pb2.Member(node_id=node, address=address, reachable=True, role="MEMBER_ROLE_FOLLOWER",
                                      prepared_index=1, http_url=f"http://{network.for_http(address)}")
                   for node, address in voters.items()]
        self.status = cluster_pb2.GetClusterStatusResponse(
            node_id=self.status.node_id, cluster_id=cluster, members=members, leader_id=leader,
            **{"epoch": f"1.{leader or 1}", **fields})
        return self

    def service(self, details: Any) -> Any:
        return grpc.stream_stream_rpc_method_handler(lambda requests, call: self._serve(details.method, requests, call))

    def _serve(self, path: str, requests: Iterator[bytes], call: Any) -> Iterator[bytes]:
        self.awake.wait(PATIENCE_SECONDS)
        self.visits += 1
        status, method = self.status, path.rpartition("/")[2]
        expected = dict(call.invocation_metadata()).get("fila-cluster")
        if method == "GetClusterStatus":
            call.add_callback(self.has_answered.set)
            yield status.SerializeToString()
        elif method == "Check":
            yield SERVING if status.leader_id else NOT_SERVING
        elif method == "Watch":
            ended = threading.Event()
            is_open = call.add_callback(ended.set)
            yield SERVING if status.leader_id == status.node_id else NOT_SERVING
            ended.wait(None if is_open else 0)
        elif not status.leader_id or expected not in (None, status.cluster_id):
            call.abort(grpc.StatusCode.UNAVAILABLE, "no leader, or another cluster")
        elif method == "Nack" and self.refuses_nacks:
            call.abort(grpc.StatusCode.UNAVAILABLE, "no leader")
        elif method in self.answers:
            yield self.answers[method](next(requests), call)
        else:
            self.calls.append(method)
            responses = self._channel.stream_stream(path)(requests)
            call.add_callback(responses.cancel)
            try:
                yield from responses
            except grpc.RpcError as error:
                call.abort(error.code(), error.details())


def three(stage: Stage) -> tuple[Front, Front, Front, dict[int, str]]:
    """Also their addresses by id."""
    one, two, last = (Front(stage, node) for node in (1, 2, 3))
    return one, two, last, {1: one.address, 2: two.address, 3: last.address}


def servers(fronts: Sequence[Any]) -> str:
    return ",".join(front.address for front in fronts)
