#!/usr/bin/python3
"""Runs every block of docs/operate/production.md and certificates.md as an ordinary user, on machines of machines.py.

usage: production_test.py     needs root; waits a minute for FilaNodeDown to fire

Only the chat's URL is replaced. The package is made beforehand, from the programs in build/release. HAProxy, Prometheus
and Alertmanager come as Debian's whole packages, because the page relies on their users, units and paths.
"""

import functools
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading

sys.path.append(f"{sys.path[0]}/..")

from harness import PROGRAMS, TOP, Skipped, named, need, output_of, run, wait_until
from machines import UNSHARE, Machine, make_network
from stand_ins import SHARED

PAGES = (TOP / "docs/operate/production.md", TOP / "docs/operate/certificates.md")
PACKAGES = ("sudo", "cron-daemon-common", "haproxy", "prometheus", "prometheus-alertmanager")
INSIDE = "PRODUCTION_TEST_FOLDER"
CHAT_ADDRESS = "10.0.0.99"


class Chat(http.server.BaseHTTPRequestHandler):
    messages = ""

    def do_POST(self):
        Chat.messages += self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(b"ok")


class Site:
    def __init__(self, shared):
        make_network(CHAT_ADDRESS)
        threading.Thread(target=http.server.HTTPServer((CHAT_ADDRESS, 80), Chat).serve_forever, daemon=True).start()
        self.gateway, *self.nodes = (Machine(f"10.0.0.{number}", shared) for number in (10, 1, 2, 3))
        self.type = self.gateway.type
        self.shared = shared
        text = "".join(page.read_text() for page in PAGES).replace("https://chat.example.com", f"http://{CHAT_ADDRESS}")
        self.blocks = re.findall(r"^ *```(\w*)\n(.*?)^ *```", text, re.M | re.S)

    def follow(self, mark):
        """Runs the page's next block, which must contain the mark."""
        language, code = self.blocks.pop(0)
        assert language == "bash" and mark in code, f"expected the block with {mark!r}, but found:\n{code}"
        return self.type(code)

    def refusal(self, command):
        return self.type(f"if {command} 2>&1; then exit 1; fi")

    def leader(self):
        return json.loads(self.type("fila status --json")).get("leader_id")

    def change_certificates(self, mark):
        """Follows a block that ends with `check`."""
        status = self.follow(mark)
        assert "leader" in status and "warning" not in status, status
        self.check_balancer()

    def check_balancer(self):
        """It leads to every node, which it would not with failing health checks. Prometheus reaches them too."""
        answered = set()
        curl = ('curl -f --cacert /etc/fila/ca.pem --oauth2-bearer "$(cat pki/ops.token)" '
                "https://10.0.0.10:8080/v1/cluster")
        wait_until("every node answers through the balancer",
                   lambda: answered.add(json.loads(self.type(curl))["node_id"]) or len(answered) == len(self.nodes))
        for _ in self.nodes:
            self.type("app enqueue --queue mail hello")
        wait_until("all nodes are scraped", lambda: self.query(f'sum(up{{job="fila"}}) == {len(self.nodes)}'))

    def serves_newest(self, number):
        newest = self.type(f"cat pki/node-{number}.pem").strip()
        # What follows the handshake is binary, and can end with a reset.
        return all(newest in self.type(f"openssl s_client -alpn h2 10.0.0.{number}:{port} | cat -v || true")
                   for port in (50051, 8080))

    def query(self, query):
        """Prometheus's series; none while it starts."""
        text = self.gateway.as_root(f"curl -sf 127.0.0.1:9090/api/v1/query --data-urlencode 'query={query}' || true")
        return text and json.loads(text)["data"]["result"]


def installing_starts_no_node(site):
    site.type(f"""mkdir -p clone/scripts clone/build; cd clone
                  echo 'cp {SHARED}/fila_*.deb build' >scripts/make-deb.sh; chmod +x scripts/make-deb.sh""")
    site.follow("make-deb.sh")
    site.gateway.as_root("systemctl is-active prometheus")  # so packages do start their services here
    for machine in site.gateway, *site.nodes:
        machine.as_root("test -x /usr/bin/filad; test ! -e /var/lib/fila")


