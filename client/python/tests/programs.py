"""usage: programs.py FUNCTION    runs one of the programs that programs_test.py tests. Each checks its own results."""

import sys

if sys.argv[1].startswith("greenlets"):
    import gevent.monkey
    gevent.monkey.patch_all(thread=sys.argv[1] == "greenlets")

import asyncio
import contextlib
import ctypes
import functools
import gc
import multiprocessing
import os
import socket
import threading
import time

sys.path.append(f"{sys.path[0]}/../../../tests")

import fila
import fila.aio
from fila.v1 import admin_pb2
from harness import PATIENCE_SECONDS, wait_until

QUEUE = sys.argv[1]
FORK = multiprocessing.get_context("fork")
client = fila.Client()


def result_of(payload, queue=QUEUE):
    return client.wait(client.enqueue(queue, payload), PATIENCE_SECONDS).text


def stats():
    return client.call(admin_pb2.GetQueueStatsRequest(queue=QUEUE))


@contextlib.contextmanager
def running(*workers):
    thread = threading.Thread(target=client.run, args=workers, kwargs={"grace": 0}, daemon=True)
    thread.start()
    yield
    client.stop()
    thread.join()


@fila.worker(QUEUE)
def echo(task):
    return task.text


async def echo_later(task):
    await asyncio.sleep(0)
    return task.text


def plain(function):
    @functools.wraps(function)
    def wrapper(*arguments):
        return function(*arguments)
    return wrapper


def awaitable(function):
    @functools.wraps(function)
    async def wrapper(*arguments):
        return function(*arguments)
    return wrapper


def decorators():
    class Service:
        @fila.worker("method")
        async def handle(self, task):
            return await echo_later(task)

    handlers = [plain(echo_later), awaitable(echo.handler), awaitable(echo_later), functools.partial(echo_later),
                lambda task: echo_later(task), lambda task: asyncio.run(echo_later(task))]
    workers = [fila.worker(f"below-{number}")(handler) for number, handler in enumerate(handlers)]
    seen = []

    def noting(function):
        return functools.wraps(function)(lambda task: seen.append(task.text) or function(task))

    with running(*workers, Service().handle, noting(fila.worker("above")(echo_later))):
        for queue in [worker.queue for worker in workers] + ["method", "above"]:
            assert result_of(queue, queue) == queue, queue
    assert seen == ["above"]


def event_loops():
    shared, results = fila.aio.Client(), []

    async def once(text):
        results.append((await shared.wait(await shared.enqueue(QUEUE, text), PATIENCE_SECONDS)).text)

    async def with_worker(text):
        run = asyncio.ensure_future(shared.run(echo))
        await once(text)
        shared.stop()
        await run

    async def leave_a_call_behind():
        asyncio.ensure_future(shared.wait(await shared.enqueue("nobody", "")))
        await shared.enqueue("nobody", "")

    asyncio.run(leave_a_call_behind())
    for text in "ab":
        asyncio.run(with_worker(text))
    with running(echo):
        threads = [threading.Thread(target=asyncio.run, args=(once(text),)) for text in "cde"]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert sorted(results) == list("abcde"), results


def add_in_child(number):
    if number % 2:
        return asyncio.run(fila.aio.Client().enqueue("from-children", number)).task_id
    return client.enqueue("from-children", number).task_id


def forks():
    first = client.enqueue(QUEUE, "before")
    waiter = threading.Thread(target=client.wait, args=(first,))  # gRPC is in use during the forks
    waiter.start()
    with FORK.Pool(2) as pool:
        ids = pool.map(add_in_child, range(20))
        assert pool.apply(echo, [fila.Task(QUEUE, "1", b"pickled")]) == "pickled"
    assert len(set(ids)) == 20 and min(ids) > first.task_id
    worker = FORK.Process(target=client.run, args=(echo,))
    worker.start()
    assert result_of("after") == "after"
    waiter.join()
    worker.terminate()
    worker.join()
    assert worker.exitcode == 0
    child = os.fork()
    if not child:
        add_in_child(0)
        sys.exit()  # unlike multiprocessing, this frees all that the parent had
    assert os.waitpid(child, 0)[1] == 0
    assert client.call(admin_pb2.GetQueueStatsRequest(queue="from-children")).ready == 21


def node_is_down():
    """A channel that keeps reconnecting can hang a fork."""
    def is_open(channel):
        with contextlib.suppress(ValueError):
            return channel._channel.check_connectivity_state(False) is not None
        return False

    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        down = fila.Client([f"127.0.0.1:{refusing.getsockname()[1]}"], timeout=0.5)
        with contextlib.suppress(fila.Unavailable):
            down.enqueue(QUEUE, "")
        assert fila._net._connection.used
        wait_until("all channels are closed", lambda: not any(map(is_open, list(fila._net._connection.CHANNELS))))


def pool_in_handler():
    @fila.worker(QUEUE)
    def handle(_):
        for _ in range(5):
            child = FORK.Process(target=time.sleep, args=(PATIENCE_SECONDS,))
            child.start()
            child.terminate()  # as soon as it exists
            child.join()
        with FORK.Pool(1) as pool:
            added = pool.apply(add_in_child, [0])
            pool.apply_async(time.sleep, [PATIENCE_SECONDS])
        client.stop()
        return added

    receipt = client.enqueue(QUEUE, "")
    client.run(handle)
    assert len(client.wait(receipt, 0).text) == 36


