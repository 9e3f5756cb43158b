#!/usr/bin/python3
"""Runs a seeded mix of rates, pollers, keys and stalls with each client, and checks the starts of its handlers.

A test is named Fairness/CLIENT.KIND.SeedN. A seed repeats the mix, but not the timing. The stories of long_tasks.py
are named Fairness/CLIENT.LongTasks.STORY.
"""

import argparse
import base64
import dataclasses
import functools
import pathlib
import random
import shutil
import sys
import tempfile
import threading
import traceback
from collections.abc import Callable

sys.path += [f"{sys.path[0]}/../..", f"{sys.path[0]}/../../behaviour"]

import clients
import long_tasks
import mix as mixes
from harness import PROGRAMS, Failed, Skipped, run, wait_until
from harness.runner import camel_case
from mix import Mix, Task
from queues import Queue
from stage import Node, Stage
from starts import Starts, check_rate, check_series

# Their prefetch; empty means the default. `fila` stands for the C++ library too.
PREFETCH = {"python": "", "asyncio": 50, "fila": 50, "go": "", "typescript": ""}
PREPARING = {client: threading.Lock() for client in PREFETCH}


class Play:
    """One mix in one queue."""

    def __init__(self, node: Node, name: str, mix: Mix) -> None:
        rates = {"rate": mix.rate, "rate_per_group": mix.rate_per_group}
        self.queue = Queue(node, name, max_attempts=0,
                           **{setting: dataclasses.asdict(rate) for setting, rate in rates.items() if rate})
        for group, rate in mix.group_rates.items():
            node.cluster.call(f"queues/{name}/groups/{group}", {"rate": dataclasses.asdict(rate)}, "PATCH")
        self._mix = mix
        self._starts = Starts()
        self._polling = list(mix.lanes)
        self._added: set[str] = set()
        self._add(mix.first_tasks())

    def watch(self, worker: clients.Worker) -> None:
        """Until every task has started, and none is left that could start again."""
        def is_over() -> bool:
            assert worker.process.running(), "the worker has ended"
            empty = self._added <= self._starts.task_ids and not self._polling and self._is_empty()
            self._starts.look(worker.process.log)
            self._go_on()
            for series in self._mix.series:
                check_series(series, self._starts)
            return empty and not self._missing()

        try:
            wait_until("the queue is empty, and every task has started", is_over)
        except AssertionError as error:
            missing = [self._explain(task) for task in self._missing()[:5]]
            raise AssertionError(f"{error}\n{len(self._missing())} tasks have not started: {missing}") from None
        self._check_rates()

    def _add(self, tasks: list[Task]) -> None:
        self._added.update(task.id for task in tasks)
        self.queue.call("/tasks:batch", {"atomic": True, "tasks": [
            {"task_id": task.id, "group": task.group, "replace_key": task.key,
             "payload": base64.b64encode(task.payload.encode()).decode()} for task in tasks]})

    def _go_on(self) -> None:
        """A key gets its next task once the last one has started. Pollers go on until their lane has had its turn."""
        started = self._starts.task_ids
        for series in self._mix.series:
            for older, newer in zip(series, series[1:]):
                if older.id in started and newer.id not in self._added:
                    self._add([newer])
        for lane in list(self._polling):
            if all(task.id in started for task in lane.pollers + lane.ordinary):
                self.queue.call("/tasks:cancel", {"selection": {"task_ids": [task.id for task in lane.pollers]}})
                self._polling.remove(lane)

    def _missing(self) -> list[Task]:
        """A customer stays here for ten minutes if a worker has wasted its delivery."""
        return [task for task in self._mix.all_tasks() if task.id not in self._starts.task_ids]

    def _is_empty(self) -> bool:
        counts = self.queue.call()
        return not any(int(counts[state]) for state in ("ready", "leased", "delayed"))

    def _explain(self, task: Task) -> str:
        reasons = self.queue.get(task.id)["task"]["waits_for"] if task.id in self._added else []
        return " ".join([task.id, *(f"({reason['text']})" for reason in reasons)])

    def _check_rates(self) -> None:
        if self._mix.rate:
            check_rate("the queue", self._mix.rate, self._starts.all)
        for group, rate in self._mix.group_rates.items():
            if rate.per_second:
                task_ids = {task.id for task in self._mix.all_tasks() if task.group == group}
                check_rate(f"group {group}", rate, self._starts.of(task_ids))


@functools.cache
def prepared(client: str, folder: pathlib.Path) -> functools.partial:
    return clients.ALL[client](PROGRAMS, folder)


def play_mix(client: str, kind: str, seed: int, node: Node, name: str, library: clients.Library) -> None:
    one = Play(node, name, mixes.KINDS[kind](random.Random(f"{seed} {client}")))
    one.watch(library.worker(node.address, name, prefetch=PREFETCH[client]))


def play(client: str, kind: str, seed: int, story: Callable[[Node, str, clients.Library], None], shared: Stage,
         node: Node) -> None:
    stage = Stage(PROGRAMS, shared.folder.parent / f"{client}-{kind.lower()}-{seed}")
    try:
        with PREPARING[client]:
            new_client = prepared(client, shared.folder)
        with stage:
            story(node, stage.queue, new_client(stage))
    except Skipped:
        raise
    except Exception:
        raise Failed(f"{traceback.format_exc(-2)}{stage.last_words(3)}logs are kept in {stage.folder}\n"
                     f"to repeat it: {sys.argv[0]} --seed {seed} {client}.{kind}") from None
    shutil.rmtree(stage.folder)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", help="run only these, such as go or python.OneRate")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default 1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds (default 1)")
    options = parser.parse_args()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="fila-fairness-"))
    with Stage(PROGRAMS, folder / "shared") as shared:
        node = shared.node()
        tests = {f"Fairness/{client}.{kind}.Seed{seed}": functools.partial(
                     play, client, kind, seed, functools.partial(play_mix, client, kind, seed), shared, node)
                 for seed in range(options.seed, options.seed + options.seeds)
                 for client in PREFETCH for kind in mixes.KINDS}
        for story in long_tasks.STORIES:
            kind = f"LongTasks.{camel_case(story.__name__)}"
            for client in PREFETCH:
                test = functools.partial(play, client, kind, options.seed, story, shared, node)
                tests[f"Fairness/{client}.{kind}"] = test
        code = run(tests, jobs=len(PREFETCH) * len(mixes.KINDS), patterns=options.patterns)
    if code == 0:
        shutil.rmtree(folder)
    sys.exit(code)


if __name__ == "__main__":
    main()