def the_cluster_forms(site):
    site.follow("make-certificates.sh cluster")
    site.follow("fila queue create")
    roles = re.compile(r"(?m)^\d .*(leader|follower)")
    wait_until("the status shows a leader and two followers",
               lambda: sorted(roles.findall(site.type("fila status"))) == ["follower", "follower", "leader"], 15)
    for node in site.nodes:
        node.as_root("systemctl is-enabled fila; test $(stat -c %U /var/lib/fila/LOCK) = fila")


def a_task_goes_through_the_balancer(site):
    site.follow("haproxy.cfg")
    assert site.follow("app()").endswith("hello")


def calls_need_a_token_and_its_permission(site):
    assert "UNAUTHENTICATED" in site.refusal("FILA_CLIENT_TOKEN_FILE= fila --server 10.0.0.10:50051 enqueue x")
    assert "PERMISSION_DENIED" in site.refusal("app queue purge mail")
    curl = "curl -sSf --cacert pki/ca.pem https://10.0.0.10:8080/v1/queues"
    assert "401" in site.refusal(curl)
    assert "mail" in site.type(f'{curl} --oauth2-bearer "$(cat pki/ops.token)"')


def prometheus_reaches_the_nodes(site):
    site.follow("prometheus.yml")
    wait_until("all nodes are scraped", lambda: site.query("sum(fila_has_leader) == 3"))
    assert not site.query('ALERTS{alertname="FilaNodeDown"}')
    wait_until("Prometheus knows Alertmanager",
               lambda: "127.0.0.1:9093" in site.type("curl -sf 127.0.0.1:9090/api/v1/alertmanagers"))


def cron_finds_the_job(site):
    site.follow("cron.hourly")
    assert "fila-backup" in site.gateway.as_root("run-parts --test /etc/cron.hourly")
    # This run fails. A later test looks for its alert.
    site.gateway.as_root("cd /etc/fila; mv backup.token away; /etc/cron.hourly/fila-backup; mv away backup.token")


def tasks_flow_with_the_leader_stopped(site):
    wait_until("node 3 leads", lambda: site.leader() == 3)
    assert site.follow("systemctl stop").endswith("still here")
    assert site.leader() in (1, 2)


def the_stopped_node_raises_an_alert(site):
    wait_until("it is pending", lambda: site.query('ALERTS{alertname="FilaNodeDown", instance="10.0.0.3:8080"}'))
    wait_until("it is in the chat", lambda: "10.0.0.3:8080 does not answer" in Chat.messages)
    site.follow("systemctl start")
    site.type("fila cluster can-stop --node 1")  # so node 3 counts again


def the_failed_backup_reaches_the_chat(_):
    wait_until("it is in the chat", lambda: "FilaBackupFailed" in Chat.messages)
    assert '"text":"The hourly backup failed' in Chat.messages, Chat.messages


def the_backup_restores(site):
    assert "saved" in site.follow("--restore").splitlines()
    assert "drill" not in site.type("fila queue list")


def other_users_read_no_secrets(site):
    for number, node in enumerate(site.nodes, 1):
        assert not node.can_read("nobody", f"/etc/fila/node-{number}.key")
        assert node.as_root("ls /etc/fila").split() == ["auth.toml", "ca.pem", "fila.toml", f"node-{number}.key",
                                                        f"node-{number}.pem"]
    for path in ("/etc/fila/backup.token", "/etc/prometheus/prometheus.token", "/etc/prometheus/alertmanager.yml",
                 "/var/backups/fila", site.type("pwd").strip()):
        assert not site.gateway.can_read("nobody", path), path
    open_ports = set(re.findall(r":(\d+) ", site.gateway.as_root("ss -Hltn not src 127.0.0.1")))
    assert open_ports == {"50051", "8080"}, open_ports


def certificates_are_renewed(site):
    site.follow("issue()")
    site.change_certificates("pki/old-")
    assert all(map(site.serves_newest, (1, 2, 3)))


