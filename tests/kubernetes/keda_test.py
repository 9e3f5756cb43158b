#!/usr/bin/python3
"""Follows docker/kubernetes/keda.yaml on real nodes: asks as KEDA's metrics-api scaler does, and runs the worker. Also
checks the Secrets of make-secrets.sh."""

import contextlib
import json
import pathlib
import signal
import ssl
import subprocess
import sys
import tempfile
import unittest
import urllib.parse
from typing import Any

import yaml

sys.path.append(f"{sys.path[0]}/..")

from guide import without_tls
from harness import FILA, PATIENCE_SECONDS, TOP, http, main, output_of, wait_until
from harness.cluster import Cluster
from secret_store import NAMESPACE, SecretStore
from stand_in import run_with

TEXT = (TOP / "docker/kubernetes/keda.yaml").read_text()


def by_kind(text: str) -> dict[str, Any]:
    """The first object of each kind."""
    return {document["kind"]: document for document in reversed(list(yaml.safe_load_all(text)))}


PLAIN, SECURE = by_kind(without_tls(TEXT)), by_kind(TEXT)
NODES = by_kind((TOP / "docker/kubernetes/fila.yaml").read_text())
SCALER = PLAIN["ScaledObject"]["spec"]["triggers"][0]["metadata"]
URL = urllib.parse.urlsplit(SCALER["url"])
POD = PLAIN["Deployment"]["spec"]["template"]["spec"]
COMMAND = POD["containers"][0]["command"]


def flag(name: str) -> str:
    return str(COMMAND[COMMAND.index(name) + 1])


QUEUE = flag("--queue")


def ask(cluster: Cluster, token: str = "", tls: ssl.SSLContext | None = None) -> int | str:
    """The number that KEDA gets from node 1, or the status that it takes for an error."""
    url = f"{'https' if tls else URL.scheme}://127.0.0.1:{cluster.http_port(1)}{URL.path}"
    status, text = http(url, headers={"Host": URL.netloc, "User-Agent": "Go-http-client/1.1"}, token=token,
                        **({"context": tls} if tls else {}))
    return int(json.loads(text)[SCALER["valueLocation"]]) if status == 200 else f"status {status}"


def make_secrets(store: SecretStore, words: object, code: int = 0) -> str:
    done = run_with("kubectl", store.kubectl, f"docker/kubernetes/make-secrets.sh {words}")
    assert done.returncode == code, done.stdout
    return done.stdout


