"""The Python package's driver for the behaviour suite. ../clients.py says what its commands do.

The first argument is "blocking" (fila.Client, handlers on threads) or "asyncio" (fila.aio.Client, coroutines).
"""

import asyncio
import concurrent.futures
import contextlib
import functools
import itertools
import os
import sys
import time

import fila
import fila.aio

STYLE, COMMAND, QUEUE, *MORE = sys.argv[1:]
THREADS = concurrent.futures.ThreadPoolExecutor(5000)


def log(line):
    sys.stderr.write(f"{line}\n")


def show(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def show_receipt(receipt):
    show(f"{receipt.task_id} {receipt.first_state or 'new'}")


def in_thread(function, *arguments, **options):
    return asyncio.get_running_loop().run_in_executor(THREADS, functools.partial(function, *arguments, **options))


def call(method, *arguments, **options):
    """Calls a method of either client."""
    return method(*arguments, **options) if STYLE == "asyncio" else in_thread(method, *arguments, **options)


def report(task):
    for done in itertools.takewhile(lambda _: not task.lease_lost, itertools.count(1)):
        task.progress(done, 1_000_000, "€" * 1000)
        time.sleep(0.01)


def payload_of(task):
    return task.text.split(" ", 2)[2] if task.text.startswith("until ") else task.text.removeprefix("progress ")


def begin(task):
    """Returns how long the task takes."""
    log(f"begins {task.id} {task.attempt}")
    if task.text.startswith("progress "):
        task.progress(3, 10, "last words")
    verb, _, number = payload_of(task).partition(" ")
    if verb == "quit":
        return 3600 if task.attempt == 1 else 0
    if verb == "report":
        THREADS.submit(report, task)
        return 3600
    return float(number) if verb == "sleep" else 3600 if verb == "hang" and task.attempt <= int(number) else 0


def outcome(task):
    verb, first, second, third, *_ = payload_of(task).split() + [""] * 3
    if verb == "fail":
        raise RuntimeError("failed")
    if verb == "crash":
        sys.exit("crashed")
    if verb == "retry":
        raise fila.Retry("later", delay=int(first))
    if verb in ("snooze", "hold"):
        if task.snoozes >= int(second):
            return str(task.snoozes)
        raise fila.Later(int(first), "too early", whole_group=verb == "hold")
    if verb == "then":
        return fila.Done(then=[(MORE[3], fila.NewTask(bytes(int(second)), id=third))] * int(first))
    if verb == "spawn":
        return fila.Done(then=[(QUEUE, fila.NewTask("echo", set=second or task.set))] * int(first))
    if verb == "counts":
        return f"{task.finished_set.name} {task.finished_set.done} {task.finished_set.failed}"
    if verb == "result":
        return "x" * int(first)
    return object() if verb == "unencodable" else first


async def until_stopping(task):
    while not task.stopping:
        await asyncio.sleep(0.05)


async def resume(task):
    """Only a handler on the event loop awaits its checkpoints."""
    async def save(value):
        saving = task.save_checkpoint(value)
        if STYLE == "asyncio":
            await saving

    verb, end, when, *_ = task.text.split() + [""] * 2
    if verb == "unsaved":
        with contextlib.suppress(fila.Error, asyncio.CancelledError):
            for step in itertools.count():  # an unchanged checkpoint needs no call
                await save(step)
                await asyncio.sleep(0.05)
        return log(f"stops {task.id}")
    if verb == "oversize":
        await save(1)
        return await save("x" * 4095)
    if verb == "hasty":
        for number in range(1000):
            if number == 999:
                await asyncio.sleep(0)  # so that the last one has to wait for a call
            task.save_checkpoint(number)
        raise fila.Later(3600)
    if task.checkpoint == 3:
        return "3"
    if when == "late":
        await until_stopping(task)
        log(f"stopping {task.id}")
    for step in 0, (task.checkpoint or 0) + 1:
        await save(step)
    log(f"saves {task.id} {task.checkpoint}")
    if end == "stop":
        await until_stopping(task)
    raise RuntimeError("failed") if end == "fail" else fila.Later(0)


def pass_gate(task: fila.Task) -> None:
    while task.text.startswith("until ") and not os.path.exists(task.text.split()[1]):
        time.sleep(0.05)


def handle_on_thread(task):
    end = time.monotonic() + begin(task)
    pass_gate(task)
    if task.text.startswith(("steps", "oversize", "unsaved")):
        return asyncio.run(resume(task))
    while payload_of(task) == "stuck":
        time.sleep(3600)
    while (left := end - time.monotonic()) > 0:
        if task.lease_lost:
            log(f"stops {task.id}")
            if task.text == "quit":
                return None
            raise RuntimeError("stopped")
        time.sleep(min(left, 0.05))
    return outcome(task)


async def handle_in_loop(task):
    seconds = begin(task)
    if task.text.startswith("until "):
        pass_gate(task)  # it blocks the loop, because at an await it would be cancelled
        return outcome(task)
    if task.text.startswith(("steps", "oversize", "hasty", "unsaved")):
        return await resume(task)
    while payload_of(task) == "stuck":
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(3600)
    try:
        await asyncio.sleep(seconds)
    except asyncio.CancelledError:
        log(f"stops {task.id}")
        if task.text != "quit":
            raise
    return outcome(task)


def given(kind, **words):
    """The options that the scenario has asked for."""
    return {name: kind(word) for name, word in words.items() if word}


def work(client, concurrency="", prefetch="", lease="", _next_queue="", grace="", stuck=""):
    worker = fila.worker(QUEUE, **given(int, concurrency=concurrency, prefetch=prefetch), **given(float, lease=lease))
    handler = handle_in_loop if STYLE == "asyncio" else handle_on_thread
    return client.run(worker(handler), **given(float, grace=grace, stuck=stuck))


async def enqueue_lines(client, **options):
    while line := await in_thread(sys.stdin.readline):
        show_receipt(await call(client.enqueue, QUEUE, line.rstrip("\n"), **options))


async def wait_for_all(client, count):
    waits = [call(client.wait, fila.Receipt(f"{QUEUE}-idle", str(number))) for number in range(count)]
    ends = await asyncio.gather(*waits, return_exceptions=True)
    others = [end for end in ends if not (isinstance(end, fila.TaskFailed) and "cancelled" in str(end))]
    show(repr(others[0]) if others else "cancelled")


async def on_set(client, name, verb, payload):
    if verb == "add":
        return await call(client.enqueue, QUEUE, payload, set=name) and "added"
    if verb == "batch":
        return await call(client.enqueue_many, QUEUE, [payload], set=name) and "added"
    if verb == "delete":
        return await call(client.delete_set, name) or "deleted"
    if verb == "result":
        return (await call(client.wait, (await call(client.get_set, name)).follow_up)).text
    if verb == "list":
        found, = [each for each in await call(client.list_sets) if each.name == name]
    else:
        found = await call(getattr(client, f"{verb}_set"), name, *[QUEUE, payload] * (verb == "open"))
    return f"{found.state} {found.pending} {found.done} {found.failed}"


async def main():
    options = given(float, timeout=MORE[1]) if COMMAND == "crowd" else {}
    client = (fila.aio.Client if STYLE == "asyncio" else fila.Client)(**options)
    if COMMAND == "enqueue":
        await enqueue_lines(client, id=MORE[0], **given(float, time_limit=MORE[1]))
    elif COMMAND == "debounce":
        times = given(float, delay=MORE[1], max_delay=MORE[2])
        tasks = [fila.NewTask(line, replace_key=MORE[0], **times) for line in sys.stdin.read().splitlines()]
        for receipt in await call(client.enqueue_many, QUEUE, tasks):
            show_receipt(receipt)
    elif COMMAND == "batch":
        for receipt in await call(client.enqueue_many, QUEUE, sys.stdin.read().splitlines()):
            show_receipt(receipt)
    elif COMMAND == "wait":
        show((await call(client.wait, fila.Receipt(QUEUE, MORE[0]))).text)
    elif COMMAND == "work":
        await work(client, *MORE)
    elif COMMAND == "set":
        for line in sys.stdin.read().splitlines():
            try:
                show(await on_set(client, MORE[0], *line.partition(" ")[::2]))
            except fila.Error as error:
                show(error.reason)
    elif COMMAND == "crowd":
        await asyncio.gather(wait_for_all(client, int(MORE[0])), enqueue_lines(client),
                             call(work, client, lease=MORE[2]))
    if STYLE == "asyncio":
        await client.close()


if (STYLE, COMMAND) == ("blocking", "work"):
    work(fila.Client(), *MORE)  # on the main thread, which gets the signals
else:
    asyncio.run(main())
