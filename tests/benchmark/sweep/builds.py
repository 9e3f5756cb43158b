"""The nodes and libraries that a row runs on."""

import dataclasses
import functools
import json
import pathlib
import shutil
import subprocess
import sys

from harness import TOP, need, need_go, output_of

from .job import Via

BENCHMARKS = TOP / "tests/benchmark"
KEPT = TOP / "build/sweep"  # compiled drivers and bytecode, for the next run
BUILD_SECONDS = 900
RELEASES = [release["name"] for release in json.loads((TOP / "tests/releases/releases.json").read_text())]


@dataclasses.dataclass(frozen=True)
class Build:
    name: str
    tree: pathlib.Path
    programs: pathlib.Path

    def lacks(self, since: str) -> bool:
        """Whether it is a release from before this version."""
        def numbers(version: str) -> list[int]:
            return list(map(int, version.split(".")))

        return bool(since) and self.name in RELEASES and numbers(self.name) < numbers(since)

    @property
    def environment(self) -> dict[str, str]:
        return {"PYTHONPATH": f"{self.tree / 'client/python'}:{BENCHMARKS}",
                "PYTHONPYCACHEPREFIX": str(KEPT / "bytecode"), "PYTHONDONTWRITEBYTECODE": "",
                "SWEEP_PACKAGE": str(self.tree / "client/typescript/dist/node/index.js")}

    def driver(self, via: Via) -> list[object]:
        """The command. Callers without a library are the same program for every build."""
        if via in ("grpc", "http", "legacy"):
            return [_go_driver("wire", TOP)]
        if via == "go":
            return [_go_driver("library", self.tree)]
        if via == "ts":
            return [need("node"), BENCHMARKS / "sweep/drivers/library.mjs"]
        return [sys.executable, "-m", "sweep.drivers", via]


def build_of(name: str) -> Build:
    """`name` is "last", a release, or the folder of a checkout with a release build."""
    if name != "last" and name not in RELEASES:
        tree = pathlib.Path(name).resolve()
        return Build(str(tree), tree, tree / "build/release/bin")
    programs = pathlib.Path(subprocess.check_output([TOP / "tests/releases/build-release.sh", name], text=True).strip())
    return Build(RELEASES[-1] if name == "last" else name, programs.parents[2], programs)


@functools.cache
def _go_driver(name: str, tree: pathlib.Path) -> pathlib.Path:
    """Builds it with a copy of the benchmarks' module file that names this tree's library."""
    go, folder = need_go(BENCHMARKS), KEPT / str(tree).strip("/").replace("/", "-")
    folder.mkdir(parents=True, exist_ok=True)
    for file in "go.mod", "go.sum":
        shutil.copy(BENCHMARKS / file, folder)
    output_of(go, "mod", "edit", f"-replace=fila.example/fila={tree / 'client/go'}", folder / "go.mod")
    output_of(go, "build", "-buildvcs=false", "-mod=mod", f"-modfile={folder / 'go.mod'}", "-o", folder / name,
              f"./sweep/drivers/{name}", cwd=BENCHMARKS, seconds=BUILD_SECONDS)
    return folder / name
