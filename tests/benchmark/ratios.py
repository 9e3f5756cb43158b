#!/usr/bin/python3
"""Measures each workload against its reference in the same run, and prints a table in Markdown.

It starts its own nodes, and needs Go and a machine that does nothing else. docs/PERFORMANCE.md has the method.
"""

import argparse
import fnmatch
import pathlib
import signal
import statistics
import subprocess
import sys

sys.path.append(f"{sys.path[0]}/..")

from workloads.figures import Round, Setup
from workloads.processes import TOP, Failure
from workloads.rows import ROWS, Pair, Row

Results = dict[tuple[Row, pathlib.Path], list[Pair]]  # of each row and build, by round

SIZES = {"rounds": (5, 1), "seconds": (3, 1), "backlog": (60_000, 24_000), "stored": (35_000_000, 1_000_000),
         "listed": (5_000_000, 200_000)}  # the default, and that of --quick


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="rows:\n" + "".join(f"  {row.name:18}{row.workload}\n" for row in ROWS))
    parser.add_argument("rows", nargs="*", metavar="ROW", help="names or patterns, such as '*-drain' (default: all)")
    parser.add_argument("--programs", action="append", type=lambda text: pathlib.Path(text).resolve(), metavar="DIR",
                        help="folder with filad and fila (default: build/release/bin); give it twice to compare two "
                             "builds, the older one first")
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
    parser.add_argument("--base-port", type=positive, default=50451, metavar="PORT",
                        help="the first of three ports (default: %(default)s)")
    options = parser.parse_intermixed_args()
    for name, sizes in SIZES.items():
        setattr(options, name, getattr(options, name) or sizes[options.quick])
    options.programs = options.programs or [TOP / "build/release/bin"]
    if len(options.programs) > 2 or len(set(options.programs)) < len(options.programs):
        parser.error("--programs takes one folder, or two different ones")
    for folder in options.programs:
        if not (folder / "filad").exists() or not (folder / "fila").exists():
            parser.error(f"there is no filad and fila in {folder}")
    for pattern in options.rows:
        if not fnmatch.filter((row.name for row in ROWS), pattern):
            parser.error(f"no row is named {pattern}; --help lists them")
    options.rows = [row for row in ROWS if any(fnmatch.fnmatch(row.name, one) for one in options.rows or ["*"])]
    return options


def compare(options: argparse.Namespace, figures: pathlib.Path) -> None:
    """Lets compare/run measure all rounds of the rows about other systems. It prints its own table."""
    loads = ",".join(str(row.compared_at) for row in options.rows if row.compared_at)
    if not loads and not options.chart:
        return
    command = [TOP / "tests/benchmark/compare/run", "--rounds", options.rounds, "--seconds", options.seconds,
               "--programs", ",".join(map(str, options.programs)), "--data-dir", options.data_dir, "--json", figures,
               *(["--chart", options.chart] if options.chart else ["--in-progress", loads])]
    if subprocess.run([str(word) for word in command], check=False).returncode != 0:
        raise Failure("the comparison with other systems failed")
    print(flush=True)


def measure(options: argparse.Namespace, results: Results) -> None:
    options.data_dir.mkdir(parents=True, exist_ok=True)
    compared = options.data_dir / "compared.json"
    compare(options, compared)
    setup = Setup(options.data_dir.resolve(), options.base_port, options.seconds, options.backlog, options.stored,
                  options.listed)
    for number in range(options.rounds):
        for row in options.rows:
            for programs in options.programs[::-1 if number % 2 else 1]:  # neither build is always first
                figure, reference = row.measure(Round(setup, programs, number, compared))
                results.setdefault((row, programs), []).append((figure, reference))
                against = f" against {rounded(reference)}{row.unit}" if reference else ""
                print(f"round {number + 1}, {row.name}, {programs}: {rounded(figure)}{row.unit}{against}",
                      file=sys.stderr)


def rounded(value: float) -> str:
    """Three significant digits."""
    return f"{float(f'{value:.3g}'):,.0f}" if value >= 100 else f"{value:#.3g}"


def with_spread(values: list[float], unit: str = "") -> str:
    """The median, with minimum and maximum. A value without a unit is a ratio."""
    text = rounded if unit else "{:.2f}".format
    spread = f" ({text(min(values))}–{text(max(values))})" if len(values) > 1 else ""
    return f"{text(statistics.median(values))}{unit}{spread}"


def cells_of(row: Row, pairs: list[Pair]) -> list[str]:
    """The figure and the ratio. The spread stands beside the ratio, if there is one."""
    figures = [figure for figure, _ in pairs]
    ratios = [figure / reference for figure, reference in pairs if reference]
    if not ratios:
        return [with_spread(figures, row.unit), ""]
    return [rounded(statistics.median(figures)) + row.unit, with_spread(ratios)]


def print_table(options: argparse.Namespace, results: Results) -> None:
    *older, newest = options.programs
    lines = [["workload / reference", "figure", "ratio", "target",
              *(["older figure", "older ratio", "figure / older"] if older else [])]]
    lines.append(["---"] * len(lines[0]))
    for row in options.rows:
        if any((row, programs) not in results for programs in options.programs):
            continue
        lines.append([row.workload, *cells_of(row, results[row, newest]), row.target])
        for programs in older:
            gains = [new[0] / old[0] for new, old in zip(results[row, newest], results[row, programs])]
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
