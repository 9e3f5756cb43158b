"""The exceptions of this package, and what an error of the cluster means for a call.

The first comment of queue.proto has the rules: which errors prove that nothing was done, and which may be repeated.
"""

from __future__ import annotations

import functools
from dataclasses import dataclass
from typing import Any, Dict, Mapping, Optional, Sequence, Tuple, Type

from fila.rpc import error_details_pb2, status_pb2

_CODES = ("OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
          "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
          "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED")


class Error(Exception):
    """A call failed. Catch a subclass to handle one kind of failure."""

    # From enqueue_many: by position, the Receipt of each task that was added, and None for the others that it has read.
    receipts: Sequence[Any] = ()

    def __init__(self, message: str, *, code: str = "", reason: str = "", metadata: Optional[Mapping[str, str]] = None,
                 retry_after: Optional[float] = None, maybe_done: bool = False) -> None:
        super().__init__(message)
        self.code = code  # gRPC's code, such as "NOT_FOUND"; empty if the error does not come from a call
        self.reason = reason  # Fila's reason, such as "QUEUE_FULL"; empty if the error does not come from a node
        self.metadata: Dict[str, str] = dict(metadata or {})  # more about the reason
        self.retry_after = retry_after  # seconds after which another try can succeed, if the node said so
        self.maybe_done = maybe_done  # the call may have taken effect; it is safe to repeat it with the same ids

    @property
    def temporary(self) -> bool:
        """The same call can succeed later, without anybody changing anything."""
        return isinstance(self, Unavailable) or self.retry_after is not None


class Unavailable(Error):
    """No node could do it within the timeout."""


class Refused(Error):
    """The cluster can't take it now: the queue is full or paused, a disk is full, or the nodes are overloaded."""


class SetNotOpen(Refused):
    """The task names a set that does not exist or has finished."""


class UpgradeNeeded(Refused):
    """A node is too old for a feature that the call uses."""


class Invalid(Error, ValueError):
    """The request is wrong."""


class Conflict(Error):
    """Something else has the same id or name: a task with another payload, a queue with other settings, or a set with
    another follow-up task."""


class NotFound(Error, LookupError):
    """There is no such queue, task, set or schedule. Finished tasks are forgotten after 10 minutes, unless their queue
    keeps them."""


class Denied(Error):
    """The token or certificate is unknown, or lacks the permission."""


class BatchFailed(Error):
    """Some tasks of a batch were not added. The others were."""

    def __init__(self, errors: Dict[int, Error], receipts: Sequence[Any] = (), cause: Optional[Error] = None) -> None:
        first = cause or errors[min(errors)]
        added = f", and {len(receipts) - len(errors)} were" if receipts else ""
        super().__init__(f"{len(errors)} tasks were not added{added}; the first error: {first}", code=first.code,
                         reason=first.reason, metadata=first.metadata, retry_after=first.retry_after,
                         maybe_done=any(error.maybe_done for error in errors.values()))
        self.errors = errors  # the Error of each task that was not added, by its position
        self.receipts = receipts
        self._cause = cause

    def __reduce__(self) -> Tuple[Any, ...]:
        if self._cause:
            return batch_stopped, (self.errors, self.receipts, self._cause)
        return BatchFailed, (self.errors, self.receipts)


def batch_stopped(errors: Dict[int, Error], receipts: Sequence[Any], cause: Error) -> BatchFailed:
    """For a call that has failed after earlier ones added tasks. It is also of that call's kind, such as Unavailable."""
    kind: Any = type(cause)
    return _batch_failed_and(kind)(errors, receipts, cause)


@functools.lru_cache(maxsize=None)
def _batch_failed_and(kind: Any) -> Type[BatchFailed]:
    return type("BatchFailed", (BatchFailed, kind), {})


class TaskFailed(Error):
    """The task has ended without a result: it is a dead letter, or it was cancelled or replaced."""

    @property
    def replaced_by(self) -> str:
        """The id of the newer task with the same replace_key; empty if this one was not replaced."""
        return self.metadata.get("replaced_by", "")


