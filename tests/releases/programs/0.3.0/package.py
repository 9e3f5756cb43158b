"""A program written against what release 0eaba79 added to the Python package. Frozen: never edit it."""

import asyncio
import contextlib
import threading

import fila
import fila.aio

TRACEPARENT = "00-11111111111111112222222222222222-3333333333333333-01"
seen = []


class Tracing(fila.Hook):
    @contextlib.contextmanager
    def around_enqueue(self, call: fila.Enqueue):
        def edit(task):
            task.headers["hook"] = f"{call.queue} {call.follow_up}"
        yield edit

    @contextlib.contextmanager
    def around_handler(self, task: fila.Task):
        try:
            yield
        except fila.Later as snooze:
            seen.append((task.id, snooze.delay, snooze.whole_group))
            raise


@fila.worker("py")
def sync(task: fila.Task):
    if task.finished_set:
        return [task.finished_set.done, task.headers["hook"], task.traceparent, task.tracestate, task.deferred]
    if task.snoozes < 2:  # as failures, these would use up its attempts
        raise fila.Later(0.05, "too early", whole_group=task.snoozes == 0)
    return [task.text, task.headers["hook"], task.group, task.attempt]


async def replace():
    async with fila.aio.Client(hooks=[Tracing()]) as other:
        return await other.enqueue("py", "final", id="final", group="ana", replace_key="doc", delay=3600, max_delay=1)


with fila.Client(timeout=60, hooks=[Tracing()]) as client:
    draft = client.enqueue("py", "draft", replace_key="doc", delay=3600)
    final = asyncio.run(replace())
    try:
        client.wait(draft, timeout=60)
        raise AssertionError("a replaced task has a result")
    except fila.TaskFailed as error:
        assert error.replaced_by == "final" and not isinstance(error, fila.WorkerStuck)
    client.open_set("py", "py", fila.NewTask("x", traceparent=TRACEPARENT, tracestate="shop=7"))
    child = client.open_set("py-child", "py", parent="py", count_redriven=True)
    assert child.parent == "py" and child.count_redriven and client.close_set("py").pending == 1
    client.close_set("py-child")

    thread = threading.Thread(target=client.run, args=(sync,), kwargs={"stuck": 60}, daemon=True)
    thread.start()
    assert client.wait(final, timeout=60).json() == ["final", "py False", "ana", 1]
    assert seen == [("final", 0.05, True), ("final", 0.05, False)], seen
    follow_up = client.wait_set("py", timeout=60).follow_up
    assert client.wait(follow_up, timeout=60).json() == [1, "py True", TRACEPARENT, "shop=7", True]
    client.stop()
    thread.join()
