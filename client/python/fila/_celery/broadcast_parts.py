"""How one of kombu's messages travels as broadcasts. Each part is "ID NUMBER COUNT\\n" and a piece of the message.

A call carries 1 MiB, but a worker's list of revoked tasks can be several. The id also exposes the copies that arrive
when a call is repeated after a failover.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Iterable, Iterator, List, NamedTuple, Optional

from fila.v1 import broadcast_pb2

KEY_BYTES_MOST = 255
CALL_MESSAGES, CALL_BYTES = 1000, 1 << 20
PART_BYTES = CALL_BYTES - 1024  # leaves room for the key and the first line
MESSAGE_BYTES_MOST = 16 << 20
UNFINISHED_MOST = 64  # parts that wait for the rest of their messages
REMEMBERED_IDS = 4096


class Outgoing(NamedTuple):
    id: str
    key: str
    payload: bytes


def short_key(key: str) -> str:
    """Nodes only preselect by the key, so its beginning is enough."""
    return key.encode(errors="ignore")[:KEY_BYTES_MOST].decode(errors="ignore")


def requests(channel: str, messages: Iterable[Outgoing]) -> Iterator[broadcast_pb2.PublishRequest]:
    """As few as the limits of a call allow."""
    request, size = broadcast_pb2.PublishRequest(channel=channel), 0
    for message in messages:
        starts = range(0, len(message.payload) or 1, PART_BYTES)
        for number, start in enumerate(starts):
            part = f"{message.id} {number} {len(starts)}\n".encode() + message.payload[start:start + PART_BYTES]
            if len(request.messages) == CALL_MESSAGES or size + len(part) + KEY_BYTES_MOST > CALL_BYTES:
                yield request
                request, size = broadcast_pb2.PublishRequest(channel=channel), 0
            request.messages.add(key=message.key, payload=part)
            size += len(part) + KEY_BYTES_MOST
    if request.messages:
        yield request


class Assembler:
    """For one listener."""

    def __init__(self) -> None:
        self._unfinished: OrderedDict[bytes, List[bytes]] = OrderedDict()
        self._finished: OrderedDict[bytes, None] = OrderedDict()

    def add(self, part: bytes) -> Optional[bytes]:
        """The message that this part completes, if it is a new one. Raises ValueError for what is no part."""
        line, _, piece = part.partition(b"\n")
        name, number, count = line[:256].split(b" ")
        if name in self._finished or int(number) != len(self._unfinished.get(name, ())):
            return None
        pieces = [*self._unfinished.pop(name, ()), piece]
        if len(pieces) < int(count):
            self._unfinished[name] = pieces
            while sum(map(len, self._unfinished.values())) > UNFINISHED_MOST:
                self._unfinished.popitem(last=False)
            return None
        self._finished[name] = None
        if len(self._finished) > REMEMBERED_IDS:
            self._finished.popitem(last=False)
        return b"".join(pieces)
