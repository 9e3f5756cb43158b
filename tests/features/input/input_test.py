#!/usr/bin/python3
"""Gives `fila` and `filad` input as people send it, far too much of it, and text that a terminal would obey."""

import base64
import json
import os
import resource
import select
import subprocess
import sys
import unittest
import uuid

sys.path.append(f"{sys.path[0]}/../..")

from harness import PATIENCE_SECONDS, PROGRAMS, free_ports, main
from harness.cluster import Cluster, caller

MEMORY_BYTES_MAX = 3 << 30  # of address space; the huge file has twice as much
WIDE_ENCODINGS = ("utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be")
CONVERT = "save it as UTF-8, or convert it with iconv"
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


class Text(Case):
    def test_is_utf8_with_or_without_a_mark_and_with_lf_or_crlf(self):
        meant = ([b"a.jpg", "ação 😀".encode(), b"last"], "")
        for text in ("a.jpg\nação 😀\nlast", "a.jpg\r\nação 😀\r\nlast\r\n", "a.jpg\nação 😀\r\nlast\r",
                     "\ufeffa.jpg\r\n\ufeffação 😀\nlast\n"):
            for flags in (), ("--text",):
                self.assertEqual(self.enqueued(text.encode(), *flags), meant, text)
        self.assertEqual(self.enqueued("\ufeff".encode()), ([], ""))
        self.assertEqual(self.enqueued("\ufeffa\r\n\nb".encode(), "--file", "-", "--text"), ([b"a\n\nb"], ""))

    def test_in_utf16_or_utf32_adds_no_task(self):
        # In UTF-16, the last two begin with valid UTF-8, and one has the byte of a newline in its first character.
        for text in "a\r\nb\r\n", "\nb", "привет\nмир\n", "上海\n":
            for encoding in WIDE_ENCODINGS:
                self.refused(CONVERT, "fila", "enqueue", "--queue", self.queue, data=text.encode(encoding))
        file = saved("a\n".encode("utf-16"))
        self.refused(f"{file}: it is not text: line 1 has a zero byte, as UTF-16",
                     "fila", "enqueue", "--queue", self.queue, "--text", "--file", file)
        self.assertEqual(self.tasks(), [])

    def test_ends_at_the_first_line_that_is_something_else(self):
        for line, cause in ("ação".encode("latin-1"), "is not UTF-8"), (b"b\rc", "has a lone carriage return"):
            payloads, said = self.enqueued(b"a\n" + line + b"\nd\n")
            self.assertEqual(payloads, [b"a"])
            self.assertRegex(said, f"stdin is not text: line 2 {cause}.*--file, or --raw.*\n.*the rest was not")
            self.refused("line 1", "fila", "enqueue", "--queue", self.queue, data=line)
        many = b"x" * 999 + b"\n"
        self.refused("line 101 has a zero byte", "fila", "enqueue", "--queue", self.queue, data=many * 100 + b"b\0\n")

    def test_is_not_asked_of_raw_lines_and_files(self):
        lines = [b"\xef\xbb\xbfa\r", b"\xff\xfeb\0", b"c\rd\xe9"]
        data = b"\n".join(lines) + b"\n"
        self.assertEqual(self.enqueued(data, "--raw"), (lines, ""))
        for file in "-", saved(data):
            self.assertEqual(self.enqueued(data, "--file", file), ([data], ""))

    def test_of_settings(self):
        text = '# ação\r\ndedup_window = "1 day"\r\n'
        for encoding in "utf-8", "utf-8-sig":
            self.assertIn('dedup_window = "24h"',
                          run("filad", "--print-config", "--config", saved(text.encode(encoding)))[1])
        for encoding in "cp1252", *WIDE_ENCODINGS:
            file = saved(text.encode(encoding))
            for cause in f"{file}:1: ", CONVERT:
                self.refused(cause, "filad", "--print-config", "--config", file)

    def test_of_auth_and_token_files(self):
        callers = caller("a", "secret", enqueue=["*"]).replace("\n", "\r\n")
        auth = saved(callers.encode("utf-8-sig"))
        with Cluster((1,), ("--auth_file", auth), {"FILA_CLIENT_TOKEN_FILE": str(saved(b"secret"))}) as node:
            enqueue = ("enqueue", "x", "--server", node.servers, "--token-file")
            self.fila(*enqueue, saved("secret\r\n".encode("utf-8-sig")))
            self.refused("UNAUTHENTICATED", "fila", *enqueue, saved(b"other"))
            for encoding in WIDE_ENCODINGS:
                file = saved("secret\r\n".encode(encoding))
                self.refused(f"{file}: is not text: line 1 has a zero byte", "fila", *enqueue, file)
        self.refused(CONVERT, "filad", "--port", str(free_ports(1)), "--data_dir", NODES.folder / "never",
                     "--auth_file", saved(callers.encode("utf-16")))


