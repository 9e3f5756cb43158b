"""Rows for the outbox. The client's time includes the relay and PostgreSQL."""

import time

from harness.postgres import Postgres

from ..job import PAYLOAD_BYTES, Job, letters
from ..trial import Trial
from . import Row, need_module

RELAY_START_SECONDS = 0.3


def _database(trial: Trial) -> Postgres:
    """A PostgreSQL with its default settings, and a new table."""
    nodes = trial.nodes
    if "postgres" not in nodes.shared:
        nodes.shared["postgres"] = nodes.cleanup.enter_context(Postgres(fsync="on", shared_buffers="128MB"))
    postgres: Postgres = nodes.shared["postgres"]
    postgres.psql(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public; {nodes.fila('outbox', 'schema')}")
    trial.clients.append(int((postgres.folder / "data/postmaster.pid").read_text().split()[0]))
    return postgres


def _start_relay(trial: Trial, postgres: Postgres) -> None:
    trial.clients.append(trial.spawn(trial.nodes.programs / "fila", "outbox", "run", "--database", postgres.url).pid)


def light(name: str, n: int) -> Row:
    def measure(trial: Trial) -> None:
        need_module("psycopg2", "python3-psycopg2")
        postgres = _database(trial)
        _start_relay(trial, postgres)
        trial.drive(Job("py", "light", trial.scaled(n), style="outbox", database=postgres.url))

    return Row(name, "cycle", measure)


def idle(name: str) -> Row:
    """One second of a relay that has never had a row."""
    def measure(trial: Trial) -> None:
        _start_relay(trial, _database(trial))
        time.sleep(RELAY_START_SECONDS)
        with trial.timed(1):
            time.sleep(1)

    return Row(name, None, measure)


def backlog(name: str, n: int, size: int = PAYLOAD_BYTES) -> Row:
    def measure(trial: Trial) -> None:
        postgres, count = _database(trial), trial.scaled(n)
        postgres.psql(f"INSERT INTO fila_outbox (queue, payload) SELECT '{trial.queue}', "
                      f"'{letters(trial.sized(size))}' FROM generate_series(1, {count}); CHECKPOINT")
        trial.nodes.client.configure_queue(trial.queue, max_attempts=20)  # so that it exists
        with trial.timed(count):
            _start_relay(trial, postgres)
            trial.watch(lambda: trial.unfinished(trial.queue) == count)

    return Row(name, "add", measure)
