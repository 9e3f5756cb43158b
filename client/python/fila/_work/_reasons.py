"""The reasons that a worker gives the cluster, which groups failures by their words. So one fault has one wording."""

from __future__ import annotations

import os
import sysconfig
import traceback
from typing import Any, Iterator, List, Optional

from fila._settings import without_tokens
from fila._work._shortening import pattern_of, shortened

KEPT_BYTES = 256
WHOLE_BYTES = 252  # a node assumes that it has cut a longer reason (server/queue/views/cause.cc)
REASON_BYTES = 1024
PLACE_BYTES = 90  # for the traceback
ERRORS_MOST = 4  # that one reason describes
CAUSES_MOST = 20  # that are followed; a chain can be a circle

OURS = os.path.dirname(os.path.dirname(__file__)) + os.sep  # the whole package
_STANDARD = sysconfig.get_path("stdlib") + os.sep


def cut(text: str, most: int = REASON_BYTES) -> str:
    data = without_tokens(text).encode(errors="replace")
    return data.decode() if len(data) <= most else data[:most - 3].decode(errors="ignore") + "..."


def text_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return "(its __str__ has failed)"


def chosen_reason(error: BaseException) -> str:
    """Of a Retry or Reject. Without a text, its name and place must do."""
    text = without_tokens(text_of(error))
    return shortened([text], WHOLE_BYTES)[0] if text.strip() else with_traceback(error)


def with_traceback(error: BaseException) -> str:
    """Such as "KeyError: 'to'; at mail.py:12 in address, from worker.py:7 in send; after OSError: no disk". A group
    names each of its faults once, in a fixed order. Never raises."""
    try:
        members = _faults_in(error)
        place = _place_of(members[0].__traceback__) or _place_of(error.__traceback__)
        parts = [(joint, _summary(each)) for member in members
                 for joint, each in [("; and ", member), *(("; after ", cause) for cause in _causes(member))]]
        while len(parts) > ERRORS_MOST:  # members say more than their causes
            del parts[max(range(len(parts)), key=lambda at: (parts[at][0] == "; after ", at))]
        joints = [f"{type(error).__name__}: " if _is_group(error) else "", *(joint for joint, _ in parts[1:])]
        texts = shortened([text for _, text in parts], WHOLE_BYTES - len("".join([place, *joints]).encode()))
        texts[0] += place
        return "".join(joint + text for joint, text in zip(joints, texts))
    except Exception:  # an exception's attributes can run its own code
        return _summary(error)


def raised_at(task: str, error: BaseException, frames: Any) -> str:
    """For an error that has come from another process, apart from its traceback."""
    name, place = cut(task, PLACE_BYTES) + ": ", _place_of(frames)
    return name + shortened([_summary(error)], WHOLE_BYTES - len((name + place).encode()))[0] + place


def is_library(file: str) -> bool:
    return file.startswith((OURS, _STANDARD)) or "site-packages" in file or "dist-packages" in file


def _is_group(error: BaseException) -> bool:
    """By name, because Python 3.9 and 3.10 get the class from a package."""
    return any(kind.__name__ == "BaseExceptionGroup" for kind in type(error).__mro__)


def _members(error: BaseException) -> Iterator[BaseException]:
    if _is_group(error):
        for member in getattr(error, "exceptions"):
            yield from _members(member)
    else:
        yield error


def _faults_in(error: BaseException) -> List[BaseException]:
    """The error itself, or one member of each kind in a group."""
    if not _is_group(error):
        return [error]
    members = sorted(_members(error), key=lambda member: (_place_of(member.__traceback__), _summary(member)))
    by_pattern = {pattern_of(_summary(member)): member for member in members}
    return [by_pattern[pattern] for pattern in sorted(by_pattern)]


def _causes(error: BaseException) -> List[BaseException]:
    """The nearest and the innermost of those that add something. Libraries often wrap a text several times."""
    chain = [error]
    while len(chain) < CAUSES_MOST and isinstance(cause := _cause_of(chain[-1]), Exception):
        chain.append(_faults_in(cause)[0])
    news = [each for each in chain[1:-1] if not text_of(each) or text_of(each) not in text_of(error)]
    by_pattern = {pattern_of(_summary(each)): each for each in news[:1] + chain[1:][-1:]}
    return [each for pattern, each in by_pattern.items() if pattern != pattern_of(_summary(error))]


def _cause_of(error: BaseException) -> Optional[BaseException]:
    """httpcore hides the operating system's error with `from None`, and has the same text for all of them."""
    if error.__cause__ is not None:
        return error.__cause__
    return None if error.__suppress_context__ and type(error).__module__ != "httpcore" else error.__context__


def _place_of(trace: Any) -> str:
    """Innermost first, and without the frames of libraries, unless there are no others."""
    frames = [(frame.f_code, line) for frame, line in traceback.walk_tb(trace)
              if not frame.f_code.co_filename.startswith(OURS)]
    own = [(code, line) for code, line in frames if not is_library(code.co_filename)]
    places = [f"{os.path.basename(code.co_filename)}:{line} in {code.co_name}" for code, line in own or frames]
    return cut("; at " + ", from ".join(dict.fromkeys(reversed(places))), PLACE_BYTES) if places else ""


def _summary(error: BaseException) -> str:
    text = without_tokens(text_of(error))
    return f"{type(error).__name__}: {text}" if text.strip() else type(error).__name__
