#!/usr/bin/python3
"""Follows procedures of the manual on real nodes, with the commands of its pages."""

import contextlib
import json
import re
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILA, TOP, main, wait_until
from harness.cluster import Cluster, caller
from harness.manual import Producer, commands


def client_of(cluster, *flags):
    return [FILA, "--server", cluster.servers, *flags]


def found_in_the_manual(pattern):
    return {found for page in (TOP / "docs").rglob("*.md") for found in re.findall(pattern, page.read_text())}


class Pages(unittest.TestCase):
    def test_all_keep_a_nodes_data_in_the_same_way(self):
        self.assertEqual(found_in_the_manual(r"\b(?:rm|mv) [^`\n]*/var/lib/fila[^`\n]*"),
                         {"mv -T --backup=numbered /var/lib/fila /var/lib/fila.old"})

    def test_every_servers_certificate_names_the_balancer(self):
        self.assertEqual(found_in_the_manual(r"node pki \S+ 10\.0\.0\.[$\w]+([,.\d]*)"), {",10.0.0.10"})

    def test_systemd_signals_only_the_worker_itself(self):
        units = found_in_the_manual(r"\[Service\]\n[^`]*")
        self.assertEqual({"KillMode=mixed" in unit.splitlines() for unit in units}, {True})


class Procedures(unittest.TestCase):
    def test_the_log_says_who_purged_a_queue(self):
        cluster = self.enterContext(Cluster((1,)).guard("of-dana", caller("dana", "of-dana", admin=["*"])))
        cluster.shell("fila queue create mail && fila queue purge mail && ! fila enqueue x")
        cluster.shell("! FILA_CLIENT_TOKEN_FILE= fila queue delete mail")
        wait_until("the last refusal is logged", lambda: "login_refused" in cluster.log(1))
        changes, refusals = (cluster.shell(command.replace("journalctl -u fila", "cat 1.log"))
                             for command in commands("docs/operate/monitoring.md", "The audit log"))
        self.assertRegex(changes, r'audit method=PurgeQueue caller="dana" address="127.0.0.1" queue="mail"\n$')
        self.assertRegex(refusals, r'call_denied address="127.0.0.1" caller="dana" method=Enqueue\w* queue="default"')
        self.assertIn('login_refused address="127.0.0.1" port=grpc reason="a token is needed"', refusals)

    def test_a_cluster_is_measured_and_left_empty(self):
        cluster = self.enterContext(Cluster())
        bench, = commands("docs/operate/performance.md", "Size a cluster")
        self.assertRegex(cluster.shell(re.sub(r"--duration \S+", "--duration 1s", bench)), r"throughput +[1-9]")
        wait_until("no task is left", lambda: cluster.metric(3, "fila_tasks") == 0)

    def test_a_queue_moves_to_another_cluster(self):
        old, new = self.enterContext(Cluster((1,))), self.enterContext(Cluster((1,)))
        old.environment |= {"OLD": old.address(1), "NEW": new.address(1)}
        create, close, look = commands("docs/operate/servers.md", "Split queues over several clusters")
        with Producer(client_of(old), "mail", "old") as forgotten:
            forgotten.wait_for_more()
            old.shell(create)
            with Producer(client_of(new), "mail", "new") as moved:
                old.shell(close)
                wait_until("the forgotten producer fails", lambda: forgotten.errors)
                moved.wait_for_more()
        self.assertIn("The queue is paused", forgotten.errors[0])
        done = old.fila("work", "--queue", "mail", "--count", str(len(forgotten.confirmed)), "--json")
        self.assertEqual([json.loads(line)["task_id"] for line in done.splitlines()], forgotten.confirmed)
        left = json.loads(old.shell(f"{look} --json"))
        self.assertEqual([left[state] for state in ("ready", "leased", "delayed", "dead")], [0] * 4)
        self.assertEqual(new.task_ids("mail"), set(moved.confirmed))
        old.shell("fila enqueue --queue other stays")

    def test_tls_and_tokens_are_turned_on_while_producers_work(self):
        cluster = self.enterContext(Cluster())
        script, pki = TOP / "scripts/make-certificates.sh", f"{cluster.folder}/pki"
        cluster.shell(f"{script} ca pki && for id in 1 2 3; do {script} node pki $id 127.0.0.1; done")
        check, = commands("docs/operate/security.md", "Turn on TLS and tokens in a running cluster")
        (cluster.folder / "token").write_text("key")
        (cluster.folder / "auth.toml").write_text(caller("app", "key", enqueue=["*"], admin=["*"]))
        credentials = "--tls-ca", f"{pki}/ca.pem", "--token-file", f"{cluster.folder}/token"

        def restart(node, *kinds, flags=()):
            cluster.stop(node)
            cluster.flags = ["--peer_tls_ca", f"{pki}/ca.pem", *flags]
            for kind in kinds:
                cluster.flags += [f"--{kind}_cert", f"{pki}/node-{node}.pem", f"--{kind}_key", f"{pki}/node-{node}.key"]
            cluster.start(node)

        with contextlib.ExitStack() as plain_clients:
            plain = plain_clients.enter_context(Producer(client_of(cluster, "--timeout", "1m"), "mail", "plain"))
            for node in cluster.ids:
                restart(node, "peer_tls")
                plain.wait_for_more()
            cluster.wait_ready()
            wait_until("all links are up", lambda: len(re.findall(r"^\d .* yes ", cluster.shell(check), re.M)) == 3)
            restart(1, "peer_tls", "tls")
            with Producer(client_of(cluster, "--timeout", "1m", *credentials), "mail", "tls") as secure:
                secure.wait_for_more()
                plain.wait_for_more()
                plain_clients.close()
                for node in (2, 3):
                    restart(node, "peer_tls", "tls")
                    secure.wait_for_more()
                for node in cluster.ids:
                    restart(node, "peer_tls", "tls", flags=("--auth_file", cluster.folder / "auth.toml"))
                    secure.wait_for_more()
        self.assertIn("UNAUTHENTICATED", cluster.run("--tls-ca", f"{pki}/ca.pem", "task", "list").stderr)
        self.assertEqual(plain.errors + secure.errors, [])
        self.assertEqual(cluster.task_ids("mail", *credentials), set(plain.confirmed + secure.confirmed))


if __name__ == "__main__":
    main(jobs=3)
