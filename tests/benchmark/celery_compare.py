#!/usr/bin/python3
"""Measures Celery on three nodes of Fila beside Celery on a quorum queue of three RabbitMQ nodes with confirm_publish.

Each round publishes tasks one by one with delay(), and then drains them with a prefork worker of two processes and
acks_late. The brokers take turns. It prints tasks per second: the median, and the range of the rounds.

Needs a build, Celery 5.5 or later, and RabbitMQ: on Debian 13, python3-celery, python3-grpcio and rabbitmq-server. It
starts its own nodes on 127.0.0.1, and deletes their data at the end.
"""

import argparse
import collections
import contextlib
import json
import os
import pathlib
import secrets
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
from typing import Callable, Iterator

sys.path.append(f"{sys.path[0]}/..")

from harness import FILAD, TOP, wait_until
from harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent
RABBITMQ = pathlib.Path("/usr/lib/rabbitmq/bin")
LOG = TOP / "build/celery-compare.log"
NODES = (1, 2, 3)
SECONDS_MAX = 600
LOADS = ((1, 4), (8, 64))  # producers, and the worker's prefetch multiplier; 4 is Celery's default
PRODUCERS_MOST = max(producers for producers, _ in LOADS)


def wait_on(condition: Callable[[], object], process: subprocess.Popen, what: str) -> None:
    wait_until(what, lambda: condition() or process.poll() is not None, SECONDS_MAX)
    if not condition():
        sys.exit(f"celery_compare.py: waited in vain until {what}; see {LOG}")


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def running(command: list[str], environment: dict[str, str]) -> Iterator[subprocess.Popen]:
    """At the end, kills the process and its children."""
    with open(LOG, "a") as log:
        process = subprocess.Popen(command, env=environment, stdout=log, stderr=log, process_group=0)
    with process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


class Rabbitmq:
    """Uses seven ports: one for Erlang's name server, three for clients, and three between the nodes."""

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, port: int) -> None:
        self.url = f"amqp://127.0.0.1:{port + 1}"
        (folder / "rabbitmq.conf").write_text("".join(
            f"cluster_formation.classic_config.nodes.{node} = celery{node}@localhost\n" for node in NODES))
        cookie = folder / ".erlang.cookie"  # otherwise the nodes race to make it
        cookie.touch(0o600)
        cookie.write_text(secrets.token_hex())
        self._environment = {
            **os.environ, "HOME": str(folder), "LC_ALL": "C.UTF-8", "ERL_EPMD_PORT": str(port),
            "ERL_EPMD_ADDRESS": "127.0.0.1", "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
            "RABBITMQ_CONFIG_FILE": str(folder / "rabbitmq.conf"), "RABBITMQ_CONF_ENV_FILE": str(folder / "none"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "none"), "RABBITMQ_MNESIA_BASE": str(folder),
            "RABBITMQ_LOG_BASE": str(folder)}
        wait_on(lambda: listens(port), stack.enter_context(running(["epmd"], self._environment)), "epmd listens")
        servers = [stack.enter_context(running([str(RABBITMQ / "rabbitmq-server")], {
            **self._environment, "RABBITMQ_NODENAME": f"celery{node}@localhost", "RABBITMQ_NODE_PORT": str(port + node),
            "RABBITMQ_DIST_PORT": str(port + len(NODES) + node)})) for node in NODES]
        for node, server in zip(NODES, servers):
            wait_on(lambda: listens(port + node), server, f"RabbitMQ's node {node} listens")
        self._control("await_online_nodes", str(len(NODES)))

    def check_replicas(self, queue: str) -> None:
        queues = json.loads(self._control("--formatter=json", "list_queues", "name", "type", "online"))
        if (queue, "quorum", len(NODES)) not in [(each["name"], each["type"], len(each["online"])) for each in queues]:
            sys.exit(f"celery_compare.py: {queue} is not a quorum queue with {len(NODES)} replicas")

    def _control(self, *arguments: str) -> bytes:
        command = [str(RABBITMQ / "rabbitmqctl"), "--quiet", "--node=celery1@localhost", *arguments]
        return subprocess.check_output(command, env=self._environment, timeout=SECONDS_MAX)


