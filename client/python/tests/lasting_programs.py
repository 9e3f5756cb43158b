"""usage: lasting_programs.py FUNCTION [KIND]    runs one of the workers that lasting_test.py tests.

They shorten the package's own waits, and leave only a few handlers behind.
"""

import asyncio
import concurrent.futures
import contextlib
import ctypes
import gc
import os
import signal
import sys
import threading
import time
import unittest.mock
import weakref

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, wait_until

import fila
import fila.aio
from fila.v1 import admin_pb2, queue_pb2

QUEUE = "-".join(sys.argv[1:])
IN_A_ROW = 20
SHARED_ERROR = RuntimeError("the same again")
client = fila.Client(timeout=PATIENCE_SECONDS)
client.call(admin_pb2.CreateQueueRequest(queue=QUEUE, settings={"max_attempts": 1}))
fila._work._handlers.END_SECONDS = fila._work._handlers.CLEAN_UP_SECONDS = 0.1


def stats():
    return client.call(admin_pb2.GetQueueStatsRequest(queue=QUEUE))


def add(count, payload="", time_limit=1):
    return client.enqueue_many(QUEUE, [fila.NewTask(payload, time_limit=time_limit)] * count)


@contextlib.contextmanager
def running(worker):
    thread = threading.Thread(target=client.run, args=[worker], daemon=True)
    thread.start()
    yield
    client.stop()
    thread.join()


async def ignore_everything(_):
    while True:
        with contextlib.suppress(BaseException):
            await asyncio.sleep(3600)


def hang(_):
    threading.Event().wait()


def raise_(error):
    raise error


def raise_another():
    try:
        {}["key"]
    except KeyError as error:
        raise ValueError("caused") from error


class OddRetry(fila.Retry):
    def __init__(self):
        self.delay = "soon"


class Ballast(dict):
    __hash__ = object.__hash__


ENDS = {  # what the handler does, and a part of the reason
    "done": (Ballast, None), "unencodable": (object, None), "chained": (raise_another, "caused"),
    "shared": (lambda: raise_(SHARED_ERROR), "the same again"), "exit": (sys.exit, "SystemExit; at"),
    "retry": (lambda: raise_(fila.Retry()), "Retry; at"), "reject": (lambda: raise_(fila.Reject(" ")), "Reject; at"),
    "odd": (lambda: raise_(OddRetry()), "OddRetry"), "closed": (lambda: raise_(GeneratorExit()), "GeneratorExit"),
    "aborted": (lambda: raise_(asyncio.CancelledError()), "the handler was cancelled"),
    "wrong": (lambda: fila.Done(then=[Ballast()]), "follow-up tasks can't be added"),
    "refused": (lambda: fila.Done(then=[(QUEUE, fila.NewTask("", set="none"))]), "follow-up tasks can't be added"),
}


def ends(kind):
    """Without the garbage collector, which in a large process can take hours to look at old objects."""
    alive, waiting, over = weakref.WeakSet(), weakref.WeakSet(), threading.Event()

    def begin(task):
        task.progress(3, 10, "last words")
        alive.add(task)
        if task.text not in ENDS:
            waiting.add(task)

    def goes_on(task):
        return task.text not in ENDS and not (over.is_set() if task.text == "outlasts" else task.lease_lost)

    def end(task):
        ballast = Ballast()
        alive.add(ballast)
        if task.text in ENDS:
            return ENDS[task.text][0]()
        task.progress(4, 10, "too late")
        raise SHARED_ERROR

    def thread(task):
        begin(task)
        while goes_on(task):
            time.sleep(0.1)
        return end(task)

    async def coroutine(task):
        begin(task)
        while goes_on(task):
            with contextlib.suppress(*[asyncio.CancelledError] * (task.text == "outlasts")):
                await asyncio.sleep(0.1)
        return end(task)

    def check(receipts, reason):
        for receipt in receipts:
            try:
                assert client.wait(receipt, PATIENCE_SECONDS) and reason is None, reason
            except fila.TaskFailed as error:
                assert reason in str(error), error
        if reason and reason != "was cancelled":
            attempt, = client.call(admin_pb2.GetTaskRequest(queue=QUEUE, task_id=receipts[-1].task_id)).attempts
            assert reason in attempt.reason and attempt.progress.note == "last words", attempt

    def handler_threads():
        return sum(each.name.startswith(f"fila-{QUEUE}") for each in threading.enumerate())

    gc.disable()
    handler = {"thread": thread, "coroutine": coroutine, "wrapped": lambda task: coroutine(task)}[kind]
    with running(fila.worker(QUEUE, concurrency=2 * IN_A_ROW, lease=6)(handler)):
        for name, (_, reason) in ENDS.items():
            check(add(IN_A_ROW, name, time_limit=3600), reason)
            wait_until(f"nothing is left of the tasks {name}", lambda: not alive)
        timed_out = add(IN_A_ROW, "outlasts", time_limit=2) + add(IN_A_ROW, "obeys", time_limit=2)
        wait_until("all have begun", lambda: stats().ready == 0)
        check(timed_out, "timed out")
        cancelled = add(2 * IN_A_ROW, "cancelled", time_limit=3600)
        wait_until("they have every place", lambda: sum(task.text == "cancelled" for task in list(waiting)) == 40)
        client.call(admin_pb2.CancelTasksRequest(queue=QUEUE, selection={"task_ids": [r.task_id for r in cancelled]}))
        check(cancelled, "was cancelled")
        over.set()
        wait_until("nothing is left of the interrupted tasks", lambda: not alive)
        wait_until("the extra threads have ended", lambda: handler_threads() <= 2 * IN_A_ROW)


