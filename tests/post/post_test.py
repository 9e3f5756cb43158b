#!/usr/bin/python3
"""`fila work --post` between a real node and real endpoints (docs/WEBHOOKS.md)."""

import base64
import json
import signal
import socket
import ssl
import subprocess
import sys
import threading
import unittest
import urllib.parse
from typing import Any

sys.path.append(f"{sys.path[0]}/..")

from endpoints import SILENCE, Endpoint, Step, answer, build_receiver, closing, new_secret, program  # noqa: E402
from harness import FILA, PATIENCE_SECONDS, TOP, free_ports, main, need, wait_until  # noqa: E402
from harness.cluster import Cluster  # noqa: E402
from harness.tls import Authority  # noqa: E402

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
cluster = Cluster((1,))


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


class Case(unittest.TestCase):
    """Each test has its own queue and folder."""

    def setUp(self) -> None:
        self.queue = self._testMethodName
        self.folder = cluster.folder / self.queue
        self.folder.mkdir()

    def file(self, name: str, text: str, encoding: str = "utf-8") -> str:
        (self.folder / name).write_bytes(text.encode(encoding))
        return str(self.folder / name)

    def serve(self, *steps: Step, **options: Any) -> Endpoint:
        return self.enterContext(Endpoint(*steps, **options))

    def add(self, payload: bytes = b"x", **fields: Any) -> str:
        task = {"payload": base64.b64encode(payload).decode(), **fields}
        return cluster.call(f"queues/{self.queue}/tasks", task)["receipt"]["task_id"]

    def task(self, task_id: str) -> dict[str, Any]:
        return cluster.call(f"queues/{self.queue}/tasks/{task_id}")["task"]

    def result(self, task_id: str) -> bytes:
        end = cluster.call(f"queues/{self.queue}/tasks:wait", {"task_id": task_id, "wait": "60s"})
        self.assertEqual(end["end"], "TASK_END_DONE")
        return base64.b64decode(end["result"])

    def start(self, url: str, *flags: str, count: int = 1, **environment: str) -> subprocess.Popen:
        with open(self.folder / "output", "w") as output:
            worker = self.enterContext(subprocess.Popen(
                [FILA, "work", "--queue", self.queue, "--count", str(count), "--post", url, *flags],
                env=cluster.environment | environment, stdout=output, stderr=output))
        self.addCleanup(worker.kill)
        return worker

    def output(self) -> str:
        return (self.folder / "output").read_text()

    def ends(self, worker: subprocess.Popen, code: int) -> str:
        self.assertEqual(worker.wait(PATIENCE_SECONDS), code, self.output())
        return self.output()

    def work(self, url: str, *flags: str, code: int = 0, **options: Any) -> str:
        return self.ends(self.start(url, "--wait", "60s", *flags, **options), code)


