#!/usr/bin/python3
"""The test nodes of Python, Go and TypeScript: Here with this build's filad, InDocker with an image around it.

TypeScript's package is the committed one.
"""

import contextlib
import functools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from typing import Any, Callable, Iterator

sys.path += [f"{sys.path[0]}/../..", f"{sys.path[0]}/../../compose"]

from cluster import Images
from harness import (FILAD, PATIENCE_SECONDS, PROGRAMS, TOP, http, named, need, need_go, need_image, output_of, run,
                     wait_until)
from harness.cluster import Cluster, own_environment

HERE = pathlib.Path(__file__).resolve().parent
WORK = tempfile.TemporaryDirectory(prefix="fila-test-nodes-")
IMAGES = Images(f"fila-test-nodes-{os.getpid()}")
BUILDING = threading.Lock()


@functools.cache
def programs_of(language: str) -> dict[str, list[Any]]:
    if language == "python":
        return {name: [sys.executable, "-B", HERE / f"{name}.py"] for name in ("hold", "checks")}
    folder = pathlib.Path(WORK.name)
    if language == "go":
        for name, package in ("hold", "./filatest/testdata/hold"), ("checks", "./filatest"):
            output_of(need_go("client/go"), "test", "-c", "-vet=off", "-o", folder / name, package,
                      cwd=TOP / "client/go", seconds=900)
        return {name: [folder / name] for name in ("hold", "checks")}
    node = need("node")
    (folder / "node_modules").mkdir()
    (folder / "node_modules/fila").symlink_to(TOP / "client/typescript")
    return {name.split(".")[0]: [node, shutil.copy(HERE / name, folder)] for name in ("hold.cjs", "checks.mjs")}


@functools.cache
def image() -> str:
    need_image("bookworm")
    IMAGES.build_around(PROGRAMS)
    return IMAGES.now


def processes_with(text: str) -> dict[int, str]:
    """The programs of those whose command has this text, by their ids."""
    found = {}
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if text in (command := path.read_text(errors="replace")):
                found[int(path.parent.name)] = os.path.basename(command.split("\0")[0])
    return found


class Stage:
    """One program, whose environment names a cluster that it must leave alone."""

    def __init__(self, language: str, in_docker: bool, stack: contextlib.ExitStack) -> None:
        with BUILDING:
            self.programs = programs_of(language)
            source = {"FILA_IMAGE": image()} if in_docker else {"FILAD": str(FILAD)}
        self.in_docker, self.stack, self.container = in_docker, stack, ""
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(dir=WORK.name))
        self.path = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=WORK.name)))
        if in_docker:
            (self.path / "docker").symlink_to(need("docker"))
        self.real = stack.enter_context(Cluster((1,)))
        self.real.fila("enqueue", "--queue", "mail", "--task-id", "real", "x")
        files = {f"FILA_CLIENT_{name}": "/missing" for name in ("TLS_CA", "TLS_CERT", "TLS_KEY", "TOKEN_FILE")}
        self.environment = own_environment() | {"FILAD": ""} | source | files | {
            "PATH": str(self.path), "TMPDIR": self.folder, "PYTHONPATH": str(TOP / "client/python"),
            "FILA_SERVERS": self.real.servers, "FILA_HTTP_SERVERS": self.real.url(), "FILA_AUTH_FILE": "/missing"}

    def start(self, *arguments: str) -> None:
        self.process = self.stack.enter_context(subprocess.Popen(
            [*self.programs["hold"], *arguments], env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, start_new_session=True))
        self.stack.callback(self.process.kill)

    def hold(self) -> None:
        """Returns when the program has its node."""
        self.start()
        self.url = self.process.stdout.readline().strip()
        assert self.url.startswith("http://127.0.0.1:"), self.url + self.finish("")
        self.member, = json.loads(http(f"{self.url}/v1/cluster")[1])["members"]
        if self.in_docker:
            listed = output_of("docker", "ps", "--format", "{{.Names}} {{.Ports}}")
            self.container, = re.findall(rf"(?m)^(\S+) .*{self.url.removeprefix('http://')}->", listed)
        assert self.running()

    def finish(self, order: str) -> str:
        return self.process.communicate(f"{order}\n", PATIENCE_SECONDS)[0]

    def running(self) -> dict[int, str]:
        return processes_with(self.container or f"{self.folder}/")

    def kill(self, program: str) -> None:
        pid, = (pid for pid, name in self.running().items() if name == program)
        os.kill(pid, signal.SIGKILL)

    def check_nothing_is_left(self) -> None:
        wait_until("no process is left", lambda: not self.running())
        if self.container:
            wait_until("the container is gone", lambda: self.container not in output_of("docker", "ps", "--all"))
        assert os.listdir(self.folder) == [], os.listdir(self.folder)


def serves_an_application(stage: Stage) -> None:
    environment = {name: value for name, value in stage.environment.items() if value}
    assert output_of(*stage.programs["checks"], env=environment, seconds=600).endswith("PASS\n")
    stage.check_nothing_is_left()


def leaves_nothing_however_it_ends(stage: Stage) -> None:
    for end in (lambda: stage.finish("exit"), lambda: stage.finish("fail"), lambda: stage.process.kill(),
                lambda: os.killpg(stage.process.pid, signal.SIGKILL),
                lambda: os.killpg(stage.process.pid, signal.SIGINT)):
        stage.hold()
        end()
        stage.process.wait(PATIENCE_SECONDS)
        stage.check_nothing_is_left()


