"""A story for each row of the table in docs/operate/alerts.md. Each `yield` lets one step of time pass."""

import dataclasses
import datetime
from collections.abc import Callable, Iterator

from harness import http, wait_until
from harness.cluster import caller
from stage import QUEUE, Stage

Steps = Iterator[None]
Story = Callable[[Stage], Steps]


@dataclasses.dataclass
class Way:
    row: str  # the first cell
    queue: str = QUEUE  # that the alert names
    flags: tuple[str, ...] = ()
    first: str = ""  # an alert that is quicker, and gives way

    def __call__(self, story: Story) -> Story:
        WAYS[story] = self
        return story


WAYS: dict[Story, Way] = {}


def other_work(stage: Stage, held: list[dict[str, str]] | None = None) -> Steps:
    """The rest of the queue is fine, which must hide nothing."""
    while True:
        stage.renew(held or [])
        stage.add(20)
        stage.work()
        yield


def await_ticks(stage: Stage) -> None:
    def has_ticked(listed: dict[str, str]) -> bool:
        return bool(listed["problem"]) or datetime.datetime.fromisoformat(listed["next_time"]).timestamp() > stage.now()
    wait_until("the schedules have ticked", lambda: all(map(has_ticked, stage.call("schedules")["schedules"])))


def fill_first_places(stage: Stage) -> None:
    for number in range(200):
        stage.call("queues", {"queue": f"a{number}"})


@Way("Most attempts fail")
def failing(stage: Stage) -> Steps:
    stage.add(300, delay="86400s")
    stage.add(200)
    while True:
        stage.fail()
        yield


@Way("Most attempts fail")
def failing_with_a_long_backoff(stage: Stage) -> Steps:
    stage.create("--retry-delay", "1h")
    yield from failing(stage)


@Way("Most attempts fail")
def failing_in_a_further_queue(stage: Stage) -> Steps:
    fill_first_places(stage)
    yield from failing(stage)


@Way("Most attempts fail")
def failing_while_the_odd_task_succeeds(stage: Stage) -> Steps:
    for _ in failing(stage):
        yield
        stage.fail()
        yield
        stage.add(priority=9)
        stage.work(1)
        yield


@Way("The only task of a quiet queue keeps failing")
def one_failing_task_in_a_quiet_queue(stage: Stage) -> Steps:
    stage.create("--max-attempts", "100")
    stage.add()
    while True:
        stage.fail()
        yield


@Way("Workers crash, so their leases expire")
def crashing(stage: Stage) -> Steps:
    while True:
        stage.add(10)
        stage.take(seconds=30, worker=f"worker-{stage.steps}")
        yield


@Way("Attempts exceed their time limit")
def timing_out(stage: Stage) -> Steps:
    stage.create("--time-limit", "30s")
    stage.add(10)
    while True:
        stage.take()
        yield


@Way("Handlers reject most tasks", first="FilaTasksDie")
def rejecting(stage: Stage) -> Steps:
    while True:
        stage.add(10)
        stage.send("nack", stage.take(), reject=True)
        yield


@Way("Tasks become dead letters")
def dying(stage: Stage) -> Steps:
    for _ in other_work(stage):
        stage.add(5)
        stage.send("nack", stage.take(), reject=True)
        yield


@Way("Tasks become dead letters")
def one_in_a_thousand_dying(stage: Stage) -> Steps:
    while True:
        stage.add(1000)
        stage.work(999)
        stage.send("nack", stage.take(), reject=True)
        yield


@Way("Tasks become dead letters")
def dying_and_swept_away(stage: Stage) -> Steps:
    for _ in other_work(stage):
        stage.add()
        stage.send("nack", stage.take(), reject=True)
        stage.fila("dlq", "cancel", QUEUE, "--all")
        yield


@Way("Tasks become dead letters", queue="")
def dying_in_one_of_many_further_queues(stage: Stage) -> Steps:
    fill_first_places(stage)
    for queue in "old-1", "old-2":
        stage.add(queue=queue)
        stage.send("nack", stage.take(queue=queue), queue, reject=True)
    yield from dying(stage)


@Way("Tasks reach their ttl, and die or are dropped")
def expiring(stage: Stage) -> Steps:
    while True:
        stage.add(20, ttl="30s")
        stage.work(5)
        yield


@Way("Tasks reach their ttl, and die or are dropped")
def dropped_before_they_are_due(stage: Stage) -> Steps:
    stage.create("--expired", "drop", "--ttl", "30s")
    while True:
        stage.add(20)
        stage.send("nack", stage.take(20), snooze=True, delay="3600s")
        yield


@Way("A full queue refuses producers, a pipeline or a schedule")
def full(stage: Stage) -> Steps:
    stage.create("--max-tasks", "10")
    stage.add(10, delay="86400s")
    while True:
        stage.add_in_vain("QUEUE_FULL")
        yield


