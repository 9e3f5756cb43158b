"""What this package's processes say to each other over a socket: each frame is a length and a pickled tuple."""

from __future__ import annotations

import asyncio
import contextlib
import pickle
import selectors
from typing import Any, Iterator, List, Tuple

Frame = Tuple[Any, ...]
_LENGTH_BYTES = 4
_READ_BYTES = 1 << 18


def frame(*message: object) -> bytes:
    data = pickle.dumps(message)
    return len(data).to_bytes(_LENGTH_BYTES, "big") + data


def is_readable(source: Any, seconds: float) -> bool:
    """Waits for a frame, or for the other side's end."""
    with selectors.DefaultSelector() as selector:
        selector.register(source, selectors.EVENT_READ)
        return bool(selector.select(seconds))


def read_frame(source: Any) -> Frame:
    """From a socket, and no further. Raises EOFError or OSError if the other side has ended."""
    def read(size: int) -> bytearray:
        data = bytearray()
        while len(data) < size:
            if not (part := source.recv(size - len(data))):
                raise EOFError
            data += part
        return data

    return tuple(pickle.loads(read(int.from_bytes(read(_LENGTH_BYTES), "big"))))


async def await_frame(reader: asyncio.StreamReader) -> Frame:
    """The same from a stream."""
    size = int.from_bytes(await reader.readexactly(_LENGTH_BYTES), "big")
    return tuple(pickle.loads(await reader.readexactly(size)))


def read_frames(source: Any) -> Iterator[List[Frame]]:
    """Until the other side has ended: each time all frames that have come, and at least one."""
    unread = bytearray()
    with contextlib.suppress(OSError):
        while data := source.recv(_READ_BYTES):
            unread += data
            frames = []
            while len(unread) >= (end := _LENGTH_BYTES + int.from_bytes(unread[:_LENGTH_BYTES], "big")):
                frames.append(pickle.loads(unread[_LENGTH_BYTES:end]))
                del unread[:end]
            if frames:
                yield frames