class Signatures(Case):
    def test_the_standard_library_accepts_only_the_right_secret(self) -> None:
        right, other = new_secret(), new_secret()
        url = self.enterContext(program(right, build_receiver(self.folder)))
        payloads = [b"", b'{"a": 1}\n', bytes(range(256)) * 200]
        tasks = [self.add(payload) for payload in payloads]
        self.assertEqual(self.work(url, count=3, FILA_WEBHOOK_SECRET=right), "")
        self.assertEqual([self.result(task) for task in tasks], payloads)
        for text, encoding in (f"{right} {other}", "utf-8-sig"), (f"# old\r\n{other}\r\n\r\n{right}\r\n", "utf-16"):
            self.add()
            self.work(url, "--secret-file", self.file("secret", text, encoding), FILA_WEBHOOK_SECRET=other)
        self.add()
        self.assertIn("answered 401", self.work(url, code=1, FILA_WEBHOOK_SECRET=other))
        self.assertIn("answered 401", self.work(url, code=1))

    def test_the_node_example(self) -> None:
        secret = new_secret()
        url = self.enterContext(program(secret, need("node"), TOP / "examples/node/endpoint.mjs"))
        task = self.add("João".encode())
        self.assertIn("401: wrong signature", self.work(url, code=1, FILA_WEBHOOK_SECRET=new_secret()))
        self.work(url, FILA_WEBHOOK_SECRET=f"{new_secret()} {secret}")
        self.assertEqual(self.result(task).decode(), "Hello, João!")
        task = self.add(b" ")
        self.assertIn("422: the name is empty", self.work(url, code=1, FILA_WEBHOOK_SECRET=secret))
        self.assertEqual(self.task(task)["state"], "TASK_STATE_DEAD")

    def test_the_id_names_one_task_in_all_its_attempts(self) -> None:
        endpoint = self.serve(answer(500), answer(422), answer())
        self.add(task_id="a.b")
        self.work(endpoint.url, count=2, code=1)
        cluster.call(f"queues/{self.queue}/tasks:redrive", {"task_ids": ["a.b"]})
        self.work(endpoint.url)
        cluster.call(f"queues/{self.queue}", method="DELETE")
        for self.queue in self.queue, self.queue + "2":
            self.add(task_id="a.b")
            self.work(endpoint.url)
        ids = endpoint.values("webhook-id")
        self.assertEqual([ids.index(one) for one in ids], [0, 0, 0, 3, 4])
        self.assertRegex(ids[0], "^msg_[0-9a-f]{32}$")


class Requests(Case):
    def test_a_task_cannot_set_headers(self) -> None:
        endpoint = self.serve(answer())
        task_id = " é: 100%+ "
        own = {"Host": "x", "Authorization": "x", "content-type": "x", "webhook-id": "x", "a": "\r\nB: é\x7f\0😀"}
        self.add(task_id=task_id, headers=own, group="a b", traceparent=TRACE, tracestate="a=1,\tb=2")
        self.work(endpoint.url + "?a=%20#b", "--post-headers-file", self.file("headers", "Authorization: Bearer a\r\n"))
        request, = endpoint.requests
        self.assertEqual(request.line, b"POST /?a=%20 HTTP/1.1\r\n")
        headers = {name.lower(): value for name, value in request.headers.items()}
        self.assertEqual(len(headers), len(request.headers))
        self.assertEqual(json.loads(headers.pop("fila-headers")), own)
        self.assertEqual(urllib.parse.unquote_plus(headers.pop("fila-task-id")), task_id)
        for name in "webhook-id", "webhook-timestamp", "fila-lease-token", "user-agent":
            self.assertRegex(headers.pop(name), r"\d")
        self.assertEqual(headers, {
            "host": endpoint.url.removeprefix("http://"), "authorization": "Bearer a", "content-length": "1",
            "content-type": "application/octet-stream", "fila-queue": self.queue, "fila-attempt": "1",
            "fila-snoozes": "0", "fila-group": "a%20b", "traceparent": TRACE, "tracestate": "a=1,\tb=2"})

    def test_content_type(self) -> None:
        endpoint = self.serve(answer())
        for payload in b' {"a":1}\n', b"[" * 100_000 + b"]" * 100_000, b"{a}", b"12", b"{}\0x", b"{}":
            self.add(payload)
        self.work(endpoint.url, count=5)
        self.work(endpoint.url, "--content-type", "text/csv")
        self.assertEqual(endpoint.values("content-type"),
                         ["application/json"] * 2 + ["application/octet-stream"] * 3 + ["text/csv"])

    def test_an_error_page_shows_no_secrets_and_no_control_characters(self) -> None:
        secret, task = new_secret(), self.add()
        endpoint = self.serve(answer(404, f"no\x1b\n/in/hush-of-the-path hush-of-the-header {secret}".encode()))
        output = self.work(endpoint.url + "/in/hush-of-the-path", "--post-headers-file",
                           self.file("headers", "Key: Bearer hush-of-the-header"), code=1, FILA_WEBHOOK_SECRET=secret)
        reason = "the endpoint answered 404: no /in/[hidden] [hidden] whsec_[hidden]="
        self.assertEqual(output, f"fila: task {task} was returned: {reason}\n")
        self.assertEqual(self.task(task)["last_attempt"]["reason"], reason)

    def test_wrong_use_is_explained_without_secrets(self) -> None:
        host = self.serve(answer()).url.removeprefix("http://")
        url = f"https://{host}/hush"
        for expected, *words in [
            ("must start with http", f"{host}/hush"),
            ("user or password", f"http://me:hush@{host}"),
            ("without spaces", f"{url}\r\nA: b"),
            ("port from 1", "http://127.0.0.1:99999/hush"),
            ("excludes", url, "--exec", "true"),
            ("media type", url, "--content-type", "a/b\nC: d"),
            ("can't be read", url, "--secret-file", "whsec_hush"),
            ("line 2 is not a secret", url, "--secret-file", self.file("plain", "\n" + "hush" * 10)),
            ("less than 24 bytes", url, "--secret-file", self.file("short", "whsec_hush")),
            ("line 1 is not", url, "--post-headers-file", self.file("token", "hush")),
            ("can't set content-length", url, "--post-headers-file", self.file("length", "Content-Length: 1")),
            ("PEM", url, "--post-ca", self.file("ca", "hush")),
            ("is empty", url, "--post-ca", self.file("empty", "")),
            ("needs a URL with https", f"http://{host}", "--post-ca", self.file("ca", "hush")),
        ]:
            self.assertIn(expected, self.work(*words, code=2))
            self.assertNotIn("hush", self.output())
        self.assertIn("FILA_WEBHOOK_SECRET: has no secret", self.work(url, code=2, FILA_WEBHOOK_SECRET=""))


