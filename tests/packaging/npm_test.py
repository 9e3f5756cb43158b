#!/usr/bin/python3
"""Installs the TypeScript package with npm in each way, bundles it, and uses it in a container with Debian's own Node.

It needs a build, esbuild and Docker. Arguments name tests. DebianUnstable runs only if it is named.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, main, need, output_of
from harness.cluster import Cluster, own_environment
from harness.images import image_from

BUILD_SECONDS = 1800
PACKAGES = "nodejs npm node-typescript"
# tsc turns the imports of a .cts file into calls of require.
PROGRAM = """
import {Client, Reject, TaskFailed} from "fila";
import {Client as FetchClient} from "fila/fetch";
const client = new Client(), queue = client.queue<number, number>("numbers");
queue.work((task) => task.data > 0 ? 2 * task.data : Promise.reject(new Reject("no")));
const web = new FetchClient({servers: "SERVERS"}).queue<number, number>("numbers");
Promise.all([21, 0].map(async (number) => web.wait(await web.enqueue(number))
  .catch((error) => error instanceof TaskFailed)))
  .then((results) => console.log(JSON.stringify(results))).finally(() => client.close());
"""
SCRIPT = """
    mkdir /tmp/app; cd /tmp/app; cp /given/*ts .; echo {} >package.json
    npm install --offline --no-audit --silent /given/fila-*.tgz
    ls node_modules
    tsc --strict --target es2022 --module nodenext --types node --typeRoots /usr/share/nodejs/@types \\
        --skipLibCheck use.mts use.cts
    grep -q 'require("fila")' use.cjs
    node use.mjs; node use.cjs
    node --input-type=module -e '
        import {Client} from "./node_modules/fila/dist/web/fetch.js";
        console.log(await new Client({servers: process.env.FILA_HTTP_SERVERS}).queue("numbers").cancel("none"))'
"""
# The handler blocks the event loop until the thread has sent its progress.
BUNDLED = """
import {execFileSync} from "node:child_process";
import {Client} from "fila";
const client = new Client(), queue = client.queue("bundled");
queue.work((task) => {
  task.progress(1, 2, "blocking");
  const url = `${process.env.FILA_HTTP_SERVERS}/v1/queues/bundled/tasks/${task.id}`;
  while (!execFileSync("curl", ["-s", url]).includes("blocking"));
  return "done";
});
queue.enqueue(1).then((receipt) => queue.wait(receipt)).then(console.log).then(() => client.close());
"""
IN_BROWSER = """
import {Client} from "fila";
new Client({servers: process.env.FILA_HTTP_SERVERS}).queue("web").enqueue(1).then(() => console.log("done"));
"""
STUCK = """
const client = new (require("/given").Client)(), queue = client.queue("stuck");
queue.enqueue(1, {timeLimit: 3000});
queue.work(async (task) => {
  console.log((await client.call("GET", `queues/stuck/tasks/${task.id}`)).task.worker_id);
  require("child_process").execSync("sleep infinity");
}, {lease: 3000, stuck: 1});
"""


class Checkout(unittest.TestCase):
    """The committed files are enough: nothing is compiled, and no registry is asked."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="fila-npm-")))
        self.environment = own_environment() | {"FILA_HTTP_SERVERS": self.enterContext(Cluster((1,))).url(1),
                                                "npm_config_cache": str(self.folder / "cache")}

    def run_in(self, folder, program, *arguments):
        return output_of(need(program), *arguments, cwd=folder, env=self.environment, seconds=300).strip()

    def check(self, source):
        app = self.folder / "app"
        app.mkdir()
        for name, text in ("package.json", "{}"), ("node.mjs", BUNDLED), ("browser.mjs", IN_BROWSER):
            (app / name).write_text(text)
        self.run_in(app, "npm", "install", "--offline", "--no-audit", source)
        self.assertEqual(self.run_in(app, "node", "node.mjs"), "done")
        for platform, form, file in ("node", "cjs", "a.cjs"), ("node", "esm", "a.mjs"), ("browser", "iife", "a.js"):
            self.run_in(app, "esbuild", f"{platform}.mjs", "--bundle", "--minify", f"--platform={platform}",
                        f"--format={form}", f"--outfile=../{file}")
            self.assertEqual(self.run_in(self.folder, "node", file), "done")

    def test_installs_from_its_folder(self):
        self.check(TOP / "client/typescript")

    def test_installs_from_a_git_url(self):
        if not (TOP / ".git").exists():
            self.skipTest("this is not a clone")
        self.check(f"git+file://{TOP}")

    def test_installs_from_npm_pack(self):
        self.check(self.folder / self.run_in(self.folder, "npm", "pack", "--silent", TOP / "client/typescript"))


class Installation:
    def image(self):
        return image_from("fila-npm-test", self.release,
                          f"FROM debian:{self.release}-slim\nRUN apt-get -qq update && DEBIAN_FRONTEND=noninteractive "
                          f"apt-get -qq install --no-install-recommends {PACKAGES} >/dev/null")

    def test_works_with_import_and_with_require(self):
        image, name = self.image(), f"fila-npm-{self.release}-{os.getpid()}"
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="fila-npm-")))
        servers = self.enterContext(Cluster((1,))).url(1)
        output_of(TOP / "client/typescript/build.sh", folder, seconds=BUILD_SECONDS)
        shutil.rmtree(folder / "node_modules")
        for file in "use.mts", "use.cts":
            (folder / file).write_text(PROGRAM.replace("SERVERS", servers))
        self.addCleanup(output_of, "docker", "rm", "--force", name, check=False)
        printed = output_of("docker", "run", "--init", f"--name={name}", "--network=host",
                            f"--volume={folder}:/given:ro", f"--env=FILA_HTTP_SERVERS={servers}",
                            image, "bash", "-ec", SCRIPT, seconds=600)
        self.assertEqual(printed.splitlines(), ["fila", "[42,true]", "[42,true]", "0"])

    def test_process_1_has_its_whole_name_and_ends_when_it_is_stuck(self):
        name, host = f"fila-npm-stuck-{self.release}-{os.getpid()}", "a-deployment-with-a-long-name-5c9d7-abcde"
        servers = self.enterContext(Cluster((1,))).url(1)
        self.addCleanup(output_of, "docker", "rm", "--force", name, check=False)
        ended = subprocess.run(["docker", "run", f"--name={name}", "--network=host", f"--hostname={host}",
                                "--ulimit=core=0", f"--volume={TOP}/client/typescript:/given:ro",
                                f"--env=FILA_HTTP_SERVERS={servers}", self.image(), "node", "-e", STUCK],
                               capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual((ended.stdout, ended.stderr.count("the process ends")), (f"{host}-1\n", 1), ended.stderr)
        self.assertNotEqual(ended.returncode, 0)


class Debian12(Installation, unittest.TestCase):
    release = "bookworm"


class DebianUnstable(Installation, unittest.TestCase):
    release = "sid"


if __name__ == "__main__":
    main(default=["Checkout", "Debian12"])
