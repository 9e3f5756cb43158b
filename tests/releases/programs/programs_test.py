#!/usr/bin/python3
"""Runs the programs of the last release in ../releases.json on today's nodes and libraries.

They use only what that release's manual shows. If one fails, main has broken it. Change it only for a break that users
gain from, and put the upgrade step into the changelog. At a release, the folder gets the new name, and its programs
are extended with what the manual has gained.

A program passes if it exits with 0. It finds three fresh nodes with max_attempts 2 through FILA_SERVERS, the first
one's other ports through NODE_HTTP and NODE_JSON, `fila` and `filad` on PATH, and the Python package on PYTHONPATH.
A program in TypeScript must also compile, and finds the nodes through FILA_HTTP_SERVERS. One named django_*.py gets
Django 5.2 and django-tasks.
"""

import argparse
import functools
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../.."]

from harness import PROGRAMS, TOP, Skipped, free_ports, need, need_go, output_of, run, wait_until
from harness.cluster import Cluster
from releases import HERE, LAST_PROGRAMS

SECONDS_MAX = 900  # Go may have to compile gRPC first


def go_command(program, tree, _):
    # The package's own tests use -race too, so its libraries are compiled only once.
    return [need_go(tree / "client/go"), "run", "-C", tree / "client/go", "-race", program]


def typescript_command(program, tree, folder):
    node = need("node")
    output_of(tree / "client/typescript/build.sh", folder, seconds=SECONDS_MAX)
    output_of("tsc", "--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext", "--types", "node",
              shutil.copy(program, folder), cwd=folder, seconds=SECONDS_MAX)
    return [node, f"{folder}/{program.stem}.mjs"]


def python_path(program, tree):
    folders = [str(tree / "client/python")]
    if program.match("django_*.py"):
        try:
            folders.append(output_of(TOP / "scripts/fetch-packages.sh", "django", seconds=SECONDS_MAX).strip())
        except AssertionError as error:
            raise Skipped(f"can't fetch Django: {error}") from None
    return ":".join(folders)


# How to run each kind of program, given the tree and an empty folder. Other files are data.
# Debian's Python is the one that has grpcio.
COMMANDS = {
    ".cc": lambda *_: [PROGRAMS / "release_programs"],
    ".go": go_command,
    ".mts": typescript_command,
    ".py": lambda program, *_: ["/usr/bin/python3", "-B", program],
    ".sh": lambda program, *_: ["bash", program],
}


def run_program(program, tree, cluster, json_port):
    environment = cluster.environment | {
        "NODE_HTTP": cluster.url(1), "NODE_JSON": f"127.0.0.1:{json_port}", "GOTOOLCHAIN": "local",
        "PATH": f"{cluster.programs}:{os.environ['PATH']}", "PYTHONPATH": python_path(program, tree),
        "FILA_HTTP_SERVERS": ",".join(map(cluster.url, cluster.ids))}
    with tempfile.TemporaryDirectory(prefix="fila-program-") as folder:
        subprocess.run(COMMANDS[program.suffix](program, tree, folder), cwd=program.parent, env=environment,
                       stdin=subprocess.DEVNULL, timeout=SECONDS_MAX, check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--on-release", action="store_true",
                        help="use the release's own nodes, `fila` and packages; only the C++ library is today's")
    parser.add_argument("programs", nargs="*", help="run only these, such as stubs")
    options = parser.parse_args()
    programs, tree = PROGRAMS, TOP
    if options.on_release:
        programs = pathlib.Path(subprocess.check_output([HERE / "build-release.sh", "last"], text=True).strip())
        tree = programs.parents[2]
    cluster, json_port = Cluster(flags=("--max_attempts", "2"), programs=programs), free_ports(1)
    tests = {f"Programs.{path.stem}": functools.partial(run_program, path, tree, cluster, json_port)
             for path in sorted(LAST_PROGRAMS.iterdir()) if path.suffix in COMMANDS}
    cluster.start(1, "--json_port", json_port)
    with cluster:
        wait_until("the last node leads, so leadership stays", lambda: cluster.leader() == cluster.ids[-1])
        cluster.wait_ready()
        sys.exit(run(tests, patterns=options.programs))


if __name__ == "__main__":
    main()
