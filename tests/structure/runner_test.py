#!/usr/bin/python3
"""Gives run-tests.sh and the runner of tests/harness made-up suites, to see what they pick and what fails a run."""

import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, free_ports, main, output_of, ports, wait_until

PASSES = "echo '[       OK ] A.B (1 ms)'"
SKIPS = "skip A.C 'it needs a moon'"
NINJA = '#!/bin/sh\necho "$2" $(shift 4; echo "$@") >>built; echo "[3/9] Building"; sh ./compiling\n'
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
SIZED = [f"{name} {area} {run} waits - echo {name} $seeds >>ran && {PASSES}" for name, area, run in
         (("a", "web", "quick"), ("b", "queue", "default"), ("c", "queue", "ci"), ("d", "web", "full"))]


def awaits(file):
    return f"timeout 120 tail -s 0.05 -F {file} | grep -q ."


class Runner(unittest.TestCase):
    def setUp(self):
        self.tree = tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="fila runner ")))
        output_of("cp", "-r", "--parents", ".ci", "run-tests.sh", "scripts", "tests/run-step.sh", "tests/suites.cmake",
                  "tests/support", "tests/releases/build-release.sh", "tests/releases/releases.json", tree, cwd=TOP)
        with (tree / "scripts/packages.sh").open("a") as packages:
            packages.write("fila_check_system() { true; }\n")
            packages.write("fila_has_apt() { false; }\nfila_install() { printf '%s\\n' \"$@\" >>installed; }\n")
        (tree / "compiling").touch()
        (tree / "made/bin").mkdir(parents=True)
        # With the normal priority, because a busy machine has no time to spare.
        for name, script in ("cmake", "#!/bin/sh\n"), ("ninja", NINJA), ("nice", '#!/bin/sh\nshift 2; exec "$@"\n'):
            self.fake(name, script)

    def fake(self, program, script):
        (self.tree / "made/bin" / program).write_text(script)
        (self.tree / "made/bin" / program).chmod(0o755)

    def start(self, rows, *arguments, ci="", program="run-tests.sh"):
        (self.tree / "tests/suites.txt").write_text("\n".join(rows) + "\n")
        environment = {"CI": ci, "CTEST_PARALLEL_LEVEL": "4", "PATH": f"{self.tree}/made/bin:{os.environ['PATH']}"}
        return subprocess.Popen(["env", "--default-signal", self.tree / program, *arguments], env=environment,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, process_group=0)

    def run_with(self, rows, *arguments, **options):
        with self.start(rows, *arguments, **options) as run:
            said = run.communicate()[0]
        return run.returncode, said

    def take(self, file):
        lines = (self.tree / file).read_text().splitlines()
        (self.tree / file).unlink()
        return lines

    def test_each_run_has_its_suites_and_seeds(self):
        for arguments, names, seeds in (("--quick", "a", 500), ("", "ab", 500), ("--ci", "c", 500), ("d", "d", 4000),
                                        ("--full", "abcd", 10000), ("Web", "ad", 4000), ("web a b", "abd", 4000),
                                        ("--full queue", "bc", 10000), ("--full --seeds 7", "abcd", 7)):
            with self.subTest(arguments):
                code, said = self.run_with(SIZED, *arguments.split(), ci="true")
                self.assertEqual((code, said.splitlines()[-1]), (0, f"{len(names)} passed, 0 failed"))
                self.assertEqual(sorted(self.take("ran")), [f"{name} {seeds}" for name in names])

    def test_a_part_of_a_suite_does_not_run_beside_the_whole(self):
        rows = ["a-short web quick waits - true", "a web full waits - true"]
        for arguments, name in ("", "a-short"), ("a-short", "a-short"), ("web", "a"), ("--full", "a"):
            self.assertEqual(self.run_with(rows, "--list", *arguments.split()), (0, f"{name}\n"))

    def test_listing_runs_nothing(self):
        self.assertEqual(self.run_with(SIZED, "--list", "web"), (0, "a\nd\n"))
        self.assertFalse((self.tree / "build").exists())

    def test_ci_runs_the_plain_command_and_then_its_own_suites(self):
        code, said = self.run_with(SIZED[1:], program=".ci/run")
        self.assertEqual((code, self.take("ran")), (0, ["b 500", "c 500"]))
        self.assertRegex(said, r"CI took \d+ min \d+ s .*: 18 min")
        for run in "default", "ci":
            self.assertEqual(self.run_with([*SIZED, f"e web {run} waits - {SKIPS}"], program=".ci/run")[0], 1)

    def test_a_run_that_is_over_its_budget_says_so_and_passes(self):
        with (self.tree / "scripts/packages.sh").open("a") as packages:
            packages.write("SECONDS=60000\n")
        for arguments, minutes in ("", 6), ("web", 15), ("web queue", 30), ("--full", 210):
            code, said = self.run_with(SIZED, *arguments.split())
            self.assertEqual(code, 0)
            self.assertRegex(said, rf"total 100\d min \d+ s \(budget on two cores: {minutes} min")

    def test_the_plain_command_installs_no_linter(self):
        for arguments, expected in ("--quick", set()), ("", {"nodejs"}), ("--ci", {"nodejs", "flake8"}):
            self.run_with(SIZED, *arguments.split())
            self.assertEqual(set(self.take("installed")) & {"nodejs", "flake8"}, expected)

    def test_a_build_shows_progress_while_it_runs(self):
        (self.tree / "compiling").write_text(awaits("seen"))
        with self.start([f"a web quick waits nodes {PASSES}"]) as run:
            self.assertIn("build-release: 3 of 9 steps are done\n", run.stdout)
            (self.tree / "seen").write_text("yes\n")
            self.assertIn("1 passed, 0 failed", run.stdout.read())

    def test_a_suite_without_its_image_is_skipped(self):
        for docker, reason in ("false", "no Docker engine"), ('[ "$1" = version ]', "there is no image of Debian sid"):
            self.fake("docker", f"#!/bin/sh\n{docker}\n")
            code, said = self.run_with(["a web quick waits image:sid need_image a sid && false"])
            self.assertEqual(code, 0, said)
            self.assertIn(f"skipped a: {reason}", said)

    def test_go_must_be_new_enough_and_get_its_modules(self):
        (self.tree / "go.mod").write_text("module a\n\ngo 1.24\n")
        for version, download, expected in (("1.23.9", "true", "skipped A: Go 1.24 or later is not installed"),
                                            ("1.24.0", "echo offline; false", "can't be had: offline"),
                                            ("1.100.1", "true", "1 passed, 0 failed")):
            self.fake("go", f'#!/bin/sh\nif [ "$1" = env ]; then echo go{version}; else {download}; fi\n')
            code, said = self.run_with([f"a web quick waits - need_go A . && {PASSES}"])
            self.assertEqual(code, 0, said)
            self.assertIn(expected, said)

    def test_a_skip_is_printed_with_its_reason(self):
        code, said = self.run_with([f"a web quick waits - {PASSES} && {SKIPS}"], "--built", "made")
        self.assertEqual(code, 77)
        self.assertIn("skipped A.C: it needs a moon", said)
        self.assertRegex(said, r": a \.+ Has skips")

    def test_a_skip_fails_in_ci(self):
        self.assertEqual(self.run_with([f"a web quick waits - {PASSES} && {SKIPS}"], ci="true")[0], 1)

    def test_a_suite_that_is_absent_or_silent_or_crashes_fails(self):
        for command in ("./absent_test.sh", "true", f"{PASSES} && false"):
            code, said = self.run_with([f"a web quick waits - {command}", f"b web quick waits - {PASSES}"])
            self.assertEqual(code, 1, command)
            self.assertRegex(said, r"\nb .* 1 passed")

    def test_a_wrong_option_is_explained(self):
        for arguments, advice in ((["b"], "tests/suites.txt"), (["--quik"], "unknown option"),
                                  (["--built"], "needs a build"), (["--built", ""], "needs a build"),
                                  (["--built", "absent"], "/absent/bin"), (["--seeds"], "needs a number"),
                                  (["--seeds", "0"], "needs a number"), (["--seeds=1e5"], "needs a number")):
            with self.subTest(arguments):
                code, said = self.run_with([f"a web quick waits - {PASSES}"], *arguments)
                self.assertEqual(code, 2, said)
                self.assertIn(advice, said)

    def test_suites_that_wait_run_side_by_side(self):
        rows = [f"{a} web quick waits - echo here >{a} && {awaits(b)} && {PASSES}" for a, b in ("ab", "ba")]
        code, said = self.run_with(rows)
        self.assertEqual(code, 0, said)

    def test_a_suite_that_needs_a_quiet_machine_runs_alone(self):
        rows = [f"{name} web quick {load} - echo {name} >>ran && python3 -c 'import unittest' && echo {name} >>ran "
                f"&& {PASSES}" for name, load in zip("abcd", ("waits", "alone", "computes", "alone"))]
        self.assertEqual(self.run_with(rows)[0], 0)
        ran = "".join(self.take("ran"))
        for name in "bd":
            before, _ = ran.split(name * 2)
            self.assertEqual(len(before), 2 * len(set(before)), ran)

    def test_builds_once_and_only_what_the_chosen_suites_need(self):
        rows = [f"a web quick waits nodes test -e built && {PASSES}",
                f"b web quick waits release:x,fila+asan:y {PASSES}", f"c web full waits release:z+tsan:y {PASSES}"]
        self.assertEqual(self.run_with(rows)[0], 0)
        self.assertEqual(self.take("built"), ["build/release filad fila x", "build/asan y"])

    def test_a_failed_build_fails_the_run_without_its_suites(self):
        (self.tree / "compiling").write_text("false")
        code, said = self.run_with([f"a web quick waits nodes {PASSES}"])
        self.assertEqual((code, said.splitlines()[-1]), (1, "0 passed, 1 failed"))

    def test_a_cheap_check_ends_the_run_before_any_build(self):
        code, said = self.run_with([f"a web quick waits nodes {PASSES}", "b web quick first - false"])
        self.assertEqual((code, (self.tree / "built").exists()), (1, False))
        self.assertIn("suites not reached: 1", said)

    def test_repeats_what_has_not_passed_at_its_size(self):
        rows = [f"{name} web quick {load} - echo {name} $size $seeds >>ran && {check} && {PASSES}"
                for name, load, check in
                (("a", "first", "true"), ("b", "first", "test -e fixed"), ("c", "waits", "true"))]
        self.assertEqual((self.run_with(rows, "--full", "--seeds=7")[0], self.run_with(rows, "a")[0]), (1, 0))
        (self.tree / "ran").rename(self.tree / "fixed")
        self.assertEqual((self.run_with(rows, "--failed")[0], self.take("ran")), (0, ["b full 7", "c full 7"]))
        self.assertEqual(self.run_with(rows, "--failed"), (0, "nothing to repeat: no suite has failed\n"))

    def test_passes_without_history_and_says_what_it_left_out(self):
        rows = [f"a web quick waits - {PASSES}", "b web quick alone old:last false"]
        for arguments in [], ["--list"]:
            code, said = self.run_with(rows, *arguments, ci="true")
            self.assertEqual(code, 0, said)
            self.assertRegex(said, "left out, .*history.*: b\n")

    def test_ctrl_c_ends_the_suites(self):
        began = self.tree / "began"  # written by the last process itself: one that starts after the signal misses it
        with self.start(["a web quick waits - flock held tail -v -f /dev/null >began"]) as run:
            wait_until("the suite runs", lambda: began.exists() and began.read_text())
            os.killpg(run.pid, signal.SIGINT)
            self.assertEqual(run.wait(), 130)
        output_of("flock", self.tree / "held", "true")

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

    def test_a_script_holds_its_ports_until_it_ends(self):
        def claim_of(port):
            return re.findall(rf"\d+ @fila-test-ports-{port - port % 100}\n", output_of("cat", "/proc/net/unix"))

        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as script:
            port = int(output_of(ports.__file__, script.pid))
            claim, = claim_of(port)
            self.assertNotEqual(claim_of(free_ports(1))[0], claim)
        wait_until("the claim has ended", lambda: claim not in claim_of(port))

    def test_reports_failures_and_skips(self):
        self.assertEqual(self.run_with("Odd"), (1, {"FAILED": "FailsInAPart", "SKIPPED": "IsSkipped"}))
        self.assertIn("it needs a moon\n[  SKIPPED ]", self.said)
        self.assertEqual(self.run_with("Broken"), (1, {"FAILED": "NeverBegins"}))

    def test_chooses_tests_by_name_and_refuses_an_unknown_one(self):
        for name in "Odd.test_is_skipped", "IsSkipped", "*Skip*":
            self.assertEqual(self.run_with(name), (0, {"SKIPPED": "IsSkipped"}))
        self.assertEqual(self.run_with("Odd", "Skip"), (2, {}))


if __name__ == "__main__":
    main(jobs=2)