def fresh_pools_in_handler():
    """The worker has room for a second task, so a dequeue is in progress."""
    @fila.worker(QUEUE, concurrency=2)
    def handle(task):
        with multiprocessing.get_context(task.text).Pool(1) as pool:
            return pool.apply(result_of, [task.text, "inner"])

    with running(handle, fila.worker("inner")(echo.handler)):
        for method in "spawn", "forkserver":
            assert result_of(method) == method


def greenlets():
    """All waits are in progress before any task can end, so none may block the others."""
    waits = [gevent.spawn(client.wait, receipt, PATIENCE_SECONDS) for receipt in client.enqueue_many(QUEUE, range(50))]
    gevent.sleep(0)
    assert stats().ready == 50 and not any(wait.ready() for wait in waits)
    worker = gevent.spawn(client.run, echo)
    assert [wait.get().json() for wait in waits] == list(range(50))
    client.stop()
    worker.get()
    child = os.fork()
    if not child:
        os._exit(client.enqueue(QUEUE, "").duplicate)
    assert os.waitpid(child, 0)[1] == 0 and stats().ready == 1


def greenlets_and_real_threads():
    """No thread of the library may use gevent: greenlet 2.0 crashes if such a thread ends while Python exits."""
    greenlets()
    # Not isinstance, which raises an error for a dead weak proxy.
    hubs = [each for each in gc.get_objects() if issubclass(type(each), gevent.hub.Hub)]
    assert hubs == [gevent.get_hub()]


def greenlets_and_helpers():
    """gevent's Popen always forks. That runs gRPC's hooks, which can abort the new process or hang the old one."""
    def on_thread(function):
        thread = threading.Thread(target=function)
        thread.start()
        thread.join()

    def start_helper(where):
        forks, added = [], []
        os.register_at_fork(before=lambda: forks.append("fork"))
        reading, writing = os.pipe()
        os.set_inheritable(writing, True)  # like the listening socket of a web server
        where(lambda: added.append(client.enqueue(QUEUE, "")))
        assert added and not forks, (added, forks)
        gevent.monkey.get_original("os", "close")(writing)  # gevent's own closes it later
        os.set_blocking(reading, False)
        assert os.read(reading, 1) == b""  # raises an error if the helper has kept the other end

    client.enqueue(QUEUE, "")
    for where in lambda function: function(), on_thread:
        child = FORK.Process(target=start_helper, args=(where,))
        child.start()
        child.join()
        assert child.exitcode == 0, (where, child.exitcode)


def rivals():
    def first(task):
        return task.text

    def second(task):
        return task.text

    with running(fila.worker(QUEUE)(first), fila.worker(QUEUE)(functools.partial(first))):
        result_of("")
    for wrap in (lambda handler: handler), (lambda handler: lambda task: handler(task)):
        try:
            fila.Client().run(fila.worker(QUEUE)(wrap(first)), fila.worker(QUEUE)(wrap(second)))
        except ValueError as error:
            print(error, file=sys.stderr)


def holds_the_gil():
    @fila.worker(QUEUE, lease=1)
    def handle(task):
        if not held:  # on a busy machine, so short a lease can end before its handler begins
            held.append(task.attempt)
            ctypes.PyDLL(None).sleep(3)
        return task.attempt

    held = []
    with running(handle):
        assert int(result_of("")) == held[0]  # its late ack counts


def stubborn_handlers():
    begun, over = [], threading.Event()

    def on_thread(task):
        begun.append(task)
        return task.text or over.wait()

    async def on_loop(task):
        begun.append(task)
        while not task.text and not over.is_set():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(0.1)
        return task.text

    workers = [fila.worker(handler.__name__, lease=3)(handler) for handler in (on_thread, on_loop)]
    with running(*workers):
        for worker in workers:
            client.enqueue(worker.queue, "", id="hangs")
        wait_until("both handlers hang", lambda: len(begun) == 2)
        for worker in workers:
            selection = admin_pb2.TaskSelection(task_ids=["hangs"])
            client.call(admin_pb2.CancelTasksRequest(queue=worker.queue, selection=selection))
        assert [result_of("next", worker.queue) for worker in workers] == ["next", "next"]
        assert begun[0].lease_lost and begun[1].lease_lost
        over.set()


def fast_then_slow():
    slow, over = threading.Event(), threading.Event()

    @fila.worker(QUEUE)
    def handle(task):
        if task.text == "slow":
            slow.set()
            over.wait()
        attempts.append(task.attempt)

    def leased_and_ready():
        now = stats()
        return now.leased, now.ready

    attempts = []
    client.enqueue_many(QUEUE, ["fast"] * 300 + ["slow"] + ["fast"] * 300)
    with running(handle):
        slow.wait()
        left = 600 - len(attempts)  # on a busy machine, earlier reserves go back too, and that reorders the tasks
        wait_until("others can get all tasks but the slow one", lambda: leased_and_ready() == (1, left))
        over.set()
        wait_until("all are done", lambda: leased_and_ready() == (0, 0))
    assert attempts == [1] * 601, attempts


def reserve_with_time_limits():
    """Together the tasks take longer than their limit, which runs from the lease."""
    @fila.worker(QUEUE, prefetch=10)
    def handle(task):
        time.sleep(0.9)
        return task.attempt

    receipts = client.enqueue_many(QUEUE, [fila.NewTask("", time_limit=6)] * 8)
    with running(handle):
        assert [client.wait(receipt, PATIENCE_SECONDS).json() for receipt in receipts] == [1] * 8


def installed():
    print(fila.__file__)
    with running(echo):
        assert result_of("hello") == "hello"


if __name__ == "__main__":
    globals()[sys.argv[1]]()
