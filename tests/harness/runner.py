"""Runs tests, and prints their results as GoogleTest does. run-tests.sh counts them, and in CI fails on a skip.

A suite's arguments choose its tests. Each is a part of a name, with wildcards if need be: Calls, 'go.*', '*Frozen*',
Calls.ARepeatHasTheSameIds or Calls.test_a_repeat_has_the_same_ids.
"""

import concurrent.futures
import contextlib
import fnmatch
import functools
import itertools
import re
import shutil
import subprocess
import sys
import threading
import time
import traceback
import unittest

from .basics import TOP

Skipped = unittest.SkipTest
PASSED, FAILED, SKIPPED = "       OK ", "  FAILED  ", "  SKIPPED "


class Failed(Exception):
    """Fails a test with only this text, and no traceback."""


def need(program, path=None):
    """Returns the program's path, or skips the test."""
    found = shutil.which(program, path=path)
    if found is None:
        raise Skipped(f"{program} is not installed")
    return found


def _skip_unless(check, argument):
    done = subprocess.run([TOP / "tests/support" / check, argument], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise Skipped(done.stdout.strip())


def need_go(folder):
    """Returns Go's path, or skips the test if Go can't build the module in this folder of the tree."""
    _skip_unless("check-go.sh", folder)
    return need("go")


def need_image(release):
    """Skips the test, unless Docker has the image of this release of Debian, or can get it."""
    _skip_unless("check-image.sh", release)


def camel_case(name):
    return "".join(word[:1].upper() + word[1:] for word in name.split("_"))


def named(suite, functions, *arguments):
    """Tests for `run`: the function a_b is called with the arguments, as the test SUITE.AB."""
    return {f"{suite}.{camel_case(test.__name__)}": functools.partial(test, *arguments) for test in functions}


def _chosen(names, patterns):
    def plain(text):
        return re.sub(r"\btest_|_", "", text).lower()

    def matches(name, pattern):
        return fnmatch.fnmatchcase(f".{plain(name)}.", f"*[./]{plain(pattern)}[./]*")

    patterns = sys.argv[1:] if patterns is None else patterns
    if {"-h", "--help"} & set(patterns):
        print(sys.modules["__main__"].__doc__, __doc__.partition("\n")[2], sep="\n")
        sys.exit(0)
    for pattern in patterns:
        if not any(matches(name, pattern) for name in names):
            print(f"no test matches {pattern}; there are:", *names, sep="\n  ", file=sys.stderr)
            sys.exit(2)
    return [name for name in names if not patterns or any(matches(name, pattern) for pattern in patterns)]


def _play(name, test, jobs):
    """Returns False if the test failed. A test that runs beside others is printed in one piece, at its end."""
    heading, began = f"[ RUN      ] {name}\n", time.monotonic()
    if jobs == 1:
        print(heading, end="", flush=True)
    try:
        end, said = PASSED, test()
    except (Skipped, Failed) as why:
        end, said = SKIPPED if isinstance(why, Skipped) else FAILED, str(why)
    except Exception:
        end, said = FAILED, traceback.format_exc()
    said = said.rstrip() + "\n" if said and isinstance(said, str) else ""
    took = (time.monotonic() - began) * 1000
    print(f"{heading if jobs > 1 else ''}{said}[{end}] {name} ({took:.0f} ms)\n", end="", flush=True)
    return end != FAILED


def run(tests, *, jobs=1, patterns=None, stop_at_failure=False, round_of=lambda name: ""):
    """Runs {name: function}, so many at a time, and returns the exit code. The patterns default to the arguments.

    A test fails by raising, or is skipped by raising Skipped. If it returns a text, that is printed.
    Tests run side by side only if `round_of` gives the same text for their names.
    """
    rounds = itertools.groupby(sorted(_chosen(tests, patterns), key=round_of), round_of)
    with contextlib.ExitStack() as stack:
        pool = concurrent.futures.ThreadPoolExecutor(jobs)
        stack.callback(pool.shutdown, cancel_futures=True)
        # One at a time, they stay on the main thread, which gets the signals.
        play_all = functools.partial(map if jobs == 1 else pool.map, lambda name: _play(name, tests[name], jobs))
        passed = itertools.chain.from_iterable(play_all(names) for _, names in rounds)
        return int(not all(passed if stop_at_failure else list(passed)))


class _Fixture:
    """That of a class or a module: its first test sets it up, and its last one tears it down."""

    def __init__(self, set_up, *tear_downs):
        self._set_up, self._tear_downs = set_up, tear_downs
        self._lock, self._error, self._is_up = threading.Lock(), None, False
        self.users = 0

    def __enter__(self):
        with self._lock:
            if not self._is_up and not self._error:
                self._is_up = True
                try:
                    self._set_up()
                except Exception as error:
                    self._error, self._tear_downs = error, self._tear_downs[1:]  # as in unittest, only the cleanups

    def check(self):
        if self._error:
            raise self._error

    def __exit__(self, *_):
        with self._lock:
            self.users -= 1
            if self.users == 0:
                self.close()

    def close(self):
        with contextlib.ExitStack() as stack:
            for tear_down in reversed(self._tear_downs if self._is_up else ()):
                stack.callback(tear_down)
            self._is_up = False


def _clean_up_class(kind):
    kind.doClassCleanups()
    for _, error, _ in kind.tearDown_exceptions:
        raise error


def _run_case(case, of_module, of_class):
    result = unittest.TestResult()
    with of_module:
        of_module.check()
        with of_class:
            of_class.check()
            case.run(result)
    if not result.wasSuccessful():
        raise Failed("".join(f"{part}\n{text}" for part, text in result.errors + result.failures))
    for _, why in result.skipped:
        raise Skipped(why)


def main(*, jobs=1, default=()):
    """Runs the program's unittest cases, and exits. Without arguments it runs all, or those that `default` chooses."""
    module = sys.modules["__main__"]
    cases = {f"{type(case).__name__}.{camel_case(case._testMethodName.removeprefix('test_'))}": case
             for suite in unittest.defaultTestLoader.loadTestsFromModule(module) for case in suite}
    set_up, tear_down = (getattr(module, name, lambda: None) for name in ("setUpModule", "tearDownModule"))
    fixtures, tests = {module: _Fixture(set_up, tear_down, unittest.case.doModuleCleanups)}, {}
    for name in _chosen(cases, sys.argv[1:] or default):
        kind = type(cases[name])
        fixtures.setdefault(kind, _Fixture(kind.setUpClass, kind.tearDownClass, lambda k=kind: _clean_up_class(k)))
        fixtures[module].users += 1
        fixtures[kind].users += 1
        tests[name] = functools.partial(_run_case, cases[name], fixtures[module], fixtures[kind])
    with contextlib.ExitStack() as after_an_interrupt:
        for fixture in fixtures.values():
            after_an_interrupt.callback(fixture.close)
        sys.exit(run(tests, jobs=jobs, patterns=()))
