"""What examples/README.md tells users of generated stubs, read from that page, and the examples run as it says."""

import contextlib
import functools
import os
import pathlib
import re
import subprocess
import tempfile
import threading

import grpc
import harness.cluster  # noqa: F401  (for the package fila)
from fila.v1 import queue_pb2_grpc
from harness import PATIENCE_SECONDS, TOP, need
from harness.nginx import nginx_with

PAGE = (TOP / "examples/README.md").read_text()
SERVICE_CONFIG = (TOP / "examples/service_config.json").read_text()
# Stands for the clone, so that the page's commands leave nothing in the real one.
CLONE = tempfile.TemporaryDirectory(prefix="fila-stubs-")
for name in ("protos", "examples"):
    pathlib.Path(CLONE.name, name).symlink_to(TOP / name)
for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
    del os.environ[name]
os.environ["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"  # short runs need less CPU with these


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.M | re.S)


def settings(column):
    """The code in this column of the connection table, without the row for the target."""
    table = re.search(r"^\| setting \|.*?\n\n", PAGE, re.M | re.S)[0]
    header, _, _, *rows = (line.split("|") for line in table.strip().split("\n"))
    [position] = [number for number, title in enumerate(header) if column in title]
    return [code for row in rows for code in re.findall("`(.*?)`", row[position])]


def channel_arguments():
    pairs = (setting.partition("=") for setting in settings("Python"))
    return {name: int(value) if value else SERVICE_CONFIG for name, _, value in pairs}


@contextlib.contextmanager
def stub_for(target, changes=None):
    """A Python stub with the page's channel arguments. A change to None leaves one out."""
    arguments = channel_arguments() | (changes or {})
    with grpc.insecure_channel(target, [pair for pair in arguments.items() if pair[1] is not None]) as channel:
        yield queue_pb2_grpc.QueueServiceStub(channel)


def proxy_for(cluster, location=None):
    """An nginx in front of all nodes, with the page's settings unless there are others."""
    servers = " ".join(f"server {cluster.address(node)};" for node in cluster.ids)
    location = location or blocks("nginx")[0]
    return nginx_with(lambda address: f"upstream fila {{ {servers} }} server {{ listen {address} http2; {location} }}")


class Program:
    """A running example. Use it in a `with` statement: at its end, it is gone."""

    def __init__(self, script, servers):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=CLONE.name))
        with open(self.folder / "out", "w") as out, open(self.folder / "errors", "w") as errors:
            self.process = subprocess.Popen(["bash", "-ec", script], cwd=CLONE.name, stdout=out, stderr=errors,
                                            env=os.environ | {"FILA_SERVERS": servers})

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.process.kill()
        self.process.wait()
        if failure:
            print(f"{self.process.args[-1].splitlines()[-1]} said: {self.errors()[-2000:]}")

    def task_ids(self):
        return [line.split()[0] for line in (self.folder / "out").read_text().split("\n")[:-1]]

    def errors(self):
        return (self.folder / "errors").read_text()

    def exit_code(self, seconds=PATIENCE_SECONDS):
        return self.process.wait(seconds)


class Example:
    """One language's block of commands: it builds, starts a worker, and runs a producer."""

    def __init__(self, language):
        for tool in (language, f"grpc_{language}_plugin"):
            need(tool)
        [block] = [block for block in blocks("bash") if f"--{language}_out" in block]
        *build, self._worker, self._producer = block.strip().split("\n")
        self._exports = "".join(f"{line}\n" for line in build if line.startswith("export "))
        with Program("\n".join(build), "") as building:
            assert building.exit_code(5 * PATIENCE_SECONDS) == 0

    def worker(self, servers):
        return Program(f"{self._exports}exec {self._worker.removesuffix(' &')}", servers)

    def producer(self, servers, count):
        return Program(f"{self._exports}exec {self._producer.removesuffix(' 1000')} {count}", servers)


_built, _building = functools.cache(Example), threading.Lock()


def example(language):
    with _building:
        return _built(language)
