#!/usr/bin/python3
"""How `fila work --post` connects: reuse, TLS, proxies, and libcurl itself (docs/clients/webhooks.md)."""

import contextlib
import pathlib
import random
import resource
import select
import socket
import ssl
import subprocess
import sys
import threading

sys.path.append(f"{sys.path[0]}/../..")

from case import Case, cluster, setUpModule  # noqa: E402, F401
from endpoints import Endpoint, Step, answer, closing, program  # noqa: E402
from harness import FILA, PATIENCE_SECONDS, main, need, output_of, wait_until  # noqa: E402
from harness.tls import Authority, put  # noqa: E402


class Connections(Case):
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

    def test_a_long_error_page_is_not_taken_for_a_break(self) -> None:
        endpoint, connections = self.serve(answer(500, bytes(100_000))), []
        endpoint.verify_request = lambda *connection: not connections.append(connection)
        self.fill(2, attempts=1)
        self.work(endpoint.url, count=2, code=1)
        self.assertEqual(len(connections), 2)  # a break is followed by a connection without a request

    def test_an_idle_connection_that_the_server_closed_costs_nothing(self) -> None:
        endpoint = self.serve(closing(answer()))
        worker = self.start(endpoint.url, "--wait", "60s", count=2)
        self.add()
        wait_until("it is closed", lambda: endpoint.closed)
        self.add()
        self.assertEqual(self.ends(worker, 0), "")
        self.assertEqual(endpoint.values("fila-attempt"), ["1", "1"])

    def test_an_answer_that_nobody_asked_for_acknowledges_nothing(self) -> None:
        held = []
        endpoint = self.serve(lambda to: (held.append(to), to.sendall(answer())), answer(200, b"its own"))
        worker = self.start(endpoint.url, "--wait", "60s", count=2)
        self.result(self.add())
        with contextlib.suppress(OSError):  # a slow machine has closed it by now
            held[0].sendall(answer(200, b"unasked"))
        self.assertEqual(self.result(self.add()), b"its own")
        self.ends(worker, 0)

    def test_a_slow_answer_of_unknown_length_counts_unless_the_server_is_gone(self) -> None:
        for gone in False, True:
            # With this backlog, the connection of `waiting` leaves no room for the worker's check.
            with socket.create_server(("127.0.0.1", 0), backlog=0) as server, socket.socket() as waiting:
                task, worker = self.add(), self.start(f"http://127.0.0.1:{server.getsockname()[1]}")
                server.settimeout(PATIENCE_SECONDS)
                with server.accept()[0] as connection:
                    waiting.connect(server.getsockname())
                    connection.recv(65536)
                    connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + bytes(1 << 25))  # returns when most is read
                    threading.Event().wait(0.3)  # the job
                    if gone:
                        server.close()
                self.assertEqual("went away" in self.ends(worker, int(gone)), gone)
                self.assertEqual(self.task(task)["state"] == "TASK_STATE_ACKED", not gone)

    def test_a_busy_worker_follows_a_changed_address(self) -> None:
        pace = threading.Event()
        old = self.serve(lambda to: (pace.wait(0.1), to.sendall(answer())))
        new = self.serve(answer(), host="127.0.0.2", port=old.server_address[1])
        hosts = self.file("hosts", "127.0.0.1 moving.test\n")
        self.fill(1000, attempts=1)
        self.start(old.url.replace("127.0.0.1", "moving.test"), "--prefetch", "50", count=0,
                   LD_PRELOAD="libnss_wrapper.so", NSS_WRAPPER_HOSTS=hosts, NSS_WRAPPER_DISABLE_DEEPBIND="1")
        wait_until("it is busy", lambda: old.requests)
        put(pathlib.Path(hosts), "127.0.0.2 moving.test # has moved\n")
        wait_until("it has followed", lambda: new.requests or len(old.requests) > 300)
        self.assertTrue(new.requests)

    def test_the_operator_can_ask_for_a_connection_per_request(self) -> None:
        ports = []
        endpoint = self.serve(lambda to: (ports.append(to.getpeername()), to.sendall(answer())))
        self.fill(3, attempts=1)
        self.work(endpoint.url, "--post-headers-file", self.file("headers", "Connection: close"), count=3)
        self.assertEqual(len(set(ports)), 3)

    def test_many_open_requests_fit_a_low_limit_of_files(self) -> None:
        together = threading.Barrier(100, timeout=PATIENCE_SECONDS)
        endpoint = self.serve(lambda to: (together.wait(), to.sendall(answer())))
        self.fill(100, attempts=1)
        limit = f"--nofile=128:{resource.getrlimit(resource.RLIMIT_NOFILE)[1]}"
        output_of("prlimit", limit, FILA, "work", "--queue", self.queue, "--count", "100", "--parallel", "100",
                  "--post", endpoint.url, env=cluster.environment)
        self.assertEqual(self.counts(), (0, 0))


class TlsCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.authority = Authority(self.folder / "authority")
        self.ca = str(self.authority.folder / "ca.pem")
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(*self.authority.issue())


class Tls(TlsCase):
    def test_checks_the_authority_and_the_name(self) -> None:
        endpoint = self.serve(answer(), closing(b"HTTP/1.0 200 OK\r\n\r\nold"), answer(), tls=self.context)
        tasks = [self.add(bytes(100_000)) for _ in range(3)]
        self.assertRegex(self.work(endpoint.url, code=1), "certificate is not trusted.*--post-ca")
        other = str(Authority(self.folder / "other").folder / "ca.pem")
        self.assertIn("not trusted", self.work(endpoint.url, "--post-ca", other, code=1, SSL_CERT_FILE=self.ca))
        by_name = endpoint.url.replace("127.0.0.1", "localhost")
        self.assertIn("hostname mismatch", self.work(by_name, "--post-ca", self.ca, code=1))
        self.work(endpoint.url, "--post-ca", self.ca, count=2)
        self.work(endpoint.url, SSL_CERT_FILE=self.ca)
        self.assertEqual(endpoint.values("fila-attempt"), ["1"] * 3)
        self.assertEqual(self.result(tasks[1]), b"old")

    def test_a_name_can_end_with_a_dot(self) -> None:
        both = self.folder / "both.pem"
        output_of("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", both, "-out", both,
                  "-subj", "/CN=shop.test", "-addext", "subjectAltName=DNS:shop.test")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(both)
        endpoint, task = self.serve(answer(200, b"dot"), tls=context), self.add()
        self.work(endpoint.url.replace("127.0.0.1", "shop.test."), "--post-ca", str(both),
                  LD_PRELOAD="libnss_wrapper.so", NSS_WRAPPER_HOSTS=self.file("hosts", "127.0.0.1 shop.test\n"))
        self.assertEqual(self.result(task), b"dot")

    def test_a_missing_or_wrong_client_certificate_uses_no_attempt(self) -> None:
        self.context.verify_mode = ssl.CERT_REQUIRED
        self.context.load_verify_locations(self.ca)
        right, wrong = self.authority.issue(), Authority(self.folder / "other").issue()
        for version in ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2:
            self.context.maximum_version = version
            endpoint, task = self.serve(answer(), tls=self.context), self.add()
            flags = endpoint.url, "--post-ca", self.ca
            self.assertRegex(self.work(*flags, code=1), "can't reach .*(wants a client cert|handshake failed)")
            self.assertIn("can't reach", self.work(*flags, "--post-cert", wrong[0], "--post-key", wrong[1], code=1))
            self.assertIn("does not match", self.work(*flags, "--post-cert", right[0], "--post-key", wrong[1], code=2))
            self.work(*flags, "--post-cert", right[0], "--post-key", right[1])
            self.result(task)
            self.assertEqual(endpoint.values("fila-attempt"), ["1"])

    def test_a_renewed_client_certificate_needs_no_restart(self) -> None:
        self.context.verify_mode = ssl.CERT_REQUIRED
        self.context.load_verify_locations(self.ca)
        endpoint, task, both = self.serve(answer(), tls=self.context), self.add(), self.folder / "both.pem"
        put(both, "".join(path.read_text() for path in Authority(self.folder / "other").issue()))
        self.start(endpoint.url, "--post-ca", self.ca, "--post-cert", both, count=0)
        wait_until("it is refused", lambda: "refuses the certificate" in self.output())
        put(both, "".join(path.read_text() for path in self.authority.issue()))
        self.result(task)
        self.assertEqual(endpoint.values("fila-attempt"), ["1"])

    def test_a_server_that_speaks_both_gets_http1(self) -> None:
        self.context.set_alpn_protocols(["h2", "http/1.1"])
        endpoint, _ = self.serve(answer(), tls=self.context), self.add()
        self.work(endpoint.url, "--post-ca", self.ca)
        self.assertEqual([request.line for request in endpoint.requests], [b"POST / HTTP/1.1\r\n"])

    def test_a_server_can_speak_only_http2(self) -> None:
        script = """
            const [cert, key] = process.argv.slice(1).map(path => fs.readFileSync(path));
            const server = http2.createSecureServer({cert, key}, (request, answer) => request.on("data", body => {
              const first = request.headers["fila-attempt"] === "1";
              answer.write(request.headers["fila-attempt"], () => {
                if (first && body == "reset") request.stream.destroy(new Error("on purpose"));
                else if (first && body == "close") connection.destroy();
                else answer.end();
              });
            })).on("connection", one => connection = one);
            server.listen(0, "127.0.0.1", () => console.log(`https://127.0.0.1:${server.address().port}/`));"""
        url = self.enterContext(program("", need("node"), "-e", script, *self.authority.issue()))
        self.start(url, "--post-ca", self.ca, count=0)
        self.assertEqual([self.result(self.add(body)) for body in (b"a", b"reset", b"close", b"b")],
                         [b"1", b"2", b"2", b"1"], self.output())


