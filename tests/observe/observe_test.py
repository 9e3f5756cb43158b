#!/usr/bin/python3
"""Tests the dashboard and the alert rules: a real Prometheus scrapes a cluster that works.

usage: observe_test.py     needs filad and fila in build/release/bin; skipped without the program `prometheus`
"""

import contextlib
import functools
import json
import re
import shutil
import subprocess
import sys
import urllib.parse

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, free_address, http, need, output_of, run, wait_until
from harness.cluster import Cluster


class Observed(Cluster):
    """Three nodes, and the Prometheus of docker-compose.yml with their addresses."""

    def start_prometheus(self, stack):
        self.prometheus = free_address()
        config = (TOP / "docker/prometheus.yml").read_text().replace("interval: 5s", "interval: 1s")
        config, targets = re.subn(r"node(\d):\d+", lambda node: f"127.0.0.1:{self.http_port(int(node[1]))}", config)
        assert targets == 3, "Prometheus scrapes three nodes"
        (self.folder / "prometheus.yml").write_text(config)
        shutil.copy(TOP / "docker/alerts.yml", self.folder)
        stack.callback(stack.enter_context(subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", f"--web.listen-address={self.prometheus}",
             "--storage.tsdb.path=series"],
            cwd=self.folder, stderr=subprocess.DEVNULL)).kill)
        wait_until("Prometheus answers", self.has_started)
        return self

    def has_started(self):
        with contextlib.suppress(OSError):
            return http(f"http://{self.prometheus}/-/ready")[0] == 200

    def ask(self, path):
        status, text = http(f"http://{self.prometheus}/api/v1/{path}")
        assert status == 200, (path, text)
        return json.loads(text)["data"]

    def query(self, query):
        """The series that match now. A wrong query is an error."""
        return self.ask(f"query?{urllib.parse.urlencode({'query': query})}")["result"]

    def alerts(self):
        return {alert["labels"]["alertname"] for alert in self.ask("alerts")["alerts"]}

    def work(self):
        """Something for each panel: tasks, failures, a dead letter, and a refused call."""
        self.fila("enqueue", "--queue", "mail", text="hello\n" * 200)
        self.fila("queue", "create", "broken", "--max-attempts", "1")
        self.fila("enqueue", "--queue", "broken", "hello")
        self.fila("work", "--queue", "broken", "--exec", "false", check=False)
        self.fila("work", "--queue", "mail", "--count", "100")
        self.fila("queue", "stats", "no-such-queue", check=False)


def every_panel_has_data(cluster):
    board = json.loads((TOP / "docker/grafana/dashboards/fila.json").read_text())
    queries = [target["expr"].replace("$__rate_interval", "20s") for panel in board["panels"] for target in panel["targets"]]
    wait_until("Prometheus reaches all nodes", lambda: cluster.query('sum(up{job="fila"}) == 3'))
    cluster.work()
    for query in queries:
        wait_until(f"there is data for {query}", lambda query=query: cluster.query(query))


def every_alert_rule_can_be_evaluated(cluster):
    rules = wait_until("the rules are evaluated",
                       lambda: [rule for group in cluster.ask("rules")["groups"] for rule in group["rules"] if rule["health"] != "unknown"])
    broken = [(rule["name"], rule["lastError"]) for rule in rules if rule["health"] != "ok"]
    assert not broken, broken


def alerts_tell_a_working_cluster_from_a_broken_one(cluster):
    # There are a dead letter and tasks without a worker; and the disk of the machine may be full or slow.
    expected = {"FilaTasksDie", "FilaQueueHasNoWorker", "FilaDiskLow", "FilaSyncSlow"}
    assert cluster.alerts() <= expected, cluster.alerts()
    cluster.kill(1)
    wait_until("an alert says that a node is down", lambda: "FilaNodeDown" in cluster.alerts())


def an_alert_names_the_queue_without_a_worker(cluster):
    cluster.fila("queue", "create", "paused")
    cluster.fila("queue", "pause", "paused")
    for queue in ("paused", "unattended"):
        cluster.fila("enqueue", "--queue", queue, "hello")
    alerts = 'ALERTS{{alertname="FilaQueueHasNoWorker", queue="{}"}}'
    wait_until("the alert is pending", lambda: cluster.query(alerts.format("unattended")))
    assert not cluster.query(alerts.format("paused"))
    output_of("promtool", "test", "rules", TOP / "tests/observe/no_worker.yml")
    output_of("promtool", "test", "rules", TOP / "tests/observe/disk_low.yml")


def alerts_report_the_lag_of_cluster_time(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/cluster_time.yml")


def alerts_for_work_need_neither_new_nodes_nor_series_of_each_queue(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/work.yml")


def alerts_keep_clusters_apart(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/two_clusters.yml")


def alerts_find_the_pods_of_kubernetes(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/kubernetes.yml")


def alerts_find_an_unfinished_change_of_the_voters(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/members.yml")


def alerts_tell_a_standby_from_a_voter(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/standby.yml")


def alerts_find_a_failed_reload(_):
    output_of("promtool", "test", "rules", TOP / "tests/observe/reloads.yml")


TESTS = (every_panel_has_data, every_alert_rule_can_be_evaluated, an_alert_names_the_queue_without_a_worker,
         alerts_report_the_lag_of_cluster_time, alerts_for_work_need_neither_new_nodes_nor_series_of_each_queue,
         alerts_tell_a_working_cluster_from_a_broken_one, alerts_keep_clusters_apart, alerts_find_the_pods_of_kubernetes,
         alerts_find_an_unfinished_change_of_the_voters, alerts_tell_a_standby_from_a_voter,
         alerts_find_a_failed_reload)

if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        shared = functools.cache(lambda: need("prometheus") and stack.enter_context(Observed()).start_prometheus(stack))
        sys.exit(run({f"Observe.{test.__name__}": lambda test=test: test(shared()) for test in TESTS}))
