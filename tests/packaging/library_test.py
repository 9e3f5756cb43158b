#!/usr/bin/python3
"""Builds the project of docs/clients/cpp.md outside the tree, in each way that it offers, and runs it on a node.

usage: library_test.py BUILD_DIRECTORY [--compile]

Without --compile, the project that uses add_subdirectory is only configured, because it compiles the library again.
"""

import functools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, output_of, run, wait_until
from harness.cluster import Cluster

EXAMPLE = TOP / "examples/cpp"
FILES = ("CMakeLists.txt", "producer.cc", "worker.cc")
SERVER_PACKAGES = ("RocksDB", "glog", "CLI11", "nlohmann_json", "tomlplusplus", "prometheus-cpp", "GTest")
PAGE = "docs/clients/cpp.md"
# A shared library beside the example. Its own headers have names that Fila uses too, and come last in the search.
SHOP = {
    "own/client/client.h": 'inline const char* Own() { return "from the shop"; }\n',
    "own/common/base/uuid.h": '#error "Fila has included a header of the shop"\n',
    "plugin.cc": """
#define FILA_CLIENT_H_  // the guard of a wrapper
#include "client/client.h"
#include "fila/worker.h"
bool Add() { return fila::client::Client({}).Enqueue("examples", Own()).ok(); }
""",
    "fila/types.h": '#error "Fila has included a header of the shop"\n',
    "module.cc": """
#include "fila/client.h"
extern "C" bool Add() { return fila::client::Client().Enqueue("modules", "").ok(); }
""",
    "shop.cc": "bool Add();\nint main() { return !Add(); }\n",
}
SHOP_TARGETS = """
add_library(own INTERFACE)
target_include_directories(own SYSTEM INTERFACE own)
add_library(plugin SHARED plugin.cc)
target_include_directories(plugin PRIVATE .)
target_link_libraries(plugin PRIVATE fila::client own)
add_executable(shop shop.cc)
target_link_libraries(shop PRIVATE plugin)
add_library(module MODULE module.cc)
target_link_libraries(module PRIVATE fila::shared)
"""
AROUND_THE_PAGE = """
#include <iostream>
#include "fila/pages.h"
#include "fila/worker.h"
using namespace fila::client;
Client client;
std::string id;
std::vector<std::string> addresses;
void WritePage(const std::string&, int) {}
"""


def blocks_of(page):
    return re.findall(r"^```(?:cmake|cpp)\n(.*?)^```$", (TOP / page).read_text(), re.M | re.S)


def page_shows_the_example():
    for name in FILES:
        assert (EXAMPLE / name).read_text() in blocks_of(PAGE), f"{PAGE} differs from examples/cpp/{name}"


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def configure(folder, get_fila, *options):
    """Returns the commands that would build the project. `get_fila` replaces its find_package line, which is {}."""
    for name in FILES:
        shutil.copy(EXAMPLE / name, folder)
    project = folder / "CMakeLists.txt"
    text = re.sub(r"find_package.*", lambda line: get_fila.replace("{}", line[0]), project.read_text())
    write(folder, {**SHOP, "CMakeLists.txt": text + SHOP_TARGETS})
    output_of("cmake", "-G", "Ninja", "-S", folder, "-B", folder / "build", *options,
              *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in SERVER_PACKAGES))
    commands = output_of("ninja", "-C", folder / "build", "-t", "commands")
    for unwanted in "libisal", "jemalloc", "-Wshadow", f"{TOP}/server/node/", f"{TOP}/tests/":
        assert unwanted not in commands, f"the project gets {unwanted}"
    return commands


def run_worker(cluster, program, ended):
    """Runs it until `ended` is true, and returns what it printed."""
    with subprocess.Popen([program], stdout=subprocess.PIPE, env=cluster.environment, text=True) as worker:
        try:
            wait_until("its tasks", ended)
            worker.terminate()
            printed = worker.communicate(timeout=PATIENCE_SECONDS)[0]
            assert worker.returncode == 0, worker.returncode
            return printed
        finally:
            worker.kill()


def build_and_run(folder):
    jobs = output_of("bash", "-c", "source scripts/configure.sh && fila_jobs", cwd=TOP).strip()
    output_of("cmake", "--build", folder / "build", "--parallel", jobs, seconds=None)
    with Cluster((1,)) as cluster:
        task_id = output_of(folder / "build/producer", env=cluster.environment).strip()
        output_of(folder / "build/shop", env=cluster.environment)
        assert task_id in cluster.task_ids("examples")
        printed = run_worker(cluster, folder / "build/worker", lambda: not cluster.task_ids("examples"))
        assert printed == "hello\nfrom the shop\n", printed
        # Two of them in one process, as two extensions of Python would be.
        modules = folder / "build/libmodule.so", shutil.copy(folder / "build/libmodule.so", folder / "other.so")
        load = "import ctypes, sys\nfor path in sys.argv[1:]: ctypes.CDLL(path).Add()"
        output_of(sys.executable, "-c", load, *modules, env=cluster.environment)
        assert len(cluster.task_ids("modules")) == 2


