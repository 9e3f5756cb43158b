"""Adds to the contents what the rules of 0.5.0 leave in the log. Later rules differ, but must replay it the same."""

import contextlib

import grpc

from harness import wait_until
from history_contents import HistoryContents


class RuleContents(HistoryContents):
    def _fill_half(self, queue):
        super()._fill_half(queue)
        self._add_backoff(f"{queue}-backoff")
        self._add_outsider(f"{queue}-outsider", f"{queue}-open")

    def _add_backoff(self, queue):
        """In 0.5.0, the task returns sooner than the default backoff would let it."""
        self._create(queue, retry_delay="0.010s", max_attempts=10)
        self._add(queue, "flaky")
        for _ in range(4):
            self._nack(self._lease(queue), "READY", backoff=True)
            wait_until("it is back", lambda: self._nodes.task(queue, "flaky")["task"]["state"] == "TASK_STATE_READY")

    def _add_outsider(self, queue, open_set):
        """0.5.0 refuses the whole batch. Later releases add the sibling."""
        self._add(queue, "outsider", payload="")
        with contextlib.suppress(grpc.RpcError):
            self._nodes.call("EnqueueBatch", queue=queue, atomic=True,
                             tasks=[{"task_id": "outsider", "set": open_set}, {"task_id": "sibling"}])
            self._states[queue, "sibling"] = "READY"
