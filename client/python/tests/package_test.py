#!/usr/bin/python3
"""What is committed and what users install: the stubs, the types, and the wheel."""

import filecmp
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import TOP, main

PACKAGE = pathlib.Path(__file__).resolve().parent.parent
STUBS_MADE_BY = "libprotoc 3.21.12"
SECONDS_MAX = 300
UNPACK = r"""
import importlib, pickle, sys
modules = [importlib.import_module(name) for name in sys.argv[1:]]
from google.protobuf import duration_pb2, json_format
from fila.v1 import queue_pb2
details = queue_pb2.EnqueueResult().error.details
details.add(type_url="type.googleapis.com/google.rpc.ErrorInfo", value=b"\x0a\x04FULL")
details.add(type_url="type.googleapis.com/google.rpc.RetryInfo", value=b"\x0a\x02\x08\x07")
for module in modules:
    info, retry = module.ErrorInfo(), module.RetryInfo()
    assert [(each.Unpack(info), each.Unpack(retry)) for each in details] == [(True, False), (False, True)]
    assert json_format.MessageToDict(info) == {"reason": "FULL"} and pickle.loads(pickle.dumps(info)) == info
    assert retry == module.RetryInfo(retry_delay=duration_pb2.Duration(seconds=7))
"""
HOOKS_BEFORE_A_FORK = r"""
import os
hooks = []
os.register_at_fork = lambda before=None, **_: hooks.append(before)
import fila
print(*(getattr(hook, "__module__", None) for hook in reversed(hooks) if hook))
"""


def run(*command, **options):
    """Returns what it printed. If it fails, that is the error."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=SECONDS_MAX, check=False,
                          **options)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}")
    return done.stdout


def has(module):
    return subprocess.run([sys.executable, "-c", f"import {module}"], stderr=subprocess.DEVNULL, check=False).returncode == 0


class Package(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="fila-package-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def test_has_the_stubs_of_the_protos(self):
        if not shutil.which("grpc_python_plugin") or run("protoc", "--version").strip() != STUBS_MADE_BY:
            self.skipTest(f"{STUBS_MADE_BY} and grpc_python_plugin are not at hand")
        run(TOP / "scripts/make-stubs.sh", "python", self.folder)
        for part in ("fila/v1", "fila/rpc"):
            made = {path.name for path in (self.folder / part).iterdir()}
            committed = {path.name for path in (PACKAGE / part).glob("*.py*")}
            self.assertEqual(made, committed)
            _, changed, _ = filecmp.cmpfiles(self.folder / part, PACKAGE / part, made, shallow=False)
            self.assertEqual(changed, [], "run scripts/make-stubs.sh python")

    def test_has_sound_types(self):
        if not has("mypy"):
            self.skipTest("python3-mypy is not at hand")
        run(sys.executable, "-m", "mypy", "--cache-dir", self.folder, cwd=PACKAGE)

    def test_waits_for_calls_before_a_fork_while_it_holds_no_lock_of_a_worker(self):
        modules = run(sys.executable, "-c", HOOKS_BEFORE_A_FORK, cwd=PACKAGE).split()
        parts = [module.split(".")[1] for module in modules if module.startswith("fila.")]
        self.assertEqual(parts, ["_net", "_net", "_work", "_work"])

    def test_has_the_licence_of_the_project(self):
        self.assertTrue(filecmp.cmp(TOP / "LICENSE", PACKAGE / "LICENSE", shallow=False))

    def test_does_not_clash_with_other_copies_of_google_rpc(self):
        """As googleapis-common-protos has them, perhaps in another version."""
        if not shutil.which("protoc"):
            self.skipTest("protoc is not at hand")
        other = self.folder / "google/rpc"
        other.mkdir(parents=True)
        text = (TOP / "protos/third_party/google/rpc/status.proto").read_text()
        (other / "status.proto").write_text(text + "\nmessage NewInAnotherVersion {}\n")
        run("protoc", "-I", self.folder, f"--python_out={self.folder}", "google/rpc/status.proto", cwd=self.folder)
        (self.folder / "status_pb2.py").write_text((other / "status_pb2.py").read_text())
        for first, second in (("fila", "status_pb2"), ("status_pb2", "fila")):
            run(sys.executable, "-c", f"import {first}, {second}", env={**os.environ, "PYTHONPATH": f"{PACKAGE}:{self.folder}"})

    def test_unpacks_the_details_of_errors_with_and_without_googles_package(self):
        """The package, and stubs that were made apart from it."""
        google, stubs = self.folder / "installed", self.folder / "stubs"
        google.mkdir()
        run("protoc", "-I", TOP / "protos/third_party", f"--python_out={google}", "google/rpc/status.proto",
            "google/rpc/error_details.proto")
        run(TOP / "scripts/make-stubs.sh", "python", stubs)
        ours, theirs = "fila.rpc.error_details_pb2", "google.rpc.error_details_pb2"
        for source, implementation in (PACKAGE, {}), (stubs, {}), (stubs, {"PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION": "python"}):
            for modules in [ours], [ours, theirs], [theirs, ours]:
                path = f"{source}:{google}" if theirs in modules else str(source)
                run(sys.executable, "-B", "-c", UNPACK, *modules, env={**os.environ, **implementation, "PYTHONPATH": path})

    def test_can_be_installed_without_a_network(self):
        if not (has("pip") and has("setuptools") and has("wheel") and has("venv")):
            self.skipTest("python3-pip, python3-setuptools, python3-wheel and python3-venv are not at hand")
        source = self.folder / "source"  # building leaves files
        shutil.copytree(PACKAGE, source, ignore=shutil.ignore_patterns("build", "*.egg-info", "__pycache__"))
        pip = (sys.executable, "-m", "pip", "--disable-pip-version-check")
        run(*pip, "wheel", "--no-index", "--no-build-isolation", "--no-deps", "--wheel-dir", self.folder, source)
        wheel, = self.folder.glob("fila-*.whl")
        self.assertIn(f'VERSION = "{wheel.name.split("-")[1]}"', (PACKAGE / "fila/_work/_worker_info.py").read_text())
        files = zipfile.ZipFile(wheel).namelist()
        for wanted in ("fila/py.typed", "fila/v1/queue_pb2.pyi", "fila/rpc/status_pb2.py",
                       "fila/django/management/commands/fila_worker.py"):
            self.assertIn(wanted, files)
        modules = {str(path.relative_to(PACKAGE)) for path in PACKAGE.glob("fila/**/*.py")}
        self.assertEqual(modules - set(files), set(), "pyproject.toml must list each subpackage")
        self.assertTrue([name for name in files if name.endswith("LICENSE")], files)
        self.assertFalse([name for name in files if "test" in name and not name.endswith("testing.py")], files)
        metadata = zipfile.ZipFile(wheel).read(next(name for name in files if name.endswith("/METADATA"))).decode()
        self.assertIn("Classifier: Private :: Do Not Upload\n", metadata)
        self.assertNotRegex(metadata, r"(?i)Requires-Dist: fila", "on PyPI, that name belongs to another project")
        run(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", self.folder / "venv")
        python = self.folder / "venv/bin/python"
        run(*pip, "--python", python, "install", "--no-index", "--no-deps", wheel)
        where = run(python, "-c", "import fila.aio; print(fila.__file__)", cwd=self.folder)
        self.assertTrue(where.startswith(str(self.folder / "venv")), where)


if __name__ == "__main__":
    main()