def install(folder):
    output_of("cmake", "--install", sys.argv[1], "--prefix", folder / "staged")
    return (folder / "staged").rename(folder / "moved")


def find_package(folder):
    # A project that asks for an earlier version must find it too.
    releases = json.loads((TOP / "tests/releases/releases.json").read_text())
    earlier = "".join(f"\nfind_package(fila {release['name'].split('-')[0]} REQUIRED)" for release in releases)
    commands = configure(folder, "{}" + earlier, f"-DCMAKE_PREFIX_PATH={install(folder)}")
    assert f"{TOP}/" not in commands, "the project needs the tree"
    build_and_run(folder)


def add_subdirectory(folder):
    commands = configure(folder, f'include_directories(own)\nadd_subdirectory("{TOP}" fila)')
    assert any(f"-I{TOP}/client/cpp/include " in line and line.endswith("/producer.cc")
               for line in commands.splitlines()), commands[-2000:]
    if "--compile" in sys.argv:
        build_and_run(folder)


def pkg_config(folder, *what):
    found = next(install(folder).glob("**/fila.pc")).parent
    return output_of("pkg-config", *what, "fila", env=os.environ | {"PKG_CONFIG_PATH": str(found)}).split()


def readme_links_through_pkg_config(folder):
    [program] = blocks_of("README.md")
    write(folder, {"readme.cc": program})
    flags = pkg_config(folder, "--cflags", "--libs")
    output_of("c++", "-std=c++20", "-Wall", "-Wextra", "-Werror", "readme.cc", *flags, cwd=folder, seconds=None)
    with Cluster((1,)) as cluster:
        receipt = cluster.client.enqueue("mail", "bia")
        run_worker(cluster, folder / "a.out", lambda: not cluster.task_ids("mail"))
        assert cluster.client.wait(receipt, PATIENCE_SECONDS).text == "sent to bia"


def a_producer_can_be_cpp17(folder):
    flags = pkg_config(folder, "--cflags")
    output_of("c++", "-std=c++17", "-fsyntax-only", EXAMPLE / "producer.cc", *flags, seconds=None)


def the_page_compiles_and_its_listing_prints_ids(folder):
    parts = [block for block in blocks_of(PAGE) if "#include" not in block and "cmake_" not in block]
    assert len(parts) > 3
    [listing] = (number for number, part in enumerate(parts) if "ListTasks" in part)
    code = AROUND_THE_PAGE + "".join(
        part if part.startswith("Verdict ") else f"absl::Status Part{number}() {{\n{part}return {{}};\n}}\n"
        for number, part in enumerate(parts))
    write(folder, {"page.cc": code + f"int main() {{ return !Part{listing}().ok(); }}\n"})
    output_of("c++", "-std=c++20", "page.cc", *pkg_config(folder, "--cflags", "--libs"), cwd=folder, seconds=None)
    with Cluster((1,)) as cluster:
        ids = ["first", "second", "third"]
        for task_id in ids:
            cluster.client.enqueue("mail", "", id=task_id)
        printed = output_of(folder / "a.out", env=cluster.environment)
        assert sorted(printed.splitlines()) == ids, printed


def only_public_headers_are_installed(folder):
    headers = install(folder) / "include/fila"
    installed = {str(path.relative_to(headers)) for path in headers.rglob("*.h") if not path.name.endswith(".pb.h")}
    assert installed == set(re.findall(r"client/cpp/include/(fila/\w+\.h)", (TOP / PAGE).read_text())), installed


def in_folder(test):
    with tempfile.TemporaryDirectory(prefix="fila-library-") as folder:
        test(pathlib.Path(folder))


if __name__ == "__main__":
    builds = {"FindPackage": find_package, "AddSubdirectory": add_subdirectory, "Cpp17": a_producer_can_be_cpp17,
              "PkgConfig": readme_links_through_pkg_config, "ThePage": the_page_compiles_and_its_listing_prints_ids,
              "Headers": only_public_headers_are_installed}
    tests = {f"Library.{name}": functools.partial(in_folder, test) for name, test in builds.items()}
    sys.exit(run({"Library.PageShowsTheExample": page_shows_the_example, **tests}, patterns=()))
