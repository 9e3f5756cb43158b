#!/usr/bin/python3
"""Runs every scenario with every client on real nodes, side by side. Prints results as GoogleTest does.

A test is named Behaviour/CLIENT.Scenario. The clients are fila, cpp, go, python (blocking) and asyncio.
"""

import argparse
import concurrent.futures
import fnmatch
import importlib
import pathlib
import shutil
import sys
import tempfile
import time
import traceback

import clients
import scenarios
from stage import Stage

for module in sorted(pathlib.Path(__file__).parent.glob("*.py")):
    if module.stem != "behaviour_test":
        importlib.import_module(module.stem)

PASSED, FAILED, SKIPPED = "       OK ", "  FAILED  ", "  SKIPPED "


def play(scenario, new_client, stage, timed):
    """Returns how it ended, and what to say about it."""
    try:
        with stage:
            scenario.function(stage, new_client.result()(stage))
    except clients.Missing as why:
        return SKIPPED, f"{why}\n"
    except Exception:
        return FAILED, f"{traceback.format_exc(-3)}{stage.last_words()}logs are kept in {stage.folder}\n"
    shutil.rmtree(stage.folder)
    over = any(seconds > target for _, seconds, target in stage.figures)
    figures = [f"{what} after {seconds:.1f} s (target {target} s)\n" for what, seconds, target in stage.figures]
    return FAILED if timed and over else PASSED, "".join(figures)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", default=["*"], help="run only these, such as 'go.*' or '*Frozen*'")
    parser.add_argument("--programs", type=pathlib.Path, default=clients.TOP / "build/release/bin",
                        help="the folder with filad, fila and behaviour_driver")
    parser.add_argument("--jobs", type=int, default=12, help="how many run at a time (default 12)")
    parser.add_argument("--timed", action="store_true", help="run one at a time, and fail if a time misses its target")
    options = parser.parse_args()
    programs = options.programs.absolute()
    tests = [(client, scenario) for scenario in scenarios.ALL for client in scenario.clients
             if any(fnmatch.fnmatch(f"{client}.{scenario.name}", pattern) for pattern in options.patterns)]
    if not tests:
        parser.error("no test matches")
    folder = pathlib.Path(tempfile.mkdtemp(prefix="fila-behaviour-"))
    pool = concurrent.futures.ThreadPoolExecutor(1 if options.timed else options.jobs)
    with Stage(programs, folder / "shared") as shared:
        shared.callback(pool.shutdown, cancel_futures=True)
        node = shared.node()
        prepared = {name: pool.submit(clients.ALL[name], programs, folder) for name in {client for client, _ in tests}}
        concurrent.futures.wait(prepared.values())

        def run(client, scenario):
            began = time.monotonic()
            stage = Stage(programs, folder / f"{client}-{scenario.name.lower()}", node)
            end, said = play(scenario, prepared[client], stage, options.timed)
            name, took = f"Behaviour/{client}.{scenario.name}", (time.monotonic() - began) * 1000
            sys.stdout.write(f"[ RUN      ] {name}\n{said}[{end}] {name} ({took:.0f} ms)\n")
            sys.stdout.flush()
            return end

        ends = list(pool.map(run, *zip(*tests)))
    if FAILED in ends:
        sys.exit(1)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
