"""The quick ways to describe a failure give the same text as the slow ones. logic_test.py runs these."""

import io
import logging
import random
import sys
import traceback
import unittest
from typing import Any, Callable, Iterator
from unittest import mock

import fila
from fila._work import _shortening, _stack_traces, _tracebacks


def caught(action: Callable[[], object]) -> BaseException:
    try:
        action()
    except BaseException as error:
        return error
    raise AssertionError("it has raised nothing")


def throw(error: BaseException, cause: Any = ..., depth: int = 0) -> None:
    if depth:
        throw(error, cause, depth - 1)
    if cause is ...:
        raise error
    raise error from cause


def while_handling(error: BaseException, cause: Any = ...) -> None:
    try:
        throw(OSError("first"))
    except OSError:
        throw(error, cause)


def errors(text: str) -> Iterator[BaseException]:
    inner = caught(lambda: throw(KeyError(text)))
    noted, circle = ValueError(f"two\nlines of {text}"), caught(lambda: throw(OSError(text)))
    noted.add_note(text)
    circle.__cause__ = caught(lambda: throw(OSError("other"), circle))
    yield from (inner, circle, KeyError("never raised"))
    for row in {}, {text: {}}, {text: {text: 0}}:  # three places in one line
        yield caught(lambda: 1 / row[text][text])
    yield from map(caught, [
        lambda: throw(noted, depth=20),
        lambda: throw(ValueError(text), inner),
        lambda: throw(ValueError(text), KeyError("never raised")),
        lambda: while_handling(ValueError(text)),
        lambda: while_handling(ValueError(text), None),
        lambda: while_handling(ValueError(text), inner),
        lambda: throw(ExceptionGroup(text, [inner, ExceptionGroup("inner", [circle, inner])]), noted),
        lambda: compile(f"{text} (", "input", "exec"),
        lambda: getattr(text, "uper"),
        *(lambda name=name: exec(compile("1 / 0", name, "exec")) for name in ("one", "other"))])


class Tracebacks(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(_tracebacks._stacks, clear=True))
        self.log, self.handler = logging.Logger("tested"), logging.StreamHandler(io.StringIO())
        self.log.addHandler(self.handler)

    def printed(self, write: Callable[[], None]) -> str:
        self.handler.setStream(io.StringIO())
        write()
        return self.handler.stream.getvalue()

    def check_log(self, error: BaseException) -> None:
        self.assertEqual(self.printed(lambda: _tracebacks.warn_with_traceback(self.log, error, "task %s", 7)),
                         self.printed(lambda: self.log.warning("task %s", 7, exc_info=error)))

    def test_are_as_python_prints_them(self) -> None:
        for text, limit in ("first", None), ("second", None), ("third", 1):
            with mock.patch.object(sys, "tracebacklimit", limit, create=True):
                for error in errors(text):
                    self.assertEqual(_tracebacks.formatted(error, error.__traceback__),
                                     "".join(traceback.format_exception(error)))
                    self.check_log(error)

    def test_format_the_frames_of_a_fault_only_once(self) -> None:
        counts = []
        with mock.patch.object(traceback.StackSummary, "format_frame_summary", return_value="") as format_frame:
            for number in range(3):
                error = caught(lambda: fila.Task("q", "1", b"%d{" % number).json())
                _tracebacks.warn_with_traceback(self.log, error, "failed")
                _stack_traces.stack_trace_of(error)
                counts.append(format_frame.call_count)
        self.assertEqual(counts, counts[:1] * 3)

    def test_keep_only_so_many_stacks(self) -> None:
        with mock.patch.object(_tracebacks, "STACKS_KEPT", 3):
            for depth in range(10):
                _stack_traces.stack_trace_of(caught(lambda: throw(KeyError(), depth=depth)))
        self.assertIn(len(_tracebacks._stacks), range(1, 4))

    def test_pass_the_filters_and_formatters_of_the_program(self) -> None:
        class Discreet(logging.Formatter):
            def formatException(self, _: object) -> str:
                return "(hidden)"

        def hide(record: logging.LogRecord) -> bool:
            record.exc_info = None
            return True

        for owner, name, value in ((self.handler, "formatter", Discreet()), (self.handler, "filters", [hide]),
                                   (self.log, "filters", [hide]), (self.log, "disabled", True)):
            with mock.patch.object(owner, name, value):
                self.check_log(caught(lambda: throw(KeyError("secret"))))

    def test_a_reason_is_left_whole_only_if_nothing_would_be_cut(self) -> None:
        chance = random.Random(1)
        words = ["7", " ", " ", ", ", "a", "/", ".", "@", "é", "\udc80", "ORA-001", "-", "x.Y"]
        for _ in range(2000):
            texts = ["".join(chance.choices(words, k=chance.randrange(12))) for _ in range(chance.randint(1, 3))]
            most = sum(map(_shortening._weight_at_most, texts))
            with mock.patch.object(_shortening, "_weight_at_most", lambda _: most + 1):
                slow = _shortening.shortened(texts, most)
            self.assertEqual(_shortening.shortened(texts, most), slow)
