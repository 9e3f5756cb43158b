"""Follows docs/clients/django.md and docs/clients/fastapi.md. frameworks_test.py runs this in its container."""

import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/../..")

from documents.transcript_test import pattern
from harness import PATIENCE_SECONDS, TOP, http, main, output_of, wait_until

import fila.testing


class Guides(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(fila.testing.Cluster())
        self.options = {"cwd": self.folder, "env": {**os.environ, "FILA_SERVERS": self.cluster.servers}}

    def start(self, command):
        process = self.enterContext(subprocess.Popen(f"exec {command}", shell=True, stdout=subprocess.PIPE, text=True,
                                                     **self.options))
        self.addCleanup(process.kill)
        return process

    def follow(self, text):
        """A block of Python is added to the file that its first line names, or else run. Returns how many there are."""
        blocks = re.findall(r"^```(console|python)\n(.*?)^```$", text, re.M | re.S)
        for language, block in blocks:
            if language == "console":
                for command, printed in re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", block, re.M):
                    self.check(command, printed.splitlines())
            elif named := re.match(r"# (\S+\.py)\n", block):
                with (self.folder / named[1]).open("a") as file:
                    file.write(block)
            else:
                printed = output_of("python3", "manage.py", "shell", "--verbosity=0", "-c", block, **self.options)
                self.assertEqual(printed.splitlines(), re.findall("# prints (.*)", block))
        return len(blocks)

    def check(self, command, lines):
        if command.endswith("&"):
            process = self.start(command[:-1])
            printed = "".join(process.stdout.readline() for _ in lines)
        else:
            printed = output_of("sh", "-c", f"{command} 2>&1", **self.options)
        self.assertTrue(pattern(lines).match(printed), f"{command} has printed:\n{printed}")

    def follow_django(self, text):
        output_of("python3", "-m", "django", "startproject", "mysite", ".", **self.options)
        output_of("python3", "manage.py", "startapp", "shop", **self.options)
        self.assertEqual(self.follow(text), 8)
        client = self.cluster.client
        self.assertEqual(client.get_queue("default").settings.max_attempts, 5)
        ticked = fila.Receipt("default", client.run_schedule("greeting"))
        self.assertEqual(client.wait(ticked, PATIENCE_SECONDS).json()["value"], "Welcome, ana!")

    def test_django(self):
        self.follow_django((TOP / "docs/clients/django.md").read_text())

    def test_django_with_the_backport(self):
        self.options["env"]["PYTHONPATH"] = os.environ["PYTHONPATH"].replace("/opt/django", "/opt/backport")
        self.follow_django((TOP / "docs/clients/django.md").read_text().replace("django.tasks", "django_tasks"))

    def test_fastapi(self):
        self.assertEqual(self.follow((TOP / "docs/clients/fastapi.md").read_text()), 4)
        self.start("python3 -m uvicorn app:app --log-level=warning")
        self.start("python3 worker.py")

        def answer(*body, **options):
            with contextlib.suppress(OSError):
                return http("http://127.0.0.1:8000/invoices/5", *body, **options)

        put = {"method": "PUT", "headers": {"Content-Type": "application/json"}}
        self.assertEqual(wait_until("it answers", lambda: answer({"customer": "zé", "prices": [5, 6]}, **put))[0], 202)
        wait_until("the invoice is made", lambda: answer() == (200, '{"state":"done","invoice":{"total":11}}'))


class Pydantic(unittest.TestCase):
    def test_version_2_passes_the_checks_of_version_1(self):
        output_of("python3", TOP / "client/python/tests/pydantic_checks.py")


if __name__ == "__main__":
    main(jobs=2)