class SetFailed(Error):
    """From wait_set: the set requires success, and only failed members are left. It goes on if they are redriven."""


class ResultLost(Error, ValueError):
    """From reading a Result: the task is done, but its result is missing or incomplete."""


class NotDone(Error):
    """The task or set has not ended in time. It goes on."""


class LeaseLost(Error):
    """From Task.save_checkpoint: this attempt is over, and another worker may have the task."""


class WorkerStuck(Error):
    """From run(): so many handlers hang that the worker can't work any more. Only a new process helps, so this one
    exits 5 s later if the program has not ended by then."""


_KINDS: Dict[str, Type[Error]] = {
    "INVALID_ARGUMENT": Invalid, "OUT_OF_RANGE": Invalid, "UNIMPLEMENTED": Invalid, "ALREADY_EXISTS": Conflict,
    "NOT_FOUND": NotFound, "PERMISSION_DENIED": Denied, "UNAUTHENTICATED": Denied, "RESOURCE_EXHAUSTED": Refused,
    "FAILED_PRECONDITION": Refused, "DATA_LOSS": Error,
}
_KINDS_OF_REASONS: Dict[str, Type[Error]] = {"SET_NOT_OPEN": SetNotOpen, "UPGRADE_NEEDED": UpgradeNeeded}
_UNKNOWN_OUTCOME = ("DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "UNKNOWN", "INTERNAL")
_PROVES_NOTHING_WAS_DONE = ("INVALID_ARGUMENT", "ALREADY_EXISTS", "UNIMPLEMENTED")


@dataclass(eq=False)
class Failure(Exception):
    """One failed try of a call."""

    error: Error
    retry: bool  # another try with the same ids is safe and can succeed
    silent: bool  # the node did not answer
    verdict: bool  # earlier tries did nothing either: after a success, this error is impossible

    @property
    def broken(self) -> bool:
        """There is no connection to the node."""
        return self.silent and self.error.code == "UNAVAILABLE"


def no_answer(message: str, *, maybe_done: bool = False) -> Failure:
    return Failure(Unavailable(message, code="UNAVAILABLE", maybe_done=maybe_done), True, True, False)


def wrong_cluster(node: str) -> Failure:
    error = Unavailable(f"{node} belongs to another cluster", code="UNAVAILABLE", reason="WRONG_CLUSTER")
    return Failure(error, True, False, False)


def failure_of(status: status_pb2.Status) -> Failure:
    """What the status of a call, or of one task of a batch, means."""
    code = _CODES[status.code] if status.code < len(_CODES) else "UNKNOWN"
    info = error_details_pb2.ErrorInfo()
    retry_after: Optional[float] = None
    for detail in status.details:
        name = detail.type_url.rpartition("/")[2]
        if name == "google.rpc.ErrorInfo":
            info = error_details_pb2.ErrorInfo.FromString(detail.value)
        elif name == "google.rpc.RetryInfo":
            delay = error_details_pb2.RetryInfo.FromString(detail.value).retry_delay
            retry_after = delay.seconds + delay.nanos / 1e9
    from_fila = info.domain == "fila"
    if code == "RESOURCE_EXHAUSTED" and not from_fila and "message larger than max" in status.message:
        code = "INVALID_ARGUMENT"  # gRPC's own limit: no later try will pass it
    maybe_done = code in _UNKNOWN_OUTCOME or (code == "UNAVAILABLE" and not from_fila)
    retry = maybe_done or code == "UNAVAILABLE" or (code == "RESOURCE_EXHAUSTED" and retry_after is not None)
    reason = info.reason if from_fila else ""
    kind = _KINDS.get(code, Unavailable)
    if kind is Refused:
        kind = _KINDS_OF_REASONS.get(reason, Refused)
    error = kind(status.message, code=code, reason=reason, metadata=info.metadata, retry_after=retry_after,
                 maybe_done=maybe_done)
    silent = not from_fila and code in ("UNAVAILABLE", "DEADLINE_EXCEEDED")
    return Failure(error, retry, silent, code in _PROVES_NOTHING_WAS_DONE)
