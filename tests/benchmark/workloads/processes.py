"""Clusters of Fila and of the floor on 127.0.0.1. Each is gone at the end of its `with` block."""

import contextlib
import dataclasses
import functools
import json
import pathlib
import subprocess
import tempfile
import time
from typing import Iterator, Optional

from harness import TOP, wait_until

from .nodes import DefaultCluster

FLOOR = TOP / "build/release/bin/bench_floor"


class Failure(Exception):
    """Why a figure can't be measured."""


def output_of(*command: object, env: Optional[dict[str, str]] = None) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, errors="replace", env=env, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(words)} ended with {done.returncode}:\n{done.stderr[-2000:]}")
    return done.stdout


@functools.cache
def go_program(package: str) -> pathlib.Path:
    """Builds the program in this folder of tests/benchmark."""
    program = TOP / "build/compare" / pathlib.Path(package).name
    output_of("go", "build", "-C", TOP / "tests/benchmark", "-o", program, f"./{package}")
    return program


@contextlib.contextmanager
def running(commands: list[list[object]], folder: pathlib.Path) -> Iterator[list[subprocess.Popen[bytes]]]:
    """Runs the commands side by side. Their output goes to a file in `folder`."""
    with contextlib.ExitStack() as stack:
        log = stack.enter_context((folder / "log").open("ab"))
        processes = []
        for command in commands:
            processes.append(subprocess.Popen([str(word) for word in command], stdout=log, stderr=log))
            stack.callback(processes[-1].wait)
            stack.callback(processes[-1].kill)
        yield processes


@dataclasses.dataclass
class Cluster:
    programs: pathlib.Path
    leader: str

    def command(self, *arguments: object) -> list[str]:
        return [str(word) for word in (self.programs / "fila", "--server", self.leader, *arguments)]

    def fila(self, *arguments: object) -> str:
        return output_of(*self.command(*arguments))

    def seconds_of(self, *arguments: object) -> float:
        """Times a command of fila whose output is of no interest."""
        began = time.monotonic()
        done = subprocess.run(self.command(*arguments), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
        if done.returncode != 0:
            raise Failure(f"fila {arguments[0]} ended with {done.returncode}:\n{done.stderr.decode()[-2000:]}")
        return time.monotonic() - began

    def is_led_by(self, node: int) -> bool:
        try:
            status = json.loads(self.fila("status", "--json", "--timeout", "2s").splitlines()[0])
        except Failure:
            return False
        return int(status["leader_id"]) == node and all(member["reachable"] for member in status["members"])


@contextlib.contextmanager
def cluster_in(folder: pathlib.Path, programs: pathlib.Path, port: int, nodes: int) -> Iterator[Cluster]:
    """Starts the nodes on the data in `folder`, and waits until the last one leads."""
    with DefaultCluster(tuple(range(1, nodes + 1)), programs=programs, folder=folder,
                        ports=range(port, port + nodes)) as started:
        cluster = Cluster(programs, started.address(nodes))
        wait_until("the leader reaches all nodes", lambda: cluster.is_led_by(nodes))
        started.check_running()  # one that has ended found its port in use, so another cluster has answered
        yield cluster


@contextlib.contextmanager
def new_cluster(data: pathlib.Path, programs: pathlib.Path, port: int, nodes: int = 3) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(dir=data) as folder:
        with cluster_in(pathlib.Path(folder), programs, port, nodes) as cluster:
            yield cluster


@contextlib.contextmanager
def delayed(port: int, round_trip_ms: int, folder: pathlib.Path) -> Iterator[list[str]]:
    """Yields addresses that reach `port` and the next two over links with this round trip."""
    near, far = ([f"127.0.0.1:{first + node}" for node in range(3)] for first in (port, port + 3))
    if not round_trip_ms:
        yield near
        return
    with running([[go_program("compare/delay"), f"{round_trip_ms}ms", *map("=".join, zip(far, near))]], folder):
        yield far


@contextlib.contextmanager
def new_distant_cluster(data: pathlib.Path, programs: pathlib.Path, port: int, round_trip_ms: int,
                        leader: int) -> Iterator[Cluster]:
    """Only the links between the nodes are delayed. The client is next to the leader."""
    with tempfile.TemporaryDirectory(dir=data) as folder, delayed(port, round_trip_ms, pathlib.Path(folder)) as far:
        nodes = DefaultCluster(programs=programs, folder=pathlib.Path(folder), ports=range(port, port + 3),
                               flags=() if leader == 3 else ("--preempt", "false"))
        with contextlib.closing(nodes):
            for node in nodes.ids:
                nodes.start(node, peers=dict(zip(nodes.ids, far)))
            cluster = Cluster(programs, nodes.address(leader))
            wait_until(f"node {leader} leads",
                       lambda: nodes.run("cluster", "transfer", f"--to={leader}").returncode == 0
                       and cluster.is_led_by(leader))
            nodes.check_running()
            yield cluster


@contextlib.contextmanager
def new_floor(data: pathlib.Path, port: int, round_trip_ms: int = 0) -> Iterator[str]:
    """Yields the leader's address."""
    if not FLOOR.exists():
        raise Failure("the floor is not built: cmake --preset release -DFILA_TESTS=ON && "
                      "ninja -C build/release bench_floor")
    leader, *followers = (f"127.0.0.1:{port + node}" for node in range(3))
    with tempfile.TemporaryDirectory(dir=data) as name, delayed(port, round_trip_ms, pathlib.Path(name)) as far:
        folder = pathlib.Path(name)
        commands: list[list[object]] = [[FLOOR, "node", address, folder / address] for address in followers]
        with running([*commands, [FLOOR, "node", leader, folder / leader, *far[1:]]], folder):
            yield leader
