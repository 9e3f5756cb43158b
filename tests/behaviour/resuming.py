"""Scenarios: a long task goes on where it was, after a deploy, a crash, a failure or a snooze."""

import base64
import time

from clients import Command
from queues import Queue
from scenarios import scenario
from stage import wait_until


def checkpoint_of(queue, task):
    return base64.b64decode(queue.get(task).get("checkpoint", "")).strip()


def worker_that_has_saved(client, queue, number, **options):
    """A library's call has returned by then, so the cluster must have it. A command can't wait for that."""
    worker = client.worker(queue.node.address, queue.name, **options)
    wait_until("the handler saves", lambda: f"saves export {number}\n" in worker.process.log())
    if isinstance(client, Command):
        wait_until("the worker passes it on", lambda: checkpoint_of(queue, "export") == b"%d" % number)
    assert checkpoint_of(queue, "export") == b"%d" % number
    return worker


def finished(client, queue):
    client.worker(queue.node.address, queue.name)
    done = queue.wait_for("export", "ACKED")
    assert base64.b64decode(done["result"]) == b"3" and "checkpoint" not in done, done
    return done["task"]


@scenario()
def three_deploys_use_no_attempt_and_repeat_no_work(stage, client):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    queue.add(export="steps stop")
    for number in 1, 2, 3:
        worker = worker_that_has_saved(client, queue, number, lease=3600, grace=3600)
        worker.terminate()
        assert worker.process.finish() == 0
        assert queue.state("export") == "READY"
    assert finished(client, queue)["attempt"] == 1


@scenario()
def a_checkpoint_outlasts_its_worker(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(export="steps stop")
    for number in 1, 2, 3:
        worker_that_has_saved(client, queue, number, lease=3600).process.kill()
        queue.call("/tasks:release", {"selection": {"task_ids": ["export"]}})
    finished(client, queue)


@scenario(failure=("fail", 4, 0), snooze=("snooze", 1, 3))
def a_checkpoint_outlasts_a(stage, client, end, attempts, snoozes):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(export=f"steps {end}")
    task = finished(client, queue)
    assert (task["attempt"], task["snoozes"]) == (attempts, snoozes), task


@scenario()
def a_checkpoint_that_is_too_long_is_refused(stage, client):
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1)
    queue.add(export="oversize")
    client.worker(queue.node.address, queue.name)
    dead = queue.wait_for("export", "DEAD")
    assert "4096" in dead["attempts"][0]["reason"], dead
    assert checkpoint_of(queue, "export") in ((b"1", b"") if isinstance(client, Command) else (b"1",))


@scenario()
def a_handler_hands_its_task_back_after_an_outage(stage, client):
    """The node dies before the handler saves, and returns while the worker stops."""
    queue = Queue(stage.node(), stage.queue, max_attempts=1)
    queue.add(export="steps stop late")
    worker = client.worker(queue.node.address, queue.name, lease=3600)
    wait_until("the handler begins", lambda: worker.attempts("export"))
    queue.node.kill()
    worker.terminate()
    wait_until("the handler tries to save", lambda: "stopping export\n" in worker.process.log())
    time.sleep(12)  # the outage, which outlasts a call
    queue.node.restart()
    assert worker.process.finish() == 0
    assert (queue.state("export"), checkpoint_of(queue, "export")) == ("READY", b"1")


@scenario(without={"fila": "a command can't wait for a save, so its two can become one"})
def a_late_call_does_not_bring_back_an_old_checkpoint(stage, client):
    queue = Queue(stage.node(), stage.queue)
    queue.add(export="steps stop")
    worker_that_has_saved(client, queue, 1, lease=3600)
    first_save = {"task_id": "export", "lease_token": 1, "checkpoint_text": "0", "checkpoint_number": 1}
    assert queue.call("/tasks:extend", {"leases": [first_save]})["results"][0]["status"] == "ACK_STATUS_OK"
    assert checkpoint_of(queue, "export") == b"1"


@scenario()
def a_late_handler_saves_nothing(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(export="steps stop late")
    worker = client.worker(queue.node.address, queue.name, lease=3600)
    wait_until("the handler begins", lambda: worker.attempts("export"))
    queue.call("/tasks:release", {"selection": {"task_ids": ["export"]}})
    assert len(queue.lease_all()) == 1
    worker.terminate()
    worker.process.finish()
    log = worker.process.log()
    assert "stopping export" in log and ("saves export" not in log or isinstance(client, Command)), log
    assert (queue.state("export"), checkpoint_of(queue, "export")) == ("LEASED", b"")


@scenario(without={("cpp", "fila", "go", "python"): "there is nothing to await"})
def a_checkpoint_that_was_not_awaited_is_saved_too(stage, client):
    queue = Queue(stage.shared_node, stage.queue)
    queue.add(export="hasty")
    client.worker(queue.node.address, queue.name)
    queue.wait_for("export", "DELAYED")
    assert checkpoint_of(queue, "export") == b"999"
