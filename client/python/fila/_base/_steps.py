"""What the logic of a call asks for. A client carries out each step, and sends the outcome back into the generator."""

from __future__ import annotations

from dataclasses import dataclass
from types import ModuleType
from typing import Any, Callable, Dict, Generator, NamedTuple, Tuple, TypeVar, Union

from google.protobuf import descriptor_pb2

from fila.v1 import admin_pb2, broadcast_pb2, cluster_pb2, queue_pb2, schedule_pb2, set_pb2, worker_pb2

T = TypeVar("T")
LARGE_BYTES = 16 << 10  # a larger request must not hold up others
OWN_QUEUES = "-"  # as the queue of a batch: each task names its own


@dataclass(frozen=True)
class Try:
    """Send the request to the node. The outcome is an Answer, or a Failure is raised."""

    node: str
    request: Any
    timeout: float
    cluster: str = ""  # if not empty, send it only to a node of this cluster


class SharedTry(Try):
    """Adds a small task, which can travel with those of other callers."""


class Probe(Try):
    """Ask the node for the cluster's status. The question outlives the timeout, and the next Probe gets its answer. So
    short timeouts find a near node at once, and a far one all the same."""


@dataclass(frozen=True)
class Pause:
    """Wait."""

    seconds: float


class Answer(NamedTuple):
    """A response, and the address of the leader if the node said it."""

    response: Any
    leader: str


Steps = Generator[Union[Try, Pause], Any, T]
Outcome = Union[Answer, Exception]
Report = Callable[[Outcome], None]  # called once, on any thread; must not block
Cancel = Callable[[], object]


def _streams(method: Any) -> bool:
    proto = descriptor_pb2.MethodDescriptorProto()
    method.CopyToProto(proto)
    return bool(proto.client_streaming or proto.server_streaming)


def _methods(*modules: ModuleType) -> Dict[str, Tuple[str, Any]]:
    """The path and response class of each method with one request and one response, by the name of its request."""
    return {
        method.input_type.full_name: (f"/{service.full_name}/{method.name}", getattr(module, method.output_type.name))
        for module in modules for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods
        if not _streams(method)}


_METHODS = _methods(queue_pb2, admin_pb2, cluster_pb2, schedule_pb2, set_pb2, broadcast_pb2, worker_pb2)


def method_of(request: Any) -> Tuple[str, Any]:
    """The path of the method that takes this request, and the class of its response."""
    if isinstance(request, type) or not hasattr(request, "SerializeToString"):
        raise TypeError(f"request must be a message such as GetQueueStatsRequest(), not {type(request).__name__}")
    name = request.DESCRIPTOR.full_name
    if name not in _METHODS:
        raise TypeError(f"{name} is not the request of a call with one response")
    return _METHODS[name]
