#!/usr/bin/python3
"""Measures each workload against its reference in the same run, and prints a table in Markdown.

It starts its own nodes, and needs Go and a machine that does nothing else. docs/operate/performance.md has the method.
"""

import argparse
import fnmatch
import pathlib
import signal
import statistics
import subprocess
import sys

sys.path.append(f"{sys.path[0]}/..")

from workloads.figures import Load, Round, Setup
from workloads.processes import TOP, Failure
from workloads.rows import ROWS, Found, Row

Results = dict[tuple[Row, pathlib.Path], list[Found]]  # of each row and build, by round

SIZES = {"rounds": (5, 1), "seconds": (5, 1), "backlog": (300_000, 24_000), "stored": (35_000_000, 1_000_000),
         "listed": (5_000_000, 200_000)}  # the default, and that of --quick
CHARTED = [*(Load(256, tasks) for tasks in (1, 16, 64, 1000)), Load(256, 1000, "cycle")]


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="rows:\n" + "".join(f"  {row.name:20}{row.workload}\n" for row in ROWS))
    parser.add_argument("rows", nargs="*", metavar="ROW", help="names or patterns, such as '*-drain' (default: all)")
    parser.add_argument("--programs", action="append", type=lambda text: pathlib.Path(text).resolve(), metavar="DIR",
                        help="folder with filad and fila (default: build/release/bin); repeat it to compare the last "
                             "build with each of the others")
    parser.add_argument("--quick", action="store_true", help="small sizes, for a first look")
    for name, meaning in (("rounds", "how often to measure each row"), ("seconds", "length of a timed measurement"),
                          ("backlog", "tasks to add and drain"), ("stored", "tasks in the large store"),
                          ("listed", "tasks that a filter scans")):
        parser.add_argument(f"--{name}", type=positive, metavar="N",
                            help=f"{meaning} (default: {SIZES[name][0]}; with --quick {SIZES[name][1]})")
    parser.add_argument("--chart", type=pathlib.Path, metavar="FILE",
                        help="measure the other systems with all loads, and draw their chart")
    parser.add_argument("--data-dir", type=pathlib.Path, default=TOP / "build/ratios", metavar="DIR",
                        help="on the disk to measure; filled stores remain in it (default: build/ratios)")
    parser.add_argument("--base-port", type=positive, default=19451, metavar="PORT",
                        help="the first of six ports (default: %(default)s)")
    options = parser.parse_intermixed_args()
    for name, sizes in SIZES.items():
        setattr(options, name, getattr(options, name) or sizes[options.quick])
    options.programs = options.programs or [TOP / "build/release/bin"]
    if len(set(options.programs)) < len(options.programs):
        parser.error("--programs names a folder twice")
    for folder in options.programs:
        if not (folder / "filad").exists() or not (folder / "fila").exists():
            parser.error(f"there is no filad and fila in {folder}")
    for pattern in options.rows:
        if not fnmatch.filter((row.name for row in ROWS), pattern):
            parser.error(f"no row is named {pattern}; --help lists them")
    options.rows = [row for row in ROWS if any(fnmatch.fnmatch(row.name, one) for one in options.rows or ["*"])]
    return options


def compare(options: argparse.Namespace, setup: Setup) -> None:
    """Lets compare/run measure all rounds of the rows that need it. It prints tables for each payload size."""
    wanted = [row.compared for row in options.rows if row.compared]
    if options.chart:
        wanted += [("fila,rabbitmq,nats", load) for load in CHARTED]
    for size in sorted({load.payload_bytes for _, load in wanted}):
        systems = {system for system, load in wanted if load.payload_bytes == size}
        loads = sorted({load for _, load in wanted if load.payload_bytes == size})
        command = [TOP / "tests/benchmark/compare/run", "--rounds", options.rounds, "--seconds", options.seconds,
                   "--programs", ",".join(map(str, options.programs)), "--data-dir", setup.data,
                   "--json", setup.compared(size), "--payload-bytes", size,
                   "--systems", ",".join(systems), "--loads", ",".join(map(str, loads)),
                   *(["--chart", options.chart] if options.chart and size == CHARTED[0].payload_bytes else [])]
        if subprocess.run([str(word) for word in command], check=False).returncode != 0:
            raise Failure("the comparison with other systems failed")
        print(flush=True)


