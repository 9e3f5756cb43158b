#!/usr/bin/python3
"""`fila work --post` between a real node and real endpoints (docs/clients/webhooks.md)."""

import base64
import gzip
import json
import random
import signal
import subprocess
import sys
import threading
import urllib.parse
import zlib

sys.path.append(f"{sys.path[0]}/../..")

from case import Case, cluster, setUpModule  # noqa: E402, F401
from endpoints import SILENCE, Endpoint, Step, answer, build_receiver, closing, new_secret, program  # noqa: E402
from harness import TOP, main, need, wait_until  # noqa: E402

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def by_node(content: bytes) -> bytes:
    script = "process.stdout.write(zlib.brotliCompressSync(fs.readFileSync(0)))"
    return subprocess.check_output([need("node"), "-e", script], input=content)


def stored_by_zstd(content: bytes) -> bytes:
    return b"\x28\xb5\x2f\xfd\x00\x58" + (len(content) << 3 | 1).to_bytes(3, "little") + content


class Signatures(Case):
    def test_the_standard_library_accepts_only_the_right_secret(self) -> None:
        right, other = new_secret(), new_secret()
        url = self.enterContext(program(right, build_receiver(self.folder)))
        payloads = [b"", b'{"a": 1}\n', bytes(range(256)) * 200]
        tasks = [self.add(payload) for payload in payloads]
        self.assertEqual(self.work(url, count=3, FILA_WEBHOOK_SECRET=right), "")
        self.assertEqual([self.result(task) for task in tasks], payloads)
        for text, encoding in (f"{right} {other}", "utf-8-sig"), (f"# old\r\n{other}\r\n\r\n{right}\r\n", "utf-8"):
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

    def test_an_imported_task_keeps_its_id(self) -> None:
        endpoint, first = self.serve(answer()), self.queue
        self.add(task_id="payment")
        for copy in "2", "3", "4":
            saved = cluster.fila("task", "list", self.queue, "--json", "--payload")
            self.work(endpoint.url)
            self.queue = first + copy
            cluster.fila("task", "import", "--queue", self.queue, text=saved)
        ids = endpoint.values("webhook-id")
        self.assertEqual(ids, ids[:1] * 3)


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
            "fila-attempts-since-redrive": "1", "fila-snoozes": "0", "fila-group": "a%20b", "fila-priority": "0",
            "traceparent": TRACE, "tracestate": "a=1,\tb=2"})

    def test_any_url_of_curl_works_and_its_password_stays_hidden(self) -> None:
        basic = base64.b64encode(b"me:hush-hush-hush!").decode()
        endpoint, _ = self.serve(answer(401, f"{basic} hush-hush-hush!".encode())), self.add()
        url = endpoint.url.replace("//127.0.0.1", "//me:hush-hush-hush%21@ｌocalhost") + "/é?ü=[1]"
        headers = self.file("headers", "Host: shop.test\nUser-Agent: mine\nAccept: text/plain\n")
        self.assertIn("401: [hidden] [hidden]\n", self.work(url, "--post-headers-file", headers, code=1, LC_ALL="C"))
        request, = endpoint.requests
        self.assertEqual(request.line.upper(), b"POST /%C3%A9?%C3%BC=[1] HTTP/1.1\r\n")
        self.assertEqual([request.headers.get_all(name) for name in ("authorization", "host", "user-agent", "accept")],
                         [[f"Basic {basic}"], ["shop.test"], ["mine"], ["text/plain"]])

    def test_headers_in_another_alphabet_can_be_shorter_or_left_out(self) -> None:
        own = {"a": "я" * 750 + "\x7f\n", "b": "ж" * 750}
        endpoint, _ = self.serve(answer(400), answer()), self.add(headers=own)
        self.assertRegex(self.work(endpoint.url, code=1), r"400 \(fila-headers has 9\d+ bytes; see --task-headers")
        self.work(endpoint.url, "--task-headers", "utf8")
        self.add(headers=own)
        self.work(endpoint.url, "--task-headers", "off")
        _, short, none = endpoint.values("fila-headers")
        self.assertEqual((json.loads(short.encode("latin-1")), len(short) // 100, none), (own, 30, None))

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
            ("must start with http", "file:///hush"),
            ("must start with http", f"gopher://{host}/hush"),
            ("must start with http", ""),
            ("is not valid", "http://[::1/hush"),
            ("--post-proxy: the URL must start with", url, "--post-proxy", "ftp://me:hush@127.0.0.1"),
            ("--post-proxy: the URL is not valid", url, "--post-proxy", ""),
            ("contains no PEM certificate", url, "--post-cert", self.file("certificate", "hush")),
            ("save it as UTF-8", url, "--post-cert", self.file("wide", "hush", "utf-16")),
            ("--post-key: ", url, "--post-cert", self.file("certificate", "hush"), "--post-key", "absent"),
            ("write %40", f"http://me:a@hush@{host}"),
            ("--post-cert: needs a URL with https", f"http://{host}", "--post-cert", self.file("certificate", "hush")),
            ("requires --post-cert", url, "--post-key", self.file("key", "hush")),
            ("anything but close", url, "--post-headers-file", self.file("upgrade", "Connection: hush")),
            ("without spaces", f"{url}\r\nA: b"),
            ("port from 1", "http://127.0.0.1:99999/hush"),
            ("excludes", url, "--exec", "true"),
            ("media type", url, "--content-type", "a/b\nC: d"),
            ("can't be read", url, "--secret-file", "whsec_hush"),
            ("line 2 is not a secret", url, "--secret-file", self.file("plain", "\n" + "hush" * 10)),
            ("line 1 has a zero byte", url, "--secret-file", self.file("secret16", "whsec_hush", "utf-16")),
            ("line 1 is not UTF-8", url, "--post-headers-file", self.file("latin", "# é\nKey: hush", "latin-1")),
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
        cases = {b"": b"HTTP/1.1 204 No Content\r\n\r\n",
                 b"late": b"HTTP/1.1 103 Early Hints\r\n\r\n" + answer(201, b"late"),
                 b"ab": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n",
                 b"old": closing(b"HTTP/1.0 200 OK\r\n\r\nold"),
                 b"one": answer(200, b"one") + answer(200, b"unasked"),
                 b"e" * 65536: answer(200, b"e" * 5_000_000),
                 b"f" * 65536: answer(200, b"f" * 65536)}
        tasks = [self.add() for _ in cases]
        output = self.work(self.serve(*cases.values()).url, count=len(cases))
        self.assertEqual([self.result(task) for task in tasks], list(cases))
        self.assertEqual(output.count("only the first 64 KiB"), 1)

    def test_the_result_is_the_content_in_any_encoding(self) -> None:
        long, flushing = random.Random(1).randbytes(100_000), zlib.compressobj()
        dots = b"".join(flushing.compress(b".") + flushing.flush(zlib.Z_SYNC_FLUSH) for _ in range(70_000))
        cases = [("gzip", gzip.compress(b"a"), b"a"), ("X-GZIP", gzip.compress(b"b") + gzip.compress(b"c"), b"bc"),
                 ("deflate", zlib.compress(b"d"), b"d"), ("deflate", zlib.compress(b"e", wbits=-15), b"e"),
                 ("br", by_node(b"f"), b"f"), ("zstd", stored_by_zstd(b"g") + stored_by_zstd(b"h"), b"gh"),
                 ("deflate, gzip", gzip.compress(zlib.compress(b"i")), b"i"), ("gzip", b"", b""),
                 ("UTF-8", b"a mistake", b"a mistake"), ("identity", b"j", b"j"),
                 ("gzip", gzip.compress(long), long[:65536]), ("br", by_node(long), long[:65536]),
                 ("zstd", stored_by_zstd(long), long[:65536]), ("gzip", gzip.compress(bytes(10**7)), bytes(65536)),
                 ("deflate", dots + flushing.flush(), b"." * 65536), ("gzip", gzip.compress(b"k") + b"\r\n", b"k")]
        tasks = [self.add() for _ in cases]
        endpoint = self.serve(*(answer(200, body, f"Content-Encoding: {coding}") for coding, body, _ in cases),
                              answer(500, gzip.compress(b"readable"), "Content-Encoding: gzip"))
        self.assertEqual(self.work(endpoint.url, count=len(cases)).count("only the first 64 KiB"), 5)
        self.assertEqual([self.result(task) for task in tasks], [content for *_, content in cases])
        self.add()
        self.assertIn("answered 500: readable", self.work(endpoint.url, code=1))

    def test_compressed_content_that_is_damaged_or_cut_anywhere_is_a_failure(self) -> None:
        def flipped(body: bytes, at: int) -> bytes:
            return body[:at] + bytes([body[at] ^ 0xff]) + body[at:][1:]

        long = random.Random(1).randbytes(1_200_000)
        whole = [("gzip", gzip.compress(b"a")), ("gzip", gzip.compress(long)), ("deflate", zlib.compress(long)),
                 ("deflate", zlib.compress(b"b", wbits=-15)), ("br", by_node(long[:70_000])),
                 ("zstd", stored_by_zstd(long[:70_000]))]
        cases = [(coding, broken) for coding, body in whole for broken in (body[:-1], flipped(body, 0))]
        cases += [(coding, flipped(body, -5)) for coding, body in whole[:3]]  # only the checksum shows this
        cases += [("deflate, gzip", gzip.compress(flipped(zlib.compress(b"c"), -1))),
                  ("gzip", base64.b64encode(gzip.compress(b"d")))]  # as from a gateway that takes it for text
        steps = [answer(200, body, f"Content-Encoding: {coding}") for coding, body in cases]
        endpoint = self.serve(*(each for step in steps for each in (step, answer())))
        self.fill(2 * len(steps), attempts=1)
        output = self.work(endpoint.url, count=2 * len(steps), code=1)
        self.assertEqual(output.count("no complete answer: its compressed content"), len(steps), output)

    def test_an_answer_without_end_gets_a_warning_until_the_time_limit_ends_it(self) -> None:
        task = self.add(time_limit="13s")
        endpoint = self.serve(b"HTTP/1.1 200 OK\r\n\r\n" + bytes(100_000))
        self.assertRegex(self.work(endpoint.url, code=1), r"not ended after 10s.*limit of 13s\n.*timed out after 13s")
        self.assertNotEqual(self.task(task)["state"], "TASK_STATE_ACKED")

    def test_all_else_uses_an_attempt(self) -> None:
        elsewhere = self.serve(answer())
        steps = [answer(307, b"", f"Location: {elsewhere.url}"), answer(400), answer(429), answer(503),
                 answer(500, b"", "Retry-After: 5"), answer(429, b"", "Retry-After: soon"),
                 answer(429, b"", "Retry-After: -1"), closing(answer(200, b"cut")[:-1]), b"no HTTP at all\r\n\r\n",
                 closing(answer(200, b"c" * 100_000)[:-1]), closing(b"HTTP/1.1 200 OK\r\nServer: half a head\r\n"),
                 closing(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n"), closing(b"HTTP/1.1 100 Continue\r\n\r\n"),
                 closing(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n"),
                 closing(b"HTTP/1.0 200 OK\r\nContent-Encoding: gzip\r\n\r\n" + gzip.compress(b"cut")[:-4]),
                 answer(417), answer(502), b"HTTP/1.1 500 Without End\r\n\r\n" + bytes(100_000)]
        endpoint = self.serve(*(each for step in steps for each in (step, answer())))
        self.fill(2 * len(steps), attempts=1)
        self.work(endpoint.url, count=2 * len(steps), code=1)
        self.assertEqual(self.counts(), (0, len(steps)), self.output())
        self.assertEqual(elsewhere.requests, [])

    def test_the_queue_limits_the_pause_before_a_retry(self) -> None:
        cluster.fila("queue", "create", self.queue, "--retry-delay-max", "10ms")
        self.add()
        endpoint = self.serve(*[answer(500)] * 10, closing(b""), answer())  # by default, these pauses reach 100 s
        self.ends(self.start(endpoint.url, "--wait", "10s", count=12), 1)
        self.assertEqual(self.counts(), (0, 0))

    def test_then_adds_the_answer_as_a_task(self) -> None:
        self.add(group="ana", priority=7)
        url = self.serve(answer(200, b"n" * 100_000)).url
        output = self.work(url, "--then", "next", "--then-keep", "group,priority", "--json")
        self.assertTrue(json.loads(output)["acked"])
        self.assertEqual(cluster.fila("work", "--queue", "next", "--exec", "echo $FILA_GROUP $FILA_PRIORITY $(wc -c)"),
                         "ana 7 100000\n")

    def test_an_answer_can_come_before_the_request_is_read(self) -> None:
        endpoint = self.serve(answer(202), closing(answer(422)), early=True)
        self.add(bytes(1 << 20))
        self.work(endpoint.url)
        self.assertEqual(len(wait_until("it is read", lambda: endpoint.requests)[0].body), 1 << 20)
        self.add(bytes(1 << 20))
        self.assertIn("was rejected", self.work(endpoint.url, code=1))
        closes = self.serve(answer(202, b"", "Connection: close"), early=True)
        self.add(bytes(200_000))
        self.work(closes.url)
        self.assertEqual(len(wait_until("it is read", lambda: closes.requests)[0].body), 200_000)


class Snoozes(Case):
    def test_retry_after_is_seconds_or_a_date(self) -> None:
        cases = {"3600": "1h", "3600.5": "1h0.5s", "9" * 30: "24h", "Sun, 06 Nov 1994 10:00:00 GMT": "2h",
                 "Sunday, 06-Nov-94 11:00:00 GMT": "3h", "Sun Nov  6 12:00:00 1994": "4h",
                 "Sun, 06 Nov 1994 07:00:00 GMT": "1s"}
        tasks = [self.add(group="one") for _ in cases]
        steps = [answer(429, b"", f"retry-after: {text}", "Date: Sun, 06 Nov 1994 08:00:00 GMT") for text in cases]
        output = self.work(self.serve(*steps).url, count=len(cases))
        self.assertEqual([line for line in output.splitlines() if line.startswith("fila: task")],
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