@Way("A full queue refuses producers, a pipeline or a schedule")
def full_for_a_pipeline(stage: Stage) -> Steps:
    stage.create("--max-tasks", "1")
    stage.add(delay="86400s")
    stage.add(queue="first")
    held = stage.take(queue="first")
    while True:
        stage.renew(held, "first")
        _, text = http(f"{stage.url(1)}/v1/queues/first/tasks:complete",
                       {"lease": held[0], "follow_ups": [{"queue": QUEUE, "task": {"task_id": "next"}}]})
        assert "QUEUE_FULL" in text, text
        yield


@Way("A full queue refuses producers, a pipeline or a schedule")
def full_for_a_schedule(stage: Stage) -> Steps:
    stage.create("--max-tasks", "1")
    stage.add(delay="86400s")
    stage.fila("schedule", "create", "report", "--every", "1s", "--queue", QUEUE, "x")
    while True:
        await_refusal(stage)
        yield


@Way("A full queue takes only as many tasks as its workers finish")
def overflowing(stage: Stage) -> Steps:
    stage.create("--max-tasks", "10")
    stage.add(10)
    while True:
        stage.work(5)
        stage.add(5)
        for _ in range(10):
            stage.add_in_vain("QUEUE_FULL")
        yield


@Way("A group stays at its limit of tasks")
def full_group(stage: Stage) -> Steps:
    stage.create("--max-tasks-per-group", "10", "--max-tasks", "1000")
    stage.add(10, group="ana", delay="86400s")
    for _ in other_work(stage):
        for _ in range(30):
            stage.add_in_vain("QUEUE_FULL", group="ana")
        yield


def await_refusal(stage: Stage) -> None:
    """The leader's next try is an entry in the log."""
    before = stage.call("schedules")["index"]
    wait_until("the schedule tries again", lambda: stage.call("schedules")["index"] != before)


@Way("A queue that is paused for enqueues refuses tasks")
def closed(stage: Stage) -> Steps:
    stage.create()
    stage.fila("queue", "pause", QUEUE, "--enqueues")
    while True:
        stage.add_in_vain("QUEUE_PAUSED")
        yield


@Way("A client has a wrong token, or lacks a permission", queue="")
def wrong_token(stage: Stage) -> Steps:
    stage.stop(1)
    stage.guard("new-token-of-the-shop", caller("shop", "new-token-of-the-shop", admin=["*"], monitor=True)).start_all()
    while True:
        stage.add_in_vain("UNAUTHENTICATED", token="old-token-of-the-shop")
        yield


@Way("A client keeps sending invalid requests", queue="")
def invalid_tasks(stage: Stage) -> Steps:
    while True:
        stage.add_in_vain("PRIORITY_OUT_OF_RANGE", priority=10)
        yield


@Way("A queue has no worker, or its name is misspelt")
def no_worker(stage: Stage) -> Steps:
    stage.add()
    yield


@Way("A queue has no worker, or its name is misspelt")
def no_worker_in_a_further_queue(stage: Stage) -> Steps:
    fill_first_places(stage)
    yield from no_worker(stage)


@Way("All handlers hang and renew their leases, while more tasks wait")
def all_hang(stage: Stage) -> Steps:
    stage.add(50)
    stage.work(20)
    held = stage.take(4)
    while True:
        stage.renew(held)
        yield


@Way("One handler hangs, and its task has no time limit")
def one_hangs(stage: Stage) -> Steps:
    stage.add()
    yield from other_work(stage, stage.take())


@Way("Workers can't keep up, or higher priorities starve a task")
def starving(stage: Stage) -> Steps:
    stage.add()
    while True:
        stage.add(10, priority=5)
        held = stage.take(10)
        yield
        stage.send("ack", held)


@Way("Workers can't keep up, or higher priorities starve a task")
def backlog_in_a_further_queue(stage: Stage) -> Steps:
    fill_first_places(stage)
    stage.add(500)
    while True:
        held = stage.take(5)
        yield
        stage.send("ack", held)


def too_few_workers(stage: Stage) -> Steps:
    """Two slots for a growing backlog of three customers."""
    while True:
        for group in "bob", "eve", "zoe":
            stage.add(10, group=group)
        held = stage.take(2)
        yield
        stage.send("ack", held)


def short_of_a_limit(name: str, *options: str) -> None:
    def story(stage: Stage) -> Steps:
        stage.create(*options)
        yield from too_few_workers(stage)
    story.__name__ = f"short_of_{name}"
    Way("Workers can't keep up, and stay below the queue's limits")(story)


short_of_a_limit("a_rate", "--rate", "100")
short_of_a_limit("a_rate_that_each_dequeue_uses_up", "--rate", "1", "--burst", "2")
short_of_a_limit("a_rate_per_group", "--rate-per-group", "5")
short_of_a_limit("max_leased", "--max-leased", "3")
short_of_a_limit("max_leased_per_group", "--max-leased-per-group", "1")
short_of_a_limit("ordered_groups", "--ordered-groups", "yes")