class BlankLines(Case):
    LINES = ("", "a", " \t", " b ", "")

    def test_are_tasks_with_one_warning(self) -> None:
        warning = "fila: enqueue: line {} is blank, and becomes a task; --skip-blank skips such lines\n"
        self.assertEqual(self.enqueued(b"a\n \n\n"), ([b"a", b" ", b""], warning.format(2)))
        self.assertEqual(self.enqueued(("\ufeff" + "\r\n".join(self.LINES) + "\r\n").encode()),
                         ([line.encode() for line in self.LINES], warning.format(1)))
        receipts = self.fila("enqueue", "--queue", self.queue, "--json", data=b"\n\n")
        self.assertEqual(len([json.loads(line) for line in receipts.splitlines()]), 2)

    def test_can_be_skipped(self) -> None:
        windows = "\ufeff" + "\r\n".join(self.LINES) + "\r\n "
        for data in "\n".join(self.LINES).encode(), windows.encode():
            self.assertEqual(self.enqueued(data, "--skip-blank"), ([b"a", b" b "], ""))
        self.assertEqual(self.enqueued(windows.encode(), "--skip-blank", "--raw"), ([b"a\r", b" b \r"], ""))
        self.assertEqual(self.fila("enqueue", "--skip-blank", data=b"\n\n"), "")

    def test_count_in_line_numbers(self) -> None:
        payloads, said = self.enqueued(b"\n" + b"x" * (2 << 20) + b"\n\n" + b"x" * (5 << 20) + b"\na\n", "--skip-blank")
        self.assertEqual(payloads, [b"a"])
        self.assertRegex(said, r"line 2: payload.*\n.*line 4: the line is over.*\n.*2 of 3 tasks failed")

    def test_mean_nothing_in_other_payloads(self) -> None:
        for source, payload in (("--payload", ""), b""), (("--file", "-"), b"\n\n"), (("--file", saved(b" ")), b" "):
            self.assertEqual(self.enqueued(b"\n\n", *source), ([payload], ""))
            self.refused("is for lines of stdin", "fila", "enqueue", "--skip-blank", *source)


class Documents(Case):
    def test_of_several_lines_add_no_task(self) -> None:
        documents = [json.dumps(value, indent=2) for value in ({"to": "ana"}, [1], [{"n": n} for n in range(9000)])]
        for text in (*documents, "\ufeff\r\n" + documents[0].replace("\n", "\r\n"), f"{documents[0]}\n{documents[0]}",
                     '[{"n": 1},\n {"n": 2}]\n', '{"to": "ana",\n "cut": 1,\n "short":',
                     '{\n  "mean": NaN\n}\n', "[\n\t1,\n]"):
            code, _, said = run("fila", "enqueue", "--queue", self.queue, data=text.encode())
            self.assertEqual((code, self.tasks()), (2, []), text[:50])
            self.assertRegex(said, r"nothing was added.*--file.*jq -c '\.\[\]'")

    def test_end_the_input_also_after_documents_of_one_line(self) -> None:
        for before in "{}", '"text"\n[]\nnull\n7':
            text = f"{before}\n{json.dumps({'to': ['ana']}, indent=2)}\nlast\n"
            payloads, said = self.enqueued(text.encode())
            self.assertEqual(payloads, before.encode().split(b"\n"))
            self.assertIn("has a JSON document of several lines", said)

    def test_are_not_seen_in_other_lines(self) -> None:
        for text in ('{"n": 1}\n{"n": 2}', "[1]\n[2]", "[INFO] one\n[INFO] two", "{name} is\n}", "{", "[\nword\n]",
                     '{"cut": "sho\nrt"}', '{"cut": 1\n{"n": 2}', "[1,\n2\nthree", "log\n{\n}", "1\nlog\n{\n}"):
            self.assertEqual(self.enqueued(text.encode()), (text.encode().split(b"\n"), ""))

    def test_hold_up_no_slow_pipe(self) -> None:
        for first, rest, code in ('{"n": 1}', "", 0), ("{", "word\n", 0), ("{", '"n": 1\n}\n', 1):
            with subprocess.Popen([PROGRAMS / "fila", "enqueue", "--queue", self.queue], text=True,
                                  env={"FILA_SERVERS": NODES.servers}, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE) as process:
                print(first, file=process.stdin, flush=True)
                self.assertTrue(select.select([process.stdout], [], [], PATIENCE_SECONDS)[0], "a receipt comes")
                said = process.communicate(rest, PATIENCE_SECONDS)[1]
            self.assertEqual((process.returncode, "JSON document" in said), (code, bool(code)), said)


