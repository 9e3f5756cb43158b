#!/usr/bin/python3
"""Gives run-tests.sh and the runner of tests/harness made-up suites, to see what they pick and what fails a run."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, main

PASSES = "echo '[       OK ] A.B (1 ms)'"
SKIPS = "skip A.C 'it needs a moon'"
# With one job, it notes its arguments, and works until it is stopped. Otherwise it passes only after that has ended.
NINJA = """#!/bin/bash
[[ $4 == 1 && ! -e early ]] || { [[ -e early.stopped ]]; exit; }
trap 'trap "" TERM; python3 -c pass; touch early.stopped; exit 1' TERM
echo "$*" >early
timeout --foreground 120 tail -f /dev/null & wait
"""
AWAITS_EARLY_BUILD = f"timeout 120 sh -c 'until [ -s early ]; do sleep 0.05; done' && {PASSES}"
SUITE = """
import threading, unittest
from harness import main
both = threading.Barrier(2, timeout=120)
class Meet(unittest.TestCase):
    setUpClass = classmethod(lambda cls: print("set up") or cls.addClassCleanup(print, "cleaned up"))
    test_one = test_other = lambda self: self.assertLess(both.wait(), 2)
class Odd(unittest.TestCase):
    def test_fails_in_a_part(self):
        with self.subTest():
            self.fail()
    def test_is_skipped(self):
        self.skipTest("it needs a moon")
class Broken(unittest.TestCase):
    setUpClass = classmethod(lambda cls: 1 / 0)
    test_never_begins = lambda self: None
