"""The logic of the calls for queues, in the manner of _calls.py."""

from __future__ import annotations

import contextlib
import dataclasses
import numbers
from typing import Any, Callable, Dict, Mapping

from fila._base import _arguments
from fila._base._steps import Steps
from fila.errors import Conflict, NotFound
from fila.queues import Queue, QueueSettings, Rate
from fila.tasks import duration_option
from fila.v1 import admin_pb2

_KINDS = {field.name: str(field.type) for field in dataclasses.fields(QueueSettings)}


def get_queue(call: Callable[[Any], Steps[Any]], queue: str) -> Steps[Queue]:
    stats = yield from call(admin_pb2.GetQueueStatsRequest(queue=_arguments.queue_name(queue)))
    return Queue(stats.queue, stats.ready, stats.leased, stats.delayed, stats.dead, _settings_of(stats.settings),
                 stats.deliveries_paused, stats.enqueues_paused, stats.retrying)


def configure_queue(call: Callable[[Any], Steps[Any]], queue: str, given: Mapping[str, Any]) -> Steps[QueueSettings]:
    """The mask makes a node refuse a setting that it does not know. CreateQueue would ignore that."""
    queue = _arguments.queue_name(queue) or "default"
    fields = dict(_field(name, value) for name, value in given.items())
    request: Any = admin_pb2.GetQueueStatsRequest(queue=queue)
    if fields:
        settings = {name: value for name, value in fields.items() if value is not None}
        request = admin_pb2.UpdateQueueRequest(queue=queue, settings=admin_pb2.QueueSettings(**settings))
        request.update_mask.paths.extend(fields)
    with contextlib.suppress(NotFound):
        return _settings_of((yield from call(request)).settings)
    with contextlib.suppress(Conflict):  # somebody was faster
        yield from call(admin_pb2.CreateQueueRequest(queue=queue))
    return _settings_of((yield from call(request)).settings)


def _field(name: str, value: Any) -> Any:
    """The name and value in the API. None stays None."""
    if name not in _KINDS:
        raise TypeError(f"a queue has no setting {name}; it has {', '.join(_KINDS)}")
    encoded = None if value is None else _encoded(name, _KINDS[name], value)
    if name != "drop_expired":
        return name, encoded
    return "expired_tasks", admin_pb2.EXPIRED_TASKS_DROP if encoded else admin_pb2.EXPIRED_TASKS_DEAD


def _encoded(name: str, kind: str, value: Any) -> Any:
    if kind == "float":
        return duration_option(name, value)
    if kind == "int":
        field = admin_pb2.DESCRIPTOR.message_types_by_name["QueueSettings"].fields_by_name[name]
        return _count(name, value, 64 if field.type == field.TYPE_UINT64 else 32)
    if kind == "bool":
        if not isinstance(value, bool):
            raise _arguments.wrong_type(name, "a bool", value)
        return value
    rate = value if isinstance(value, Rate) else Rate(value)
    if not isinstance(rate.per_second, numbers.Real):
        raise _arguments.wrong_type(name, "deliveries per second, or a fila.Rate", rate.per_second)
    return admin_pb2.Rate(per_second=float(rate.per_second), burst=_count(f"{name}.burst", rate.burst, 32))


def _count(name: str, value: Any, bits: int) -> int:
    number = _arguments.whole(name, value)
    if not 0 <= number < 1 << bits:
        raise _arguments.invalid(name, "must not be negative" if number < 0 else "is too large")
    return number


def _settings_of(message: admin_pb2.QueueSettings) -> QueueSettings:
    values: Dict[str, Any] = {"drop_expired": message.expired_tasks == admin_pb2.EXPIRED_TASKS_DROP}
    for name in _KINDS.keys() - values.keys():
        value = getattr(message, name)
        if isinstance(value, admin_pb2.Rate):
            value = Rate(value.per_second, 0 if value.default_burst else value.burst) if value.per_second else None
        values[name] = value.ToMicroseconds() / 1e6 if _KINDS[name] == "float" else value
    return QueueSettings(**values)
