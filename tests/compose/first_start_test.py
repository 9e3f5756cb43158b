#!/usr/bin/env python3
"""Starts the compose files without the image, with Compose 1.29 and with Debian 13's Compose 2 and buildx.

The image has the programs in build/release. Its name points to a port of this test, which notices every pull.
"""

import contextlib
import json
import os
import pathlib
import shutil
import socketserver
import subprocess
import sys
import tempfile
import threading

sys.path.append(f"{sys.path[0]}/..")

import harness
from cluster import BUILD_SECONDS_MAX, Compose, Images, check, docker, need_engine
from harness import FILA, TOP, Skipped, wait_until
from load import run

FILES = ("docker-compose.yml", "docker-compose.host-network.yml")
DOCKER_CONFIG = pathlib.Path(TOP, ".cache/compose2")


def unpack_compose_2():
    """Takes the plugins out of Debian 13's packages, and leaves this system's own apt lists as they are."""
    plugins = DOCKER_CONFIG / "cli-plugins"
    if plugins.exists():
        return
    mirrors = run(["apt-get", "indextargets", "--format", "$(SITE)", "Label: Debian"]).split()
    if not mirrors:
        raise Skipped("apt uses no mirror of Debian here")
    with tempfile.TemporaryDirectory() as folder:
        work = pathlib.Path(folder)
        (work / "lists/partial").mkdir(parents=True)
        keys = "/usr/share/keyrings/debian-archive-keyring.gpg"
        (work / "sources.list").write_text(f"deb [signed-by={keys}] {mirrors[0]} trixie main\n")
        apt = ["apt-get", "-qq", f"-oDir::Etc::SourceList={work}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={work}/lists", f"-oDir::Cache={work}", "-oAcquire::Languages=none"]
        run([*apt, "update"], BUILD_SECONDS_MAX)
        run([*apt, "download", "docker-compose/trixie", "docker-buildx/trixie"], BUILD_SECONDS_MAX, cwd=work)
        for package in work.glob("*.deb"):
            run(["dpkg-deb", "--extract", str(package), folder])
        shutil.copytree(work / "usr/libexec/docker/cli-plugins", plugins)


@contextlib.contextmanager
def registry():
    """Yields an address, and the list of the connections that it gets. It closes them."""
    connections = []
    with socketserver.TCPServer(("127.0.0.1", 0), lambda _, client, __: connections.append(client)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}", connections
        finally:
            server.shutdown()


def start_without_the_image(command, environment):
    name = f"fila-first-{os.getpid()}"
    with registry() as (address, pulls), tempfile.TemporaryDirectory() as clone:
        images = Images(f"{address}/{name}")
        subprocess.run(["docker", "pull", images.now], capture_output=True, check=False)
        check(pulls, "the test notices a pull")
        pulls.clear()
        os.mkdir(f"{clone}/docker")
        for file in (*FILES, "docker/node.yml"):
            shutil.copy(f"{TOP}/{file}", f"{clone}/{file}")
        images.write_stand_in(os.path.dirname(FILA), clone, f"{clone}/docker/Dockerfile")
        cluster = Compose(name, images)
        cluster.command = command
        cluster.environment |= environment
        try:
            for file, services in ((FILES[0], []), (FILES[0], ["node2"]), (FILES[1], [])):
                cluster.environment["COMPOSE_FILE"] = f"{clone}/{file}"
                cluster.compose("up", "-d", *services, seconds=BUILD_SECONDS_MAX)
                check(not pulls, f"{file}: nothing pulls the image")
                wait_until("node 2 answers", lambda: cluster.status(2))
                if not services:
                    cluster.enqueue(2, "first", "hello")
                if command[1:]:
                    described = json.loads(cluster.compose("config", "--format", "json"))["services"]
                    check(sum("build" in service for service in described.values()) == 1, f"{file}: one service builds")
                cluster.remove()
                docker("rmi", "--no-prune", images.now)
        finally:
            with contextlib.suppress(AssertionError):
                cluster.remove()
            images.remove()


def first_start_with_compose_1():
    need_engine(whole_image=False)
    if not shutil.which("docker-compose") or not run(["docker-compose", "version", "--short"]).startswith("1."):
        raise Skipped("Compose 1.29 is not installed")
    start_without_the_image(["docker-compose"], {})


def first_start_with_compose_2():
    need_engine(whole_image=False)
    unpack_compose_2()
    start_without_the_image(["docker", "compose"], {"DOCKER_CONFIG": str(DOCKER_CONFIG), "DOCKER_BUILDKIT": "1"})


if __name__ == "__main__":
    sys.exit(harness.run(harness.named("Compose", (first_start_with_compose_1, first_start_with_compose_2))))
