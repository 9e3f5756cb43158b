#!/usr/bin/python3
"""The TypeScript package on real nodes: its checks, the guide, a proxy and a rolling upgrade. Needs a build.

tests/behaviour has what it shares with the other clients. Upgrade builds the last release, so it runs only if it is
named.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import FILAD, PATIENCE_SECONDS, TOP, main, need, output_of, wait_until
from harness.cluster import Cluster, caller, own_environment
from harness.nginx import nginx_with

HERE = pathlib.Path(__file__).resolve().parent
WORK = tempfile.TemporaryDirectory(prefix="fila-typescript-")
FOLDER = pathlib.Path(WORK.name)
CHECKS = "checks.mjs", "applications.mjs", "sharing.mjs"
NODE = Cluster((1,))


def setUpModule():
    unittest.enterModuleContext(WORK)
    unittest.enterModuleContext(NODE)
    output_of(HERE.parent / "build.sh", FOLDER, seconds=600)
    for name in *CHECKS, "run.mjs":
        shutil.copy(HERE / name, FOLDER)


def addresses(cluster):
    return [f"127.0.0.1:{cluster.http_port(node)}" for node in cluster.ids]


def node(*arguments, cluster=NODE):
    environment = own_environment() | {"FILA_HTTP_SERVERS": ",".join(addresses(cluster)), "FILAD": str(FILAD)}
    return output_of(need("node"), *arguments, cwd=FOLDER, env=environment)


class Checks(unittest.TestCase):
    def test_the_policy_follows_the_shared_tables(self):
        node(HERE / "policy.mjs", TOP / "tests/support/policy", FOLDER / "node_modules/fila")


for check in re.findall(r"export async function (\w+)", "".join((HERE / name).read_text() for name in CHECKS)):
    setattr(Checks, "test_" + re.sub("([A-Z])", r"_\1", check).lower(), lambda _, name=check: node("run.mjs", name))


class Guide(unittest.TestCase):
    def test_compiles_and_prints_what_it_says(self):
        blocks = re.findall(r"^```ts\n(.*?)^```$", (TOP / "docs/clients/typescript.md").read_text(), re.M | re.S)
        self.assertLessEqual(blocks[0].count("\n"), 10)
        wrong = blocks[0].replace("const receipt", "// @ts-expect-error\nmail.enqueue({too: 1});\nconst receipt")
        for number, block in enumerate([*blocks, wrong]):
            (FOLDER / f"guide{number}.mts").write_text(block)
        (FOLDER / "doubles.mts").write_text((HERE / "doubles.mts").read_text())
        output_of("tsc", "--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext", "--types", "node",
                  "doubles.mts", *FOLDER.glob("guide*.mts"), cwd=FOLDER, seconds=600)
        cluster = self.enterContext(Cluster())
        for number, block in enumerate(blocks):
            printed = node(f"guide{number}.mjs", cluster=cluster)
            self.assertEqual(printed.splitlines(), re.findall("// prints (.*)", block))


class UnderLoad(unittest.TestCase):
    """A client of each kind adds tasks and waits for their results. Any error ends the program."""

    def start(self, servers, **environment):
        self.done = self.enterContext(tempfile.NamedTemporaryFile())
        self.log = self.enterContext(tempfile.NamedTemporaryFile())
        self.program = self.enterContext(subprocess.Popen(
            [need("node"), "run.mjs", "load"], cwd=FOLDER, stdin=subprocess.PIPE, stdout=self.done, stderr=self.log,
            env=own_environment() | {"FILA_HTTP_SERVERS": servers, **environment}))
        self.addCleanup(self.program.kill)
        self.goes_on()

    def goes_on(self):
        def size():
            self.assertIsNone(self.program.poll(), pathlib.Path(self.log.name).read_text())
            return os.path.getsize(self.done.name)
        before = size()
        wait_until("more tasks are done", lambda: size() > before + 20)

    def finish(self):
        self.program.stdin.close()
        self.assertEqual(self.program.wait(PATIENCE_SECONDS), 0, pathlib.Path(self.log.name).read_text())


class Proxy(UnderLoad):
    def before(self, cluster):
        self.enterContext(cluster)
        nodes = "".join(f"server {address};" for address in addresses(cluster))
        proxy = self.enterContext(nginx_with(lambda at: f"upstream nodes {{ {nodes} }} server {{ listen {at}; "
                                                        "location /fila/ { proxy_pass http://nodes/; } }"))
        return f"http://{proxy}/fila/"

    def test_passes_tokens_on(self):
        cluster = Cluster((1,)).guard("key", caller("all", "key", enqueue=["*"], dequeue=["*"]))
        self.start(self.before(cluster), FILA_CLIENT_TOKEN_FILE=str(cluster.folder / "token"), TEST_TOKEN="key")
        self.finish()

    def test_is_the_only_address_while_the_leader_dies(self):
        cluster = Cluster(handover_seconds=None)
        self.start(self.before(cluster))
        cluster.kill(cluster.leader())
        self.goes_on()
        self.finish()


class Upgrade(UnderLoad):
    def test_fails_no_call(self):
        release = output_of(TOP / "tests/releases/build-release.sh", "last", seconds=3600).strip()
        cluster = Cluster(handover_seconds=None)
        self.addCleanup(cluster.close)
        cluster._command[0] = f"{release}/filad"
        self.start(",".join(addresses(cluster.start_all())))
        cluster._command[0] = FILAD
        for each in cluster.ids:
            cluster.stop(each)
            cluster.start(each)
            cluster.wait_ready()
            self.goes_on()
        self.finish()


if __name__ == "__main__":
    main(jobs=4, default=["Guide", "Proxy", "Checks"])