def leaves_nothing_behind_a_script(stage: Stage) -> None:
    """It has no exec, and keeps the node's log."""
    script = stage.path / "wrapper"
    script.write_text(f'#!/bin/sh\n"{FILAD}" "$@" >/dev/null 2>&1\n')
    script.chmod(0o755)
    stage.environment["FILAD"] = str(script)
    for end in lambda: stage.finish("exit"), lambda: stage.process.kill():
        stage.hold()
        end()
        stage.process.wait(PATIENCE_SECONDS)
        stage.check_nothing_is_left()


def leaves_the_next_owner_of_its_ports_alone(stage: Stage) -> None:
    for order, complaint in ("clear", "no node of this|node has ended"), ("enqueue", "Unavailable|FilaError|fila: "):
        stage.hold()
        if stage.in_docker:
            output_of("docker", "kill", stage.container)
        else:
            stage.kill(FILAD.name)
        wait_until("the node is gone", lambda: not stage.running())
        stranger = Cluster((1,), ports=[int(stage.member["address"].split(":")[1])])
        stranger._http_ports[1] = urllib.parse.urlsplit(stage.url).port
        with stranger:
            stranger.fila("enqueue", "--queue", "mail", "--task-id", "real", "x")
            said = stage.finish(order)
            assert stranger.task_ids("mail") == {"real"}
            assert stage.process.returncode != 0 and re.search(complaint, said), said


def says_what_is_missing(stage: Stage) -> None:
    def check(advice: str, **changes: str) -> None:
        done = subprocess.run(stage.programs["hold"], env=stage.environment | changes, input="\n", text=True,
                              capture_output=True, timeout=PATIENCE_SECONDS, check=False)
        assert done.returncode != 0 and re.search(advice, done.stdout + done.stderr, re.S), done

    check("can't find.*/missing/filad", FILAD="/missing/filad")
    check("(?i)install Docker.*set FILAD", FILAD="", PATH=stage.folder)
    if stage.in_docker:
        check("docker compose build.*No such image", FILA_IMAGE=f"{IMAGES.name}:missing")
        check("Docker must be running.*stopped.sock", DOCKER_HOST=f"unix://{stage.folder}/stopped.sock")


def leaves_nothing_to_a_forked_child(stage: Stage) -> None:
    stage.environment["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # as the guide asks of programs that fork
    stage.hold()
    print("fork", file=stage.process.stdin, flush=True)
    stage.process.wait(PATIENCE_SECONDS)
    stage.check_nothing_is_left()
    os.killpg(stage.process.pid, 0)  # the child is still there


def leaves_nothing_after_a_timeout(stage: Stage) -> None:
    for seconds in 3, 15, PATIENCE_SECONDS:  # until the node has started in time
        stage.start(f"-test.timeout={seconds}s")
        said = stage.process.stdout.read()
        if said.startswith("http://"):
            break
    assert said.startswith("http://") and "test timed out" in said, said
    address = said.split()[0].removeprefix("http://")
    wait_until("no container has the port", lambda: not stage.in_docker or address not in output_of("docker", "ps"))
    stage.check_nothing_is_left()


def is_private_and_ends_with_a_killed_client(stage: Stage) -> None:
    stage.hold()
    container, = json.loads(output_of("docker", "inspect", stage.container))
    published = {port: [f"{each['HostIp']}:{each['HostPort']}" for each in addresses]
                 for port, addresses in container["NetworkSettings"]["Ports"].items()}
    assert published == {"50051/tcp": [stage.member["address"]], "8080/tcp": [stage.url.removeprefix("http://")]}
    assert stage.member["address"].startswith("127.0.0.1:") and stage.member["http_url"] == stage.url
    assert container["Mounts"] == []
    stage.process.send_signal(signal.SIGSTOP)  # so that the client never sees the end of its input
    stage.kill("docker")
    stage.process.kill()
    stage.check_nothing_is_left()


def play(test: Callable[[Stage], None], language: str, in_docker: bool) -> None:
    with contextlib.ExitStack() as stack:
        stage = Stage(language, in_docker, stack)
        test(stage)
        assert stage.real.task_ids("mail") == {"real"}


def the_languages_start_a_node_alike() -> None:
    def texts(path: str) -> list[str]:
        source = (TOP / "client" / path).read_text()
        found = [re.search(rf'(?i)\b{name} = \(?((?:".*"[ +]*\n\s*)*".*")', source)
                 for name in ("lifeline", "docker_?run", "docker_?advice")]
        return ["".join(json.loads(line.strip(" +")) for line in each[1].splitlines()) for each in found]

    assert (texts("python/fila/_fixtures/_node_process.py") == texts("go/filatest/process.go")
            == texts("typescript/src/throwaway.ts"))


def all_tests() -> Iterator[tuple[str, Callable[[], None]]]:
    shared = (serves_an_application, leaves_nothing_however_it_ends, leaves_the_next_owner_of_its_ports_alone,
              says_what_is_missing)
    own = {"python": [leaves_nothing_to_a_forked_child], "go": [leaves_nothing_after_a_timeout], "typescript": []}
    yield from named("Rules", [the_languages_start_a_node_alike]).items()
    places = {"Here": [leaves_nothing_behind_a_script], "InDocker": [is_private_and_ends_with_a_killed_client]}
    for place, more in places.items():
        for language in own:
            for name, test in named(f"{place}/{language}", [*shared, *own[language], *more]).items():
                yield name, functools.partial(play, test, language, place == "InDocker")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)  # after a shell's &, the programs would ignore it
    with WORK, contextlib.ExitStack() as cleanups:
        cleanups.callback(lambda: image.cache_info().currsize and IMAGES.remove())
        sys.exit(run(dict(all_tests()), jobs=3))
