#!/usr/bin/env python3
"""Starts the compose files without the image, with Compose 1.29 and with Debian 13's Compose 2 and buildx.

The image has the programs in build/release. Its name points to a port of this test, which notices every pull.
podman-compose gets only a stand-in for Podman.
"""

import contextlib
import json
import os
import pathlib
import re
import socketserver
import subprocess
import sys
import tempfile
import threading

sys.path.append(f"{sys.path[0]}/..")

from clone import Terminal, fetched, project
from cluster import BUILD_SECONDS_MAX, Images, check, docker
from harness import TOP, free_ports, http, named, output_of, run, wait_until
from harness.sandbox import SandboxPage

FILES = ("docker-compose.yml", "docker-compose.host-network.yml")
# It has no image and no container.
PODMAN = """#!/bin/sh
printf '%s\\n' "$*" >>"$0.log"
[ "$1" != --version ] || echo 'podman version 5.0.0'
[ "$1" != ps ] || echo []
[ "$1" != inspect ]
"""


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


def the_nodes_start_without_the_image(version):
    name = f"fila-first-{os.getpid()}"
    with registry() as (address, pulls), project(name, Images(f"{address}/{name}"), version) as (cluster, top):
        subprocess.run(["docker", "pull", cluster.images.now], capture_output=True, check=False)
        check(pulls, "the test notices a pull")
        pulls.clear()
        up = ["up", "-d", "--wait"] if version == 2 else ["up", "-d"]
        for file, services in ((FILES[0], []), (FILES[0], ["node2"]), (FILES[1], [])):
            cluster.environment["COMPOSE_FILE"] = str(top / file)
            cluster.compose(*up, *services, seconds=BUILD_SECONDS_MAX)
            check(not pulls, f"{file}: nothing pulls the image")
            wait_until("node 2 answers", lambda: cluster.status(2))
            if not services:
                cluster.enqueue(2, "first", "hello")
                cluster.compose(*up)
            if version == 2:
                described = json.loads(cluster.compose("config", "--format", "json"))["services"]
                check(sum("build" in service for service in described.values()) == 1, f"{file}: one service builds")
            cluster.remove()
            docker("rmi", "--no-prune", cluster.images.now)


def check_sandbox(page, size):
    check(http(f"{page.url}/")[0] == 200, "the page is there")
    check([node["url"] for node in page.state()["nodes"]] == [None] * size, "no link leads into the container")
    for headers in {"Origin": "http://other.example"}, {"Host": "other.example"}:
        check(page.post([{"do": "wipe"}], **headers)[0] == 403, f"refused: {headers}")
    page.wait_for_leader(size)
    page.act("kill", node=size)
    page.act("worker")
    page.act("send", count=3)
    page.wait_for_tally(confirmed=3, done=3, lost=0)


def one_command_starts_the_sandbox(version):
    name, page = f"fila-sandbox-{os.getpid()}", SandboxPage(free_ports(1))
    with project(name, Images(name), version) as (cluster, _):
        cluster.environment["FILA_SANDBOX_PORT"] = str(page.port)
        running = ("ps", "--format={{.Ports}}", f"--filter=label=com.docker.compose.project={name}")
        for command, size in ("up sandbox", 3), ("up sandbox", 3), ("run --rm --service-ports sandbox --nodes 5", 5):
            with Terminal([*cluster.command, *command.split()], env=cluster.environment) as terminal:
                terminal.wait_for(f"Open {page.url}/", seconds=BUILD_SECONDS_MAX)
                check(docker(*running) == f"127.0.0.1:{page.port}->{page.port}/tcp\n", "one port, on loopback")
                check_sandbox(page, size)
                terminal.interrupt()
            check(docker(*running) == "", "Ctrl-C ends it")
            cluster.compose("down")  # without the profile, as for the nodes


def the_nodes_get_their_image_and_limits():
    with tempfile.TemporaryDirectory() as folder:
        podman = pathlib.Path(folder, "podman")
        podman.write_text(PODMAN)
        podman.chmod(0o755)
        output_of(sys.executable, "-m", "podman_compose", f"--podman-path={podman}", "up", "-d", cwd=TOP,
                  env=os.environ | {"PYTHONPATH": fetched("podman-compose"), "FILA_IMAGE": "ours"})
        calls = podman.with_suffix(".log").read_text()
    check(re.search(r"^build .*-t ours ", calls, re.M), calls)
    check(sorted(re.findall(r"--name=\S+node(\d).* --read-only .* ours$", calls, re.M)) == ["1", "2", "3"], calls)


if __name__ == "__main__":
    both = (the_nodes_start_without_the_image, one_command_starts_the_sandbox)
    sys.exit(run(named("Compose1", both, 1) | named("Compose2", both, 2)
                 | named("PodmanCompose", [the_nodes_get_their_image_and_limits])))
