#!/usr/bin/python3
"""Workers that run for months: they keep nothing of ended tasks, and end when they can't work. Needs a build.

tests/behaviour has what all clients share. Each test here runs one function of lasting_programs.py as a process.
"""

import functools
import pathlib
import re
import subprocess
import sys

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, run
from harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent
NO_PLACE = r"WorkerStuck: .* can take no more tasks, because 3 handlers hang"

# The program, its exit code, what its log must say, and whether it must leave tasks for others.
TESTS = {
    "Failures.OnThreadsHaveReasonsAndLeaveNothing": ("ends thread", 0),
    "Failures.OfCoroutinesHaveReasonsAndLeaveNothing": ("ends coroutine", 0),
    "Failures.OfWrappedCoroutinesHaveReasonsAndLeaveNothing": ("ends wrapped", 0),
    "Failures.KeepAReportFromJustBeforeTheTimeLimit": ("late_progress", 0),
    "Workers.EndWhenCoroutinesIgnoreCancellation": ("no_place coroutine", 1, NO_PLACE + r".*\n$", True),
    "Workers.EndAlthoughTheProgramWaitsForAHungPool": ("no_place pool", 1, "has not ended by itself", True),
    "Workers.EndWhenAHandlerBlocksTheLoop": ("blocks loop", 1, r"(?s)blocks the event loop.*in hang"),
    "Workers.EndWhenTheDefaultExecutorHangs": ("blocks executor", 1, "default executor hang"),
    "Workers.EndWhenAHandlerKeepsTheGil": ("blocks gil", 1, r"(?s)Timeout.*in <lambda>"),
    "Workers.EndWhenNoThreadCanStart": ("breaks thread", 1, "can't start a thread", True),
    "Workers.EndWhenAcksBreak": ("breaks ack", 1, "RuntimeError: broken on purpose"),
    "Workers.EndWhenExtensionsBreak": ("breaks extension", 1, "RuntimeError: broken on purpose"),
    "Workers.CanWaitForAPlaceInstead": ("place_returns", 0),
    "Workers.LetAHandlerBlockAndForkWithinItsLease": ("blocks_within_its_lease", 0),
    "Workers.StopAlthoughACoroutineIgnoresTheGracePeriod": ("grace", 0),
}


def check(cluster, program, code, said="", leaves_tasks=False):
    done = subprocess.run([sys.executable, "-B", HERE / "lasting_programs.py", *program.split()], text=True,
                          env=cluster.environment | {"PYTHONPATH": str(HERE.parent)}, capture_output=True,
                          timeout=2 * PATIENCE_SECONDS, check=False)
    assert done.returncode == code and re.search(said, done.stderr), f"code {done.returncode}\n{done.stderr[-3000:]}"
    if leaves_tasks:
        assert int(cluster.call(f"queues/{program.replace(' ', '-')}")["ready"]), "it has left no task for others"


if __name__ == "__main__":
    with Cluster((1,)) as node:
        sys.exit(run({name: functools.partial(check, node, *row) for name, row in TESTS.items()}, jobs=len(TESTS)))
