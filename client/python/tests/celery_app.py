"""An ordinary Celery application for celery_test.py. Only the import of fila.celery knows about the broker."""

import asyncio
import ctypes
import json
import os
import pathlib
import signal
import sys
import time

import billiard
from celery import Celery, signals
from celery.exceptions import Ignore, Reject
from kombu import Exchange, Queue

import fila.celery  # noqa: F401

FOLDER = pathlib.Path(os.environ["TEST_FOLDER"])
app = Celery("shop")
app.conf.update(json.loads(os.environ["TEST_SETTINGS"]))
app.conf.task_queues = [Queue(app.conf.task_default_queue), Queue("videos", Exchange("media", "topic"), "video.*")]
if app.conf.get("test_spawns"):
    os.environ["FORKED_BY_MULTIPROCESSING"] = "1"
    billiard.set_start_method("spawn", force=True)


def note(key, **facts):
    with (FOLDER / "notes").open("a") as file:
        file.write(json.dumps({"key": key, "pid": os.getpid(), "at": time.time(), **facts}) + "\n")


@signals.task_received.connect
def stop_while_receiving(request, **_):
    if request.id == "sigterm":
        signal.raise_signal(signal.SIGTERM)
        note("uninterrupted")


@app.task(name="record", bind=True)
def record(self, key):
    note(key, redelivered=self.request.delivery_info["redelivered"])
    return key


@app.task(name="record_late", acks_late=True)
def record_late(key):
    note(key)


@app.task(name="append")
def append(text, more):
    note(text + more)
    return text + more


@app.task(name="spawn")
def spawn(key, left):
    note(key)
    if left:
        spawn.delay(key, left - 1)


@app.task(name="flaky", bind=True)
def flaky(self, key):
    note(key, id=self.request.id, retries=self.request.retries)
    if self.request.retries < 2:
        raise self.retry(countdown=0.1)


@app.task(name="requeue", bind=True, acks_late=True)
def requeue(self, key, times):
    note(key, redelivered=self.request.delivery_info["redelivered"])
    if (FOLDER / "notes").read_text().count(f'"{key}"') <= times:
        raise Reject("not yet", requeue=True)


@app.task(name="gated", bind=True, acks_late=True, reject_on_worker_lost=True)
def gated(self, key):
    """Runs until the test lets it end."""
    note(key, redelivered=self.request.delivery_info["redelivered"])
    while not (FOLDER / key).exists():
        time.sleep(0.02)
    note(f"{key} ended")


@app.task(name="gated_early", bind=True)
def gated_early(self, key):
    """As gated, but it is acked as it begins."""
    note(key, redelivered=self.request.delivery_info["redelivered"])
    while not (FOLDER / key).exists():
        time.sleep(0.02)


@app.task(name="retry_later", bind=True)
def retry_later(self, key):
    """Retries tomorrow, once the test lets it end."""
    note(key)
    while not (FOLDER / key).exists():
        time.sleep(0.02)
    raise self.retry(countdown=86400)


@app.task(name="kill_own_process", acks_late=True, reject_on_worker_lost=True)
def kill_own_process(key):
    note(key)
    os.kill(os.getpid(), signal.SIGKILL)


@app.task(name="nap")
def nap(key, seconds):
    note(key)
    time.sleep(seconds)


@app.task(name="end", bind=True)
def end(self, how):
    note(how)
    if how == "retry" and not self.request.retries:
        raise self.retry(countdown=0)
    if how == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    for error in ValueError, Ignore, Reject, SystemExit, KeyboardInterrupt, BaseException:
        if how == error.__name__:
            raise error()


@app.task(name="hold_the_gil", acks_late=True)
def hold_the_gil(key, seconds):
    note(key)
    ctypes.PyDLL(None).sleep(seconds)


class Refusal(Exception):
    """Pickling can't restore it."""

    def __init__(self, status, body):
        super().__init__(f"{status}: {body}")


@app.task(name="fail", bind=True, throws=KeyError, max_retries=1)
def fail(self, key, how="raise"):
    """Until the test lets it end."""
    note(key)
    if (FOLDER / key).exists():
        return key
    if how == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    if how == "retry":
        raise self.retry(countdown=0, exc=TimeoutError("for the last time"))
    if how == "greenlet":
        raise sys.modules["greenlet"].GreenletExit()
    if how == "hang":
        time.sleep(3600)
    if how == "late":
        while not (FOLDER / "stopping").exists():
            time.sleep(0.02)
        how = "raise"
    raise {"raise": ConnectionError("the database is down"), "throws": KeyError(key), "ignore": Ignore(),
           "reject": Reject("no such customer"), "exit": SystemExit(3), "cancel": asyncio.CancelledError(),
           "unpicklable": Refusal(503, "busy")}[how]


@app.task(name="errback")
def errback(request, error, _):
    note(f"errback of {request.args[0]}", error=type(error).__name__)
    time.sleep(1.5 * (request.args[0] == "slow errback"))


@signals.task_postrun.connect
def die_after_the_result(args, **_):
    if args and args[0] == "dies afterwards" and not (FOLDER / "has died").exists():
        (FOLDER / "has died").touch()
        os.kill(os.getpid(), signal.SIGKILL)
