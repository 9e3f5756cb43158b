#!/usr/bin/python3
"""Runs every scenario with every client on real nodes, side by side.

A test is named Behaviour/CLIENT.Scenario. The clients are fila, cpp, go, python (blocking), asyncio and typescript, and
the example workers ruby and java. Patterns choose those two only by name, as in 'ruby.*' or 'java.*Frozen*'.
"""

import argparse
import fnmatch
import functools
import importlib
import pathlib
import shutil
import sys
import tempfile
import threading
import traceback

sys.path.append(f"{sys.path[0]}/..")

import examples
import scenarios
from harness import PROGRAMS, TOP, Failed, Skipped, output_of, run
from stage import Stage

for module in sorted(pathlib.Path(__file__).parent.glob("*.py")):
    if module.stem != "behaviour_test":
        importlib.import_module(module.stem)

BUILD_RELEASE = TOP / "tests/releases/build-release.sh"
PREPARING = {client: threading.Lock() for client in scenarios.CLIENTS}


@functools.cache
def prepared(client, programs, folder):
    return scenarios.CLIENTS[client](programs, folder)


def play(scenario, client, options, shared):
    stage = Stage(shared.programs, shared.folder.parent / f"{client}-{scenario.name.lower()}", shared.shared_node,
                  options.seed)
    try:
        with PREPARING[client]:
            new_client = prepared(client, options.programs.absolute(), shared.folder)
        with stage:
            scenario.function(stage, new_client(stage))
    except Skipped:
        raise
    except Exception:
        raise Failed(f"{traceback.format_exc(-3)}{stage.last_words()}logs are kept in {stage.folder}") from None
    shutil.rmtree(stage.folder)
    said = "".join(f"{what} after {seconds:.1f} s (target {target} s)\n" for what, seconds, target in stage.figures)
    if options.timed and any(seconds > target for _, seconds, target in stage.figures):
        raise Failed(said)
    return said


def round_of(test):
    return next((each.name for each in scenarios.ALL if each.heavy and test.endswith(f".{each.name}")), "")


def pairs(options):
    """Each scenario with each of its clients. The examples need a JDK or Ruby, and the nodes of this tree."""
    def is_named(client, scenario):
        name = f"{client}.{scenario.name}".lower()
        return any(fnmatch.fnmatchcase(name, pattern.replace("_", "").lower())
                   for pattern in options.patterns if pattern.startswith(f"{client}."))

    left_out = examples.left_out(scenarios.ALL)
    for scenario in scenarios.ALL:
        for client in scenario.clients:
            if client not in examples.ALL:
                yield scenario, client
            elif (client, scenario.name) not in left_out:
                if is_named(client, scenario) if options.patterns else not options.release:
                    yield scenario, client


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", help="run only these, such as 'go.*' or '*Frozen*'")
    parser.add_argument("--programs", type=pathlib.Path, default=PROGRAMS,
                        help="the folder with filad, fila and behaviour_driver")
    parser.add_argument("--release", help="take the nodes from this release, such as last")
    parser.add_argument("--seed", type=int, default=1, help="for the scenarios that make up a story (default 1)")
    parser.add_argument("--jobs", type=int, default=12, help="how many run at a time (default 12)")
    parser.add_argument("--timed", action="store_true", help="run one at a time, and fail if a time misses its target")
    options = parser.parse_args()
    nodes = options.release and output_of(BUILD_RELEASE, options.release, seconds=3600).strip()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="fila-behaviour-"))
    with Stage(pathlib.Path(nodes or options.programs).absolute(), folder / "shared") as shared:
        shared.shared_node = shared.node()
        tests = {f"Behaviour/{client}.{scenario.name}": functools.partial(play, scenario, client, options, shared)
                 for scenario, client in pairs(options)}
        code = run(tests, jobs=1 if options.timed else options.jobs, patterns=options.patterns, round_of=round_of)
    if code == 0:
        shutil.rmtree(folder)
    sys.exit(code)


if __name__ == "__main__":
    main()
