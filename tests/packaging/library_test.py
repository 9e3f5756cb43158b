#!/usr/bin/python3
"""Builds the project of docs/clients/cpp.md outside the tree, and runs its producer and worker on a real node.

usage: library_test.py BUILD_DIRECTORY [--compile]

Without --compile, the project that uses add_subdirectory is only configured, because it compiles the library again.
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, output_of, run, wait_until
from harness.cluster import Cluster

import fila

EXAMPLE = TOP / "examples/cpp"
FILES = ("CMakeLists.txt", "producer.cc", "worker.cc")
SERVER_PACKAGES = ("RocksDB", "glog", "CLI11", "nlohmann_json", "tomlplusplus", "prometheus-cpp", "GTest")


def page_shows_the_example():
    shown = re.findall(r"^```(?:cmake|cpp)\n(.*?)^```$", (TOP / "docs/clients/cpp.md").read_text(), re.M | re.S)
    for name, code in zip(FILES, shown, strict=True):
        assert code == (EXAMPLE / name).read_text(), f"docs/clients/cpp.md differs from examples/cpp/{name}"


def configure(folder, get_fila, *options):
    """Returns the commands that would build the project. `get_fila` replaces its find_package line, which is {}."""
    for name in FILES:
        shutil.copy(EXAMPLE / name, folder)
    project = folder / "CMakeLists.txt"
    project.write_text(re.sub(r"find_package.*", lambda line: get_fila.replace("{}", line[0]), project.read_text()))
    output_of("cmake", "-G", "Ninja", "-S", folder, "-B", folder / "build", *options,
              *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in SERVER_PACKAGES))
    commands = output_of("ninja", "-C", folder / "build", "-t", "commands")
    for unwanted in "libisal", "jemalloc", "-Wshadow", f"{TOP}/server/node/", f"{TOP}/tests/":
        assert unwanted not in commands, f"the project gets {unwanted}"
    return commands


def build_and_run(folder):
    jobs = output_of("bash", "-c", "source scripts/configure.sh && fila_jobs", cwd=TOP).strip()
    output_of("cmake", "--build", folder / "build", "--parallel", jobs, seconds=None)
    with Cluster((1,)) as cluster:
        producer = folder / "build/producer", cluster.address(1)
        hello, empty = (output_of(*producer, text).strip() for text in ("hello", ""))
        with subprocess.Popen([folder / "build/worker", cluster.address(1)], stdout=subprocess.PIPE) as worker:
            try:
                assert cluster.client.wait(fila.Receipt("examples", hello), PATIENCE_SECONDS).text == "printed"
                [dead] = wait_until("a dead letter", lambda: cluster.json("dlq", "list", "examples"))
                assert empty in str(dead) and "nothing to print" in str(dead), dead
                worker.terminate()
                printed = worker.communicate(timeout=PATIENCE_SECONDS)[0].decode()
                assert worker.returncode == 0, worker.returncode
                assert re.fullmatch(rf"({hello} \d+ hello\n)+", printed), printed
            finally:
                worker.kill()


def find_package(folder):
    output_of("cmake", "--install", sys.argv[1], "--prefix", folder / "staged")
    (folder / "staged").rename(folder / "moved")
    # A project that asks for an earlier version must find it too.
    earlier = "".join(f"\nfind_package(fila {version} REQUIRED)" for version in ("0.2", "0.3", "0.4", "0.5"))
    commands = configure(folder, "{}" + earlier, f"-DCMAKE_PREFIX_PATH={folder / 'moved'}")
    assert f"{TOP}/" not in commands, "the project needs the tree"
    build_and_run(folder)


def add_subdirectory(folder):
    commands = configure(folder, f'add_subdirectory("{TOP}" fila)')
    assert any(f"-I{TOP}/client/cpp/include " in line and line.endswith("/producer.cc")
               for line in commands.splitlines()), commands[-2000:]
    if "--compile" in sys.argv:
        build_and_run(folder)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="fila-library-") as one, tempfile.TemporaryDirectory() as other:
        sys.exit(run({"Library.PageShowsTheExample": page_shows_the_example,
                      "Library.FindPackage": lambda: find_package(pathlib.Path(one)),
                      "Library.AddSubdirectory": lambda: add_subdirectory(pathlib.Path(other))}, patterns=()))
