#!/usr/bin/python3
"""A load for upgrade_test.cc: sets, limits, progress, suspects, skipped ticks and the last release's other features.

usage: workflow_load.py SERVERS THREADS

Each thread runs one story after the other, and prints its name at the end. One more story stays half done until
SIGTERM. A wrong answer or a failed call ends the program. No check depends on how fast the cluster answers.
"""

import concurrent.futures
import itertools
import logging
import signal
import sys
import threading

sys.path.append(f"{sys.path[0]}/..")

import fila
from fila.v1 import admin_pb2, queue_pb2, schedule_pb2
from harness import wait_for_stop, wait_until

HOUR = 3600
DAILY = 1 / (24 * HOUR)
PATIENCE_SECONDS = 30
TRACEPARENT = "00-11111111111111112222222222222222-3333333333333333-01"


def expect(found, expected):
    assert found == expected, f"expected {expected}, found {found}"


class Story:
    """One set, whose members are in queues of its own."""

    def __init__(self, client, name):
        self._client, self._name = client, name
        self._slow, self._lost, self._fair, self._end = (f"{name}-{part}" for part in ("slow", "lost", "fair", "end"))
        self._held = []

    def begin(self):
        """Leaves a closed set, a group at its limit, a task with progress, and two suspects."""
        client, name = self._client, self._name
        client.open_set(name, self._end, name)
        client.enqueue(self._slow, "", id="slow", time_limit=1, set=name)
        self._take(self._slow)
        client.enqueue_many(self._lost, ["", ""], set=name)
        self._take(self._lost, seconds=1)

        client.call(admin_pb2.CreateQueueRequest(queue=self._fair, settings={"max_leased_per_group": 1}))
        for task_id, priority in (("a-1", 0), ("a-2", 0), ("b-1", 9)):
            client.enqueue(self._fair, "", id=task_id, group=task_id[0], priority=priority, set=name)
        self._held = self._take(self._fair)
        expect([task.task_id for task in self._held], ["b-1", "a-1"])
        report = {"task_id": "b-1", "lease_token": self._held[0].lease_token, "progress": {"done": 3, "note": name}}
        client.call(queue_pb2.ExtendLeaseRequest(queue=self._fair, leases=[report], lease_duration={"seconds": HOUR}))
        expect(client.close_set(name).pending, 6)
        wait_until(f"the time limit and the short leases of {name} have ended",
                   lambda: (self._stats(self._slow).ready, self._stats(self._lost).ready) == (1, 2),
                   PATIENCE_SECONDS)

    def finish(self):
        client, name = self._client, self._name
        expect(self._task(self._slow, "slow").last_attempt.end, admin_pb2.ATTEMPT_END_TIMED_OUT)
        client.call(admin_pb2.CancelTasksRequest(queue=self._slow, selection={"task_ids": ["slow"]}))

        suspects = [self._take(self._lost, worker) for worker in ("first", "first", "second")]
        expect([len(taken) for taken in suspects], [1, 0, 1])
        self._ack(suspects[0] + suspects[2])

        expect(self._task(self._fair, "b-1").progress, admin_pb2.TaskProgress(done=3, note=name))
        expect(self._take(self._fair), [])
        self._ack(self._held)
        expect(client.get_set(name).state, "closed")
        self._ack(self._take(self._fair))

        [follow_up] = self._take(self._end)
        expect((follow_up.payload.decode(), dict(follow_up.headers)),
               (name, {"fila-set": name, "fila-set-done": "5", "fila-set-failed": "1"}))
        self._ack([follow_up])
        expect(self._stats(self._end).added, 1)

    def _take(self, queue, worker="worker", seconds=HOUR):
        request = queue_pb2.DequeueRequest(queue=queue, max_tasks=10, worker_id=worker,
                                           lease_duration={"seconds": seconds})
        return list(self._client.call(request).tasks)

    def _ack(self, tasks):
        for task in tasks:
            lease = {"task_id": task.task_id, "lease_token": task.lease_token}
            [result] = self._client.call(queue_pb2.AckRequest(queue=task.queue, leases=[lease])).results
            assert result.status in (queue_pb2.ACK_STATUS_OK, queue_pb2.ACK_STATUS_ALREADY_DONE), (task, result)

    def _task(self, queue, task_id):
        return self._client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=task_id)).task

    def _stats(self, queue):
        return self._client.call(admin_pb2.GetQueueStatsRequest(queue=queue))


