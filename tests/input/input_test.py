#!/usr/bin/python3
"""Gives `fila` and `filad` input as people send it, and far too much of it. Needs a build."""

import base64
import json
import resource
import subprocess
import sys
import unittest
import uuid

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, PROGRAMS, free_ports, main
from harness.cluster import Cluster, caller

MEMORY_BYTES_MAX = 3 << 30  # of address space; the huge file has twice as much
ENCODINGS = ("utf-8", "utf-16-le", "utf-16-be")
NODES = Cluster()


def setUpModule():
    unittest.enterModuleContext(NODES)


def run(program, *arguments, data=b""):
    """Under a cap on memory and time."""
    def cap():
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
    stdin = {"input": data} if isinstance(data, bytes) else {"stdin": data}
    ran = subprocess.run([PROGRAMS / program, *arguments], env={"FILA_SERVERS": NODES.servers},
                         capture_output=True, timeout=PATIENCE_SECONDS, preexec_fn=cap, check=False, **stdin)
    return ran.returncode, ran.stdout.decode(), ran.stderr.decode()


def saved(data):
    path = NODES.folder / uuid.uuid4().hex
    path.write_bytes(data)
    return path


class Case(unittest.TestCase):
    def setUp(self):
        self.queue = uuid.uuid4().hex
        self.fila("queue", "create", self.queue)

    def fila(self, *arguments, data=b""):
        code, out, err = run("fila", *arguments, data=data)
        self.assertEqual(code, 0, err)
        return out

    def refused(self, cause, *command, data=b""):
        code, _, err = run(*command, data=data)
        self.assertIn(code, (1, 2), err)
        self.assertIn(cause, err)

    def tasks(self, *flags):
        listed = self.fila("task", "list", "--queue", self.queue, "--json", *flags)
        return [json.loads(line) for line in listed.split("\n") if line]

    def enqueued(self, data, *flags):
        """The payloads, and what `fila` said."""
        self.setUp()
        err = run("fila", "enqueue", "--queue", self.queue, *flags, data=data)[2]
        return [base64.b64decode(task["payload_base64"]) if "payload_base64" in task else task["payload"].encode()
                for task in self.tasks("--payload")], err


class WindowsFiles(Case):
    def test_are_lists(self):
        lines = ["a.jpg", "", "ação \u0a05\u0100\u0a05 😀", "last"]  # in UTF-16, the bytes of a newline are in there
        meant = ([line.encode() for line in lines], "")
        self.assertEqual(self.enqueued("\r\n".join(lines).encode()), meant)
        for encoding in ENCODINGS:
            self.assertEqual(self.enqueued(("\ufeff" + "\r\n".join(lines) + "\r\n").encode(encoding)), meant)
            self.assertEqual(self.enqueued("\n".join(lines).encode(encoding), "--text"), meant)
            self.assertEqual(self.enqueued("\ufeff".encode(encoding)), ([], ""))
        self.refused("UTF-32", "fila", "enqueue", data="a\n".encode("utf-32"))
        self.refused("line 1: is UTF-16", "fila", "enqueue", data=b"\xff\xfe\x00\xd8\n\0")

    def test_differ_from_other_input_which_keeps_its_bytes(self):
        payloads, said = self.enqueued(b"a\r\nb\nc\r\n")
        self.assertEqual((payloads, said.count("carriage return")), ([b"a\r", b"b", b"c\r"], 1))
        self.assertEqual(self.enqueued(b"a\r\nb\n", "--text"), ([b"a", b"b"], ""))
        self.assertEqual(self.enqueued(b"\xef\xbb\xbfa\r\n", "--raw"), ([b"\xef\xbb\xbfa\r"], ""))
        self.assertEqual(self.enqueued(b"\xef\xbb\xbfa\r\n", "--file", "-"), ([b"\xef\xbb\xbfa\r\n"], ""))
        self.assertEqual(self.enqueued("a\r\n".encode("utf-16"), "--file", "-", "--text"), ([b"a\n"], ""))
        self.assertIn("UTF-16", self.enqueued("ab\n".encode("utf-16-le"))[1])

    def test_are_settings(self):
        for encoding in ENCODINGS:
            file = saved('\ufeff# ação\r\ndedup_window = "1 day"\r\n'.encode(encoding))
            self.assertIn('dedup_window = "24h"', run("filad", "--print-config", "--config", file)[1])
        self.refused("Windows-1252", "filad", "--print-config", "--config", saved("# ação\r\n".encode("cp1252")))

    def test_are_auth_and_token_files(self):
        auth = saved(caller("a", "secret", enqueue=["*"]).replace("\n", "\r\n").encode("utf-16"))
        with Cluster((1,), ("--auth_file", auth), {"FILA_CLIENT_TOKEN_FILE": str(saved(b"secret"))}) as node:
            enqueue = ("enqueue", "x", "--server", node.servers, "--token-file")
            for encoding in ENCODINGS:
                self.fila(*enqueue, saved("\ufeffsecret\r\n".encode(encoding)))
            self.refused("UNAUTHENTICATED", "fila", *enqueue, saved(b"other"))


