"""The stack trace that a worker gives the cluster beside a failure's short reason."""

from __future__ import annotations

import contextlib
import os
import traceback

from fila._settings import without_tokens

STACK_TRACE_BYTES = 4096  # queue.proto

_LEFT_OUT = "\n[...]\n"
_OURS = os.path.dirname(__file__) + os.sep


def stack_trace_of(error: BaseException) -> str:
    """As Python prints it, with its causes. Empty for an error that was never raised. Never raises."""
    with contextlib.suppress(Exception):
        return _cut_middle(without_tokens(_formatted(error)))
    return ""


def _formatted(error: BaseException) -> str:
    frames = error.__traceback__
    if frames is None:
        return ""
    while frames and frames.tb_frame.f_code.co_filename.startswith(_OURS):
        frames = frames.tb_next
    try:
        return "".join(traceback.format_exception(type(error), error, frames))
    except Exception:  # formatting runs the exception's own code
        return f"Traceback (most recent call last):\n{''.join(traceback.format_tb(frames))}{type(error).__name__}\n"


def _cut_middle(text: str) -> str:
    """The first cause is at the start, and the last exception at the end."""
    data = text.encode(errors="backslashreplace")
    if len(data) <= STACK_TRACE_BYTES:
        return data.decode()
    half = (STACK_TRACE_BYTES - len(_LEFT_OUT)) // 2
    return data[:half].decode(errors="ignore") + _LEFT_OUT + data[-half:].decode(errors="ignore")
