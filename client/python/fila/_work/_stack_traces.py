"""The stack trace that a worker gives the cluster beside a failure's short reason."""

from __future__ import annotations

import contextlib
import re
import traceback

from fila._settings import without_tokens
from fila._work import _tracebacks
from fila._work._reasons import OURS, is_library

STACK_TRACE_BYTES = 4096  # queue.proto
OWN_FRAMES_BYTES = 1400

_LEFT_OUT = "\n[...]\n"
_FRAME = re.compile(r'^([ |]*)File "(.*)", line \d+.*(?:\n\1  .{1,200})?', re.MULTILINE)  # with its source line


def stack_trace_of(error: BaseException) -> str:
    """As Python prints it, with its causes. Empty for an error that was never raised. Never raises."""
    with contextlib.suppress(Exception):
        return as_stack_trace(_formatted(error))
    return ""


def as_stack_trace(formatted: str) -> str:
    return _shortened(without_tokens(formatted).encode(errors="backslashreplace").decode())


def _formatted(error: BaseException) -> str:
    frames = error.__traceback__
    if frames is None:
        return ""
    while frames and frames.tb_frame.f_code.co_filename.startswith(OURS):
        frames = frames.tb_next
    try:
        return _tracebacks.formatted(error, frames)
    except Exception:  # formatting runs the exception's own code
        return f"Traceback (most recent call last):\n{''.join(traceback.format_tb(frames))}{type(error).__name__}\n"


def _shortened(text: str) -> str:
    """The first cause is at the start, and the last exception at the end. The program's frames can be anywhere."""
    ends = _cut_middle(text, STACK_TRACE_BYTES)
    if ends == text:
        return text
    own = dict.fromkeys(found[0] for found in _FRAME.finditer(text) if not is_library(found[2]))
    if all(frame in ends for frame in own):
        return ends
    ends = _cut_middle(text, STACK_TRACE_BYTES - OWN_FRAMES_BYTES - len(_LEFT_OUT))
    middle = _cut_middle("\n".join(frame for frame in own if frame not in ends), OWN_FRAMES_BYTES)
    return _cut_middle(text, STACK_TRACE_BYTES, _LEFT_OUT + middle + _LEFT_OUT)


def _cut_middle(text: str, most: int, instead: str = _LEFT_OUT) -> str:
    data = text.encode()
    if len(data) <= most:
        return text
    half = (most - len(instead.encode())) // 2
    return data[:half].decode(errors="ignore") + instead + data[-half:].decode(errors="ignore")
