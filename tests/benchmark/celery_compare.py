#!/usr/bin/python3
"""Measures Celery on three nodes of Fila beside Celery on a quorum queue of three RabbitMQ nodes with confirm_publish.

Each round publishes tasks one by one with delay(), and then drains them with a prefork worker of two processes and
acks_late. It drains without events, with events (-E) that nobody listens to, and with a monitor that counts them.
The brokers take turns. It prints the median and the range of the rounds.

Needs a build, Celery 5.5 or later, and RabbitMQ: on Debian 13, python3-celery, python3-grpcio and rabbitmq-server. It
starts its own nodes on 127.0.0.1, and deletes their data at the end.
"""

import argparse
import collections
import contextlib
import itertools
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
from workloads.nodes import DefaultCluster

HERE = pathlib.Path(__file__).resolve().parent
RABBITMQ = pathlib.Path("/usr/lib/rabbitmq/bin")
LOG = TOP / "build/celery-compare.log"
NODES = (1, 2, 3)
SECONDS_MAX = 600
LOADS = ((1, 4), (8, 64))  # producers, and the worker's prefetch multiplier; 4 is Celery's default
PRODUCERS_MOST = max(producers for producers, _ in LOADS)
NO_EVENTS, UNHEARD, MONITORED = "no events", "events, no monitor", "events and a monitor"
EVENTS_PER_TASK = 3  # received, started, succeeded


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
        # Celery's queues for remote control and events are of a kind that RabbitMQ 4.3 refuses by default.
        (folder / "rabbitmq.conf").write_text("deprecated_features.permit.transient_nonexcl_queues = true\n" + "".join(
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
        self._control("rabbitmqctl", "await_online_nodes", str(len(NODES)))

    def check_replicas(self, queue: str) -> None:
        """Asks about this queue alone, because a list of all queues fails if any of them does not answer."""
        members = json.loads(self._control("rabbitmq-queues", "--formatter=json", "quorum_status", queue))
        if sum(member["Raft State"] in ("leader", "follower") for member in members) != len(NODES):
            sys.exit(f"celery_compare.py: {queue} is not a quorum queue with {len(NODES)} replicas")

    def _control(self, program: str, *arguments: str) -> bytes:
        command = [str(RABBITMQ / program), "--quiet", "--node=celery1@localhost", *arguments]
        return subprocess.check_output(command, env=self._environment, timeout=SECONDS_MAX)


class Measurement:
    """One backlog in a queue of its own. The programs of celery_tasks.py write their results to files."""

    def __init__(self, url: str, queue: str, folder: pathlib.Path, tasks: int) -> None:
        self._tasks, self._folder = tasks, pathlib.Path(tempfile.mkdtemp(dir=folder))
        self._environment = {**os.environ, "PYTHONPATH": f"{TOP / 'client/python'}:{HERE}", "PYTHONWARNINGS": "ignore",
                             "COMPARE_BROKER": url, "COMPARE_QUEUE": queue, "COMPARE_RESULTS": str(self._folder)}

    def take(self, producers: int, multiplier: int, events: str) -> dict[str, float]:
        """The figures, by their rows in the table."""
        if events != NO_EVENTS:
            producers = PRODUCERS_MOST  # producers send no events, so they only have to fill the queue
        with self._python("celery_tasks", "publish", str(producers), str(self._tasks)) as publisher:
            published = self._result("published", publisher)
        figures = {f"tasks/s published, producers: {producers}": published} if events == NO_EVENTS else {}
        with contextlib.ExitStack() as stack:
            if events == MONITORED:
                monitor = stack.enter_context(self._python("celery_tasks", "monitor"))
                self._result("listening", monitor)
            figures[f"tasks/s drained, prefetch multiplier {multiplier}, {events}"] = self._drain(multiplier, events)
            if events == MONITORED:
                monitor.terminate()
                share = self._result("events", monitor) / (EVENTS_PER_TASK * self._tasks)
                figures[f"events received per 1,000, prefetch multiplier {multiplier}"] = 1000 * share
        return figures

    def _drain(self, multiplier: int, events: str) -> float:
        with self._python("celery", "-A", "celery_tasks", "worker", "--loglevel=ERROR", "--concurrency=2",
                          f"--prefetch-multiplier={multiplier}", "--without-mingle",
                          *([] if events == NO_EVENTS else ["-E"])) as worker:
            rate = self._result("drained", worker)
            worker.terminate()
            worker.wait(SECONDS_MAX)
        return rate

    def _python(self, *arguments: str) -> contextlib.AbstractContextManager[subprocess.Popen]:
        return running([sys.executable, "-m", *arguments], self._environment)

    def _result(self, name: str, process: subprocess.Popen) -> float:
        file = self._folder / name
        wait_on(lambda: file.exists() and file.read_text(), process, f"{file} is written")
        return float(file.read_text())


def print_table(rates: dict[str, dict[str, list[float]]]) -> None:
    def spread(values: list[float], digits: int) -> str:
        return "{:,.{n}f} ({:,.{n}f}-{:,.{n}f})".format(statistics.median(values), min(values), max(values), n=digits)

    print("| | Fila | RabbitMQ | ratio |\n|---|---|---|---|")
    for row, of in sorted(rates.items(), key=lambda item: item[0].partition(",")[0], reverse=True):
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
        cluster = stack.enter_context(DefaultCluster(NODES, folder=folder, ports=ports))
        brokers = [("fila", f"fila://{cluster.servers}"), ("rabbitmq", rabbitmq.url)]
        for number in range(options.rounds):
            for load, events in itertools.product(LOADS, (NO_EVENTS, UNHEARD, MONITORED)):
                queue = f"tasks-{secrets.token_hex(4)}"
                for name, url in brokers[::-1] if number % 2 else brokers:
                    for row, rate in Measurement(url, queue, folder, options.tasks).take(*load, events).items():
                        rates[row][name].append(rate)
                        print(f"round {number + 1}, {name}, {row}: {rate:,.0f}", file=sys.stderr)
        rabbitmq.check_replicas(queue)
    print_table(rates)


if __name__ == "__main__":
    main()