def a_key_with_the_wrong_owner_is_reported_until_it_has_the_right_one(site):
    site.type("""rm pki/node-1.{pem,key}; issue 1
                 tar -cC pki node-1.key node-1.pem | ssh 10.0.0.1 sudo tar -xC /etc/fila""")
    alert = 'ALERTS{alertname="FilaReloadFailed", instance="10.0.0.1:8080"}'
    wait_until("the alert is pending", lambda: site.query(alert))
    assert re.search("node 1 failed to reload .*node-1.key.*Permission denied", site.type("fila status"))
    assert not site.serves_newest(1)
    site.check_balancer()
    site.nodes[0].as_root("chown fila /etc/fila/node-1.key")
    wait_until("the node takes the key", lambda: site.serves_newest(1) and not site.query(alert))


def the_ca_is_replaced(site):
    for mark in "trust both", "issue $id", "trust pki":
        site.change_certificates(mark)
    assert all(map(site.serves_newest, (1, 2, 3)))
    site.gateway.as_root("rm /var/backups/fila/*; /etc/cron.hourly/fila-backup; ls /var/backups/fila/*")


def a_new_caller_gets_only_its_queues(site: Site) -> None:
    site.change_certificates("token pki billing")
    billing = "fila --token-file pki/billing.token enqueue x --queue"
    site.type(f"{billing} mail-eu")
    assert "PERMISSION_DENIED" in site.refusal(f"{billing} orders")


def new_nodes_serve_behind_the_balancer(site):
    site.nodes += [Machine(f"10.0.0.{number}", site.shared) for number in (4, 5)]
    site.follow("add-member")
    site.follow("haproxy.cfg")
    site.check_balancer()
    site.nodes[-1].as_root("grep -q '^stop_delay' /etc/fila/fila.toml")


def no_block_is_left(site):
    assert not site.blocks, site.blocks


STEPS = (installing_starts_no_node, the_cluster_forms, a_task_goes_through_the_balancer,
         calls_need_a_token_and_its_permission, prometheus_reaches_the_nodes, cron_finds_the_job,
         tasks_flow_with_the_leader_stopped, the_stopped_node_raises_an_alert, the_failed_backup_reaches_the_chat,
         the_backup_restores, other_users_read_no_secrets, certificates_are_renewed,
         a_key_with_the_wrong_owner_is_reported_until_it_has_the_right_one, the_ca_is_replaced,
         a_new_caller_gets_only_its_queues, new_nodes_serve_behind_the_balancer, no_block_is_left)


def gather_packages(shared):
    """Fills the folder, or skips without creating it. Where `haproxy` is, fila_unpack_servers has put its libraries."""
    for program in "apt-get", "dh", "haproxy", "ip", "curl", "openssl", "systemctl", "unshare":
        need(program)
    if subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode != 0:
        raise Skipped("namespaces need root")
    cache = TOP / ".cache/packages"
    cache.mkdir(parents=True, exist_ok=True)
    if missing := [name for name in PACKAGES if not any(cache.glob(f"{name}_*.deb"))]:
        output_of("apt-get", "download", *missing, cwd=cache)
    shutil.copytree(cache, shared)
    output_of(TOP / "scripts/make-deb.sh", "--programs", PROGRAMS, "--output", shared,
              env=os.environ | {"DPKG_DEB_COMPRESSOR_TYPE": "none"})


def main():
    os.umask(0o022)
    if INSIDE in os.environ:
        return run(named("Production", STEPS, Site(pathlib.Path(os.environ[INSIDE]))),
                   patterns=(), stop_at_failure=True)
    with tempfile.TemporaryDirectory() as folder:
        shared = pathlib.Path(folder, "shared")
        code = run({"Production.ThePackageBuilds": functools.partial(gather_packages, shared)})
        if code or not shared.exists():
            return code
        return subprocess.call([*UNSHARE, sys.executable, *sys.argv], env=os.environ | {INSIDE: str(shared)})


if __name__ == "__main__":
    sys.exit(main())
