"""Prints the figures, and the verdicts on the targets."""

import statistics
from collections.abc import Mapping

from ratios import with_spread

from .measures import Like, Row
from .results import Result, ratios_of
from .targets import GUARDS, TARGETS
from .trial import Figures

OWN = "{:28}{:>9}{:>9}{:>7}{:>9}{:>7}{:>9}{:>8}{:>8}".format
COMPARED = "  |{:>20}{:>8}{:>7}".format
RATE_LEAST = 0.95  # of the other build's


def number(value: float) -> str:
    for least, form in (99.5, ",.0f"), (9.95, ".0f"), (0.995, ".1f"), (0.001, ".2g"):
        if value >= least:
            return format(value, form)
    return "-"


def _median(figure: str, rounds: list[Figures]) -> float:
    return float(statistics.median(getattr(each, figure) for each in rounds))


def _is_slower(result: Result) -> bool:
    return bool(ratios := ratios_of("per_second", result.own, result.other)) and statistics.median(ratios) < RATE_LEAST


class Report:
    def __init__(self, against: str) -> None:
        """`against` names the other build, if there is one."""
        self._against = against
        self.results: dict[str, Result] = {}

    def heading(self) -> str:
        own = OWN("row", "per s", "client", "x", "nodes", "x", "entries", "calls", "KB")
        if not self._against:
            return own
        return f"{'':{len(own)}}  | as a multiple of {self._against}\n{own}{COMPARED('per s', 'client', 'nodes')}"

    def add(self, row: Row, result: Result) -> str:
        """Returns the row's line."""
        self.results[row.name] = result
        if not result.own:
            return f"{row.name:28}{result.problem}"
        costs = (cell for figure in ("client_us", "nodes_us") for cell in self._cost(figure, result.own, row.like))
        line = OWN(row.name, number(_median("per_second", result.own)), *costs,
                   *(number(_median(figure, result.own)) for figure in ("entries", "calls", "kb")))
        if result.other:
            rates, *others = (ratios_of(figure, result.own, result.other)
                              for figure in ("per_second", "client_us", "nodes_us"))
            medians = (f"{statistics.median(each):.2f}" if each else "-" for each in others)
            line += COMPARED(with_spread(rates), *medians)
        return "  ".join(filter(None, (line, self._wait(result), result.remark, result.problem)))

    def summary(self) -> list[str]:
        lines = []
        for target in (*TARGETS, *GUARDS):
            if target.row in self.results:
                values, verdict = target.judge(self.results, self._against)
                lines.append(f"{target.row:28}{str(target):42}{with_spread(values) if values else '':>22}  {verdict}")
        lines = ["", f"{'row':28}{'target':42}{'found':>22}", *lines] if lines else []
        if self._against:
            slower = [name for name, result in self.results.items() if _is_slower(result)]
            lines += ["", f"Below {RATE_LEAST} of the rate of {self._against}: {', '.join(slower) or 'none'}"]
        if self.incomplete():
            lines += ["", f"Figures are missing, for the reasons above: {', '.join(self.incomplete())}"]
        return lines

    def incomplete(self) -> list[str]:
        return [name for name, result in self.results.items() if result.problem]

    def _cost(self, figure: str, rounds: list[Figures], like: Like) -> tuple[str, str]:
        plain = _plain_cost(self.results, figure, like)
        return number(_median(figure, rounds)), number(_median(figure, rounds) / plain) if plain else ""

    def _wait(self, result: Result) -> str:
        if result.own[0].median_ms is None:
            return ""
        theirs = f", against {_median('median_ms', result.other):.1f}" if result.other else ""
        return f"median {_median('median_ms', result.own):.1f} ms{theirs}"


def _plain_cost(results: Mapping[str, Result], figure: str, like: Like) -> float:
    steps = ("add", "work") if like == "cycle" else (like,) if like else ()
    rounds = [results.get(f"plain.{step}", Result()).own for step in steps]
    return sum(_median(figure, each) for each in rounds) if all(rounds) else 0
