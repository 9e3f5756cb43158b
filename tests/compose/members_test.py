#!/usr/bin/python3
"""Grows and shrinks a cluster of containers under load, with the commands of docker/README.md. Needs a build."""

import os
import shutil
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from cluster import Compose, Images, docker, need_engine
from harness import PROGRAMS, TOP, main, output_of, wait_until
from harness.manual import block
from load import PATIENCE_SECONDS, Load

GUIDE = "docker/README.md"
FILES = ("docker-compose.yml", "docker-compose.five-nodes.yml")


class ComposeMembers(unittest.TestCase):
    def setUp(self) -> None:
        need_engine(whole_image=False)
        images = Images(f"fila-members-{os.getpid()}")
        self.addCleanup(images.remove)
        images.build_around(PROGRAMS)
        self.cluster = Compose(images.name, images)
        # The guide writes to .env, so it runs in a copy.
        del self.cluster.environment["COMPOSE_FILE"]
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        shutil.copytree(TOP / "docker", f"{self.folder}/docker")
        for name in FILES:
            shutil.copy(TOP / name, self.folder)
        self.shell("printf FILA_SANDBOX_PORT=8071 >.env")  # some editors end the last line without a line break
        self.addCleanup(self.shell, f"COMPOSE_FILE={':'.join(FILES)} docker compose down -v -t 1")

    def shell(self, commands: str) -> None:
        commands = commands.replace("docker compose ", f"{' '.join(self.cluster.command)} ")
        commands = commands.replace(" exec ", " exec -T ").replace("fila_node", f"{self.cluster.name}_node")
        output_of("bash", "-ec", commands, cwd=self.folder, env=self.cluster.environment, input="",
                  seconds=20 * PATIENCE_SECONDS)

    def wait_for_voters(self, *ids: int) -> None:
        def known_to(node: int) -> tuple[int, ...]:
            return tuple(member["node_id"] for member in (self.cluster.status(node) or {}).get("members", ()))
        wait_until(f"the voters are {ids}", lambda: all(known_to(node) == ids for node in ids))

    def test_growing_upgrading_and_shrinking_cost_no_task_and_no_call(self) -> None:
        cluster = self.cluster
        self.shell("docker compose up -d --no-build")
        cluster.wait_in_step()
        workers = (cluster.server(2), cluster.server(3))
        with Load(cluster.server(1), workers, "mail", PATIENCE_SECONDS, tasks_per_second=10) as load:
            load.wait_for_more(20)
            self.shell(block(GUIDE, "Grow to five nodes"))
            self.wait_for_voters(1, 2, 3, 4, 5)
            cluster.use(cluster.images.next)
            self.shell("docker/rolling-restart.sh")
            self.assertEqual(cluster.inspect("node5", "{{.Config.Image}}"), cluster.images.next)
            self.shell(block(GUIDE, "Shrink to three nodes"))
            self.wait_for_voters(1, 2, 3)
            load.wait_for_more(20)
            print(load.finish(cluster.server()))
        load.check_exactly_once()
        load.check_no_call_failed()
        self.assertEqual(cluster.status(1)["non_voters"], [])
        self.assertNotRegex(docker("volume", "ls", "-q"), f"{cluster.name}_node[45]")


if __name__ == "__main__":
    main()
