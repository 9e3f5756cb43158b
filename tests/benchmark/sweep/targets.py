"""What we ask of some rows."""

import statistics
from collections.abc import Mapping
from typing import NamedTuple

from .results import Result, ratios_of

FIGURES = {"per_second": "rate", "client_us": "client's cost", "nodes_us": "nodes' cost", "calls": "calls per task",
           "median_ms": "median in ms"}
BASE = "0.6.0"
NATS = "NATS with syncs"


class Target(NamedTuple):
    """The least for a rate, and the most for any other figure."""

    row: str
    figure: str  # of Figures
    bound: float
    of: str = ""  # makes the bound a multiple: of the same row in BASE or NATS, or of another row in this tree

    def __str__(self) -> str:
        sign = "≥" if self.figure == "per_second" else "≤"
        return f"{FIGURES[self.figure]} {sign} {self.bound}" + (f" × {self.of}" if self.of else "")

    @property
    def rows(self) -> list[str]:
        return [self.row] if self.of in ("", BASE, NATS) else [self.row, self.of]

    def judge(self, results: Mapping[str, Result], against: str) -> tuple[list[float], str]:
        """The value of each round, and the verdict on their median. `against` names the other build."""
        if self.of == NATS:
            return [], "not measured: needs compare/run --loads connections-64 --systems fila,nats"
        if missing := [row for row in self.rows if row not in results or not results[row].own]:
            return [], f"not measured: no figures for {missing[0]}"
        if self.of == BASE and against != BASE:
            return [], f"not measured: needs --against {BASE}"
        own, other = results[self.row].own, results[self.row].other if self.of == BASE else results[self.rows[-1]].own
        values = ratios_of(self.figure, own, other) if self.of else [getattr(each, self.figure) for each in own]
        if not values:
            return [], f"not measured: no figure for {self.of}"
        value = statistics.median(values)
        is_met = value >= self.bound if self.figure == "per_second" else value <= self.bound
        return values, "met" if is_met else "MISSED"


TARGETS = [
    Target("go.call.1", "per_second", 3, BASE),
    *(Target(f"{via}.call.1", "per_second", 2.5, BASE) for via in ("py", "aio", "ts")),
    *(Target(f"{via}.wake-up", "median_ms", 3) for via in ("go", "py", "aio", "ts")),
    Target("py.fan-in.per-set-of-10", "per_second", 2, BASE),
    *(Target(f"{via}.work.next", "per_second", 0.5, f"{via}.work") for via in ("py", "aio", "ts")),
    *(Target(f"{via}.work.fail", "per_second", 0.33, f"{via}.work") for via in ("py", "aio", "ts")),
    *(Target(f"{row}.100-queues", "per_second", 0.7, row)
      for row in ("go.add.64", "py.add.16", "aio.add.64", "ts.add.64")),
    Target("http.add.64", "per_second", 2.5, BASE),
    *(Target(f"http.{row}{form}", "nodes_us", 1.5, f"stub.{row}")
      for row in ("add.16.10k", "work.batch.10k") for form in ("", "-json")),
    *(Target(row, "nodes_us", 0.5, BASE)
      for row in ("http.add.4.1m", "http.work.4.1m", "ts.add.16.100k", "ts.work.100k")),
    Target("stub.add.64.4k", "per_second", 1.2, NATS),
    Target("size.add.1m", "per_second", 1.25, BASE),
    Target("outbox.light", "median_ms", 7),
    Target("outbox.idle.per-second", "client_us", 1.05, BASE),
    Target("start.fila-enqueue", "per_second", 2, BASE),
    Target("cli.work.exec", "per_second", 2, BASE),
]

# Earlier releases have met these.
GUARDS = [
    Target("cli.work.8", "per_second", 0.5, "cli.add.lines"),
    Target("cli.work.8.json", "per_second", 0.8, "cli.work.8"),
    Target("py.work", "per_second", 0.6, "py.work.prefetch-500"),
    *(Target(f"py.work.1.{groups}-rates", "calls", 0.1) for groups in (100, 4000)),
]
