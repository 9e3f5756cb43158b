#!/usr/bin/python3
"""Real nodes whose certificates or auth file change: what their ports serve, and what status and metrics say."""

import pathlib
import socket
import ssl
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster, caller
from harness.tls import Authority, TlsNode, put


class TlsCluster(Cluster):
    """Three nodes, each with one certificate for clients and peers."""

    def __init__(self) -> None:
        super().__init__()
        self.authority = Authority(self.folder / "authority")
        self.pairs = {node: self.authority.issue() for node in self.ids}
        self.ca = self.authority.folder / "ca.pem"
        self.environment["FILA_CLIENT_TLS_CA"] = str(self.ca)

    def start(self, node: int) -> None:
        certificate, key = self.pairs[node]
        super().start(node, "--tls_cert", certificate, "--tls_key", key,
                      "--peer_tls_cert", certificate, "--peer_tls_key", key, "--peer_tls_ca", self.ca)

    def seen_by(self, node: int) -> dict:
        return self.json("--direct", "--server", self.address(node), "status")[0]


def serves(cluster: Cluster, certificate: str, *own: pathlib.Path) -> bool:
    """Whether both ports of node 1 show this certificate. `own` are the client's certificate and key."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    if own:
        context.load_cert_chain(*own)
    for port in cluster.port(1), cluster.http_port(1):
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)) as connection:
            if ssl.DER_cert_to_PEM_cert(connection.getpeercert(binary_form=True)) not in certificate:
                return False
    return True


class Reload(unittest.TestCase):
    def test_a_certificate_waits_on_all_ports_until_its_ca_is_trusted(self) -> None:
        cluster = self.enterContext(TlsCluster())
        wait_until("node 1 has read its files", lambda: "node_started" in cluster.log(1))
        old, other = cluster.pairs[1][0].read_text(), Authority(cluster.folder / "other")
        for new, path in zip(other.issue(), cluster.pairs[1]):
            put(path, new.read_text())
        for node in 2, 3, 1:
            warning, = wait_until(f"node {node} warns", lambda node=node: cluster.seen_by(node).get("warnings"))
            self.assertRegex(warning, "^node 1 failed to reload .*node-1.pem.*rejected by --peer_tls_ca")
        self.assertTrue(serves(cluster, old))
        cluster.kill(2)
        cluster.kill(3)
        cluster.start(3)
        cluster.fila("enqueue", "this needs a new link to node 1")

        put(cluster.ca, cluster.authority.pem() + other.pem())
        wait_until("the new certificate is in use", lambda: serves(cluster, cluster.pairs[1][0].read_text()))
        wait_until("the warning ends", lambda: not cluster.seen_by(3).get("warnings"))

    def test_broken_files_change_nothing_but_the_report(self) -> None:
        node = self.enterContext(TlsNode().guard("secret", caller("ops", "secret", admin=["*"])))
        files = {"tls_cert": "node.pem", "tls_ca": "clients.pem", "auth_file": "auth.toml"}
        good = {name: (node.folder / name).read_text() for name in files.values()}
        expiry = 'fila_certificate_expiry_timestamp_seconds{setting="tls_cert"}'
        before, (certificate, key) = node.metric(1, expiry), node.authority.issue()

        def failed() -> set:
            return {node.metric(1, f'fila_reload_failed{{setting="{setting}"}}') for setting in files}

        self.assertEqual(failed(), {0})
        put(node.folder / "node.pem", node.authority.pem() + key.read_text())  # lasts longer, but has another key
        put(node.folder / "clients.pem", good["clients.pem"][:200])
        put(node.folder / "auth.toml", "confidential = 1")
        wait_until("the metric reports all three", lambda: failed() == {1})
        self.assertEqual(node.metric(1, expiry), before)
        self.assertTrue(serves(node, good["node.pem"], certificate, key))
        wait_until("the status does", lambda: len(node.view(1).get("warnings", ())) == 3)
        status = node.fila("--tls-ca", node.authority.folder / "ca.pem", "--tls-cert", certificate, "--tls-key", key,
                           "status")
        self.assertIn("warning: node 1 failed to reload --auth_file", status)
        self.assertNotIn("confidential", status)

        for name, text in good.items():
            put(node.folder / name, text)
        wait_until("the report ends", lambda: failed() == {0} and not node.view(1).get("warnings"))


if __name__ == "__main__":
    main(jobs=2)