class EarlyAnswers(TlsCase):
    PAYLOAD = random.Random(1).randbytes(1 << 20)
    SUCCESSES = (answer(202), answer(202, b"", "Connection: close"), answer(200, b"ok", "Connection: close"),
                 b"HTTP/1.0 204 No Content\r\n\r\n",
                 b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")

    def post(self, *steps: Step, tls: ssl.SSLContext | None = None) -> Endpoint:
        """Posts a large task for each step, and checks that all are done."""
        endpoint = self.serve(*steps, early=True, tls=tls)
        # With loopback's large segments, the kernel would take the whole request at once.
        endpoint.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)
        for _ in steps:
            self.add(self.PAYLOAD, time_limit="10s")
        self.work(endpoint.url, count=len(steps), SSL_CERT_FILE=self.ca)
        self.assertEqual(self.counts(), (0, 0))
        return endpoint

    def test_an_endpoint_that_reads_afterwards_gets_the_whole_payload(self) -> None:
        for tls in None, self.context:
            requests = self.post(*self.SUCCESSES, tls=tls).requests
            wait_until("all are read", lambda: len(requests) == len(self.SUCCESSES))
            self.assertEqual([len(request.body) for request in requests if request.body != self.PAYLOAD], [])
            self.assertEqual(self.output(), "")

    def test_an_endpoint_that_hangs_up_instead_gets_one_warning(self) -> None:
        def hanging_up(last: bytes) -> Step:
            def step(to: socket.socket) -> None:
                closing(last)(to)
                raise ConnectionAbortedError  # so that nothing is read
            return step

        for tls in None, self.context:
            self.post(*map(hanging_up, (*self.SUCCESSES, b"HTTP/1.0 200 OK\r\n\r\nok")), tls=tls)
            said, = self.output().splitlines()
            self.assertIn("counts as done, but the endpoint answered 202 and hung up before", said)

    def test_an_endpoint_that_neither_reads_nor_hangs_up_keeps_working(self) -> None:
        ended = threading.Event()
        self.addCleanup(ended.set)
        self.post(lambda to: (to.sendall(answer(202)), ended.wait()), answer())

    def test_http2_can_read_afterwards_or_not_at_all(self) -> None:
        script = """
            const [cert, key] = process.argv.slice(1, 3).map(path => fs.readFileSync(path));
            const server = http2.createSecureServer({cert, key}).on("stream", (stream, headers) => {
              const [reads, status, length] = headers["fila-task-id"].split("-");
              let size = 0;
              if (reads === "reads") stream.on("data", part => size += part.length)
                .on("close", () => fs.appendFileSync(process.argv[3], `${size}\\n`));
              if (reads === "holds") stream.pause();
              stream.on("error", () => {}).respond({":status": status, "content-length": length});
              if (status === "200") stream.write("ok");
              stream.end();
            });
            server.listen(0, "127.0.0.1", () => console.log(`https://127.0.0.1:${server.address().port}/`));"""
        sizes, answers = pathlib.Path(self.file("sizes", "")), ("200", "200-2", "202-0", "204")
        url = self.enterContext(program("", need("node"), "-e", script, *self.authority.issue(), sizes))
        for reads in "reads", "ignores":
            for kind in answers:
                self.add(self.PAYLOAD, task_id=f"{reads}-{kind}", time_limit="10s")
            self.work(url, "--post-ca", self.ca, count=len(answers))
        self.add(self.PAYLOAD, task_id="holds-204", time_limit="7s")
        self.assertIn("answered 204 and stopped reading", self.work(url, "--post-ca", self.ca))
        wait_until("all are read", lambda: len(sizes.read_text().split()) == len(answers))
        self.assertEqual(sizes.read_text().split(), [str(len(self.PAYLOAD))] * len(answers))