class Answers(Case):
    def test_every_kind_of_success_gives_its_body_as_the_result(self) -> None:
        def endless(connection: socket.socket) -> None:
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 999999999999999\r\n\r\n")
            while True:
                connection.sendall(b"e" * 5000)

        cases = {b"": b"HTTP/1.1 204 No Content\r\n\r\n",
                 b"late": b"HTTP/1.1 103 Early Hints\r\n\r\n" + answer(201, b"late"),
                 b"ab": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n",
                 b"old": closing(b"HTTP/1.0 200 OK\r\n\r\nold"),
                 b"one": answer(200, b"one") + answer(200, b"unasked"),
                 b"e" * 65536: endless,
                 b"f" * 65536: answer(200, b"f" * 65536)}
        tasks = [self.add() for _ in cases]
        output = self.work(self.serve(*cases.values()).url, count=len(cases))
        self.assertEqual([self.result(task) for task in tasks], list(cases))
        self.assertEqual(output.count("only the first 64 KiB"), 1)

    def test_all_else_uses_an_attempt(self) -> None:
        cluster.fila("queue", "create", self.queue, "--max-attempts", "1")
        elsewhere = self.serve(answer())
        steps = [answer(307, b"", f"Location: {elsewhere.url}"), answer(400), answer(429), answer(503),
                 answer(500, b"", "Retry-After: 5"), answer(429, b"", "Retry-After: soon"),
                 answer(429, b"", "Retry-After: -1"), closing(answer(200, b"cut")[:-1]), b"no HTTP at all\r\n\r\n",
                 answer(200, b"", "Large: " + "x" * 100_000)]
        for _ in steps:
            self.add()
        output = self.work(self.serve(*steps).url, count=len(steps), code=1)
        self.assertEqual(output.count("failed its last attempt"), len(steps), output)
        self.assertEqual(elsewhere.requests, [])

    def test_then_adds_the_answer_as_a_task(self) -> None:
        self.add()
        output = self.work(self.serve(answer(200, b"n" * 100_000)).url, "--then", "next", "--json")
        self.assertTrue(json.loads(output)["acked"])
        self.assertEqual(cluster.fila("work", "--queue", "next", "--exec", "wc -c"), "100000\n")

    def test_an_answer_can_come_before_the_request_is_read(self) -> None:
        endpoint = self.serve(answer(202), closing(answer(422)), early=True)
        self.add(bytes(1 << 20))
        self.work(endpoint.url)
        self.assertEqual(len(wait_until("it is read", lambda: endpoint.requests)[0].body), 1 << 20)
        self.add(bytes(1 << 20))
        self.assertIn("was rejected", self.work(endpoint.url, code=1))


