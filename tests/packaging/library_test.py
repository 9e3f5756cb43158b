#!/usr/bin/python3
"""Uses the C++ library from a project outside the tree, and runs the program on real nodes.

usage: library_test.py BUILD_DIRECTORY [--compile]

Without --compile, the project that uses add_subdirectory is only configured, because it compiles the library again.
"""

import os
import pathlib
import sys
import tempfile

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, output_of, run
from harness.cluster import Cluster

PROGRAM = """
#include <iostream>
#include "client/worker.h"
int main(int, char** argv) {
  using namespace fila::client;
  Client client({.servers = {argv[1]}});
  fila::v1::NewTask task;
  task.set_payload("there and back");
  if (!client.Enqueue("outside", task).ok()) return 1;
  const auto print = [](const fila::v1::LeasedTask& leased) { std::cout << leased.payload(); return Verdict{}; };
  return Worker(client, {.queue = "outside", .tasks_max = 1}, print, nullptr).Wait().ok() ? 0 : 1;
}
"""
SERVER_PACKAGES = ("RocksDB", "glog", "CLI11", "nlohmann_json", "tomlplusplus", "prometheus-cpp", "GTest")


def configure(folder, get_fila, *options):
    """Returns the commands that would build the project."""
    (folder / "main.cc").write_text(PROGRAM)
    (folder / "CMakeLists.txt").write_text(
        f"cmake_minimum_required(VERSION 3.25)\nproject(app CXX)\n{get_fila}\n"
        "add_executable(app main.cc)\ntarget_link_libraries(app PRIVATE fila::client)\n")
    output_of("cmake", "-G", "Ninja", "-S", folder, "-B", folder / "build", *options,
              *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in SERVER_PACKAGES))
    commands = output_of("ninja", "-C", folder / "build", "-t", "commands")
    for unwanted in "libisal", "jemalloc", "-Wshadow", f"{TOP}/server/", f"{TOP}/tests/":
        assert unwanted not in commands, f"the project gets {unwanted}"
    return commands


def build_and_run(folder):
    output_of("cmake", "--build", folder / "build", "--parallel", os.cpu_count(), seconds=None)
    with Cluster() as cluster:
        assert output_of(folder / "build/app", cluster.address(1)) == "there and back"


def find_package(folder):
    output_of("cmake", "--install", sys.argv[1], "--prefix", folder / "staged")
    (folder / "staged").rename(folder / "moved")
    commands = configure(folder, "find_package(fila 0.2 REQUIRED)", f"-DCMAKE_PREFIX_PATH={folder / 'moved'}")
    assert f"{TOP}/" not in commands, "the project needs the tree"
    build_and_run(folder)


def add_subdirectory(folder):
    commands = configure(folder, f'add_subdirectory("{TOP}" fila)')
    assert any(f"-I{TOP} " in line and line.endswith("/main.cc") for line in commands.splitlines()), commands[-2000:]
    if "--compile" in sys.argv:
        build_and_run(folder)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="fila-library-") as one, tempfile.TemporaryDirectory() as other:
        sys.exit(run({"Library.FindPackage": lambda: find_package(pathlib.Path(one)),
                      "Library.AddSubdirectory": lambda: add_subdirectory(pathlib.Path(other))}, patterns=()))
