#!/usr/bin/python3
"""Checks the sweep's verdicts on made-up figures, and that each of its drivers still runs. It checks no speed."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from typing import Any

sys.path[:1] = [f"{sys.path[0]}/..", f"{sys.path[0]}/../.."]

from harness import TOP, main, need, need_go, output_of
import harness.cluster  # noqa: F401  # it puts this tree's package `fila` on the path
from sweep import choice
from sweep.builds import BENCHMARKS, RELEASES, Build
from sweep.job import Job
from sweep.measures import Row, need_module
from sweep.report import Report
from sweep.results import Result
from sweep.rounds import Rounds
from sweep.rows import PLAIN, ROWS, since
from sweep.targets import BASE, Target
from sweep.trial import Figures, Sizes, Trial

RUN = BENCHMARKS / "sweep/run.py"
OWN = Build("this tree", TOP, TOP / "build/release/bin")


def rounds(*values: float) -> list[Figures]:
    return [Figures(*[value] * 7) for value in values]


class Rows(unittest.TestCase):
    def test_have_different_names(self) -> None:
        self.assertEqual(len({row.name for row in ROWS}), len(ROWS))

    def test_of_each_list_exist(self) -> None:
        listed = {name for names in choice.LISTS.values() for name in names}
        self.assertEqual(listed - {row.name for row in ROWS}, set())

    def test_are_chosen_by_name_first_words_or_pattern(self) -> None:
        names = [row.name for row in choice.chosen(["py.work", "legacy.add", "*.dead"])[len(PLAIN):]]
        self.assertEqual(names, ["feature.dead", "legacy.add.64", "legacy.add.64.4k", "legacy.add.4.100k", "py.work"])
        self.assertRaises(ValueError, choice.chosen, ["py.work", "py.wrok"])

    def test_refuse_a_misspelt_word(self) -> None:
        self.assertRaises(ValueError, Job, "go", "work", 1, verdict="nxet")


class Verdicts(unittest.TestCase):
    RESULTS = {"a": Result(rounds(20, 60, 90), rounds(10, 20, 90)), "b": Result(rounds(40, 120, 10)), "c": Result()}

    def verdict(self, *target: Any, against: str = BASE) -> str:
        return Target(*target).judge(self.RESULTS, against)[1]

    def test_take_the_median_of_the_rounds_ratios(self) -> None:
        self.assertEqual([self.verdict("a", "per_second", bound, BASE) for bound in (2, 2.1)], ["met", "MISSED"])
        self.assertEqual([self.verdict("a", "per_second", bound, "b") for bound in (0.5, 0.6)], ["met", "MISSED"])

    def test_want_low_costs_and_waits(self) -> None:
        self.assertEqual([self.verdict("a", "nodes_us", bound, BASE) for bound in (1.9, 2)], ["MISSED", "met"])
        self.assertEqual([self.verdict("a", "median_ms", bound) for bound in (59, 60)], ["MISSED", "met"])

    def test_need_all_their_figures(self) -> None:
        for found in (self.verdict("a", "per_second", 1, BASE, against="0.7.0"), self.verdict("c", "calls", 1),
                      self.verdict("a", "per_second", 1, "c"), self.verdict("b", "per_second", 1, BASE)):
            self.assertRegex(found, "^not measured: ")

    def test_name_the_rows_that_have_slowed_down(self) -> None:
        report = Report(BASE)
        for row, rate in zip(PLAIN, (94, 96)):
            report.add(row, Result(rounds(rate), rounds(100)))
        self.assertIn(f"Below 0.95 of the rate of {BASE}: plain.add", report.summary())


class Turns(unittest.TestCase):
    def setUp(self) -> None:
        self.turns: list[str] = []
        self.rounds = self.enterContext(Rounds(OWN, Build(BASE, TOP, OWN.programs), 2, Sizes()))
        self.row = Row("some.row", None, self.measure)

    def measure(self, trial: Trial) -> None:
        self.turns.append(trial.nodes.build.name)
        trial.figures, = rounds(1)

    def test_alternate_and_leave_out_a_release_that_lacks_the_row(self) -> None:
        self.rounds.measure(self.row)
        self.assertEqual(self.turns, [OWN.name, BASE, BASE, OWN.name])
        result = self.rounds.measure(*since("0.10.0", self.row))
        self.assertEqual(result, Result(rounds(1, 1), remark=f"{BASE} lacks this"))

    def test_report_a_missing_package_and_a_failure(self) -> None:
        report = Report(BASE)
        for name, measure, words in (("some.absent", lambda _: need_module("absent", "python3-absent"),
                                      "NOT MEASURED: python3-absent is not installed"),
                                     ("some.broken", lambda trial: trial.fila("no-such-command"), "no-such-command")):
            row = Row(name, None, measure)
            self.assertIn(words, report.add(row, self.rounds.measure(row)))
        self.assertEqual(report.incomplete(), ["some.absent", "some.broken"])


class Drivers(unittest.TestCase):
    def test_run_on_this_tree_and_on_the_last_release(self) -> None:
        need_go(BENCHMARKS)
        need("node")
        names = ["plain.add", "plain.work", "http.work.16", "legacy.work.16", "go.call.1", "py.call.1", "aio.call.1",
                 "ts.call.1"]
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "figures")
        output_of(RUN, *names, "--against=last", "--scale=0.02", f"--json={path}", seconds=900)
        found = [json.loads(line) for line in path.read_text().splitlines()]
        self.assertEqual([(each["row"], each["build"]) for each in found],
                         [(name, build) for name in names for build in (OWN.name, RELEASES[-1])])
        for each in found:
            self.assertGreater(each["calls"], 0, each)

    def test_need_their_programs(self) -> None:
        done = subprocess.run([RUN, "--programs", os.devnull], capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stderr), (1, f"run.py: there is no filad and fila in {os.devnull}\n"))


if __name__ == "__main__":
    main()
