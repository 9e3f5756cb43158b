"""Adds to the contents what a release can store since 0.6.0. checkpoint_checks.py knows what to expect of it."""

import grpc

from contents import DAY, LARGE, encoded
from harness import wait_until
from history_contents import HistoryContents

CLOCK_STEP_SECONDS = 30  # too short to end anything that the contents need
CHECKPOINTS = {"running": encoded(LARGE[:4096]), "dead": encoded(b"page 3"), "waiting": encoded(b"page 7")}
RETRIES = ("ready", "leased", "delayed")


class CheckpointContents(HistoryContents):
    def fill_first_half(self):
        """After one catch-up, cluster time falls behind again. So the dates of this half need the recorded distance."""
        self._step_clocks()
        self._nodes.call("CatchUpClock")
        self._step_clocks()
        super().fill_first_half()

    def fill_second_half(self):
        """Begins with entries that change the clock, a checkpoint and the index of retries in the store."""
        self._nodes.call("CatchUpClock")
        for dequeue in self.expected["dequeues"]:  # their repeats show other deadlines after a catch-up
            dequeue["tasks"] = self._nodes.call("Dequeue", **dequeue["request"])["tasks"]
        [running] = (leased for leased in self.expected["leases"] if leased["queue"] == "stored-checkpoints")
        self._save(running, CHECKPOINTS["running"], number=6)
        self._nodes.call("CancelTasks", queue="stored-retries", selection={"task_ids": ["given-up"]})
        self._states["stored-retries", "given-up"] = "CANCELLED"
        super().fill_second_half()
        for found in self._nodes.call("ListQueues")["queues"]:
            self.expected["queues"][found["queue"]].update(retrying=found["retrying"],
                                                           retrying_delayed=found["retrying_delayed"])
        self.expected["failures"] = self._nodes.call("ListFailures")["failures"]

    def fill_low_disk(self):
        """For nodes that are short of space, after the first half. A worker's next task has no room, so it waits."""
        [held] = (leased for leased in self.expected["leases"] if leased["queue"] == "stored-crawler")
        lease = {"task_id": held["task_id"], "lease_token": held["lease_token"]}
        follow_up = {"queue": "stored-history", "task": {"payload": encoded(LARGE * 20)}}
        self._expect_refusal("DISK_LOW", "CompleteAndEnqueue", queue=held["queue"], lease=lease, follow_ups=[follow_up])

    def _fill_half(self, queue):
        super()._fill_half(queue)
        self._add_checkpoints(f"{queue}-checkpoints")
        self._add_retries(f"{queue}-retries")
        self._add_backoff(f"{queue}-backoff")
        self._add_outsider(f"{queue}-outsider", f"{queue}-open")
        self._add_oversized(f"{queue}-small")
        self._add(f"{queue}-crawler", "page")
        self._hold(self._lease(f"{queue}-crawler"))

    def _step_clocks(self):
        self._nodes.move_clocks(CLOCK_STEP_SECONDS)
        wait_until("the new distance to the wall clock is recorded",
                   lambda: self._nodes.call("GetClusterStatus")["cluster_time_lag"] != "0s")

    def _save(self, leased, checkpoint, number):
        self._update("ExtendLease", leased, {"checkpoint": checkpoint, "checkpoint_number": number},
                     lease_duration=f"{DAY // 2}s")

    def _add_checkpoints(self, queue):
        self._add(queue, "running")
        running = self._lease(queue)
        self._save(running, encoded(b"page 1") if queue.startswith("stored") else CHECKPOINTS["running"], number=5)
        self._hold(running)
        self._add(queue, "dead", "DEAD")
        self._update("Nack", self._lease(queue), {"checkpoint": CHECKPOINTS["dead"]}, reject=True)
        self._add(queue, "waiting")
        self._update("Nack", self._lease(queue), {"checkpoint": CHECKPOINTS["waiting"]}, snooze=True)

    def _add_retries(self, queue):
        """A retry in each state, and a scheduled task, which is none."""
        for task_id in ("given-up", "delayed"):
            self._add(queue, task_id)
            self._nack(self._lease(queue), "DELAYED", delay=f"{DAY}s", reason="the gateway is down")
        for task_id in ("leased", "ready"):
            self._add(queue, task_id)
            self._nack(self._lease(queue), "READY", reason="the gateway is down", delay="0s")
            if task_id == "leased":
                self._hold(self._lease(queue))
        self._add(queue, "scheduled", "DELAYED", delay=f"{DAY}s")
        if queue.startswith("journal"):
            self._nodes.call("CancelTasks", queue=queue, selection={"task_ids": ["given-up"]})
            self._states[queue, "given-up"] = "CANCELLED"

    def _add_backoff(self, queue):
        """The default backoff outgrows the queue's delay."""
        self._create(queue, retry_delay="0.010s", max_attempts=10)
        self._add(queue, "flaky")
        for _ in range(3):
            self._nack(self._lease(queue), "READY", backoff=True)
            wait_until("it is back", lambda: self._nodes.task(queue, "flaky")["task"]["state"] == "TASK_STATE_READY")

    def _add_outsider(self, queue, open_set):
        """The set takes a duplicate, and does not count it."""
        self._add(queue, "outsider", payload="")
        added = self._nodes.call("EnqueueBatch", queue=queue, atomic=True,
                                 tasks=[{"task_id": "outsider", "set": open_set}, {"task_id": "sibling"}])
        assert added["results"][0]["receipt"]["warning"]["reason"] == "ID_OUTSIDE_SET", added
        self._states[queue, "sibling"] = "READY"

    def _add_oversized(self, queue):
        self._create(queue, max_bytes=100)
        self._expect_refusal("QUEUE_FULL", "Enqueue", queue=queue,
                             task={"task_id": "large", "payload": encoded(LARGE)})

    def _expect_refusal(self, reason, method, **fields):
        try:
            answer = self._nodes.call(method, **fields)
        except grpc.RpcError as error:
            assert reason.encode() in dict(error.trailing_metadata())["grpc-status-details-bin"], error
        else:
            raise AssertionError(f"{method} was not refused: {answer}")