class Paths(Case):
    LEFTOVERS = (('"{}"', "quotes"), ("{}\r", "carriage return"), ("{} ", "white space"), ("{} # new", "comment"),
                 ("~{}", "only a shell"))

    def said(self, *command: object, **variables: str) -> str:
        ran = subprocess.run([PROGRAMS / str(command[0]), *map(str, command[1:])], env=variables, cwd=NODES.folder,
                             capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
        self.assertEqual(ran.returncode, 2, ran.stderr)
        return ran.stderr

    def test_of_a_client_have_no_leftovers_of_an_env_file(self) -> None:
        for name in "FILA_CLIENT_TOKEN_FILE", "FILA_CLIENT_TLS_CA":
            for form, why in self.LEFTOVERS:
                value = form.format(saved(b"secret"))
                self.assertIn(why, self.said("fila", "status", FILA_SERVERS=NODES.servers, **{name: value}))

    def test_of_a_node_have_no_leftovers_of_an_env_file(self) -> None:
        for name in "FILA_DATA_DIR", "FILA_CONFIG", "FILA_AUTH_FILE":
            for form, why in self.LEFTOVERS:
                self.assertIn(why, self.said("filad", "--print-config", **{name: form.format(saved(b""))}))

    def test_with_data_under_such_a_name_say_how_to_keep_it(self) -> None:
        for form, _ in self.LEFTOVERS:
            name = form.format(f"ana's/{uuid.uuid4().hex}")
            (NODES.folder / name / "journal").mkdir(parents=True)
            advice = self.said("filad", "--print-config", FILA_DATA_DIR=name).rpartition(": ")[2]
            plain = NODES.folder / uuid.uuid4().hex
            NODES.shell(advice.replace("NEW_PATH", str(plain)))
            self.assertTrue((plain / "journal").is_dir(), advice)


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
            self.refused("16 levels", *node, flag, saved(("a." * 100_000 + "a = 1").encode()))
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
        for meant in ("1500000", "30 per minute", "1h30m"):
            self.assertIn(meant, shown)

    def test_of_schedules_mean_the_same_on_all_nodes(self):
        create = ("schedule", "create", self.queue, "x", "--replace", "--cron", "0 6 L 1 ?", "--time-zone")
        for zone, time in (("asia/tokyo", "01-30 21:00"), ("+05:30", "01-31 00:30"), ("utc", "01-31 06:00")):
            self.assertIn(time, self.fila(*create, zone))
        for zone, cause in (("localtime", "each node"), ("/etc/localtime", "each node"), ("/dev/zero", "path")):
            self.refused(cause, "fila", *create, zone)


class OthersText(Case):
    """All output goes to pipes here."""

    NAME = "a\u202a\u202e\u2066\u2069\u2028\u2029b"  # nodes accept no control characters in names
    TEXT = "c\x1b[2J\x7f\x85\x9b\r\n\t\u202ed"
    NAME_SHOWN = r"a\xe2\x80\xaa\xe2\x80\xae\xe2\x81\xa6\xe2\x81\xa9\xe2\x80\xa8\xe2\x80\xa9b"
    TEXT_SHOWN = r"c\x1b[2J\x7f\xc2\x85\xc2\x9b\r\n\t\xe2\x80\xaed"

    def on_queue(self, *arguments):
        return run("fila", *arguments, "--queue", self.queue)

    def assert_escaped(self, printed, *shown):
        self.assertNotRegex(printed, "[\0-\t\v-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
        for text in shown:
            self.assertIn(text, printed)

    def shows(self, arguments, *shown):
        with self.subTest(arguments):
            self.assert_escaped("".join(self.on_queue(*arguments)[1:]), *shown)

    def lease(self, name):
        """Adds a task whose id, group and worker are `name`."""
        NODES.call(f"queues/{self.queue}/tasks", {"task_id": name, "group": name, "headers": {"note": self.TEXT}})
        task, = NODES.call(f"queues/{self.queue}/tasks:dequeue", {"worker_id": name, "lease_duration": "600s"})["tasks"]
        return {"task_id": name, "lease_token": task["lease_token"]}

    def test_is_escaped_in_tables(self):
        lease = self.lease(self.NAME)
        NODES.call(f"queues/{self.queue}/tasks", {"payload_text": self.TEXT})
        self.shows(("task", "list", "--payload"), self.NAME_SHOWN, self.TEXT_SHOWN)
        for command in ("task", "list"), ("worker", "list"), ("worker", "list", "--tasks"), ("group", "list"):
            self.shows(command, self.NAME_SHOWN)
        NODES.call(f"queues/{self.queue}/tasks:nack", {"leases": [lease], "reason": self.TEXT, "reject": True})
        self.shows(("dlq", "list"), self.NAME_SHOWN, self.TEXT_SHOWN)
        self.shows(("task", "get", self.NAME), self.NAME_SHOWN, f"note={self.TEXT_SHOWN}", f": {self.TEXT_SHOWN}")

    def test_is_escaped_in_messages(self):
        nack = {"leases": [self.lease(self.NAME)], "reason": self.TEXT, "reject": True}
        again = ("enqueue", "--task-id", self.NAME, "--header", f"note={self.TEXT}", "--wait", "--queue", self.queue)
        with subprocess.Popen([PROGRAMS / "fila", *again, "--payload", ""], env={"FILA_SERVERS": NODES.servers},
                              stderr=subprocess.PIPE) as waiting:
            said = waiting.stderr.readline()
            NODES.call(f"queues/{self.queue}/tasks:nack", nack)
            said += waiting.stderr.read()
        self.assert_escaped(said.decode(), f"task {self.NAME_SHOWN}: ", f"for good: {self.TEXT_SHOWN}")
        self.shows(("enqueue", "--file", self.TEXT), self.TEXT_SHOWN)
        self.shows(("task", "list", f"--{self.NAME}"), self.NAME_SHOWN)

    def test_is_escaped_in_what_a_worker_says(self):
        task_id = self.NAME + "'\\n"
        self.on_queue("enqueue", "--task-id", task_id, "--group", self.NAME, "x")
        self.shows(("work", "--exec", f"echo 'group 0s: {self.NAME}' >$FILA_SNOOZE"),
                   f"task {self.NAME_SHOWN}", f"group {self.NAME_SHOWN}", f": {self.NAME_SHOWN}\n")
        self.on_queue("queue", "update", "--max-attempts", "1")
        own, _, said = self.on_queue("work", "--exec", f"echo '{self.NAME}' >&2; false")[2].partition("\n")
        self.assertEqual(own, self.NAME)
        self.assert_escaped(said, f"task {self.NAME_SHOWN}", f": {self.NAME_SHOWN}\n")
        NODES.shell(said.partition("to bring it back: ")[2])
        self.assertEqual([(task["task_id"], task["state"]) for task in self.tasks()], [(task_id, "TASK_STATE_READY")])

    def test_is_escaped_in_json_and_imported_unchanged(self) -> None:
        self.on_queue("enqueue", "--task-id", self.NAME, "--header", f"{self.NAME}={self.TEXT}", self.TEXT)
        listed = self.on_queue("task", "list", "--json", "--payload")[1]
        self.assert_escaped(listed, r"a\u202a\u202e", r"\u007f\u0085\u009b")
        self.shows(("task", "get", self.NAME, "--json"), r"a\u202a")
        self.shows(("work", "--json"), r"a\u202a", r"\u009b")
        self.setUp()
        self.fila("task", "import", "--queue", self.queue, saved(listed.encode()))
        task, = self.tasks("--payload")
        self.assertEqual((task["task"]["task_id"], task["payload"], task["headers"]),
                         (self.NAME, self.TEXT, {self.NAME: self.TEXT}))

    def test_is_escaped_in_an_export_and_applied_unchanged(self) -> None:
        text = "".join(map(chr, range(1, 0xa1))) + self.NAME + "ação \\u009b 😀"
        with Cluster((1,)) as first, Cluster((1,)) as second:
            first.fila("queue", "create", "mail")
            first.fila("group", "update", "mail", self.NAME, "--rate", "1")
            first.fila("schedule", "create", "report", "--every", "1d", "--queue", "mail", "--group", self.NAME,
                       "--header", f"{self.NAME}={text}", "--payload", text)
            exported = first.fila("export")
            self.assert_escaped(exported, r'groups."a\u202a', "ação", "😀")
            self.assert_escaped(second.fila("apply", saved(exported.encode())))
            self.assertEqual(second.fila("export"), exported)
            second.fila("schedule", "run", "report")
            task, = second.json("task", "list", "--queue", "mail", "--payload")
            self.assertEqual((task["payload"], task["headers"][self.NAME]), (text, text))

    def test_is_escaped_in_receipts_on_a_terminal(self) -> None:
        screen, terminal = os.openpty()
        with open(screen, "rb", buffering=0) as shown, open(terminal, "wb", buffering=0) as output:
            subprocess.run([PROGRAMS / "fila", "enqueue", "--task-id", self.NAME, "x", "--queue", self.queue],
                           env=NODES.environment, stdout=output, check=True)
            self.assertIn(f"ACK task_id={self.NAME_SHOWN} ", shown.readline().decode())

    def test_is_escaped_in_the_log(self):
        with Cluster((1,)).guard("secret", caller("ops", "secret", enqueue=["*"], admin=["*"])) as node:
            node.fila("enqueue", "--task-id", self.NAME, "x")
            node.fila("group", "pause", "default", self.NAME)
            node.fila("task", "cancel", "--task-id", self.NAME)
            self.assert_escaped(node.log(1), f'group="{self.NAME_SHOWN}"', f'task_ids="{self.NAME_SHOWN}"')

    def test_stays_as_it_is_where_it_is_data(self):
        add = ("enqueue", "--task-id", self.NAME, self.TEXT)
        self.assertIn(f"ACK task_id={self.NAME} ", self.on_queue(*add)[1])
        self.assertEqual(self.tasks()[0]["task_id"], self.NAME)
        self.assertEqual(self.tasks("--payload")[0]["payload"], self.TEXT)
        self.assertTrue(self.on_queue("task", "get", self.NAME)[1].endswith(f"\n\n{self.TEXT}\n"))
        self.assertEqual(self.on_queue("work", "--exec", "cat")[1], self.TEXT)
        self.assertEqual(self.on_queue(*add, "--wait")[1], self.TEXT)
        self.on_queue("enqueue", self.TEXT)
        self.assertEqual(self.on_queue("work")[1], f"{self.TEXT}\nack sent\n")

    def test_ends_its_line_on_a_terminal(self):
        add = ("enqueue", "--task-id", "a", "done")
        self.on_queue(*add)
        self.on_queue("work", "--exec", "cat")
        screen, terminal = os.openpty()
        with open(screen, "rb", buffering=0) as shown, open(terminal, "wb", buffering=0) as output:
            subprocess.run([PROGRAMS / "fila", *add, "--queue", self.queue, "--wait"], env=NODES.environment,
                           stdout=output, stderr=subprocess.DEVNULL, check=True)
            output.write(b"$ \n")
            self.assertEqual(shown.readline(), b"done\r\n")

    def test_stays_as_it_is_if_it_is_ordinary(self):
        ordinary = "ação 漢字 שלום\u200f می\u200cروم 👩\u200d🚀 ❤\ufe0f 1\u202f000 ‧ a\\b"
        self.lease(ordinary)
        for command in ("task", "list"), ("group", "list"), ("worker", "list"):
            self.shows(command, ordinary)


if __name__ == "__main__":
    main()
