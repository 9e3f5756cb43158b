"""The kinds of rows. Each public function of these modules makes a Row."""

import importlib.util
from collections.abc import Callable
from typing import Literal, NamedTuple

from harness import Skipped

from ..trial import Trial

Like = Literal["add", "work", "cycle", None]


class Row(NamedTuple):
    name: str
    like: Like  # its costs are also shown as a multiple of this for a plain task
    measure: Callable[[Trial], None]
    since: str = ""  # the first version that can run it

    @property
    def section(self) -> str:
        """Each section gets new nodes."""
        word = self.name.partition(".")[0]
        return {"legacy": "http", "django": "celery"}.get(word, word)


def need_module(module: str, package: str) -> None:
    if not importlib.util.find_spec(module):
        raise Skipped(f"{package} is not installed")
