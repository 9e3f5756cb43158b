"""Measures rows on one build, or on two in turns."""

import contextlib
import signal
from collections.abc import Iterator

from harness import Skipped

from .builds import Build
from .measures import Row
from .nodes import Nodes, SecureNodes
from .results import Result
from .trial import Figures, Sizes, Trial

TRIAL_SECONDS_MAX = 100  # at the usual scale


@contextlib.contextmanager
def _time_limit(seconds: int) -> Iterator[None]:
    def give_up(*_: object) -> None:
        raise AssertionError(f"it took more than {seconds} s")  # a TimeoutError would pass for a node that is down

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(seconds)
    try:
        yield
    finally:
        signal.alarm(0)


class Rounds(contextlib.ExitStack):
    """Each build keeps its nodes for a section, so that a turn is cheap. They are idle during the other's turn."""

    def __init__(self, own: Build, other: Build | None, rounds: int, sizes: Sizes) -> None:
        super().__init__()
        self._own, self._other, self._rounds, self._sizes = own, other, rounds, sizes
        self._nodes: dict[Build, Nodes] = {}
        self._section = ""
        self._turns = 0

    def measure(self, row: Row) -> Result:
        """A build that fails has no figures, and takes no further turns."""
        result = Result()
        builds = {self._own: result.own}
        if self._other and self._other.lacks(row.since):
            result.remark = f"{self._other.name} lacks this"
        elif self._other:
            builds[self._other] = result.other
        for _ in range(self._rounds):
            self._turns += 1
            for build in list(builds)[::1 if self._turns % 2 else -1]:  # neither is always first
                try:
                    builds[build].append(self._try(row, build))
                except Skipped as missing:
                    return Result(problem=f"NOT MEASURED: {missing}")
                except Exception as error:
                    notes = "".join(f"\n{note}" for note in getattr(error, "__notes__", ()))
                    result.problem += f"FAILED with {build.name}: {error!r}{notes}"
                    builds.pop(build).clear()
                    self._section = ""  # the nodes may be in any state
        return result

    def _try(self, row: Row, build: Build) -> Figures:
        nodes = self._nodes_for(row.section, build)
        with _time_limit(round(TRIAL_SECONDS_MAX * max(1, self._sizes.scale))):
            with Trial(nodes, self._sizes) as trial:
                try:
                    row.measure(trial)
                except Exception as error:
                    error.add_note(trial.last_words())
                    raise
            trial.delete_queues()
            if self._other:
                nodes.wait_quiet()
        return trial.figures

    def _nodes_for(self, section: str, build: Build) -> Nodes:
        if section != self._section:
            self.close()
            self._nodes, self._section = {}, section
        if build not in self._nodes:
            self._nodes[build] = self.enter_context(SecureNodes(build) if section == "tls" else Nodes(build))
        return self._nodes[build]