def measure(options: argparse.Namespace, results: Results) -> None:
    options.data_dir.mkdir(parents=True, exist_ok=True)
    setup = Setup(options.data_dir.resolve(), options.base_port, options.seconds, options.backlog, options.stored,
                  options.listed)
    compare(options, setup)
    for number in range(options.rounds):
        for row in options.rows:
            for programs in options.programs[::-1 if number % 2 else 1]:  # no build is always first
                found = row.measure(Round(setup, programs, number))
                results.setdefault((row, programs), []).append(found)
                against = f" against {rounded(found.reference)}{row.unit}" if found.reference else ""
                print(f"round {number + 1}, {row.name}, {programs}: {rounded(found.figure)}{row.unit}{against}",
                      file=sys.stderr)


def rounded(value: float) -> str:
    """Three significant digits."""
    return f"{float(f'{value:.3g}'):,.0f}" if value >= 100 else f"{value:#.3g}"


def with_spread(values: list[float], unit: str = "") -> str:
    """The median, with minimum and maximum. A value without a unit is a ratio."""
    text = rounded if unit else "{:.2f}".format
    spread = f" ({text(min(values))}–{text(max(values))})" if len(values) > 1 else ""
    return f"{text(statistics.median(values))}{unit}{spread}"


def ratios_of(rounds: list[Found]) -> list[float]:
    return [found.figure / found.reference for found in rounds if found.reference]


def cells_of(row: Row, rounds: list[Found]) -> list[str]:
    """The figure, the latencies and the ratio. The spread stands beside the ratio, if there is one."""
    figures, ratios = [found.figure for found in rounds], ratios_of(rounds)
    times = zip(*((found.speed.median_ms, found.speed.p99_ms) for found in rounds if found.speed))
    latencies = ", ".join(f"{rounded(statistics.median(values))} ms" for values in times)
    if not ratios:
        return [with_spread(figures, row.unit), latencies, ""]
    return [rounded(statistics.median(figures)) + row.unit, latencies, with_spread(ratios)]


def verdict_of(row: Row, rounds: list[Found]) -> str:
    if row.target is None:
        return ""
    ratio = round(statistics.median(ratios_of(rounds)), 2)
    sign, met = ("≤", ratio <= row.target) if row.unit == " ms" else ("≥", ratio >= row.target)
    return f"{sign} {row.target}{'' if met else ', **missed**'}"


def print_table(options: argparse.Namespace, results: Results) -> None:
    *older, newest = options.programs
    lines = [["workload", "reference", "figure", "median, p99", "ratio", "target",
              *(title for programs in older for title in (str(programs), "median, p99", "ratio", "figure / older"))]]
    lines.append(["---"] * len(lines[0]))
    for row in options.rows:
        if any((row, programs) not in results for programs in options.programs):
            continue
        rounds = results[row, newest]
        lines.append([row.workload, row.reference, *cells_of(row, rounds), verdict_of(row, rounds)])
        for programs in older:
            gains = [new.figure / old.figure for new, old in zip(rounds, results[row, programs])]
            lines[-1] += [*cells_of(row, results[row, programs]), with_spread(gains)]
    if len(lines) > 2:
        print("\n".join(f"| {' | '.join(line)} |" for line in lines))
        print(f"\nRounds: {options.rounds}, of {options.seconds} s or {options.backlog:,} tasks. Large store: "
              f"{options.stored:,} tasks. Filtered: {options.listed:,}.")


def main() -> None:
    options = parse()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    results: Results = {}
    try:
        measure(options, results)
    except (Failure, AssertionError, OSError) as failure:
        sys.exit(f"ratios.py: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)
    finally:
        print_table(options, results)  # also after a failure: the rounds before it took long


if __name__ == "__main__":
    main()
