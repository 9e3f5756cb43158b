"""Rows that run `fila`, or start another program."""

import concurrent.futures
import sys
import time

from harness import free_address, need

from ..job import PAYLOAD_BYTES, Job, Task, Verdict, letters
from ..trial import Trial
from . import Row
from .calls import open_set

EXPORT = ("task", "list", "--limit", "0", "--json", "--payload")
TICKS_SECONDS = 2


def _filled_in(trial: Trial, words: tuple[str, ...]) -> list[str]:
    """Replaces QUEUE by the trial's queue, and the word URL by that of a new endpoint."""
    def endpoint() -> str:
        address = free_address()
        trial.connect(Job("http", "serve", 0, address=address))
        return f"http://{address}/"

    return [endpoint() if word == "URL" else word.replace("QUEUE", trial.queue) for word in words]


def start(name: str, n: int, program: str, *arguments: str) -> Row:
    """Runs fila, python or node n times, after one run that fills the caches."""
    def measure(trial: Trial) -> None:
        path = {"fila": trial.nodes.programs / "fila", "python": sys.executable}.get(program) or need(program)
        command, count = [path, *_filled_in(trial, arguments)], trial.scaled(n)
        trial.run(*command)
        with trial.timed(count):
            for _ in range(count):
                trial.run(*command)

    return Row(name, None, measure)


def work(name: str, n: int, *options: str, size: int = PAYLOAD_BYTES) -> Row:
    def measure(trial: Trial) -> None:
        count, words = trial.scaled(n), _filled_in(trial, options)
        trial.prepare("add", count, size)
        with trial.timed(count):
            trial.fila("work", "--queue", trial.queue, "--count", count, *words)

    return Row(name, "work", measure)


def add_lines(name: str, n: int) -> Row:
    def measure(trial: Trial) -> None:
        count, path = trial.scaled(n), trial.nodes.folder / "lines"
        path.write_text(f"{letters(trial.sized(PAYLOAD_BYTES))}\n" * count)
        with path.open() as lines, trial.timed(count):
            trial.fila("enqueue", "--queue", trial.queue, stdin=lines)

    return Row(name, "add", measure)


def administer(name: str, n: int, *arguments: str, size: int = PAYLOAD_BYTES, task: Task = "plain",
               after: Verdict | None = None) -> Row:
    """One command on n tasks, which wait or have had the verdict `after`. A command for no set gets --queue."""
    def measure(trial: Trial) -> None:
        count = trial.scaled(n)
        if task == "set":
            open_set(trial)
        trial.prepare("add", count, size, task=task)
        if after:
            trial.prepare("work", count, verdict=after, result=100 if after == "done" else 0)
        with trial.timed(count):
            trial.fila(*arguments, *(() if task == "set" else ("--queue",)), trial.queue)

    return Row(name, "work", measure)


def import_tasks(name: str, n: int, size: int = PAYLOAD_BYTES) -> Row:
    def measure(trial: Trial) -> None:
        count, path = trial.scaled(n), trial.nodes.folder / "saved"
        trial.prepare("add", count, size)
        with path.open("w") as saved:
            trial.fila(*EXPORT, "--queue", trial.queue, stdout=saved)
        with trial.timed(count):
            trial.fila("task", "import", path, "--queue", trial.next_queue)

    return Row(name, "add", measure)


def schedule_ticks(name: str, n: int) -> Row:
    """n schedules add a task every second."""
    def measure(trial: Trial) -> None:
        client, names = trial.nodes.client, [f"{trial.queue}-{number}" for number in range(trial.scaled(n))]
        client.configure_queue(trial.queue, max_attempts=20)  # so that it exists before the first tick
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda each: client.set_schedule(each, trial.queue, "tick", every=1), names))
            with trial.timed(0, gets_quiet=False):
                before = trial.unfinished(trial.queue)
                time.sleep(TICKS_SECONDS)
                trial.count = trial.unfinished(trial.queue) - before
            list(pool.map(client.delete_schedule, names))

    return Row(name, "add", measure)