def late_progress():
    """The first report begins a pause between reports, which would last beyond the time limit."""
    @fila.worker(QUEUE)
    def handle(task):
        task.progress(1)
        wait_until("the first report is sent", lambda: task._progress_sent)
        task.progress(2)
        hang(task)

    fila._work._progress.SEND_SECONDS, fila._work._progress.URGENT_SECONDS = 3600, 2
    receipt, = add(1, time_limit=4)
    with running(handle):
        wait_until("it has timed out", lambda: stats().dead)
    assert client.call(admin_pb2.GetTaskRequest(queue=QUEUE, task_id=receipt.task_id)).attempts[0].progress.done == 2


def no_place(kind):
    """Two handlers are left behind, and the third keeps the only place."""
    fila._work._handlers.LEFT_BEHIND_MOST = 1
    add(PATIENCE_SECONDS)
    if kind == "coroutine":
        asyncio.run(fila.aio.Client().run(fila.worker(QUEUE)(ignore_everything)))
    else:
        fila._work._watchdog.EXIT_SECONDS = 1
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            client.run(fila.worker(QUEUE)(lambda task: pool.submit(hang, task).result()))


def place_returns():
    def handle(task):
        begun.append(threading.Event())
        return task.text or begun[-1].wait()

    begun, fila._work._handlers.LEFT_BEHIND_MOST = [], 0
    add(PATIENCE_SECONDS)
    thread = threading.Thread(target=client.run, args=[fila.worker(QUEUE)(handle)], kwargs={"stuck": None})
    with unittest.mock.patch.object(fila._work._handlers.log, "error") as logged:
        thread.start()
        wait_until("a handler keeps its place", lambda: logged.called)
    client.call(admin_pb2.PurgeQueueRequest(queue=QUEUE))
    healthy, = add(1, "healthy", time_limit=None)
    begun[0].set()
    assert client.wait(healthy, PATIENCE_SECONDS).text == "healthy"
    client.stop()
    thread.join()


def blocks(kind):
    async def loop(task):
        hang(task)

    async def executor(task):
        await asyncio.to_thread(hang, task)

    async def main():
        asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(1))
        await fila.aio.Client().run(fila.worker(QUEUE, lease=2 if kind == "gil" else 3600)(handlers[kind]), stuck=0.5)

    handlers = {"loop": loop, "executor": executor, "gil": lambda _: ctypes.PyDLL(None).sleep(3600)}
    fila._work._watchdog.EXIT_SECONDS = 1
    add(PATIENCE_SECONDS)
    asyncio.run(main())


def blocks_within_its_lease():
    @fila.worker(QUEUE, lease=3600)
    async def handle(_):
        time.sleep(1)
        ctypes.PyDLL(None).sleep(1)
        if not os.fork():
            ctypes.pythonapi.Py_Exit(0)  # this would wait for faulthandler's thread
        assert os.wait()[1] == 0
        client.stop()

    receipt, = add(1, time_limit=None)
    client.run(handle, stuck=0.1)
    client.wait(receipt, 0)


def breaks(kind):
    def broken(*_):
        raise RuntimeError("broken on purpose")

    def start(thread, start=threading.Thread.start):
        return broken() if thread.name.startswith(f"fila-{QUEUE}") else start(thread)

    def repeat(calls, request, *arguments, repeat=fila._calls._calls.Calls._repeat, **options):
        return broken() if isinstance(request, failing) else repeat(calls, request, *arguments, **options)

    failing = {"ack": queue_pb2.AckRequest, "extension": queue_pb2.ExtendLeaseRequest}.get(kind, ())
    fila._calls._calls.Calls._repeat = repeat
    if kind == "thread":
        threading.Thread.start = start
    add(1, time_limit=None)
    client.run(fila.worker(QUEUE, lease=3)(hang if kind == "extension" else str), stuck=0.5)


def grace():
    @fila.worker(QUEUE)
    async def handle(task):
        os.kill(os.getpid(), signal.SIGTERM)
        await ignore_everything(task)

    add(1, time_limit=None)
    client.run(handle, grace=0)
    assert stats().leased == 0


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