class Keda(unittest.TestCase):
    def test_the_objects_refer_to_each_other_and_to_the_nodes(self) -> None:
        service, policy = NODES["Service"], PLAIN["NetworkPolicy"]["spec"]
        name, ports = service["metadata"]["name"], {port["name"]: port["port"] for port in service["spec"]["ports"]}
        self.assertEqual(URL.netloc, f"{name}.default.svc:{ports['http']}")
        self.assertIn({"name": "FILA_SERVERS", "value": f"{name}:{ports['grpc']}"}, POD["containers"][0]["env"])
        self.assertEqual(policy["podSelector"]["matchLabels"], service["spec"]["selector"])
        self.assertEqual(policy["ingress"][0]["ports"], [{"port": ports["http"]}])
        target = PLAIN["ScaledObject"]["spec"]["scaleTargetRef"]
        self.assertEqual(target["name"], PLAIN["Deployment"]["metadata"]["name"])
        self.assertEqual(SCALER["targetValue"], flag("--parallel"))
        self.assertGreater(POD["terminationGracePeriodSeconds"], int(flag("--grace").removesuffix("s")))

    def test_the_number_follows_the_work_down_to_zero(self) -> None:
        cluster = self.enterContext(Cluster((1,)))
        self.assertEqual(ask(cluster), "status 404")
        cluster.fila("queue", "create", QUEUE)
        self.assertEqual(ask(cluster), 0)
        cluster.fila("enqueue", "--queue", QUEUE, text="hello\n" * 9)
        self.assertEqual(ask(cluster), 9)
        lease = cluster.call(f"queues/{QUEUE}/tasks:dequeue", {"lease_duration": "3600s"})["tasks"][0]
        self.assertEqual(ask(cluster), 9, "a running task needs its worker")
        cluster.call(f"queues/{QUEUE}:pause", {"deliveries": True})
        self.assertEqual(ask(cluster), 1, "a paused queue needs no new workers")
        cluster.call(f"queues/{QUEUE}:resume", {"deliveries": True})
        held = {name: lease[name] for name in ("task_id", "lease_token")}
        cluster.call(f"queues/{QUEUE}/tasks:ack", {"leases": [held]})

        worker = self.enterContext(subprocess.Popen([FILA, *COMMAND[1:]], env=cluster.environment,
                                                    stdout=subprocess.DEVNULL))
        self.addCleanup(worker.kill)
        wait_until("the worker has done all tasks", lambda: ask(cluster) == 0)
        worker.send_signal(signal.SIGTERM)
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 0)

    def test_without_a_leader_the_answer_is_an_error_and_not_zero(self) -> None:
        cluster = self.enterContext(Cluster(flags=("--request_timeout", "2s")))  # the wait for a leader
        cluster.fila("queue", "create", QUEUE)
        wait_until("node 1 answers", lambda: ask(cluster) == 0)
        cluster.kill(2)
        cluster.kill(3)
        self.assertIn(ask(cluster), ("status 503", "status 504"))

    def test_its_secret_has_what_a_guarded_node_needs(self) -> None:
        trigger, authentication = SECURE["ScaledObject"]["spec"]["triggers"][0], SECURE["TriggerAuthentication"]
        self.assertEqual(trigger["authenticationRef"]["name"], authentication["metadata"]["name"])
        self.assertEqual(trigger["metadata"]["authModes"], "bearer,tls")
        url = urllib.parse.urlsplit(trigger["metadata"]["url"].replace(".default.", f".{NAMESPACE}."))
        self.assertEqual(url.scheme, "https")
        cluster, store = Cluster((1,)), SecretStore()
        self.addCleanup(cluster.close)
        make_secrets(store, cluster.folder / "pki")
        mounted = {name: store.write_secret(name, cluster.folder / name) for name in store.secrets}
        secret = {entry["parameter"]: mounted[entry["name"]] / entry["key"]
                  for entry in authentication["spec"]["secretTargetRef"]}
        tls = ssl.create_default_context(cafile=secret["ca"])
        tls.load_cert_chain(secret["cert"], secret["key"])
        node = mounted["fila-nodes"]
        output_of("openssl", "verify", "-CAfile", secret["ca"], "-verify_hostname", url.hostname, node / "node-1.pem")
        cluster.start(1, "--tls_cert", node / "node-1.pem", "--tls_key", node / "node-1.key",
                      "--tls_ca", node / "ca.pem", "--tls_client_auth", "require", "--auth_file", node / "auth.toml")

        def is_admitted() -> bool:
            cluster.check_running()
            with contextlib.suppress(ConnectionError):  # it does not listen yet
                return ask(cluster, secret["token"].read_text().strip(), tls) == "status 404"
            return False
        wait_until("the node looks for the queue", is_admitted)
        self.assertEqual(ask(cluster, tls=tls), "status 401")


class Secrets(unittest.TestCase):
    def setUp(self) -> None:
        self.folder, self.store = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())), SecretStore()
        self.pki = self.folder / "pki"
        self.said = make_secrets(self.store, self.pki)

    def holders(self, file: str) -> list[str]:
        content = (self.pki / file).read_bytes().strip()
        self.assertNotIn(content.decode(), self.said)
        return [name for name, files in self.store.secrets.items() if content in b"".join(files.values())]

    def test_each_key_and_token_goes_only_where_it_is_needed(self) -> None:
        for file, secrets in (("ca.key", []), ("node-5.key", ["fila-nodes"]), ("ops.token", ["fila-nodes"]),
                              ("app.token", ["fila-app"]), ("keda.token", ["fila-keda"]),
                              ("prometheus.token", ["fila-prometheus"])):
            self.assertEqual(self.holders(file), secrets, file)

    def test_a_second_run_changes_nothing_and_other_files_replace_nothing(self) -> None:
        before = dict(self.store.secrets)
        make_secrets(self.store, f"--namespace {NAMESPACE} {self.pki}")
        make_secrets(SecretStore(), self.folder / "staging")
        for other in "new", "staging":
            self.assertIn("was not made from", make_secrets(self.store, self.folder / other, code=2))
        output_of(TOP / "scripts/make-certificates.sh", "token", self.pki, "nodes", "monitor")
        for words, said in ((self.pki, "can't get the Secret fila-nodes"), ("", "name a directory"),
                            ("a b", "only one"), ("--namespace A", "takes a name"), ("--force", "no option")):
            self.assertIn(said, make_secrets(self.store, words, code=2))
        self.assertEqual(self.store.secrets, before)


if __name__ == "__main__":
    main(jobs=4)