@Way("Workers can't keep up, and stay below the queue's limits")
def short_of_a_groups_own_rate(stage: Stage) -> Steps:
    stage.create()
    stage.fila("group", "update", QUEUE, "bob", "--rate", "5")
    yield from too_few_workers(stage)


@Way("Workers can't keep up, while one group is paused or limited")
def short_beside_a_paused_group(stage: Stage) -> Steps:
    stage.add(10, group="ana")
    stage.fila("group", "pause", QUEUE, "ana")
    yield from too_few_workers(stage)


@Way("Workers can't keep up, while one group is paused or limited")
def short_beside_a_limited_group(stage: Stage) -> Steps:
    stage.add(10, group="ana")
    stage.fila("group", "update", QUEUE, "ana", "--rate", "1/h")
    yield from too_few_workers(stage)


@Way("Workers keep stopping and starting, and fall behind")
def workers_come_and_go(stage: Stage) -> Steps:
    stage.add(200)
    while True:
        stage.add(20)
        if stage.steps % 4 == 0:
            stage.work(10)
        yield


@Way("Hourly batches outgrow such a limit")
def batches_outgrow_a_rate(stage: Stage) -> Steps:
    stage.create("--rate", "10/h")
    while True:
        if stage.steps * stage.step_seconds % 3600 == 0:
            stage.add(200)
        stage.work()
        yield


@Way("A backlog keeps growing behind a rate or concurrency limit")
def rate_too_low(stage: Stage) -> Steps:
    stage.create("--rate", "10/h")
    yield from other_work(stage)


@Way("A backlog keeps growing behind a rate or concurrency limit")
def limit_per_group_too_low(stage: Stage) -> Steps:
    stage.create("--max-leased-per-group", "2", "--rate", "100")
    while True:
        stage.add(20, group="ana")
        held = stage.take()
        yield
        stage.send("ack", held)


@Way("Workers take tasks, and always return them unstarted")
def releasing(stage: Stage) -> Steps:
    stage.add(10)
    while True:
        stage.send("nack", stage.take(), not_begun=True)
        yield


@Way("A queue with ready tasks stays paused")
def paused_queue(stage: Stage) -> Steps:
    stage.add(10)
    stage.fila("queue", "pause", QUEUE)
    yield


@Way("A group with ready tasks stays paused or snoozed")
def paused_group(stage: Stage) -> Steps:
    stage.add(10, group="ana")
    stage.fila("group", "pause", QUEUE, "ana")
    yield from other_work(stage)


@Way("A group with ready tasks stays paused or snoozed")
def snoozed_group(stage: Stage) -> Steps:
    stage.add(10, group="ana")
    stage.send("nack", stage.take(1), snooze=True, whole_group=True, delay="86400s")
    yield from other_work(stage)


@Way("One task blocks its FIFO group")
def blocked_group(stage: Stage) -> Steps:
    stage.create("--ordered-groups", "yes")
    stage.add(10, group="ana")
    stage.send("nack", stage.take(), delay="86400s")
    yield from other_work(stage)


@Way("A task without a ttl is snoozed again and again")
def snoozing(stage: Stage) -> Steps:
    stage.add()
    while True:
        stage.send("nack", stage.take(), snooze=True, delay="600s")
        yield


@Way("A task without a `max_delay` is replaced again and again")
def debouncing(stage: Stage) -> Steps:
    while True:
        stage.add(replace_key="document", delay="120s")
        yield


@Way("A schedule skips its runs, because the last one never ends")
def skipping_schedule(stage: Stage) -> Steps:
    stage.fila("schedule", "create", "report", "--every", "5m", "--overlap", "skip", "--queue", QUEUE, "x")
    held = []
    while True:
        await_ticks(stage)
        held += stage.take()
        stage.renew(held)
        yield


@Way("A schedule stays paused")
def paused_schedule(stage: Stage) -> Steps:
    stage.fila("schedule", "create", "report", "--every", "1h", "--queue", QUEUE, "x")
    stage.fila("schedule", "pause", "report")
    yield


@Way("A set is never closed")
def open_set(stage: Stage) -> Steps:
    stage.fila("set", "open", "album", "zip", "--queue", QUEUE)
    stage.add(5, "photos", set="album")
    stage.work(queue="photos")
    yield


@Way("A set requires success, and a member stays failed")
def failed_set(stage: Stage) -> Steps:
    stage.fila("set", "open", "album", "zip", "--queue", QUEUE, "--require-success")
    stage.add(5, "photos", set="album")
    stage.fila("set", "close", "album")
    stage.fila("set", "cancel", "album")
    yield


@Way("There are too many queues to judge them all", queue="")
def too_many_queues(stage: Stage) -> Steps:
    for batch in range(101):
        stage.call("queues/-/tasks:batch", {"tasks": [{"queue": f"a{batch}-{number}", "delay": "86400s"}
                                                      for number in range(100)]})
    yield


@Way("Disk space is low", queue="", flags=("--min_free_disk", "1024TiB"))
def low_disk(stage: Stage) -> Steps:
    while True:
        stage.add_in_vain("DISK_LOW")
        yield
