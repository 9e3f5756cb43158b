"""Certificates, and a node that requires them."""

import contextlib
import itertools
import json
import pathlib
import ssl

from .basics import TOP, http, output_of, wait_until
from .cluster import Cluster, Refused

SCRIPT = TOP / "scripts/make-certificates.sh"


def put(path, text):
    """Replaces a file by renaming."""
    draft = pathlib.Path(f"{path}.new")
    draft.write_text(text)
    draft.replace(path)


class Authority:
    def __init__(self, folder):
        self.folder, self._numbers = folder, itertools.count(1)
        output_of(SCRIPT, "ca", folder)

    def pem(self):
        """With its revocation list, if it has one."""
        return (self.folder / "ca.pem").read_text()

    def issue(self):
        """Returns the paths of a new certificate and its key. They suit a client, and a node on this machine."""
        number = next(self._numbers)
        output_of(SCRIPT, "node", self.folder, number, "127.0.0.1")
        return self.folder / f"node-{number}.pem", self.folder / f"node-{number}.key"

    def revoke(self, certificate):
        output_of(SCRIPT, "revoke", self.folder, certificate.stem)

    def expire(self):
        """All its certificates expire with it. So a test needs no short-lived one, which could expire too early."""
        put(self.folder / "ca.pem", output_of("openssl", "x509", "-in", self.folder / "ca.pem", "-days", "-1",
                                              "-signkey", self.folder / "ca.key"))


class TlsNode(Cluster):
    """A cluster of one node. It accepts the clients of `authority`, which also issues the test's own certificate."""

    def __init__(self, **options):
        super().__init__((1,), **options)
        self.authority = Authority(self.folder / "authority")
        self._context = ssl.create_default_context(cadata=self.authority.pem())
        self._context.load_cert_chain(*self.authority.issue())
        self.present(self.authority)
        self.accept()
        self.flags = ("--tls_cert", self.folder / "node.pem", "--tls_key", self.folder / "node.pem",
                      "--tls_ca", self.folder / "clients.pem", "--tls_client_auth", "require")

    def present(self, authority):
        """Gives the node a certificate from this authority."""
        self._context.load_verify_locations(cadata=authority.pem())
        put(self.folder / "node.pem", "".join(path.read_text() for path in authority.issue()))

    def accept(self, *others):
        """Returns when the node has read the present state of these authorities and its own."""
        self.change("clients.pem", "".join(each.pem() for each in (self.authority, *others)), "authorities_read")

    def change(self, name, text, event):
        """Replaces one of the node's files, and waits for the event in its log."""
        before = self.log(1).count(event) if self.runs(1) else None
        put(self.folder / name, text)
        if before is not None:
            wait_until(f"the node has read {name}", lambda: self.log(1).count(event) > before)

    def leader(self):
        return 1 if self.is_ready(1) else None

    def url(self, node=1):
        return super().url(node).replace("http:", "https:")

    def get(self, node, path):
        with contextlib.suppress(OSError):
            return http(self.url(node) + path, token=self.token, context=self._context)[1]
        return ""

    def call(self, path, body=None):
        code, text = http(f"{self.url()}/v1/{path}", body, token=self.token, context=self._context)
        if code != 200:
            raise Refused(code, text)
        return json.loads(text)
