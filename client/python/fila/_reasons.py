"""The reasons that a worker gives the cluster. It keeps only their beginning, so what matters comes first."""

from __future__ import annotations

import os
import sysconfig
import traceback

from fila._settings import without_tokens

KEPT_BYTES = 256
REASON_BYTES = 1024
PLACE_BYTES = 120  # of those that are kept, for the traceback

_OURS = os.path.dirname(__file__) + os.sep
_STANDARD = sysconfig.get_path("stdlib") + os.sep


def cut(text: str, most: int = REASON_BYTES) -> str:
    data = without_tokens(text).encode(errors="replace")
    return data.decode() if len(data) <= most else data[:most - 3].decode(errors="ignore") + "..."


def text_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return "(its __str__ has failed)"


def with_traceback(error: BaseException) -> str:
    """Such as "KeyError: 'to'; at mail.py:12 in address, from worker.py:7 in send": innermost first, and without the
    frames of libraries, unless there are no others."""
    frames = [(frame.f_code, line) for frame, line in traceback.walk_tb(error.__traceback__)
              if not frame.f_code.co_filename.startswith(_OURS)]
    own = [(code, line) for code, line in frames if not _is_library(code.co_filename)]
    places = [f"{os.path.basename(code.co_filename)}:{line} in {code.co_name}" for code, line in own or frames]
    place = "; at " + ", from ".join(dict.fromkeys(reversed(places))) if places else ""
    what = cut(_summary(error), KEPT_BYTES - min(len(place.encode(errors="replace")), PLACE_BYTES))
    cause = error.__cause__ or (None if error.__suppress_context__ else error.__context__)
    return cut(what + place + (f"; after {_summary(cause)}" if cause else ""))


def _summary(error: BaseException) -> str:
    text = text_of(error)
    return f"{type(error).__name__}: {text}" if text.strip() else type(error).__name__


def _is_library(file: str) -> bool:
    return file.startswith(_STANDARD) or "site-packages" in file or "dist-packages" in file
