"""Real nodes that live through hours in seconds, and what promtool makes of their metrics.

No sample is invented, repeated or scaled. The nodes' own clocks move in steps, and each step ends with a scrape. So the
limits in the nodes and in the rules are those that users get.
"""

import collections
import ctypes
import json
import mmap
import re
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from harness import PROGRAMS, TOP, http
from harness.cluster import Cluster

RULES = TOP / "docker/alerts.yml"
# Syncs show this machine's load, and one that spans a step seems to take that long.
WATCHED = set(re.findall(r"\bfila_\w+", RULES.read_text())) - {
    "fila_fsync_duration_seconds_bucket", "fila_prepare_duration_seconds_bucket"}
FIRING = 'ALERTS{alertstate="firing"}'
QUEUE = "work"

Lease = dict[str, str]
Alert = tuple[str, str]  # its name, and its queue or ""


class Stage(Cluster):
    """Producers and workers are plain HTTP calls, which the story makes between the steps."""

    def __init__(self, nodes: int, step_seconds: int, flags: tuple[str, ...] = ()) -> None:
        # Several nodes must not take a step for each other's silence.
        super().__init__(tuple(range(1, nodes + 1)), (*flags, *(("--heartbeat_timeout", "1m") if nodes > 1 else ())))
        self.step_seconds = step_seconds
        self.steps = 0
        self.samples: dict[str, dict[int, str]] = collections.defaultdict(dict)
        library, path = PROGRAMS / "libstepped_clock.so", self.folder / "steps"
        assert library.exists(), f"{library} is missing: build the target stepped_clock"
        path.write_bytes(bytes(8))
        with path.open("r+b") as file:
            self._skipped = ctypes.c_int64.from_buffer(mmap.mmap(file.fileno(), 8))
        self.node_environment = {"LD_PRELOAD": str(library), "CLOCK_STEPS_FILE": str(path)}

    def now(self) -> float:
        return time.time() + self._skipped.value

    def play(self, story: Iterator[None], seconds: int) -> None:
        """Runs the story up to its next `yield` in each step. Time goes on after its end."""
        for _ in range(seconds // self.step_seconds):
            began = self.now()
            next(story, None)
            for node in self.ids:
                self._scrape(node)
            self.steps += 1
            self._skipped.value += max(0, round(began + self.step_seconds - self.now()))

    def _scrape(self, node: int) -> None:
        target = f'job="fila",instance="{node}"'
        self.samples[f"up{{{target}}}"][self.steps] = str(int(self.runs(node)))
        if not self.runs(node):
            return
        self.get(node, "/v1/workers")  # counts them afresh: the last count ages by a clock that takes no steps
        status, text = http(f"{self.url(node)}/metrics", token=self.token)
        assert status == 200, text
        for name, labels, value in re.findall(r"(?m)^(\w+)(?:\{(.*)\})? (\S+)$", text):
            if name in WATCHED:
                self.samples[f"{name}{{{target},{labels}}}"][self.steps] = value

    def expect(self, *spans: tuple[int, int, set[Alert]]) -> None:
        """From each span's first second to its last, just its alerts fire. No others ever do."""
        def check(series: str, step: int, alerts: set[Alert]) -> dict[str, Any]:
            labels = [f'{{alertname="{name}"' + (f',queue="{queue}"}}' if queue else "}") for name, queue in alerts]
            return {"expr": f"group by (alertname, queue) ({series})", "eval_time": f"{step * self.step_seconds}s",
                    "exp_samples": [{"labels": one, "value": 1} for one in labels]}

        def values(found: dict[int, str]) -> str:
            return " ".join(found.get(step, "stale" if step - 1 in found else "_") for step in range(self.steps))

        checks = [check(f"max_over_time({FIRING}[1w])", self.steps - 1, {one for *_, some in spans for one in some})]
        for first, last, alerts in spans:
            steps = [step for step in range(self.steps) if first <= step * self.step_seconds <= last]
            assert steps, "the span has no scrape"
            checks += [check(FIRING, step, alerts) for step in steps]
        interval, path = f"{self.step_seconds}s", self.folder / "scraped.json"
        path.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": interval, "tests": [{
            "interval": interval, "promql_expr_test": checks,
            "input_series": [{"series": name, "values": values(found)} for name, found in self.samples.items()]}]}))
        done = subprocess.run(["promtool", "test", "rules", path], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        assert done.returncode == 0, f"{done.stdout[:1000]}\n{done.stdout.count('exp:')} checks failed"

    def create(self, *options: str, queue: str = QUEUE) -> None:
        self.fila("queue", "create", queue, *options)

    def add(self, count: int = 1, queue: str = QUEUE, **fields: Any) -> None:
        results = self.call(f"queues/{queue}/tasks:batch", {"tasks": [fields] * count})["results"]
        assert all("receipt" in result for result in results), results

    def add_in_vain(self, reason: str, token: str | None = None, **fields: Any) -> None:
        status, text = http(f"{self.url(1)}/v1/queues/{QUEUE}/tasks", {"payload_text": "x", **fields}, token=token)
        assert status != 200 and reason in text, text

    def take(self, count: int = 1000, queue: str = QUEUE, seconds: int = 600, worker: str = "worker") -> list[Lease]:
        tasks = self.call(f"queues/{queue}/tasks:dequeue",
                          {"max_tasks": count, "lease_duration": f"{seconds}s", "worker_id": worker})["tasks"]
        return [{"task_id": task["task_id"], "lease_token": task["lease_token"]} for task in tasks]

    def send(self, verb: str, leases: list[Lease], queue: str = QUEUE, **fields: Any) -> None:
        if leases:
            self.call(f"queues/{queue}/tasks:{verb}", {"leases": leases, **fields})

    def work(self, count: int = 1000, queue: str = QUEUE) -> None:
        self.send("ack", self.take(count, queue), queue)

    def fail(self, count: int = 1000, queue: str = QUEUE) -> None:
        self.send("nack", self.take(count, queue), queue, reason="the gateway is down", backoff=True)

    def renew(self, leases: list[Lease], queue: str = QUEUE) -> None:
        self.send("extend", leases, queue, lease_duration="600s", worker_id="worker")