class Snoozes(Case):
    def test_retry_after_is_seconds_or_a_date(self) -> None:
        cases = {"3600": "1h", "3600.5": "1h0.5s", "9" * 30: "24h", "Sun, 06 Nov 1994 10:00:00 GMT": "2h",
                 "Sunday, 06-Nov-94 11:00:00 GMT": "3h", "Sun Nov  6 12:00:00 1994": "4h",
                 "Sun, 06 Nov 1994 07:00:00 GMT": "1s"}
        tasks = [self.add(group="one") for _ in cases]
        steps = [answer(429, b"", f"retry-after: {text}", "Date: Sun, 06 Nov 1994 08:00:00 GMT") for text in cases]
        self.assertEqual(self.work(self.serve(*steps).url, count=len(cases)).splitlines(),
                         [f"fila: task {task} was snoozed for {time}: the endpoint answered 429"
                          for task, time in zip(tasks, cases.values())])

    def test_a_snooze_uses_no_attempt_and_lasts_at_least_a_second(self) -> None:
        endpoint = self.serve(answer(503, b"", "Retry-After: 0"), answer())
        self.add()
        self.assertIn("snoozed for 1s", self.work(endpoint.url, count=2))
        self.assertEqual(endpoint.values("fila-attempt"), ["1", "1"])
        self.assertEqual(endpoint.values("fila-snoozes"), ["0", "1"])

    def test_it_can_hold_the_group(self) -> None:
        endpoint = self.serve(answer(429, b"", "Retry-After: 3600"), answer())
        tasks = [self.add(group.encode(), group=group) for group in "aabb"]
        self.work(endpoint.url, "--snooze-group", count=3)
        self.assertEqual([request.body for request in endpoint.requests], [b"a", b"b", b"b"])
        self.assertIn("WAIT_KIND_GROUP_SNOOZE", [reason["kind"] for reason in self.task(tasks[1])["waits_for"]])