class ControlStory(Story):
    """Also uses what 0.3.0 added. It makes plain calls, because a worker would turn a refused snooze into a retry."""

    def __init__(self, client, name):
        super().__init__(client, name)
        self._queue, self._parent, self._child = (f"{name}-{part}" for part in ("controls", "parent", "child"))
        self._used_up_rate = []

    def begin(self):
        """Also leaves three groups held back, each in another way, a task with a key, and nested sets."""
        client, queue = self._client, self._queue
        client.call(admin_pb2.CreateQueueRequest(queue=queue, settings={"rate_per_group": {"per_second": 0.001}}))
        self._update_group("paused", paused=True)
        self._update_group("snoozed", rate={})
        client.enqueue(queue, "", id="draft", group="paused", replace_key="key")
        client.enqueue_many(queue, [fila.NewTask("", id=f"slow-{number}", group="slow") for number in (1, 2)])
        self._used_up_rate = self._take(queue)  # empty if a node that stopped gave the task back
        assert len(self._used_up_rate) <= 1, self._used_up_rate
        client.enqueue_many(queue, [fila.NewTask("", id="early", group="snoozed", traceparent=TRACEPARENT)])
        [early] = self._take(queue)
        client.call(queue_pb2.NackRequest(queue=queue, leases=[{"task_id": "early", "lease_token": early.lease_token}],
                                          snooze=True, whole_group=True, delay={"seconds": HOUR}))
        client.open_set(self._parent, queue, count_redriven=True)
        client.open_set(self._child, queue, parent=self._parent)
        super().begin()

    def finish(self):
        super().finish()
        client, queue = self._client, self._queue
        client.enqueue(queue, "", id="final", group="paused", replace_key="key")
        expect(self._task(queue, "draft").replaced_by, "final")
        client.call(admin_pb2.RunTasksRequest(queue=queue, selection={"task_ids": ["early"]}))
        expect(self._take(queue), [])
        for group in ("paused", "slow", "snoozed"):
            self._update_group(group, paused=False, rate={})
        tasks = self._used_up_rate + self._take(queue)
        expect({task.task_id: (task.attempt, task.snoozes, task.traceparent) for task in tasks},
               {"final": (1, 0, ""), "slow-1": (1, 0, ""), "slow-2": (1, 0, ""), "early": (1, 1, TRACEPARENT)})
        self._ack(tasks)

        expect(client.close_set(self._parent).pending, 1)
        client.close_set(self._child)
        for name in (self._child, self._parent):
            [follow_up] = self._take(queue)
            expect(follow_up.headers["fila-set"], name)
            self._ack([follow_up])

    def _update_group(self, group, **settings):
        self._client.call(admin_pb2.UpdateGroupRequest(queue=self._queue, group=group, settings=settings))


class HistoryStory(ControlStory):
    """Also uses what 0.4.0 added."""

    def __init__(self, client, name):
        super().__init__(client, name)
        self._kept, self._rare = f"{name}-kept", f"{name}-rare"

    def begin(self):
        """Also leaves a task in a history, a dead letter with a stack trace, a revoked task and an exact rate."""
        client, kept, rare = self._client, self._kept, self._rare
        client.configure_queue(kept, keep_done=HOUR)
        client.configure_queue(rare, rate=DAILY)
        unwanted = fila.NewTask("", id="unwanted", delay=HOUR, headers={"fila-revoke-key": f"{rare}/key"})
        client.enqueue_across([(kept, fila.NewTask("bill", id="done", priority=5)), (kept, fila.NewTask("", id="dead")),
                               (rare, unwanted)], atomic=True)
        done, dead = self._take(kept)
        self._ack([done])
        client.call(queue_pb2.NackRequest(queue=kept, leases=[{"task_id": "dead", "lease_token": dead.lease_token}],
                                          reject=True, reason="status 503", stack_trace="in send"))
        client.call(queue_pb2.RevokeRequest(scope=rare, keys=["key"]))
        client.call(admin_pb2.UpdateQueueRequest(queue=rare, settings={"default_ttl": {"seconds": 2 * HOUR}},
                                                 apply_to_existing=True))
        super().begin()

    def finish(self):
        super().finish()
        client, kept, rare = self._client, self._kept, self._rare
        expect(client.get_queue(rare).settings.rate.per_second, DAILY)
        expect(client.status(rare, "unwanted").state, "ready")
        check = queue_pb2.CheckRevokedRequest(queue=rare, scope=rare, tasks=[{"task_id": "unwanted", "key": "key"}])
        expect(list(client.call(check).revoke_times), ["unwanted"])
        wait_until(f"the ttl has reached the task in {rare}",
                   lambda: self._task(rare, "unwanted").HasField("expire_time"), PATIENCE_SECONDS)

        expect(client.call(admin_pb2.GetTaskRequest(queue=kept, task_id="dead")).attempts[-1].stack_trace, "in send")
        [cause] = client.call(admin_pb2.ListCausesRequest(queue=kept)).causes
        of_cause = {"cause": cause.id, "states": [admin_pb2.TASK_STATE_DEAD_OF_CAUSE]}
        client.call(admin_pb2.CancelTasksRequest(queue=kept, selection={"filter": of_cause}))
        client.call(admin_pb2.RerunTaskRequest(queue=kept, task_id="done", new_task_id="again"))
        [again] = self._take(kept)
        expect((again.payload, again.priority), (b"bill", 5))
        self._ack([again])
        client.call(admin_pb2.EraseTasksRequest(queue=kept, selection={"task_ids": ["done"]}))
        ended = {"states": [admin_pb2.TASK_STATE_ACKED, admin_pb2.TASK_STATE_CANCELLED]}
        history = client.call(admin_pb2.ListTasksRequest(queue=kept, filter=ended)).tasks
        expect([one.task.task_id for one in history], ["again", "dead"])


def run_stories(client, thread, stop):
    try:
        for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            name = f"story-{thread}-{number}"
            story = HistoryStory(client, name)
            story.begin()
            story.finish()
            sys.stdout.write(f"{name}\n")
            sys.stdout.flush()
    finally:
        stop.set()


def main():
    logging.getLogger("fila").setLevel(logging.ERROR)  # it warns of a node that is down
    client, threads, stop = fila.Client(sys.argv[1]), int(sys.argv[2]), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    # Nobody takes its first task, so every leader must skip its ticks.
    client.call(schedule_pb2.CreateScheduleRequest(schedule={
        "name": "careful", "every": {"seconds": 1}, "queue": "careful", "overlap": schedule_pb2.OVERLAP_SKIP}))
    longest = HistoryStory(client, "longest")
    longest.begin()
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        ends = pool.map(lambda thread: run_stories(client, thread, stop), range(threads))
        wait_for_stop(stop)
        list(ends)
    longest.finish()
    [careful] = client.call(schedule_pb2.ListSchedulesRequest()).schedules
    assert careful.tasks == 1 and careful.skipped > 0, careful


if __name__ == "__main__":
    main()
