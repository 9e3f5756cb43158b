"""The backend for Django's tasks. Import these names from fila.django."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import sys
from datetime import datetime
from typing import Any, Dict, List, Mapping, Optional, Sequence, Set

from django.core.exceptions import ImproperlyConfigured
from django.utils import timezone
from django.utils.module_loading import autodiscover_modules, import_string

from fila._base import _arguments
from fila._base._queue_names import queue_name
from fila._worker import Worker, worker
from fila.client import Client
from fila.django import _declared, _records, _results, _running
from fila.django._api import backends, base, exceptions, signals
from fila.django._outbox import Outbox, OutboxOfTests
from fila.errors import Denied, NotFound, Unavailable
from fila.tasks import Label, NewTask, Seconds, Task, _Unset, encode, new_task
from fila.v1 import admin_pb2

_OWN_OPTIONS = ("PREFIX", "OUTBOX")  # the others are the client's
_OPTIONS = ("SERVERS", "TIMEOUT", "TLS_CA", "TLS_CERT", "TLS_KEY", "TOKEN_FILE", "HOOKS", *_OWN_OPTIONS)
_NAMES_MOST = 1000  # with QUEUES = [], a program can make up any number of them


class _Client(Client):
    def set_schedule(self, name: str, queue: str, payload: object = None, **options: Any) -> Optional[datetime]:
        """A Django task gets the priority that enqueue() would give it. With Fila's 0, it would wait for all others."""
        task = new_task(payload)
        record = _records.decode(encode(task.payload))
        if record and isinstance(task.priority, _Unset):
            priority = _records.priority_of(0)
            with contextlib.suppress(Exception):  # only workers need to be able to import the task
                declared = getattr(_declared.find(record["task"]), "priority", 0)
                priority = _records.priority_of(record.get("priority", declared))
            task = dataclasses.replace(task, priority=priority)
        return super().set_schedule(name, queue, task, **options)


@dataclasses.dataclass
class _Shared:
    """Django makes a backend for each thread or request."""

    client: Client
    status_only: Set[str] = dataclasses.field(default_factory=set)  # queues for which GetTask is denied


_shared: Dict[str, _Shared] = {}  # by alias and options
test_options: List[Dict[str, str]] = []  # of each DjangoCluster that is open; the last wins over all settings
_queue_names: Dict[str, Set[str]] = {}  # by alias: those of the tasks that it has seen


