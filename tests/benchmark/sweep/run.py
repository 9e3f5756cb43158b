#!/usr/bin/python3
"""Measures what each feature costs through each interface, and compares that with a release. Needs a build and Go.

  run.py                                     all rows
  run.py py.work http '*.fail'               a row, those that begin with a word, and those that match a pattern
  run.py targets --against last --rounds 3   the rows that have targets, in turns with the last release

The other lists are `guards`, for the targets of earlier releases, and `common` and `clients`, for the tables of
docs/operate/performance.md. A number in a row's name counts callers, or a worker's slots. Unless the name says
otherwise, payloads have 100 bytes, and workers have 16 slots and empty handlers.

The columns are medians of the rounds, per task, or per command or set where the row is about those:

  client    microseconds of processor time, with the client's child processes
  nodes     the same for all three nodes until they are quiet again, less what they use when idle
  x         that cost as a multiple of plain.add, plain.work or their sum, whichever does the same for a plain task
  entries   in the log; each is a sync on every node
  calls     in those entries: all round trips except reads, but each part of a Settle counts as one
  KB        that the three nodes write

The exit code is 1 if a row has failed or lacks a package. A missed target does not change it.
"""

import argparse
import json
import logging
import os
import pathlib
import signal
import subprocess
import sys
import time

sys.path[:1] = [f"{sys.path[0]}/..", f"{sys.path[0]}/../.."]

from harness import PROGRAMS, TOP, Skipped
import harness.cluster  # noqa: F401  # it puts this tree's package `fila` on the path
from ratios import positive
from sweep.builds import Build, build_of
from sweep.choice import chosen
from sweep.job import PAYLOAD_BYTES
from sweep.report import Report
from sweep.results import Result
from sweep.rounds import Rounds
from sweep.trial import Sizes


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW")
    parser.add_argument("--list", action="store_true", help="only print the rows' names")
    parser.add_argument("--against", metavar="RELEASE",
                        help="also run the nodes and libraries of `last`, another release, or a built checkout")
    parser.add_argument("--rounds", type=positive, default=1, metavar="N", help="default: %(default)s")
    parser.add_argument("--scale", type=float, default=1, metavar="X",
                        help="multiplies the number of tasks; compare only figures of the same scale")
    parser.add_argument("--payload-bytes", type=positive, default=PAYLOAD_BYTES, metavar="N",
                        help="for the rows that name no size (default: %(default)s)")
    parser.add_argument("--programs", type=pathlib.Path, default=PROGRAMS, metavar="DIR",
                        help="folder with this tree's filad and fila (default: build/release/bin)")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="append each measurement to this file")
    options = parser.parse_intermixed_args()
    if not options.scale > 0:
        parser.error("--scale must be above 0")
    try:
        options.rows = chosen(options.rows)
    except ValueError as error:
        parser.error(str(error))
    return options


def save(path: pathlib.Path, row: str, result: Result, own: Build, other: Build | None) -> None:
    with path.open("a") as file:
        for build, rounds in (own, result.own), (other, result.other):
            for number, figures in enumerate(rounds, 1):
                print(json.dumps({"row": row, "build": build and build.name, "round": number, **figures._asdict()}),
                      file=file)


def sweep(options: argparse.Namespace) -> int:
    own = Build("this tree", TOP, options.programs.resolve())
    other = build_of(options.against) if options.against else None
    for build in filter(None, (own, other)):
        if not all((build.programs / name).exists() for name in ("filad", "fila")):
            sys.exit(f"run.py: there is no filad and fila in {build.programs}")
    own.driver("grpc")  # a first build of gRPC could take longer than a row may
    report, began = Report(other.name if other else ""), time.monotonic()
    print(report.heading(), flush=True)
    try:
        with Rounds(own, other, options.rounds, Sizes(options.scale, options.payload_bytes)) as rounds:
            for row in options.rows:
                result = rounds.measure(row)
                print(report.add(row, result), flush=True)
                if options.json:
                    save(options.json, row.name, result, own, other)
    finally:  # also after Ctrl-C
        print(*report.summary(), "", sep="\n")
        print(f"Rounds: {options.rounds}. Scale: {options.scale:g}. Took {time.monotonic() - began:.0f} s, at a load "
              f"average of {os.getloadavg()[0]:.1f}.")
    return 1 if report.incomplete() else 0


def main() -> int:
    options = parse()
    if options.list:
        print(*(row.name for row in options.rows), sep="\n")
        return 0
    logging.disable(logging.WARNING)  # the client warns about nodes that a row restarts
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    try:
        return sweep(options)
    except (Skipped, subprocess.CalledProcessError) as error:
        sys.exit(f"run.py: {error}")
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
