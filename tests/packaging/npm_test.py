#!/usr/bin/python3
"""Installs the TypeScript package with npm in a container, and uses it with Debian's own Node.

It needs a build and Docker. Arguments name tests. DebianUnstable runs only if it is named.
"""

import os
import pathlib
import shutil
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, main, output_of
from harness.cluster import Cluster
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


class Debian12(Installation, unittest.TestCase):
    release = "bookworm"


class DebianUnstable(Installation, unittest.TestCase):
    release = "sid"


if __name__ == "__main__":
    main(default=["Debian12"])
