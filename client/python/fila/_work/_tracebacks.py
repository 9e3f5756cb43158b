"""Formats exceptions as Python does, but faster. Thread-safe.

Python reads and parses the source of each frame, which takes longer than all else that a worker does for a task. In an
outage, every task fails at the same place, so the text of its frames is kept.
"""

from __future__ import annotations

import logging
import sys
import traceback
from types import CodeType, TracebackType
from typing import Any, Dict, List, Optional, Tuple

STACKS_KEPT = 256

_OPTIONS: Dict[str, Any] = {"compact": True} if sys.version_info >= (3, 10) else {}  # as in format_exception
_stacks: Dict[Tuple[object, ...], _Stack] = {}


class _Stack(traceback.StackSummary):
    """Formatted once. It holds the code objects, so that no others can get their ids."""

    def __init__(self, frames: TracebackType, codes: List[CodeType]) -> None:
        summary = traceback.extract_tb(frames)
        super().__init__(summary)
        self._text = "".join(summary.format())
        self._codes = codes

    def format(self, **_: object) -> List[str]:
        return [self._text]


def formatted(error: BaseException, frames: Optional[TracebackType]) -> str:
    """As traceback.format_exception. It runs the exception's own code, and so can raise."""
    whole = traceback.TracebackException(type(error), error, frames, limit=0, **_OPTIONS)
    is_alone = whole.__cause__ is None and whole.__context__ is None and getattr(whole, "exceptions", None) is None
    if is_alone and frames and (stack := _stack_of(frames)):
        return "".join(["Traceback (most recent call last):\n", *stack.format(), *whole.format_exception_only()])
    left: List[Tuple[Any, Any, Optional[TracebackType]]] = [(whole, error, frames)]
    while left:
        summary, each, own_frames = left.pop()
        if own_frames:
            summary.stack = _stack_of(own_frames)
        related = [(summary.__cause__, each.__cause__), (summary.__context__, each.__context__)]
        if getattr(summary, "exceptions", None):
            related += zip(summary.exceptions, each.exceptions)
        left += [(inner, other, other.__traceback__) for inner, other in related if inner is not None]
    return "".join(whole.format())


def warn_with_traceback(log: logging.Logger, error: BaseException, message: str, *arguments: object) -> None:
    """As log.warning(message, *arguments, exc_info=error)."""
    if not log.isEnabledFor(logging.WARNING):
        return
    caller, info = sys._getframe(1), (type(error), error, error.__traceback__)
    record = log.makeRecord(log.name, logging.WARNING, caller.f_code.co_filename, caller.f_lineno, message, arguments,
                            info, caller.f_code.co_name)
    if record.exc_info is info and _prints_plainly(log):
        try:
            record.exc_text = formatted(error, error.__traceback__).removesuffix("\n")
        except Exception:  # the handlers will meet this too, and report it
            pass
    log.handle(record)


def _stack_of(frames: TracebackType) -> _Stack:
    key: List[object] = [getattr(sys, "tracebacklimit", None)]
    codes: List[CodeType] = []
    each: Optional[TracebackType] = frames
    while each:
        codes.append(each.tb_frame.f_code)
        key += id(codes[-1]), each.tb_lasti, each.tb_lineno
        each = each.tb_next
    stack = _stacks.get(tuple(key))
    if stack is None:
        if len(_stacks) >= STACKS_KEPT:
            _stacks.clear()
        stack = _stacks[tuple(key)] = _Stack(frames, codes)
    return stack


def _prints_plainly(log: logging.Logger) -> bool:
    """False if the program's own filter, handler or formatter could shorten or hide a traceback. A record that comes
    with its text would bypass them."""
    handlers: List[Any] = []
    each: Optional[logging.Logger] = log
    while each:
        handlers += each.handlers
        each = each.parent if each.propagate else None
    return not log.filters and all(
        isinstance(handler, logging.StreamHandler) and type(handler).__module__ in ("logging", "logging.handlers")
        and not handler.filters and (handler.formatter is None or type(handler.formatter) is logging.Formatter)
        for handler in handlers or [logging.lastResort])
