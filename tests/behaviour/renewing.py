"""Scenarios: certificates, authorities and tokens are replaced while a client runs.

A driver takes their files from the variables FILA_CLIENT_TLS_CA, _TLS_CERT, _TLS_KEY and _TOKEN_FILE, as `fila` does.
"""

import base64
import concurrent.futures
import shutil

from harness import wait_until
from harness.cluster import caller
from harness.tls import Authority, TlsNode, put
from queues import Queue
from scenarios import scenario

EVERYTHING = {"enqueue": ["*"], "dequeue": ["*"], "admin": ["*"]}


class Secret:
    """A client's files, laid out as Kubernetes mounts them: each is a link into a folder that is a link itself."""

    def __init__(self, stage, client, **contents):
        self._stage, self.folder = stage, stage.new_path("secret")
        self.folder.mkdir()
        self.swap(**contents)
        for name in contents:
            (self.folder / name).symlink_to(f"..data/{name}")
            client.environment[f"FILA_CLIENT_{name.upper()}"] = str(self.folder / name)

    def swap(self, **contents):
        """Replaces all files at once."""
        version = self._stage.new_path("version")
        version.mkdir()
        for name, text in contents.items():
            (version / name).write_text(text)
        (self.folder / "..new").symlink_to(version)
        (self.folder / "..new").replace(self.folder / "..data")


def files_of(trusted, pair):
    return {"tls_ca": trusted.pem(), "tls_cert": pair[0].read_text(), "tls_key": pair[1].read_text()}


def new_node(stage):
    node = TlsNode(programs=stage.programs, folder=stage.new_path("node"))
    stage.callback(node.close)
    return node


class Application:
    """A wait for a result, a worker that has a long task and asks for more, and a producer that is mostly idle."""

    def __init__(self, stage, client, node):
        self._queue, self._awaited = Queue(node, stage.queue), Queue(node, "awaited")
        self._awaited.add(one="question")
        self._queue.add(long="hang 1")
        threads = concurrent.futures.ThreadPoolExecutor(1)
        stage.callback(threads.shutdown, wait=False)
        self._wait = threads.submit(client.wait, node.servers, "awaited", "one")
        wait_until("the wait has begun", lambda: self._wait.done() or node.metric(1, "fila_open_streams"))
        assert not self._wait.done(), self._wait.result()
        self.worker = client.worker(node.servers, stage.queue, concurrency=2, lease=9)
        self.producer = client.producer(node.servers, stage.queue)
        wait_until("the long task begins", lambda: self.worker.attempts("long"))
        self.check()

    def check(self):
        task = self.producer.add("echo").task_id
        wait_until("a new task is done", lambda: self._assert_alive() or self._queue.state(task) == "ACKED")
        assert self.worker.attempts(task) == [1]

    def finish(self):
        """Checks that the lease and the wait have lasted until now."""
        def lease_end():
            self._assert_alive()
            return self._queue.get("long")["task"]["due_time"]
        before = lease_end()
        wait_until("the lease is extended", lambda: lease_end() != before)
        assert self.worker.attempts("long") == [1] and not self.worker.stopped("long")
        self._queue.cancel("long")
        lease, = self._awaited.lease_all()
        self._awaited.call("/tasks:ack", {"leases": [lease | {"result": base64.b64encode(b"answer").decode()}]})
        assert self._wait.result()[0].strip() == "answer", self._wait.result()

    def _assert_alive(self):
        assert self.worker.process.running(), "the worker has ended"
        assert not self._wait.done(), f"the wait has ended: {self._wait.result()}"


@scenario()
def certificates_work_for_as_long_as_they_are_renewed(stage, client):
    node, first, second = new_node(stage), Authority(stage.new_path("ca")), Authority(stage.new_path("ca"))
    secret = Secret(stage, client, **files_of(node.authority, first.issue()))
    node.accept(first)
    application = Application(stage, client, node.start_all())

    # All files are swapped for those of another authority, which the node changes to as well. The old ones expire.
    old = second.issue()
    node.present(second)
    secret.swap(**files_of(second, old))
    first.expire()
    node.accept(first, second)
    application.check()

    # The key is written in place. The certificate is renamed into place only after the node has refused the old one.
    certificate, key = second.issue()
    shutil.copyfile(key, secret.folder / "tls_key")
    second.revoke(old[0])
    node.accept(second)
    wait_until("the node refuses a call", lambda: "certificate revoked" in node.log(1))
    put(secret.folder / "tls_cert", certificate.read_text())
    application.check()
    application.finish()

    # Without a new certificate, the error is the node's. The new revocation list is no reason to connect again.
    second.revoke(certificate)
    put(secret.folder / "tls_ca", second.pem())
    node.accept(second)
    wait_until("the node has ended the streams", lambda: node.metric(1, "fila_open_streams") == 0)
    application.producer.process.send(["echo"])
    for process in application.worker.process, application.producer.process:
        assert process.finish() != 0 and "certificate revoked" in process.log(), process.log()


@scenario()
def renewed_tokens_are_used(stage, client):
    node, tokens = new_node(stage), {name: name * 8 for name in ("tester", "first", "second", "third")}
    callers = {name: caller(name, token, **EVERYTHING) for name, token in tokens.items()}
    node.guard(tokens["tester"], *callers.values())
    secret = Secret(stage, client, token_file=tokens["first"], **files_of(node.authority, node.authority.issue()))
    application = Application(stage, client, node.start_all())

    # A stream keeps the token that it began with. The first token loses its permissions, and the second is revoked.
    (secret.folder / "token_file").write_text(tokens["second"])
    callers["first"] = caller("first", tokens["first"])
    node.change("auth.toml", "".join(callers.values()), "auth_file_read")
    application.check()
    put(secret.folder / "token_file", tokens["third"])
    node.change("auth.toml", callers["tester"] + callers["third"], "auth_file_read")
    application.check()
    application.finish()