class TooMuch(Case):
    def test_is_refused_without_reading_it(self):
        huge = saved(b"")
        with huge.open("wb") as file:
            file.truncate(2 * MEMORY_BYTES_MAX)
        node = ("filad", "--port", str(free_ports(1)), "--data_dir", NODES.folder / "never")
        for path in (huge, "/dev/zero"):
            self.refused("8 MiB", "fila", "enqueue", "--file", path)
            self.refused("4MiB", "fila", "status", "--token-file", path)
            self.refused("4MiB", "fila", "status", "--tls-ca", path)
            self.refused("1MiB", *node, "--config", path)
            self.refused("larger than 4194304", *node, "--auth_file", path)
            for cause, *command in (("8 MiB", "enqueue", "--file", "-"), ("256 MiB", "enqueue", "-"),
                                    ("8 MiB", "schedule", "create", "s", "--every", "1h", "-")):
                with open(path, "rb") as stdin:
                    self.refused(cause, "fila", *command, data=stdin)
        for flag in ("--config", "--auth_file"):
            self.refused("16 levels", *node, flag, saved(("a." * 100_000 + "a = 1").encode("utf-16")))
        self.refused("4096", "fila", "status", "--token-file", saved(b"a" * 4097))

    def test_does_not_stop_the_other_tasks(self):
        payloads, said = self.enqueued(b"a\n" + b"x" * (5 << 20) + b"\nb\n")
        self.assertEqual(payloads, [b"a", b"b"])
        self.assertIn("line 2: the line is over 4 MiB", said)
        self.assertEqual(self.enqueued(b"", "--file", saved(b"a"), "/dev/zero", saved(b"b"))[0], [b"a", b"b"])


class Selections(Case):
    def test_are_only_what_was_named(self):
        odd = ["--all", "-x", "--", "++", "[a,b]", "[]", "{}", "a b", "--json", "list"]
        for name in ("a", "b"):
            self.fila("enqueue", "x", "--queue", self.queue, "--task-id", name)
        for number, name in enumerate(odd * 3):
            self.fila("enqueue", "x", "--queue", self.queue, f"--task-id={name}")
            forms = (["--", name], [f"--task-id={name}"], ["--task-id", "none", "--", name])
            out = self.fila("task", "cancel", "--queue", self.queue, "--dry-run", *forms[number // len(odd)])
            self.assertRegex(out, r"^would be cancelled: 1\b", name)
        self.fila("task", "cancel", "--queue", self.queue, "--", *odd)
        self.assertEqual([task["task_id"] for task in self.tasks()], ["a", "b"])

    def test_take_groups_as_they_are(self):
        for group in ("a", "a b", "--all"):
            self.fila("enqueue", "x", "--queue", self.queue, "--group", group)
        for group in ("a b", "--all"):
            self.assertEqual(self.fila("task", "cancel", "--queue", self.queue, "--group", group), "cancelled: 1\n")
        cancel = ("fila", "task", "cancel", "--queue", self.queue)
        self.refused("must not be empty", *cancel, "--group=", "a")
        self.refused("twice", *cancel, "--header", "k=1", "--header", "k=2")
        self.refused("say which", *cancel, "--")
        self.refused("lower-case", "fila", "queue", "purge", "--", "--queue=" + self.queue)
        self.assertEqual(len(self.tasks()), 1)


class Values(Case):
    def test_reach_the_queue(self):
        shown = self.fila("queue", "update", self.queue, "--max-bytes", "1.5 MB", "--rate", "30/min", "--ttl", "1h 30m")
        for meant in ("1500000", "0.5 per second", "1h30m"):
            self.assertIn(meant, shown)

    def test_of_schedules_mean_the_same_on_all_nodes(self):
        create = ("schedule", "create", self.queue, "x", "--replace", "--cron", "0 6 L 1 ?", "--time-zone")
        for zone, time in (("asia/tokyo", "01-30 21:00"), ("+05:30", "01-31 00:30"), ("utc", "01-31 06:00")):
            self.assertIn(time, self.fila(*create, zone))
        for zone, cause in (("localtime", "each node"), ("/etc/localtime", "each node"), ("/dev/zero", "path")):
            self.refused(cause, "fila", *create, zone)


if __name__ == "__main__":
    main()
