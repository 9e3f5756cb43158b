"""Scenarios: a handler snoozes its task or group, and a producer debounces."""

import base64

from clients import Library
from queues import Queue, seconds_between
from scenarios import scenario
from stage import Stage


@scenario()
def a_snooze_uses_no_attempt_and_holds_only_its_task(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue, max_attempts=1, retry_delay="7200s")
    queue.add("ana", long="snooze 3600 1", short="snooze 0 3")
    worker = client.worker(queue.node.address, queue.name)
    short = queue.wait_for("short", "ACKED")
    assert base64.b64decode(short["result"]) == b"3" and worker.attempts("short") == [1] * 4, short
    found = queue.wait_for("long", "DELAYED")
    task = found["task"]
    assert (task["attempt"], task["snoozes"], task["snooze_reason"], found["attempts"]) == (0, 1, "too early", []), task
    assert 3600 <= seconds_between(task["enqueue_time"], task["due_time"]) < 3700, task


@scenario()
def a_snoozed_group_gets_no_further_task_while_others_go_on(stage: Stage, client: Library,
                                                            prefetch="") -> None:
    queue = Queue(stage.shared_node, stage.queue)
    queue.add("ana", first="hold 3600 1", second="echo")
    worker = client.worker(queue.node.address, queue.name, prefetch=prefetch)
    queue.wait_for("first", "DELAYED")
    queue.add("bob", other="echo")
    queue.wait_for("other", "ACKED")
    held = queue.wait_for("second", "READY")["task"]
    assert held["attempt"] == 0 and held["waits_for"][0]["kind"] == "WAIT_KIND_GROUP_SNOOZE", held
    assert not worker.attempts("second")


@scenario(without={"go": "it has no prefetch"})
def a_snoozed_group_gets_its_prefetched_tasks_back(stage: Stage, client: Library) -> None:
    a_snoozed_group_gets_no_further_task_while_others_go_on(stage, client, prefetch=4)


@scenario(without={"go": "it has no prefetch"})
def a_snoozed_group_does_not_use_up_the_rate_of_another(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue, rate_per_group={"per_second": 0.001})
    queue.add("ana", first="hold 3600 1")
    queue.add("bob", other="echo")
    client.worker(queue.node.address, queue.name, prefetch=4)
    assert queue.wait_for("other", "ACKED")["task"]["attempt"] == 1


@scenario()
def the_newest_task_with_a_key_stays_and_is_due_within_the_longest_delay(stage: Stage, client: Library) -> None:
    queue = Queue(stage.shared_node, stage.queue)
    receipts = client.debounce(queue.node.address, queue.name, ["1", "2", "3"], "doc é", delay=7200, max_delay=3600)
    ids = [receipt.task_id for receipt in receipts]
    assert [queue.state(one) for one in ids] == ["CANCELLED", "CANCELLED", "DELAYED"]
    assert [queue.get(one)["task"]["replaced_by"] for one in ids] == [*ids[1:], ""]
    last = queue.get(ids[-1])
    assert (base64.b64decode(last["payload"]), last["task"]["replace_key"]) == (b"3", "doc é"), last
    assert seconds_between(last["task"]["enqueue_time"], last["task"]["due_time"]) == 3600, last
