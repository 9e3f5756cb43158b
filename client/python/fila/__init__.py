"""The client and worker for Fila, a replicated, durable task queue.

    client = fila.Client("127.0.0.1:50051")
    client.enqueue("mail", {"to": "ana@example.com"})

    @fila.worker("mail", concurrency=8)
    def send(task: fila.Task) -> object: ...

    client.run(send)
"""

from fila._worker import Worker, worker
from fila.client import Client
from fila.errors import (BatchFailed, Conflict, Denied, Error, Invalid, LeaseLost, NotDone, NotFound, Refused,
                         ResultLost, SetFailed, SetNotOpen, TaskFailed, Unavailable, UpgradeNeeded, WorkerStuck)
from fila.hooks import Enqueue, Hook
from fila.queues import Queue, QueueSettings, Rate
from fila.schedules import Schedule
from fila.sets import OutboxSet, SetMember, TaskSet
from fila.status import Progress, TaskStatus
from fila.tasks import Done, FinishedSet, Later, NewTask, Receipt, Reject, Result, Retry, Task

__all__ = ["BatchFailed", "Client", "Conflict", "Denied", "Done", "Enqueue", "Error", "FinishedSet", "Hook", "Invalid",
           "Later", "LeaseLost", "NewTask", "NotDone", "NotFound", "OutboxSet", "Progress", "Queue", "QueueSettings",
           "Rate", "Receipt", "Refused", "Reject", "Result", "ResultLost", "Retry", "Schedule", "SetFailed",
           "SetMember", "SetNotOpen", "Task", "TaskFailed", "TaskSet", "TaskStatus", "Unavailable", "UpgradeNeeded",
           "Worker", "WorkerStuck", "worker"]