class Connections(Case):
    def test_an_endpoint_that_is_down_uses_no_attempts_and_holds_no_tasks(self) -> None:
        port, tasks = free_ports(1), [self.add() for _ in range(10)]
        url = f"http://127.0.0.1:{port}/hush"
        self.assertIn("Connection refused", self.work(url, code=1))
        self.ends(self.start(url, "--wait", "300ms", count=0), 1)
        worker = self.start(url, "--parallel", "3", "--prefetch", "4", count=0)
        wait_until("it has tried", self.output)
        wait_until("all are back", lambda: cluster.call(f"queues/{self.queue}")["ready"] == "10")
        endpoint = self.serve(answer(), port=port)
        for task in tasks:
            self.result(task)
        self.assertEqual(endpoint.values("fila-attempt"), ["1"] * 10)
        worker.terminate()
        self.assertRegex(self.ends(worker, 0), r"\A.*can't reach 127.0.0.1:\d+: .*\n.*can be reached again\n\Z")

    def test_a_silent_handshake_ends_before_the_time_limit(self) -> None:
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        task = self.add(time_limit="6s")
        self.assertIn("handshake timed out", self.work(f"https://127.0.0.1:{silent.getsockname()[1]}", code=1))
        self.assertEqual(self.task(task)["attempt"], 0)

    def test_a_connection_is_reused_and_closed_when_idle(self) -> None:
        endpoint = self.serve(answer())
        tasks = [self.add() for _ in range(10)]
        self.start(endpoint.url, "--prefetch", "10", count=0)
        self.result(tasks[-1])
        self.assertLess(len(wait_until("it is closed", lambda: endpoint.closed)), 5)

    def test_a_break_after_sending_counts_and_is_not_resent(self) -> None:
        endpoint = self.serve(answer(), closing(b""), answer())
        self.add()
        self.add()
        self.assertIn("no complete answer: the connection was closed", self.work(endpoint.url, count=3, code=1))
        self.assertEqual(endpoint.values("fila-attempt"), ["1", "1", "2"])

    def test_an_idle_connection_that_the_server_closed_costs_nothing(self) -> None:
        endpoint = self.serve(closing(answer()))
        worker = self.start(endpoint.url, "--wait", "60s", count=2)
        self.add()
        wait_until("it is closed", lambda: endpoint.closed)
        self.add()
        self.assertEqual(self.ends(worker, 0), "")
        self.assertEqual(endpoint.values("fila-attempt"), ["1", "1"])

    def test_tls_checks_the_authority_and_the_name(self) -> None:
        authority = Authority(self.folder / "authority")
        ca, context = str(authority.folder / "ca.pem"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue())
        endpoint = self.serve(answer(), closing(b"HTTP/1.0 200 OK\r\n\r\nold"), answer(), tls=context)
        tasks = [self.add(bytes(100_000)) for _ in range(3)]
        self.assertIn("certificate is not trusted", self.work(endpoint.url, code=1))
        by_name = endpoint.url.replace("127.0.0.1", "localhost")
        self.assertIn("hostname mismatch", self.work(by_name, "--post-ca", ca, code=1))
        self.work(endpoint.url, "--post-ca", ca, count=2)
        self.work(endpoint.url, SSL_CERT_FILE=ca)
        self.assertEqual(endpoint.values("fila-attempt"), ["1"] * 3)
        self.assertEqual(self.result(tasks[1]), b"old")


class OpenRequests(Case):
    def begin(self, step: Step, *flags: str) -> tuple[Endpoint, subprocess.Popen]:
        endpoint = self.serve(step)
        worker = self.start(endpoint.url, *flags, count=0)
        wait_until("the request is open", lambda: endpoint.requests)
        return endpoint, worker

    def test_the_lease_is_extended_until_a_cancel_closes_the_connection(self) -> None:
        task = self.add()
        endpoint, _ = self.begin(SILENCE, "--lease", "4s")
        first = self.task(task)["due_time"]
        wait_until("the lease is extended", lambda: self.task(task)["due_time"] != first)
        self.assertEqual(endpoint.closed, [])
        cluster.call(f"queues/{self.queue}/tasks:cancel", {"selection": {"task_ids": [task]}})
        wait_until("it is closed", lambda: endpoint.closed and "was cancelled" in self.output())

    def test_the_time_limit_closes_the_connection(self) -> None:
        self.add(time_limit="1s")
        endpoint, _ = self.begin(SILENCE)
        wait_until("it is closed", lambda: endpoint.closed and "after 1s; its connection was closed" in self.output())

    def test_a_signal_lets_it_finish(self) -> None:
        task, _, go_on = self.add(), self.add(), threading.Event()
        _, worker = self.begin(lambda to: go_on.wait() and to.sendall(answer(200, b"done")), "--prefetch", "1")
        worker.terminate()
        wait_until("the other task is returned", lambda: cluster.call(f"queues/{self.queue}")["ready"] == "1")
        go_on.set()
        self.ends(worker, 0)
        self.assertEqual(self.result(task), b"done")

    def test_the_grace_period_or_a_second_signal_ends_it(self) -> None:
        task = self.add()
        for flags, signals in (["--grace", "100ms"], [signal.SIGTERM]), ([], [signal.SIGINT, signal.SIGTERM]):
            _, worker = self.begin(SILENCE, *flags)
            for number in signals:
                worker.send_signal(number)
            self.assertIn("the worker was stopped", self.ends(worker, 0))
        self.assertEqual(self.task(task)["attempt"], 2)


if __name__ == "__main__":
    main(jobs=4)
