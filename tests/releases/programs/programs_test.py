#!/usr/bin/python3
"""Runs the programs that were written against each release on today's nodes.

Each release in ../releases.json has a folder here. Never edit what is in it: if a program fails, Fila has broken it.
A new release gets a new folder, with programs for what it adds. Check them against its own build with --tree.

A program passes if it exits with 0. It finds three fresh nodes with max_attempts 2 through FILA_SERVERS, the first
one's other ports through NODE_HTTP and NODE_JSON, `fila` and `filad` on PATH, and the Python package on PYTHONPATH.
"""

import argparse
import functools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

sys.path.append(f"{sys.path[0]}/../..")

from harness import PROGRAMS, TOP, Skipped, free_ports, run, wait_until
from harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent
REQUIRED = ("library.cc", "commands.sh", "stubs.py")
SECONDS_MAX = 900  # Go may have to compile gRPC first


def programs_of(tree):
    return PROGRAMS if tree == TOP else tree / "build/release/bin"


def go_command(program, tree):
    version = shutil.which("go") and subprocess.check_output(["go", "env", "GOVERSION"], text=True)
    found = re.search(r"go1\.(\d+)", version or "")
    if not found or int(found[1]) < 24:
        raise Skipped("Go 1.24 is not at hand")
    # The package's own tests use -race too, so its libraries are compiled only once.
    return ["go", "run", "-C", tree / "client/go", "-race", program]


# How to run each kind of program. Other files are data. Debian's Python is the one that has grpcio.
COMMANDS = {
    ".cc": lambda program, tree: [programs_of(tree) / f"{program.stem}_{program.parent.name}"],
    ".go": go_command,
    ".py": lambda program, _: ["/usr/bin/python3", "-B", program],
    ".sh": lambda program, _: ["bash", program],
}


def has_programs(release):
    missing = [name for name in REQUIRED if not (HERE / release / name).is_file()]
    if missing:
        raise FileNotFoundError(f"release {release} needs {', '.join(missing)} in {HERE / release}")


def run_program(program, tree, cluster, json_port):
    environment = cluster.environment | {
        "NODE_HTTP": cluster.url(1), "NODE_JSON": f"127.0.0.1:{json_port}", "GOTOOLCHAIN": "local",
        "PATH": f"{cluster.programs}:{os.environ['PATH']}", "PYTHONPATH": str(tree / "client/python")}
    subprocess.run(COMMANDS[program.suffix](program, tree), cwd=program.parent, env=environment,
                   stdin=subprocess.DEVNULL, timeout=SECONDS_MAX, check=True)


def main():
    listed = [release["name"] for release in json.loads((HERE.parent / "releases.json").read_text())]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--release", choices=listed, help="run only the programs of this release")
    parser.add_argument("--tree", type=pathlib.Path, default=TOP,
                        help="the checkout whose build/release/bin and client packages to use")
    options = parser.parse_args()
    tree = options.tree.resolve()
    codes = []
    for release in [options.release] if options.release else listed:
        cluster, json_port = Cluster(flags=("--max_attempts", "2"), programs=programs_of(tree)), free_ports(1)
        tests = {f"Programs/{release}.exist": functools.partial(has_programs, release)}
        tests |= {f"Programs/{release}.{path.stem}": functools.partial(run_program, path, tree, cluster, json_port)
                  for path in sorted((HERE / release).glob("*")) if path.suffix in COMMANDS}
        cluster.start(1, "--json_port", json_port)
        with cluster:
            wait_until("the last node leads, so leadership stays", lambda: cluster.leader() == cluster.ids[-1])
            cluster.wait_ready()
            codes.append(run(tests, patterns=()))
    sys.exit(max(codes))


if __name__ == "__main__":
    main()
