#!/usr/bin/python3
"""Runs run-tests.sh with tables of made-up suites, to see which suites it picks and what makes a run fail."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, main

PASSES = "echo '[       OK ] A.B (1 ms)'"
SKIPS = "skip A.C 'it needs a moon'"


class Runner(unittest.TestCase):
    def run_with(self, rows, *arguments, ci=""):
        with tempfile.TemporaryDirectory(prefix="fila-runner-") as folder:
            tree = pathlib.Path(folder)
            shutil.copy(TOP / "run-tests.sh", tree)
            shutil.copytree(TOP / "scripts", tree / "scripts")
            (tree / "made/bin").mkdir(parents=True)
            (tree / "tests").mkdir()
            (tree / "tests/suites.txt").write_text("\n".join(rows) + "\n")
            done = subprocess.run([tree / "run-tests.sh", "--built", "made", *arguments], env={**os.environ, "CI": ci},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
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

    def test_an_unknown_suite_is_a_wrong_option(self):
        self.assertEqual(self.run_with([f"a quick - {PASSES}"], "b")[0], 2)

    def test_a_missing_package_is_noticed_by_a_script_that_stops_at_errors(self):
        script = "source scripts/packages.sh; cat <(fila_missing_packages no-such-package)"
        said = subprocess.check_output(["bash", "-euo", "pipefail", "-c", script], cwd=TOP, text=True)
        self.assertEqual(said, "no-such-package\n")


if __name__ == "__main__":
    main()