class Proxies(TlsCase):
    def test_the_variables_count_only_if_asked_for(self) -> None:
        endpoint, proxy = self.serve(answer(200, b"direct")), self.serve(answer(200, b"proxy"))
        variables = dict.fromkeys(("http_proxy", "HTTP_PROXY", "all_proxy"), proxy.url) | {"NO_PROXY": ""}
        for result, flags, bypass in ((b"direct", [], ""), (b"proxy", ["--post-proxy", "env"], ""),
                                      (b"direct", ["--post-proxy", "env"], "127.0.0.1"),
                                      (b"proxy", ["--post-proxy", proxy.url.removeprefix("http://")], "127.0.0.1")):
            task = self.add()
            self.work(endpoint.url, *flags, **variables, no_proxy=bypass)
            self.assertEqual(self.result(task), result, (flags, bypass))
        self.assertEqual(proxy.requests[0].line.decode(), f"POST {endpoint.url}/ HTTP/1.1\r\n")

    def test_https_goes_through_a_tunnel_whose_refusal_uses_no_attempt(self) -> None:
        endpoint, task = self.serve(answer(200, b"through"), tls=self.context), self.add()

        def tunnel(near: socket.socket) -> None:
            with socket.create_connection(endpoint.server_address) as far:
                near.sendall(b"HTTP/1.1 200 Connected\r\n\r\n")
                while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                    (far if source is near else near).sendall(data)

        proxy: Endpoint = self.serve(answer(407), tunnel)
        flags = "--post-proxy", proxy.url.replace("//", "//me:hush@"), "--post-ca", self.ca
        self.assertRegex(self.work(endpoint.url, *flags, code=1), r"reach [\d.:]+ \(through [\d.:]+\): .*407")
        self.assertIn("not trusted", self.work(endpoint.url, *flags[:2], code=1))
        self.work(endpoint.url, *flags)
        self.assertEqual((self.result(task), endpoint.values("fila-attempt")), (b"through", ["1"]))
        self.assertEqual(proxy.values("proxy-authorization")[-1], "Basic bWU6aHVzaA==")
        self.assertEqual(endpoint.values("proxy-authorization"), [None])


class Library(Case):
    def test_only_post_needs_it(self) -> None:
        self.file("libcurl.so.4", "not a library")
        broken, task = {"LD_LIBRARY_PATH": str(self.folder)}, self.add()
        self.assertRegex(self.work(self.serve(answer()).url, code=1, **broken), "needs libcurl .*libcurl.so.4")
        self.assertEqual(self.task(task)["attempt"], 0)
        subprocess.run([FILA, "work", "--queue", self.queue, "--exec", "true"], env=cluster.environment | broken,
                       check=True, timeout=PATIENCE_SECONDS)
        self.result(task)


if __name__ == "__main__":
    main(jobs=4)