class Backend(backends.BaseTaskBackend):  # type: ignore[misc, name-defined]
    """Supports priorities, run_after, async tasks and results. It connects at its first call.

    Its OPTIONS are the arguments of fila.Client in upper case, such as SERVERS and TOKEN_FILE. HOOKS can have dotted
    paths of classes. PREFIX goes before the name of each queue. OUTBOX is the alias of a PostgreSQL database, or True
    for "default": tasks are then written to its table fila_outbox, in its current transaction.
    """

    supports_defer = supports_async_task = supports_get_result = supports_priority = True  # all of Django's features

    def __init__(self, alias: str, params: Mapping[str, Any]) -> None:
        super().__init__(alias, params)
        unknown = [name for name in self.options if name not in _OPTIONS]
        if unknown:
            raise ImproperlyConfigured(f"TASKS[{alias!r}] has the unknown option {unknown[0]!r}; Fila's backend has "
                                       f"{', '.join(_OPTIONS)}")
        self._prefix = self.options.get("PREFIX") or ""
        self._names = _queue_names.setdefault(alias, {base.DEFAULT_TASK_QUEUE_NAME})

    @property
    def client(self) -> Client:
        """The backend's own client, for cancelling, schedules and settings."""
        return self._shared.client

    def queue(self, name: str = "default") -> str:
        """What Fila calls a queue of Django's: it has the prefix, and a hash if Fila does not allow the name."""
        return queue_name(self._prefix + name)

    def validate_task(self, task: Any) -> None:
        """Django calls this for each task that is declared."""
        super().validate_task(task)
        _declared.known.setdefault(task.module_path, task)
        if len(self._names) < _NAMES_MOST:
            self._names.add(task.queue_name)

    def enqueue(self, task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        """Returns when a majority of the nodes has the task on disk. Raises a fila.Error otherwise. With OUTBOX,
        it only writes the row."""
        self.validate_task(task)
        options: Dict[str, Any] = dict(getattr(task, "fila_options", ()))
        chosen_id = _arguments.label("id", options.pop("id", ""))
        task_id = _records.id_of(queue_name(task.queue_name), task.module_path, chosen_id)
        result = _results.new_result(task, task_id, {"args": args, "kwargs": kwargs})
        if "replace_key" in options:
            key = _arguments.label("replace_key", options["replace_key"])
            options["replace_key"] = f"{_records.hash_of(task.module_path)}:{key}"
        # A repeat must have the same payload.
        named = dict(sorted(result.kwargs.items())) if chosen_id else result.kwargs
        record = {"task": task.module_path, "args": result.args, "kwargs": named,
                  "queue_name": task.queue_name, "priority": task.priority}
        if task.run_after and not chosen_id:
            record["run_after"] = task.run_after.isoformat()
        new = NewTask(_records.encode(record), task_id, {"task": task.module_path}, at=task.run_after,
                      priority=_records.priority_of(task.priority), **options)
        if outbox := self._outbox:
            outbox.add(self.client, self.queue(task.queue_name), new)
        else:
            self.client.enqueue(self.queue(task.queue_name), new)
        signals.task_enqueued.send_robust(type(self), task_result=_results.update(result, enqueued_at=timezone.now()))
        return result

    def get_result(self, result_id: str) -> Any:
        """Raises Django's TaskResultDoesNotExist once the queue has forgotten the task. It needs the permission
        `status`. Without `admin`, an unfinished task has no arguments, and an error has only its reason."""
        short_name, path_hash = _records.parts_of(result_id) or ("", "")
        name = next((each for each in self._queues() if queue_name(each) == short_name), "")
        with contextlib.suppress(NotFound):
            if name or (not self.queues and short_name and queue_name(short_name) == short_name):
                found = self._find(self.queue(name or short_name), str(result_id))
                record = _records.decode(found.result) or {}
                record.update(_records.decode(found.payload) or {})
                task = _declared.find(record["task"]) if record else _declared_with(path_hash)
                if task is not None:
                    task = _results.as_enqueued(task, self.alias, {"queue_name": name or short_name, **record})
                    return _results.result_of(task, found, str(result_id), record)
        raise _does_not_exist(sys.modules.get("django_tasks.exceptions"))(result_id)

    def workers(self, queues: Sequence[str] = (), *, concurrency: int = 1,
                lease: Optional[Seconds] = None) -> List[Worker]:
        """What `manage.py fila_worker` passes to Client.run: one worker for each of these queues, or else for each
        in QUEUES. If that is empty too, they are the queues of the declared tasks."""
        autodiscover_modules("tasks")
        for name in queues:
            if self.queues and name not in self.queues:
                raise ValueError(f"TASKS[{self.alias!r}] has no queue {name!r}, only {', '.join(self._queues())}")
        handler = functools.partial(_running.handle, self.alias)
        return [worker(self.queue(name), concurrency=concurrency, lease=lease)(handler)
                for name in dict.fromkeys(queues or self._queues())]

    @property
    def _shared(self) -> _Shared:
        options = {**self.options, **test_options[-1]} if test_options else self.options
        key = repr((self.alias, options))
        if key not in _shared:
            arguments = {name.lower(): value for name, value in options.items() if name not in _OWN_OPTIONS}
            hooks = [import_string(hook)() if isinstance(hook, str) else hook for hook in arguments.pop("hooks", ())]
            _shared.setdefault(key, _Shared(_Client(hooks=hooks, **arguments)))
        return _shared[key]

    @property
    def _outbox(self) -> Optional[Outbox]:
        database = self.options.get("OUTBOX")
        return (OutboxOfTests if test_options else Outbox)(database) if database else None

    def _queues(self) -> List[str]:
        return sorted(self.queues or self._names)

    def _find(self, queue: str, task_id: str) -> Any:
        """The cluster comes first, because a row can outlast its task's start, and the table has no index for ids."""
        try:
            return self._look_up(queue, task_id)
        except (NotFound, Unavailable) as error:
            if not self._outbox:
                raise
            if row := self._outbox.find(queue, task_id):
                return row
            if isinstance(error, Unavailable):
                raise
        # The relay may have moved it between the two looks. It deletes a row only after the cluster has the task.
        return self._look_up(queue, task_id)

    def _look_up(self, queue: str, task_id: str) -> Any:
        if queue not in self._shared.status_only:
            with contextlib.suppress(Denied):
                return self.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=task_id))
        status = self.client.call(admin_pb2.GetTaskStatusRequest(queue=queue, task_id=task_id))
        self._shared.status_only.add(queue)
        return _results.as_task_response(status)


@functools.lru_cache(maxsize=None)
def _does_not_exist(backport: Any) -> Any:
    """In Django 6, a program can still catch the backport's class."""
    own = exceptions.TaskResultDoesNotExist
    other = getattr(backport, own.__name__, own)
    return own if other is own else type(own.__name__, (own, other), {})


def _declared_with(path_hash: str) -> Optional[Any]:
    autodiscover_modules("tasks")
    return next((task for path, task in list(_declared.known.items()) if _records.hash_of(path) == path_hash), None)


def current_task() -> Optional[Task]:
    """In a Django task, the fila.Task that it runs as, for its `lease_lost` and `progress()`. Elsewhere, None."""
    return _running.current.get()


@dataclasses.dataclass(frozen=True)
class _TaskWithOptions(base.Task):  # type: ignore[misc, name-defined]
    fila_options: Any = ()  # pairs, so that it can be hashed


def with_options(task: Any, *, group: Label = "", replace_key: Label = "", max_delay: Optional[Seconds] = None,
                 id: Label = "", ttl: Optional[Seconds] = None, time_limit: Optional[Seconds] = None) -> Any:
    """As Django's task.using(), for the options of fila.NewTask. Other backends ignore them. An `id` or a
    `replace_key` only counts among the tasks of one function. The result's id is made of `id`, and is the same for each
    repeat.

        with_options(send_invoice, group=customer.pk).enqueue(order.pk)
    """
    given = {"group": group, "replace_key": replace_key, "max_delay": max_delay, "id": id, "ttl": ttl,
             "time_limit": time_limit}
    options = {**dict(getattr(task, "fila_options", ())),
               **{name: value for name, value in given.items() if value not in ("", None)}}
    fields = {field.name: getattr(task, field.name) for field in dataclasses.fields(base.Task)}
    return _TaskWithOptions(**fields, fila_options=tuple(options.items()))
