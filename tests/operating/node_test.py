#!/usr/bin/python3
"""What a real node tells its operator in the log and the metrics, and how it copes with files that come and go."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, free_ports, http, main, wait_until
from harness.cluster import Cluster, Refused, caller
from harness.tls import TlsNode

ZONES = pathlib.Path("/usr/share/zoneinfo")


class WithFolder(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))


class Log(WithFolder):
    def guarded_node(self):
        self.json_port = free_ports(1)
        cluster = Cluster((1,), ("--json_port", self.json_port))
        return self.enterContext(cluster.guard("of-erin", caller("erin", "of-erin", admin=["*"])))

    def over_http(self, cluster, source, token, path, body=None):
        return http(cluster.url(1) + path, body, token=token, headers={"X-Forwarded-For": "192.0.2.1"},
                    source_address=(source, 0))[0]

    def over_json(self, source, token):
        with socket.create_connection(("127.0.0.1", self.json_port), PATIENCE_SECONDS, (source, 0)) as connection:
            request = {"type": "enqueue", "source": 7, "target": None, "lamport_ts": 1, "payload": {"token": token}}
            connection.sendall(json.dumps(request).encode() + b"\n")
            return connection.makefile().readline()

    def test_a_change_is_logged_with_its_details_but_no_data(self):
        cluster = self.guarded_node()
        cluster.shell("fila queue create mail --max-attempts 4 --lease 90s && "
                      "fila schedule create digest --queue mail --every 1h --header key=private private && "
                      "fila schedule pause digest && ! fila task cancel --queue mail --header key=private")
        ids = ["one\naudit forged"] + [f"id-{number}" for number in range(49)]
        for chosen in ({"task_ids": ids[1:]}, {"task_ids": ids[:1]}):
            self.over_http(cluster, "127.0.0.5", "of-erin", "/v1/queues/mail/tasks:run", {"selection": chosen})
        self.over_http(cluster, "127.0.0.6", "of-erin", "/v1/cluster:replace", {"node_id": 4})
        log = cluster.log(1)
        for line in (r'CreateQueue .* queue="mail" settings.lease_duration=1m30s settings.max_attempts=4',
                     r'CreateSchedule .* queue="mail" schedule.name="digest" schedule.every=1h.*',
                     r'PauseSchedule .* queue="mail" name="digest"',
                     r'CancelTasks .* queue="mail" .*selection.filter.headers="\(1 in all\)"',
                     r'RunTasks caller="erin" address="127.0.0.5" queue="mail" '
                     r'selection.task_ids="id-0,.*,id-19,\(49 in all\)"',
                     r'ReplaceMember caller="erin" address="127.0.0.6" queue="\*" node_id=4'):
            self.assertRegex(log, f" audit method={line}\n")
        self.assertNotRegex(log, "private|of-erin|\naudit")

    def test_refusals_on_each_port_are_logged_and_a_flood_hides_nobody(self):
        cluster = self.guarded_node()
        for guess in range(100):
            self.assertEqual(self.over_http(cluster, "127.0.0.2", f"guess-{guess}", "/v1/queues"), 401)
        self.assertEqual(self.over_http(cluster, "127.0.0.3", "guess", "/metrics"), 401)
        self.assertIn("UNAUTHENTICATED", self.over_json("127.0.0.4", "guess"))
        self.assertIn("PERMISSION_DENIED", self.over_json("127.0.0.4", "of-erin"))
        self.assertEqual(self.over_http(cluster, "127.0.0.5", "of-erin", "/v1/queues/mail/tasks", {"payload": ""}), 403)
        cluster.shell("echo guess >wrong && ! fila --token-file wrong queue list")
        wait_until("the last refusal is logged", lambda: "port=grpc" in cluster.log(1))
        log = cluster.log(1)
        for number, port in ((1, "grpc"), (2, "http"), (3, "http"), (4, "json")):
            self.assertIn(f'login_refused address="127.0.0.{number}" port={port} reason="the token is unknown', log)
        self.assertIn('call_denied address="127.0.0.4" caller="erin" method=Enqueue queue="default"', log)
        self.assertIn('call_denied address="127.0.0.5" caller="erin" method=Enqueue queue="mail"', log)
        flood = log.count('address="127.0.0.2"')
        self.assertLess(flood, 10)
        self.assertGreaterEqual(flood + sum(map(int, re.findall(r"left_out=(\d+)", log))), 100)
        self.assertNotIn("guess", log)

    def test_a_refusal_holds_up_nobody_while_the_log_is_stalled(self):
        class Piped(Cluster):
            def _start(self, node, command, environment):
                self._processes[node] = subprocess.Popen(command, stderr=subprocess.PIPE, env=environment)
                return self._processes[node]

        cluster = self.enterContext(Piped((1,)).guard("of-dana", caller("dana", "of-dana", enqueue=["mail"])))
        log = cluster._processes[1].stderr
        self.addCleanup(log.close)  # or the node would wait for it when it stops
        filler = os.open(f"/proc/self/fd/{log.fileno()}", os.O_WRONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, filler)
        cluster.call("queues/mail/tasks", {})
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(filler, b"x")
        for token, queue, status in (("old", "mail", 401), ("of-dana", "other", 403), ("of-dana", "mail", 200)):
            self.assertEqual(self.over_http(cluster, "127.0.0.2", token, f"/v1/queues/{queue}/tasks", {}), status)

    def test_without_an_auth_file_a_certificate_names_the_caller(self):
        script, pki, other = TOP / "scripts/make-certificates.sh", self.folder / "pki", self.folder / "other"
        cluster = Cluster((1,), ("--tls_cert", pki / "node-1.pem", "--tls_key", pki / "node-1.key",
                                 "--tls_ca", pki / "ca.pem", "--tls_client_auth", "require"),
                          {"FILA_CLIENT_TLS_CA": f"{pki}/ca.pem", "FILA_CLIENT_TLS_CERT": f"{pki}/client-ops.pem",
                           "FILA_CLIENT_TLS_KEY": f"{pki}/client-ops.key"})
        cluster.shell(f"{script} ca {pki} && {script} node {pki} 1 127.0.0.1 && {script} client {pki} ops && "
                      f"{script} ca {other} && {script} client {other} ops")
        self.enterContext(cluster).fila("queue", "create", "mail")
        self.assertIn('audit method=CreateQueue caller="spiffe://fila/client/ops"', cluster.log(1))
        context = ssl.create_default_context(cafile=pki / "ca.pem")
        context.load_cert_chain(other / "client-ops.pem", other / "client-ops.key")
        with self.assertRaises(OSError):
            http(f"https://127.0.0.1:{cluster.http_port(1)}/v1/queues", context=context)
        wait_until("the stranger is logged", lambda: 'login_refused address="127.0.0.1" port=http' in cluster.log(1))

    def test_readings_of_the_clock_are_logged_only_on_request(self):
        cluster = Cluster(flags=("--time_sync_interval", "50ms"))
        self.enterContext(cluster).wait_ready()
        wait_until("many readings", lambda: cluster.fila("cluster", "events").count("time_sync") > 40)
        self.assertIn(cluster.log(1).count(" time_sync "), range(1, 6))
        cluster.stop(1)
        cluster.node_environment["GLOG_v"] = "1"
        cluster.start(1)
        wait_until("many readings in the log", lambda: cluster.log(1).count(" time_sync ") > 15)


class HalfClosedHttps(unittest.TestCase):
    def test_a_whole_request_is_answered_and_a_cut_one_adds_nothing(self):
        node = self.enterContext(TlsNode())
        context = ssl.create_default_context(cadata=node.authority.pem())
        context.load_cert_chain(*node.authority.issue())

        def answer_to(rest):
            with context.wrap_socket(socket.socket(), server_hostname="127.0.0.1") as link:
                link.settimeout(PATIENCE_SECONDS)
                link.connect(("127.0.0.1", node.http_port(1)))
                link.sendall(b"POST /v1/queues/mail/tasks HTTP/1.1\r\nHost: localhost\r\n" + rest)
                socket.socket.shutdown(link, socket.SHUT_WR)  # without close_notify
                return link.makefile("rb").read()

        for whole in b"Content-Length: 3\r\n\r\n{} ", b"Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n":
            self.assertIn(b"receipt", answer_to(whole))
            self.assertNotIn(b"receipt", answer_to(whole[:-1]))
        self.assertEqual(node.call("queues/mail")["ready"], "2")


class Metrics(unittest.TestCase):
    def test_the_errors_that_alerts_watch_start_at_zero(self):
        cluster = self.enterContext(contextlib.closing(Cluster((1,))))
        cluster.start(1)  # start_all makes calls, and one before the election would rightly be counted
        cluster.wait_ready()
        watched = re.search(r'reason=~"([^"]+)"', (TOP / "docker/alerts.yml").read_text())[1].split("|")
        for reason in watched + ["UNAUTHENTICATED", "QUEUE_FULL"]:
            self.assertEqual(cluster.metric(1, f'fila_rejections_total{{reason="{reason}"}}'), 0, reason)

    def test_a_crash_counts_nothing_twice(self):
        cluster = self.enterContext(Cluster())
        cluster.fila("enqueue", "--count", "30", "x")
        for node in cluster.ids:
            wait_until("it is counted", lambda node=node: cluster.metric(node, "fila_tasks_enqueued_total") == 30)
        for step in (cluster.kill, cluster.start):
            for node in cluster.ids:
                step(node)
        for node in cluster.ids:
            wait_until("the log is replayed", lambda node=node: cluster.metric(node, "fila_tasks") == 30)
        cluster.fila("enqueue", "x")
        for node in cluster.ids:
            wait_until("it is counted", lambda node=node: cluster.metric(node, "fila_tasks_enqueued_total"))
            self.assertEqual(cluster.metric(node, "fila_tasks_enqueued_total"), 1)


class Files(WithFolder):
    def install(self, zone):
        (self.folder / zone).parent.mkdir(exist_ok=True)
        shutil.copy(ZONES / "Asia/Kolkata", self.folder / zone)

    def paused_schedule_after_its_zone_is_removed(self, zone):
        self.install(zone)
        cluster = Cluster((1,), environment={"TZDIR": str(self.folder)})
        cluster.node_environment["TZDIR"] = str(self.folder)
        self.enterContext(cluster)
        cluster.shell(f"fila schedule create noon --cron '0 12 * * *' --time-zone {zone} x && fila schedule pause noon")
        cluster.stop(1)
        (self.folder / zone).unlink()
        cluster.start(1)
        cluster.wait_ready()
        self.assertIn("install tzdata", cluster.shell("! fila schedule resume noon 2>&1"))
        return cluster

    def test_a_time_zone_that_is_installed_later_is_found(self):
        cluster = self.paused_schedule_after_its_zone_is_removed("Asia/Kolkata")
        self.install("Asia/Kolkata")
        cluster.fila("schedule", "resume", "noon")
        self.assertIn("T06:30:00", cluster.fila("schedule", "list", "--json"))

    def test_a_former_name_of_a_time_zone_needs_no_file(self):
        cluster = self.paused_schedule_after_its_zone_is_removed("Asia/Calcutta")
        self.install("Asia/Kolkata")
        shutil.copy(ZONES / "tzdata.zi", self.folder)
        cluster.fila("schedule", "resume", "noon")
        self.assertIn("T06:30:00", cluster.fila("schedule", "list", "--json"))

    def test_a_backup_is_needed_for_the_restore_only(self):
        backup = self.folder / "backup"
        with Cluster((1,)) as source:
            source.shell(f"fila enqueue --task-id kept x && fila cluster snapshot {backup}.away")
        cluster = self.enterContext(Cluster(flags=("--restore", backup)))
        cluster.shell("! fila --timeout 1s enqueue early")
        wait_until("a node leads", lambda: cluster.view(1).get("leader_id"))
        for path in "queues", "queues/default/tasks/kept":
            with self.assertRaisesRegex(Refused, "RESTORING"):
                cluster.call(path, node=1, repeat=())
        wait_until("readiness says why", lambda: "--restore is missing" in cluster.get(1, "/readyz"))
        wait_until("so does the log", lambda: f'restore_file_missing file="{backup}"' in cluster.log(1))
        shutil.copy(f"{backup}.away", backup)
        cluster.stop(1)
        cluster.start(1)
        cluster.wait_ready()
        backup.unlink()
        cluster.stop(2)
        shutil.rmtree(f"{cluster.folder}/2")
        cluster.start(2)
        # Until the leader has met the new disk, it answers that node 2 is a member already.
        wait_until("node 2 only lacks its vote", lambda: "can't vote" in cluster.get(2, "/readyz"))
        wait_until("node 2 is admitted", lambda: cluster.fila("cluster", "replace-member", "--node", "2", check=False))
        cluster.wait_ready()
        self.assertEqual(cluster.task_ids("default", "--direct", "--server", cluster.address(2)), {"kept"})


if __name__ == "__main__":
    main(jobs=3)
