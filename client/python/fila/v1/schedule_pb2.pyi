from fila.v1 import admin_pb2 as _admin_pb2
from fila.v1 import queue_pb2 as _queue_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
MISSED_TICKS_ALL: MissedTicks
MISSED_TICKS_LATEST: MissedTicks
MISSED_TICKS_SKIP: MissedTicks
MISSED_TICKS_UNSPECIFIED: MissedTicks
OVERLAP_ALLOW: Overlap
OVERLAP_SKIP: Overlap
OVERLAP_UNSPECIFIED: Overlap
RUN_OUTCOME_CANCELLED: RunOutcome
RUN_OUTCOME_DEAD: RunOutcome
RUN_OUTCOME_DONE: RunOutcome
RUN_OUTCOME_RETRYING: RunOutcome
RUN_OUTCOME_RUNNING: RunOutcome
RUN_OUTCOME_UNSPECIFIED: RunOutcome
RUN_OUTCOME_WAITING: RunOutcome

class CreateScheduleRequest(_message.Message):
    __slots__ = ["replace", "schedule"]
    REPLACE_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    replace: bool
    schedule: Schedule
    def __init__(self, schedule: _Optional[_Union[Schedule, _Mapping]] = ..., replace: bool = ...) -> None: ...

class CreateScheduleResponse(_message.Message):
    __slots__ = ["index", "next_time", "warning"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_TIME_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_time: _timestamp_pb2.Timestamp
    warning: _queue_pb2.TaskWarning
    def __init__(self, next_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., index: _Optional[int] = ..., warning: _Optional[_Union[_queue_pb2.TaskWarning, _Mapping]] = ...) -> None: ...

class DeleteScheduleRequest(_message.Message):
    __slots__ = ["name"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class DeleteScheduleResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class ListSchedulesRequest(_message.Message):
    __slots__ = ["consistency", "page_size", "page_token"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    consistency: _admin_pb2.ReadConsistency
    page_size: int
    page_token: str
    def __init__(self, page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., consistency: _Optional[_Union[_admin_pb2.ReadConsistency, str]] = ...) -> None: ...

class ListSchedulesResponse(_message.Message):
    __slots__ = ["index", "next_page_token", "schedules"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SCHEDULES_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_page_token: str
    schedules: _containers.RepeatedCompositeFieldContainer[ListedSchedule]
    def __init__(self, schedules: _Optional[_Iterable[_Union[ListedSchedule, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class ListedSchedule(_message.Message):
    __slots__ = ["last_run", "last_time", "next_time", "paused", "problem", "schedule", "skipped", "tasks"]
    LAST_RUN_FIELD_NUMBER: _ClassVar[int]
    LAST_TIME_FIELD_NUMBER: _ClassVar[int]
    NEXT_TIME_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    SKIPPED_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    last_run: ScheduleRun
    last_time: _timestamp_pb2.Timestamp
    next_time: _timestamp_pb2.Timestamp
    paused: bool
    problem: str
    schedule: Schedule
    skipped: int
    tasks: int
    def __init__(self, schedule: _Optional[_Union[Schedule, _Mapping]] = ..., paused: bool = ..., next_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., last_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., tasks: _Optional[int] = ..., problem: _Optional[str] = ..., skipped: _Optional[int] = ..., last_run: _Optional[_Union[ScheduleRun, _Mapping]] = ...) -> None: ...

class PauseScheduleRequest(_message.Message):
    __slots__ = ["name"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class PauseScheduleResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class ResumeScheduleRequest(_message.Message):
    __slots__ = ["name"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class ResumeScheduleResponse(_message.Message):
    __slots__ = ["index", "next_time"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_TIME_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_time: _timestamp_pb2.Timestamp
    def __init__(self, next_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., index: _Optional[int] = ...) -> None: ...

class RunScheduleRequest(_message.Message):
    __slots__ = ["name", "request_id", "task_id"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    name: str
    request_id: str
    task_id: str
    def __init__(self, name: _Optional[str] = ..., task_id: _Optional[str] = ..., request_id: _Optional[str] = ...) -> None: ...

class RunScheduleResponse(_message.Message):
    __slots__ = ["receipt"]
    RECEIPT_FIELD_NUMBER: _ClassVar[int]
    receipt: _queue_pb2.Receipt
    def __init__(self, receipt: _Optional[_Union[_queue_pb2.Receipt, _Mapping]] = ...) -> None: ...

class Schedule(_message.Message):
    __slots__ = ["cron", "every", "missed", "name", "overlap", "queue", "task", "time_zone"]
    CRON_FIELD_NUMBER: _ClassVar[int]
    EVERY_FIELD_NUMBER: _ClassVar[int]
    MISSED_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    OVERLAP_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    cron: str
    every: _duration_pb2.Duration
    missed: MissedTicks
    name: str
    overlap: Overlap
    queue: str
    task: _queue_pb2.NewTask
    time_zone: str
    def __init__(self, name: _Optional[str] = ..., cron: _Optional[str] = ..., every: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., time_zone: _Optional[str] = ..., queue: _Optional[str] = ..., task: _Optional[_Union[_queue_pb2.NewTask, _Mapping]] = ..., missed: _Optional[_Union[MissedTicks, str]] = ..., overlap: _Optional[_Union[Overlap, str]] = ...) -> None: ...

class ScheduleRun(_message.Message):
    __slots__ = ["outcome", "reason", "task_id"]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    outcome: RunOutcome
    reason: str
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., outcome: _Optional[_Union[RunOutcome, str]] = ..., reason: _Optional[str] = ...) -> None: ...

class MissedTicks(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class Overlap(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class RunOutcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