main(jobs=2)
"""


class Runner(unittest.TestCase):
    def run_with(self, rows, *arguments, ci="", lint=""):
        with tempfile.TemporaryDirectory(prefix="fila-runner-") as folder:
            tree = pathlib.Path(folder)
            shutil.copy(TOP / "run-tests.sh", tree)
            shutil.copytree(TOP / "scripts", tree / "scripts")
            idle = tree / "scripts/when-idle.sh"  # with the normal priority, because a busy machine has no idle time
            idle.write_text(idle.read_text().replace(" 19 ", " 0 ").replace("--idle", "--other"))
            (tree / "scripts/lint.py").write_text(f"#!/bin/bash\necho ran >>early\n{lint}\n")
            (tree / "made/bin").mkdir(parents=True)
            (tree / "tests").mkdir()
            (tree / "tests/suites.txt").write_text("\n".join(rows) + "\n")
            for name, script in (("cmake", "#!/bin/sh\n"), ("ninja", NINJA)):
                (tree / "made/bin" / name).write_text(script)
                (tree / "made/bin" / name).chmod(0o755)
            done = subprocess.run([tree / "run-tests.sh", "--built", "made", *arguments],
                                  env={**os.environ, "CI": ci, "PATH": f"{tree}/made/bin:{os.environ['PATH']}"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            self.early = {file.name: file.read_text() for file in tree.glob("early*")}
        return done.returncode, done.stdout

    def test_a_larger_run_includes_the_smaller_ones(self):
        rows = [f"a quick - {PASSES}", f"b default - {PASSES}", f"c full - {PASSES}"]
        for arguments, count in ((["--quick"], 1), ([], 2), (["--full"], 3), (["c"], 1)):
            code, said = self.run_with(rows, *arguments, ci="true")
            self.assertEqual((code, said.splitlines()[-1]), (0, f"{count} passed, 0 failed"))

    def test_a_skip_is_printed_with_its_reason(self):
        code, said = self.run_with([f"a quick - {PASSES} && {SKIPS}"])
        self.assertEqual(code, 77)
        self.assertIn("skipped A.C: it needs a moon", said)

    def test_a_skip_fails_in_ci(self):
        self.assertEqual(self.run_with([f"a quick - {PASSES} && {SKIPS}"], ci="true")[0], 1)

    def test_a_suite_that_is_absent_or_silent_or_crashes_fails(self):
        for command in ("./absent_test.sh", "true", f"{PASSES} && false"):
            code, said = self.run_with([f"a quick - {command}", f"b quick - {PASSES}"])
            self.assertEqual(code, 1, command)
            self.assertRegex(said, r"\nb .* 1 passed")

    def test_both_shards_count_and_a_crash_of_either_fails(self):
        for crashing, failed in (0, 1), (1, 1), (2, 0):
            shard = f"{PASSES} && test \\$GTEST_SHARD_INDEX != {crashing}"
            code, said = self.run_with([f'a quick - in_shards sh -c "{shard}"'])
            self.assertEqual((code, said.splitlines()[-1]), (failed, f"2 passed, {failed} failed"), said)

    def test_an_unknown_suite_is_a_wrong_option(self):
        self.assertEqual(self.run_with([f"a quick - {PASSES}"], "b")[0], 2)

    def test_the_sanitized_node_is_built_in_the_background_until_a_suite_needs_it(self):
        code, said = self.run_with([f"a quick - {AWAITS_EARLY_BUILD}", f"b quick asan:filad {PASSES}"])
        self.assertEqual((code, said.splitlines()[-1]), (0, "2 passed, 0 failed"), said)
        self.assertEqual(self.early["early"], "-C build/asan -j 1 filad\n")

    def test_an_interrupted_run_stops_the_early_build(self):
        code, said = self.run_with([f"a quick - {AWAITS_EARLY_BUILD} && kill $$", f"b quick asan:filad {PASSES}"])
        self.assertEqual((code, sorted(self.early)), (130, ["early", "early.stopped"]), said)

    def test_the_linters_run_again_unless_they_have_passed_in_the_background(self):
        ended = f"wait $early_lint_job; {PASSES}"
        hangs_once = f"[[ -e early.hung ]] || {{ echo >early.hung; exec sleep 120; }}; {PASSES}"
        hung = AWAITS_EARLY_BUILD.replace("early", "early.hung")
        for lint, before, expected in ((PASSES, ended, (0, 1)), (f"{PASSES}; false", ended, (1, 2)),
                                       (hangs_once, hung, (0, 2))):
            code, said = self.run_with([f"a quick - {before}", "lint quick - lint"], lint=lint)
            self.assertEqual((code, self.early["early"].count("ran")), expected, said)

    def test_idle_work_has_the_lowest_priority_also_among_sessions(self):
        own = list(pathlib.Path("/proc/self").glob("autogroup"))  # not every kernel has these
        before = [file.read_text() for file in own]
        stat, *groups = subprocess.check_output([TOP / "scripts/when-idle.sh", "cat", "/proc/self/stat", *own],
                                                text=True).splitlines()
        self.assertEqual(int(stat.split()[40]), os.SCHED_IDLE)
        self.assertEqual([group.split()[-1] for group in groups], ["19"] * len(own))
        self.assertEqual([file.read_text() for file in own], before)

    def test_a_missing_package_is_noticed_by_a_script_that_stops_at_errors(self):
        script = "source scripts/packages.sh; cat <(fila_missing_packages no-such-package)"
        said = subprocess.check_output(["bash", "-euo", "pipefail", "-c", script], cwd=TOP, text=True)
        self.assertEqual(said, "no-such-package\n")


class Harness(unittest.TestCase):
    def run_with(self, *arguments):
        done = subprocess.run([sys.executable, "-c", SUITE, *arguments], cwd=TOP / "tests", capture_output=True,
                              text=True)
        self.said = done.stdout
        return done.returncode, dict(re.findall(r"^\[ +(\w+) +\] \w+\.(\w+) \(\d+ ms\)", done.stdout, re.M))

    def test_runs_tests_side_by_side_within_one_fixture(self):
        self.assertEqual(self.run_with("Meet")[0], 0)
        self.assertEqual((self.said.count("set up"), self.said.count("cleaned up"), self.said.count(" OK ")), (1, 1, 2))

    def test_reports_failures_and_skips(self):
        self.assertEqual(self.run_with("Odd"), (1, {"FAILED": "FailsInAPart", "SKIPPED": "IsSkipped"}))
        self.assertIn("it needs a moon\n[  SKIPPED ]", self.said)
        self.assertEqual(self.run_with("Broken"), (1, {"FAILED": "NeverBegins"}))

    def test_chooses_tests_by_name_and_refuses_an_unknown_one(self):
        for name in "Odd.test_is_skipped", "IsSkipped", "*Skip*":
            self.assertEqual(self.run_with(name), (0, {"SKIPPED": "IsSkipped"}))
        self.assertEqual(self.run_with("Odd", "Skip"), (2, {}))


if __name__ == "__main__":
    main()
