#!/usr/bin/python3
"""Runs the programs that were written against each release on today's nodes.

Each release in ../releases.json has a folder here. Never edit what is in it: if a program fails, Fila has broken it.
A new release gets a new folder, with programs for what it adds. Check them against its own build with --tree.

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

sys.path.append(f"{sys.path[0]}/../..")

from harness import PROGRAMS, TOP, Skipped, free_ports, need, need_go, output_of, run, wait_until
from harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent
REQUIRED = ("library.cc", "commands.sh", "stubs.py")
SECONDS_MAX = 900  # Go may have to compile gRPC first


def programs_of(tree):
    return PROGRAMS if tree == TOP else tree / "build/release/bin"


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
    ".cc": lambda program, tree, _: [programs_of(tree) / f"{program.stem}_{program.parent.name}"],
    ".go": go_command,
    ".mts": typescript_command,
    ".py": lambda program, *_: ["/usr/bin/python3", "-B", program],
    ".sh": lambda program, *_: ["bash", program],
}


def has_programs(release):
    missing = [name for name in REQUIRED if not (HERE / release / name).is_file()]
    if missing:
        raise FileNotFoundError(f"release {release} needs {', '.join(missing)} in {HERE / release}")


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
    parser.add_argument("--release", help="run only the programs of this release")
    parser.add_argument("--tree", type=pathlib.Path, default=TOP,
                        help="the checkout whose build/release/bin and client packages to use")
    parser.add_argument("programs", nargs="*", help="with --release: run only these, such as stubs")
    options = parser.parse_args()
    tree = options.tree.resolve()
    words = [options.release] if options.release else ["earlier", "last"]
    codes = []
    for release in output_of(HERE.parent / "build-release.sh", "--names", *words).split():
        cluster, json_port = Cluster(flags=("--max_attempts", "2"), programs=programs_of(tree)), free_ports(1)
        tests = {f"Programs/{release}.exist": functools.partial(has_programs, release)}
        tests |= {f"Programs/{release}.{path.stem}": functools.partial(run_program, path, tree, cluster, json_port)
                  for path in sorted((HERE / release).glob("*")) if path.suffix in COMMANDS}
        cluster.start(1, "--json_port", json_port)
        with cluster:
            wait_until("the last node leads, so leadership stays", lambda: cluster.leader() == cluster.ids[-1])
            cluster.wait_ready()
            codes.append(run(tests, patterns=options.programs))
    sys.exit(max(codes))


if __name__ == "__main__":
    main()