def measure(url: str, queue: str, folder: pathlib.Path, tasks: int, load: tuple[int, int]) -> dict[str, float]:
    producers, multiplier = load
    rate = folder / "rate"
    rate.write_text("")
    environment = {**os.environ, "PYTHONPATH": f"{TOP / 'client/python'}:{HERE}", "COMPARE_BROKER": url,
                   "COMPARE_QUEUE": queue, "COMPARE_RATE": str(rate), "PYTHONWARNINGS": "ignore"}
    published = subprocess.check_output([sys.executable, str(HERE / "celery_tasks.py"), str(producers), str(tasks)],
                                        env=environment)
    with running([sys.executable, "-m", "celery", "-A", "celery_tasks", "worker", "--loglevel=ERROR", "--concurrency=2",
                  f"--prefetch-multiplier={multiplier}", "--without-gossip", "--without-mingle", "--without-heartbeat"],
                 environment) as worker:
        wait_on(rate.read_text, worker, "the worker has handled all tasks")
        worker.terminate()
        worker.wait(SECONDS_MAX)
    return {f"publish, producers: {producers}": float(published),
            f"drain, prefetch multiplier: {multiplier}": float(rate.read_text())}


def print_table(rates: dict[str, dict[str, list[float]]]) -> None:
    def spread(values: list[float], digits: int) -> str:
        return "{:,.{n}f} ({:,.{n}f}-{:,.{n}f})".format(statistics.median(values), min(values), max(values), n=digits)

    print("| tasks/s | Fila | RabbitMQ | ratio |\n|---|---|---|---|")
    for row, of in sorted(rates.items()):
        ratios = [ours / theirs for ours, theirs in zip(of["fila"], of["rabbitmq"])]
        print(f"| {row} | {spread(of['fila'], 0)} | {spread(of['rabbitmq'], 0)} | {spread(ratios, 2)} |")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tasks", type=int, default=4000, help="per measurement (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    parser.add_argument("--base-port", type=int, default=24100, help="the first of ten (default: %(default)s)")
    options = parser.parse_args()
    if options.rounds < 1 or options.tasks < 2 * PRODUCERS_MOST or options.tasks % PRODUCERS_MOST:
        parser.error(f"give at least one round, and a multiple of {PRODUCERS_MOST} tasks from {2 * PRODUCERS_MOST} on")
    has_celery = subprocess.run([sys.executable, "-c", "import celery, grpc; assert celery.VERSION >= (5, 5)"],
                                stderr=subprocess.DEVNULL).returncode == 0
    if not (has_celery and RABBITMQ.exists() and FILAD.exists()):
        parser.error("this needs a build, grpcio, rabbitmq-server, and Celery 5.5 or later for quorum queues")
    if any(listens(options.base_port + number) for number in range(10)):
        parser.error("one of the ten ports is in use; choose another --base-port")
    return options


def main() -> None:
    options = parse()
    LOG.write_text("")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    rates: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    with contextlib.ExitStack() as stack:
        # Not in /tmp, which can be in memory, where a sync costs nothing.
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="celery-", dir=TOP / "build")))
        rabbitmq = Rabbitmq(stack, folder, options.base_port + len(NODES))
        ports = range(options.base_port, options.base_port + len(NODES))
        cluster = stack.enter_context(Cluster(NODES, folder=folder, ports=ports, handover_seconds=None))
        brokers = [("fila", f"fila://{cluster.servers}"), ("rabbitmq", rabbitmq.url)]
        for number in range(options.rounds):
            for load in LOADS:
                queue = f"tasks-{number}-{load[0]}"
                for name, url in brokers[::-1] if number % 2 else brokers:
                    for row, rate in measure(url, queue, folder, options.tasks, load).items():
                        rates[row][name].append(rate)
                        print(f"round {number + 1}, {name}, {row}: {rate:,.0f}", file=sys.stderr)
        rabbitmq.check_replicas(queue)
    print_table(rates)


if __name__ == "__main__":
    main()
