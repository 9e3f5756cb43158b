#!/usr/bin/env python3
"""Tests the dashboard and the alert rules: a real Prometheus scrapes a cluster that works. Prints gtest's words.

usage: observe_test.py     needs filad and fila in build/release/bin; skipped without the program `prometheus`
"""

import json
import pathlib
import random
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
FILAD, FILA = TOP / "build/release/bin/filad", TOP / "build/release/bin/fila"
PATIENCE_SECONDS = 60


def free_ports(count):
    """Ports at which nobody listens."""
    while True:
        first = random.randrange(20000, 30000)
        try:
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            return list(range(first, first + count))
        except OSError:
            continue


def wait_until(what, condition):
    """Returns the first true result."""
    until = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < until:
        if result := condition():
            return result
        time.sleep(0.2)
    raise AssertionError(f"after {PATIENCE_SECONDS} s still not: {what}")


class Cluster:
    """Three nodes, and the Prometheus of docker-compose.yml with their addresses."""

    def __init__(self, work):
        grpc, http, self.prometheus = (ports := free_ports(7))[:3], ports[3:6], ports[6]
        peers = ",".join(f"127.0.0.1:{port}:{node}" for node, port in enumerate(grpc, 1))
        self.servers = ",".join(f"127.0.0.1:{port}" for port in grpc)
        self.processes = [
            subprocess.Popen([FILAD, "--id", str(node), "--peers", peers, "--http_port", str(port), "--json_port", "0",
                              "--data_dir", f"{work}/{node}"], stderr=subprocess.DEVNULL)
            for node, port in enumerate(http, 1)]
        config = (TOP / "docker/prometheus.yml").read_text().replace("interval: 5s", "interval: 1s")
        config, targets = re.subn(r"node(\d):\d+", lambda node: f"127.0.0.1:{http[int(node[1]) - 1]}", config)
        assert targets == 3, "Prometheus scrapes three nodes"
        pathlib.Path(f"{work}/prometheus.yml").write_text(config)
        shutil.copy(TOP / "docker/alerts.yml", work)
        self.processes.append(subprocess.Popen(
            ["prometheus", f"--config.file={work}/prometheus.yml", f"--storage.tsdb.path={work}/metrics",
             f"--web.listen-address=127.0.0.1:{self.prometheus}"], stderr=subprocess.DEVNULL))

    def fila(self, *arguments, **more):
        return subprocess.run([FILA, "--server", self.servers, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              timeout=PATIENCE_SECONDS, check=False, **more)

    def get(self, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.prometheus}{path}", timeout=PATIENCE_SECONDS) as answer:
            return answer.read()

    def has_started(self):
        """Whether Prometheus answers."""
        try:
            return self.get("/-/ready")
        except OSError:
            return False

    def ask(self, path):
        return json.loads(self.get(f"/api/v1/{path}"))["data"]

    def query(self, query):
        """The series that match now. A wrong query is an error."""
        try:
            return self.ask(f"query?{urllib.parse.urlencode({'query': query})}")["result"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{query}: {error.read().decode()}") from error

    def alerts(self):
        return {alert["labels"]["alertname"] for alert in self.ask("alerts")["alerts"]}

    def work(self):
        """Something for each panel: tasks, failures, a dead letter, and a refused call."""
        self.fila("enqueue", "--queue", "mail", input=b"hello\n" * 200)
        self.fila("queue", "create", "broken", "--max-attempts", "1")
        self.fila("enqueue", "--queue", "broken", "hello")
        self.fila("work", "--queue", "broken", "--exec", "false")
        self.fila("work", "--queue", "mail", "--count", "100")
        self.fila("queue", "stats", "no-such-queue")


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
    expected = {"FilaTasksDie", "FilaDiskLow"}  # there is a dead letter; and the disk of the machine may be full
    assert cluster.alerts() <= expected, cluster.alerts()
    cluster.processes[0].kill()
    wait_until("an alert says that a node is down", lambda: "FilaNodeDown" in cluster.alerts())


def alerts_keep_clusters_apart(_):
    done = subprocess.run(["promtool", "test", "rules", TOP / "tests/observe/two_clusters.yml"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def alerts_find_the_pods_of_kubernetes(_):
    done = subprocess.run(["promtool", "test", "rules", TOP / "tests/observe/kubernetes.yml"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def run(name, test, cluster):
    """Runs one test. Returns True if it passed."""
    print(f"[ RUN      ] Observe.{name}", flush=True)
    start, word = time.monotonic(), "       OK "
    try:
        test(cluster)
    except (AssertionError, OSError, subprocess.SubprocessError) as error:
        print(error)
        word = "  FAILED  "
    print(f"[{word}] Observe.{name} ({int((time.monotonic() - start) * 1000)} ms)", flush=True)
    return word != "  FAILED  "


def main():
    if not shutil.which("prometheus"):
        print("prometheus is not installed\n[  SKIPPED ] Observe (0 ms)")
        return
    with tempfile.TemporaryDirectory(prefix="fila-observe-") as work:
        cluster = Cluster(work)
        try:
            wait_until("Prometheus answers", cluster.has_started)
            tests = (every_panel_has_data, every_alert_rule_can_be_evaluated, alerts_tell_a_working_cluster_from_a_broken_one,
                     alerts_keep_clusters_apart, alerts_find_the_pods_of_kubernetes)
            results = [run(test.__name__, test, cluster) for test in tests]
        finally:
            for process in cluster.processes:
                process.kill()
                process.wait()
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
