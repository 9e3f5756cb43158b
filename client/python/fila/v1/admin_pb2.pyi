from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import field_mask_pb2 as _field_mask_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

ATTEMPT_END_EXPIRED: AttemptEnd
ATTEMPT_END_NACKED: AttemptEnd
ATTEMPT_END_TIMED_OUT: AttemptEnd
ATTEMPT_END_TOO_LATE: AttemptEnd
ATTEMPT_END_UNSPECIFIED: AttemptEnd
DESCRIPTOR: _descriptor.FileDescriptor
EXPIRED_TASKS_DEAD: ExpiredTasks
EXPIRED_TASKS_DROP: ExpiredTasks
EXPIRED_TASKS_UNSPECIFIED: ExpiredTasks
READ_CONSISTENCY_LINEARIZABLE: ReadConsistency
READ_CONSISTENCY_LOCAL: ReadConsistency
READ_CONSISTENCY_UNSPECIFIED: ReadConsistency
TASK_STATE_ACKED: TaskState
TASK_STATE_CANCELLED: TaskState
TASK_STATE_DEAD: TaskState
TASK_STATE_DEAD_OF_CAUSE: TaskState
TASK_STATE_DELAYED: TaskState
TASK_STATE_LEASED: TaskState
TASK_STATE_READY: TaskState
TASK_STATE_RETRYING: TaskState
TASK_STATE_UNSPECIFIED: TaskState
WAIT_KIND_DELAY: WaitKind
WAIT_KIND_DISK_LOW: WaitKind
WAIT_KIND_GROUP_LIMIT: WaitKind
WAIT_KIND_GROUP_ORDER: WaitKind
WAIT_KIND_GROUP_PAUSE: WaitKind
WAIT_KIND_GROUP_RATE: WaitKind
WAIT_KIND_GROUP_SNOOZE: WaitKind
WAIT_KIND_KEY: WaitKind
WAIT_KIND_NO_WORKER: WaitKind
WAIT_KIND_PAUSE: WaitKind
WAIT_KIND_PRIORITY: WaitKind
WAIT_KIND_QUEUE_LIMIT: WaitKind
WAIT_KIND_RATE: WaitKind
WAIT_KIND_RETRY: WaitKind
WAIT_KIND_SNOOZE: WaitKind
WAIT_KIND_SUSPECT: WaitKind
WAIT_KIND_UNSPECIFIED: WaitKind
WAIT_KIND_WORKERS_BUSY: WaitKind

class Attempt(_message.Message):
    __slots__ = ["attempt", "end", "end_time", "lease_time", "progress", "reason", "stack_trace", "worker_id"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    END_TIME_FIELD_NUMBER: _ClassVar[int]
    LEASE_TIME_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    STACK_TRACE_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    end: AttemptEnd
    end_time: _timestamp_pb2.Timestamp
    lease_time: _timestamp_pb2.Timestamp
    progress: TaskProgress
    reason: str
    stack_trace: str
    worker_id: str
    def __init__(self, attempt: _Optional[int] = ..., worker_id: _Optional[str] = ..., lease_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., end_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., end: _Optional[_Union[AttemptEnd, str]] = ..., reason: _Optional[str] = ..., progress: _Optional[_Union[TaskProgress, _Mapping]] = ..., stack_trace: _Optional[str] = ...) -> None: ...

class BlockingTask(_message.Message):
    __slots__ = ["task_id", "worker_id"]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    task_id: str
    worker_id: str
    def __init__(self, task_id: _Optional[str] = ..., worker_id: _Optional[str] = ...) -> None: ...

class CancelTasksRequest(_message.Message):
    __slots__ = ["queue", "selection"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SELECTION_FIELD_NUMBER: _ClassVar[int]
    queue: str
    selection: TaskSelection
    def __init__(self, queue: _Optional[str] = ..., selection: _Optional[_Union[TaskSelection, _Mapping]] = ...) -> None: ...

class CancelTasksResponse(_message.Message):
    __slots__ = ["cancelled", "index", "next_page_token"]
    CANCELLED_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    cancelled: int
    index: int
    next_page_token: str
    def __init__(self, cancelled: _Optional[int] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class Cause(_message.Message):
    __slots__ = ["example_reason", "example_task_id", "first_time", "groups", "id", "kind", "last_time", "pattern", "tasks"]
    EXAMPLE_REASON_FIELD_NUMBER: _ClassVar[int]
    EXAMPLE_TASK_ID_FIELD_NUMBER: _ClassVar[int]
    FIRST_TIME_FIELD_NUMBER: _ClassVar[int]
    GROUPS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    LAST_TIME_FIELD_NUMBER: _ClassVar[int]
    PATTERN_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    example_reason: str
    example_task_id: str
    first_time: _timestamp_pb2.Timestamp
    groups: _containers.RepeatedCompositeFieldContainer[GroupFailures]
    id: str
    kind: str
    last_time: _timestamp_pb2.Timestamp
    pattern: str
    tasks: int
    def __init__(self, id: _Optional[str] = ..., kind: _Optional[str] = ..., pattern: _Optional[str] = ..., tasks: _Optional[int] = ..., first_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., last_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., example_task_id: _Optional[str] = ..., example_reason: _Optional[str] = ..., groups: _Optional[_Iterable[_Union[GroupFailures, _Mapping]]] = ...) -> None: ...

class CreateQueueRequest(_message.Message):
    __slots__ = ["queue", "settings"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    settings: QueueSettings
    def __init__(self, queue: _Optional[str] = ..., settings: _Optional[_Union[QueueSettings, _Mapping]] = ...) -> None: ...

class CreateQueueResponse(_message.Message):
    __slots__ = ["index", "settings"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    index: int
    settings: QueueSettings
    def __init__(self, settings: _Optional[_Union[QueueSettings, _Mapping]] = ..., index: _Optional[int] = ...) -> None: ...

class DeleteQueueRequest(_message.Message):
    __slots__ = ["force", "queue"]
    FORCE_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    force: bool
    queue: str
    def __init__(self, queue: _Optional[str] = ..., force: bool = ...) -> None: ...

class DeleteQueueResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class EraseTasksRequest(_message.Message):
    __slots__ = ["queue", "selection"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SELECTION_FIELD_NUMBER: _ClassVar[int]
    queue: str
    selection: TaskSelection
    def __init__(self, queue: _Optional[str] = ..., selection: _Optional[_Union[TaskSelection, _Mapping]] = ...) -> None: ...

class EraseTasksResponse(_message.Message):
    __slots__ = ["erased", "index", "next_page_token"]
    ERASED_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    erased: int
    index: int
    next_page_token: str
    def __init__(self, erased: _Optional[int] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class Failure(_message.Message):
    __slots__ = ["dead", "example_queue", "example_reason", "example_task_id", "first_time", "groups", "kind", "last_time", "pattern", "queues", "retrying", "total_queues"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    EXAMPLE_QUEUE_FIELD_NUMBER: _ClassVar[int]
    EXAMPLE_REASON_FIELD_NUMBER: _ClassVar[int]
    EXAMPLE_TASK_ID_FIELD_NUMBER: _ClassVar[int]
    FIRST_TIME_FIELD_NUMBER: _ClassVar[int]
    GROUPS_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    LAST_TIME_FIELD_NUMBER: _ClassVar[int]
    PATTERN_FIELD_NUMBER: _ClassVar[int]
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    TOTAL_QUEUES_FIELD_NUMBER: _ClassVar[int]
    dead: int
    example_queue: str
    example_reason: str
    example_task_id: str
    first_time: _timestamp_pb2.Timestamp
    groups: _containers.RepeatedCompositeFieldContainer[GroupFailures]
    kind: str
    last_time: _timestamp_pb2.Timestamp
    pattern: str
    queues: _containers.RepeatedCompositeFieldContainer[QueueFailures]
    retrying: int
    total_queues: int
    def __init__(self, kind: _Optional[str] = ..., pattern: _Optional[str] = ..., dead: _Optional[int] = ..., retrying: _Optional[int] = ..., first_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., last_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., example_queue: _Optional[str] = ..., example_task_id: _Optional[str] = ..., example_reason: _Optional[str] = ..., queues: _Optional[_Iterable[_Union[QueueFailures, _Mapping]]] = ..., total_queues: _Optional[int] = ..., groups: _Optional[_Iterable[_Union[GroupFailures, _Mapping]]] = ...) -> None: ...

class FindTaskRequest(_message.Message):
    __slots__ = ["consistency", "task_id"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ...) -> None: ...

class FindTaskResponse(_message.Message):
    __slots__ = ["incomplete", "index", "tasks"]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    incomplete: bool
    index: int
    tasks: _containers.RepeatedCompositeFieldContainer[Task]
    def __init__(self, tasks: _Optional[_Iterable[_Union[Task, _Mapping]]] = ..., incomplete: bool = ..., index: _Optional[int] = ...) -> None: ...

class GetQueueStatsRequest(_message.Message):
    __slots__ = ["consistency", "queue"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    queue: str
    def __init__(self, queue: _Optional[str] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ...) -> None: ...

class GetQueueStatsResponse(_message.Message):
    __slots__ = ["added", "bytes", "dead", "delayed", "deliveries_paused", "demand", "enqueues_paused", "index", "kept", "kept_bytes", "leased", "oldest_age", "oldest_task_id", "queue", "ready", "retrying", "retrying_delayed", "settings", "temporary", "waits_for", "workers"]
    ADDED_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    DELAYED_FIELD_NUMBER: _ClassVar[int]
    DELIVERIES_PAUSED_FIELD_NUMBER: _ClassVar[int]
    DEMAND_FIELD_NUMBER: _ClassVar[int]
    ENQUEUES_PAUSED_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    KEPT_BYTES_FIELD_NUMBER: _ClassVar[int]
    KEPT_FIELD_NUMBER: _ClassVar[int]
    LEASED_FIELD_NUMBER: _ClassVar[int]
    OLDEST_AGE_FIELD_NUMBER: _ClassVar[int]
    OLDEST_TASK_ID_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    RETRYING_DELAYED_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    TEMPORARY_FIELD_NUMBER: _ClassVar[int]
    WAITS_FOR_FIELD_NUMBER: _ClassVar[int]
    WORKERS_FIELD_NUMBER: _ClassVar[int]
    added: int
    bytes: int
    dead: int
    delayed: int
    deliveries_paused: bool
    demand: int
    enqueues_paused: bool
    index: int
    kept: int
    kept_bytes: int
    leased: int
    oldest_age: _duration_pb2.Duration
    oldest_task_id: str
    queue: str
    ready: int
    retrying: int
    retrying_delayed: int
    settings: QueueSettings
    temporary: bool
    waits_for: _containers.RepeatedCompositeFieldContainer[WaitReason]
    workers: int
    def __init__(self, queue: _Optional[str] = ..., ready: _Optional[int] = ..., leased: _Optional[int] = ..., delayed: _Optional[int] = ..., dead: _Optional[int] = ..., oldest_age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., index: _Optional[int] = ..., settings: _Optional[_Union[QueueSettings, _Mapping]] = ..., deliveries_paused: bool = ..., enqueues_paused: bool = ..., bytes: _Optional[int] = ..., added: _Optional[int] = ..., demand: _Optional[int] = ..., workers: _Optional[int] = ..., oldest_task_id: _Optional[str] = ..., waits_for: _Optional[_Iterable[_Union[WaitReason, _Mapping]]] = ..., kept: _Optional[int] = ..., kept_bytes: _Optional[int] = ..., temporary: bool = ..., retrying: _Optional[int] = ..., retrying_delayed: _Optional[int] = ...) -> None: ...

class GetTaskRequest(_message.Message):
    __slots__ = ["consistency", "history_number", "queue", "task_id"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    HISTORY_NUMBER_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    history_number: int
    queue: str
    task_id: str
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ..., history_number: _Optional[int] = ...) -> None: ...

class GetTaskResponse(_message.Message):
    __slots__ = ["attempts", "checkpoint", "headers", "index", "payload", "result", "result_problem", "task", "traceparent", "tracestate"]
    class HeadersEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    TASK_FIELD_NUMBER: _ClassVar[int]
    TRACEPARENT_FIELD_NUMBER: _ClassVar[int]
    TRACESTATE_FIELD_NUMBER: _ClassVar[int]
    attempts: _containers.RepeatedCompositeFieldContainer[Attempt]
    checkpoint: bytes
    headers: _containers.ScalarMap[str, str]
    index: int
    payload: bytes
    result: bytes
    result_problem: str
    task: Task
    traceparent: str
    tracestate: str
    def __init__(self, task: _Optional[_Union[Task, _Mapping]] = ..., attempts: _Optional[_Iterable[_Union[Attempt, _Mapping]]] = ..., payload: _Optional[bytes] = ..., headers: _Optional[_Mapping[str, str]] = ..., index: _Optional[int] = ..., result: _Optional[bytes] = ..., result_problem: _Optional[str] = ..., traceparent: _Optional[str] = ..., tracestate: _Optional[str] = ..., checkpoint: _Optional[bytes] = ...) -> None: ...

class GetTaskStatusRequest(_message.Message):
    __slots__ = ["consistency", "queue", "task_id"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    queue: str
    task_id: str
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ...) -> None: ...

class GetTaskStatusResponse(_message.Message):
    __slots__ = ["attempt", "due_time", "end_time", "enqueue_time", "index", "progress", "reason", "replaced_by", "result", "result_problem", "state"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    DUE_TIME_FIELD_NUMBER: _ClassVar[int]
    END_TIME_FIELD_NUMBER: _ClassVar[int]
    ENQUEUE_TIME_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    REPLACED_BY_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    due_time: _timestamp_pb2.Timestamp
    end_time: _timestamp_pb2.Timestamp
    enqueue_time: _timestamp_pb2.Timestamp
    index: int
    progress: TaskProgress
    reason: str
    replaced_by: str
    result: bytes
    result_problem: str
    state: TaskState
    def __init__(self, state: _Optional[_Union[TaskState, str]] = ..., attempt: _Optional[int] = ..., enqueue_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., due_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., end_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., progress: _Optional[_Union[TaskProgress, _Mapping]] = ..., result: _Optional[bytes] = ..., result_problem: _Optional[str] = ..., reason: _Optional[str] = ..., replaced_by: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class GroupFailures(_message.Message):
    __slots__ = ["dead", "group", "retrying"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    dead: int
    group: str
    retrying: int
    def __init__(self, group: _Optional[str] = ..., dead: _Optional[int] = ..., retrying: _Optional[int] = ...) -> None: ...

class GroupSettings(_message.Message):
    __slots__ = ["max_leased", "max_tasks", "paused", "rate", "weight"]
    MAX_LEASED_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    WEIGHT_FIELD_NUMBER: _ClassVar[int]
    max_leased: int
    max_tasks: int
    paused: bool
    rate: Rate
    weight: int
    def __init__(self, rate: _Optional[_Union[Rate, _Mapping]] = ..., max_leased: _Optional[int] = ..., paused: bool = ..., weight: _Optional[int] = ..., max_tasks: _Optional[int] = ...) -> None: ...

class GroupSummary(_message.Message):
    __slots__ = ["dead", "group", "in_progress", "queue", "ready", "retrying", "settings", "tasks", "waits_for"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    IN_PROGRESS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    WAITS_FOR_FIELD_NUMBER: _ClassVar[int]
    dead: int
    group: str
    in_progress: int
    queue: str
    ready: int
    retrying: int
    settings: GroupSettings
    tasks: int
    waits_for: _containers.RepeatedCompositeFieldContainer[WaitReason]
    def __init__(self, group: _Optional[str] = ..., tasks: _Optional[int] = ..., ready: _Optional[int] = ..., in_progress: _Optional[int] = ..., settings: _Optional[_Union[GroupSettings, _Mapping]] = ..., waits_for: _Optional[_Iterable[_Union[WaitReason, _Mapping]]] = ..., retrying: _Optional[int] = ..., dead: _Optional[int] = ..., queue: _Optional[str] = ...) -> None: ...

class ListCausesRequest(_message.Message):
    __slots__ = ["consistency", "filter", "max_causes", "max_tasks", "queue"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    MAX_CAUSES_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    filter: TaskFilter
    max_causes: int
    max_tasks: int
    queue: str
    def __init__(self, queue: _Optional[str] = ..., filter: _Optional[_Union[TaskFilter, _Mapping]] = ..., max_causes: _Optional[int] = ..., max_tasks: _Optional[int] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ...) -> None: ...

class ListCausesResponse(_message.Message):
    __slots__ = ["causes", "incomplete", "index", "tasks"]
    CAUSES_FIELD_NUMBER: _ClassVar[int]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    causes: _containers.RepeatedCompositeFieldContainer[Cause]
    incomplete: bool
    index: int
    tasks: int
    def __init__(self, causes: _Optional[_Iterable[_Union[Cause, _Mapping]]] = ..., tasks: _Optional[int] = ..., incomplete: bool = ..., index: _Optional[int] = ...) -> None: ...

class ListFailuresRequest(_message.Message):
    __slots__ = ["cause", "consistency", "ended_before", "ended_from", "group", "max_causes", "max_tasks"]
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    ENDED_BEFORE_FIELD_NUMBER: _ClassVar[int]
    ENDED_FROM_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    MAX_CAUSES_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_FIELD_NUMBER: _ClassVar[int]
    cause: str
    consistency: ReadConsistency
    ended_before: _timestamp_pb2.Timestamp
    ended_from: _timestamp_pb2.Timestamp
    group: str
    max_causes: int
    max_tasks: int
    def __init__(self, ended_from: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., ended_before: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., cause: _Optional[str] = ..., max_causes: _Optional[int] = ..., max_tasks: _Optional[int] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ..., group: _Optional[str] = ...) -> None: ...

class ListFailuresResponse(_message.Message):
    __slots__ = ["dead", "failures", "incomplete", "incomplete_queues", "index", "queues_left_out", "retrying"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    FAILURES_FIELD_NUMBER: _ClassVar[int]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    INCOMPLETE_QUEUES_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    QUEUES_LEFT_OUT_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    dead: int
    failures: _containers.RepeatedCompositeFieldContainer[Failure]
    incomplete: bool
    incomplete_queues: _containers.RepeatedScalarFieldContainer[str]
    index: int
    queues_left_out: bool
    retrying: int
    def __init__(self, failures: _Optional[_Iterable[_Union[Failure, _Mapping]]] = ..., dead: _Optional[int] = ..., retrying: _Optional[int] = ..., incomplete: bool = ..., incomplete_queues: _Optional[_Iterable[str]] = ..., queues_left_out: bool = ..., index: _Optional[int] = ...) -> None: ...

class ListGroupsRequest(_message.Message):
    __slots__ = ["all_queues", "by_name", "consistency", "group", "max_groups", "only_failing", "only_restricted", "page_token", "queue"]
    ALL_QUEUES_FIELD_NUMBER: _ClassVar[int]
    BY_NAME_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    MAX_GROUPS_FIELD_NUMBER: _ClassVar[int]
    ONLY_FAILING_FIELD_NUMBER: _ClassVar[int]
    ONLY_RESTRICTED_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    all_queues: bool
    by_name: bool
    consistency: ReadConsistency
    group: str
    max_groups: int
    only_failing: bool
    only_restricted: bool
    page_token: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., max_groups: _Optional[int] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ..., group: _Optional[str] = ..., only_restricted: bool = ..., by_name: bool = ..., page_token: _Optional[str] = ..., only_failing: bool = ..., all_queues: bool = ...) -> None: ...

class ListGroupsResponse(_message.Message):
    __slots__ = ["groups", "index", "next_page_token", "total_groups"]
    GROUPS_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    TOTAL_GROUPS_FIELD_NUMBER: _ClassVar[int]
    groups: _containers.RepeatedCompositeFieldContainer[GroupSummary]
    index: int
    next_page_token: str
    total_groups: int
    def __init__(self, groups: _Optional[_Iterable[_Union[GroupSummary, _Mapping]]] = ..., total_groups: _Optional[int] = ..., index: _Optional[int] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class ListQueuesRequest(_message.Message):
    __slots__ = ["consistency", "page_size", "page_token"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    page_size: int
    page_token: str
    def __init__(self, page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ...) -> None: ...

class ListQueuesResponse(_message.Message):
    __slots__ = ["default_settings", "index", "next_page_token", "queues"]
    DEFAULT_SETTINGS_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    default_settings: QueueSettings
    index: int
    next_page_token: str
    queues: _containers.RepeatedCompositeFieldContainer[QueueSummary]
    def __init__(self, queues: _Optional[_Iterable[_Union[QueueSummary, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ..., default_settings: _Optional[_Union[QueueSettings, _Mapping]] = ...) -> None: ...

class ListTasksRequest(_message.Message):
    __slots__ = ["consistency", "filter", "page_size", "page_token", "queue", "task_id", "with_payload", "with_preview"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    WITH_PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    WITH_PREVIEW_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadConsistency
    filter: TaskFilter
    page_size: int
    page_token: str
    queue: str
    task_id: str
    with_payload: bool
    with_preview: bool
    def __init__(self, queue: _Optional[str] = ..., filter: _Optional[_Union[TaskFilter, _Mapping]] = ..., with_payload: bool = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., consistency: _Optional[_Union[ReadConsistency, str]] = ..., with_preview: bool = ..., task_id: _Optional[str] = ...) -> None: ...

class ListTasksResponse(_message.Message):
    __slots__ = ["index", "next_page_token", "tasks"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_page_token: str
    tasks: _containers.RepeatedCompositeFieldContainer[ListedTask]
    def __init__(self, tasks: _Optional[_Iterable[_Union[ListedTask, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class ListedTask(_message.Message):
    __slots__ = ["headers", "payload", "preview", "task"]
    class HeadersEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    PREVIEW_FIELD_NUMBER: _ClassVar[int]
    TASK_FIELD_NUMBER: _ClassVar[int]
    headers: _containers.ScalarMap[str, str]
    payload: bytes
    preview: PayloadPreview
    task: Task
    def __init__(self, task: _Optional[_Union[Task, _Mapping]] = ..., payload: _Optional[bytes] = ..., headers: _Optional[_Mapping[str, str]] = ..., preview: _Optional[_Union[PayloadPreview, _Mapping]] = ...) -> None: ...

class PauseQueueRequest(_message.Message):
    __slots__ = ["deliveries", "enqueues", "queue"]
    DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    ENQUEUES_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    deliveries: bool
    enqueues: bool
    queue: str
    def __init__(self, queue: _Optional[str] = ..., deliveries: bool = ..., enqueues: bool = ...) -> None: ...

class PauseQueueResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class PayloadPreview(_message.Message):
    __slots__ = ["payload_bytes", "text"]
    PAYLOAD_BYTES_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    payload_bytes: int
    text: str
    def __init__(self, text: _Optional[str] = ..., payload_bytes: _Optional[int] = ...) -> None: ...

class PurgeQueueRequest(_message.Message):
    __slots__ = ["queue", "request_id"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    queue: str
    request_id: str
    def __init__(self, queue: _Optional[str] = ..., request_id: _Optional[str] = ...) -> None: ...

class PurgeQueueResponse(_message.Message):
    __slots__ = ["cancelled", "index"]
    CANCELLED_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    cancelled: int
    index: int
    def __init__(self, cancelled: _Optional[int] = ..., index: _Optional[int] = ...) -> None: ...

class QueueFailures(_message.Message):
    __slots__ = ["dead", "queue", "retrying"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    dead: int
    queue: str
    retrying: int
    def __init__(self, queue: _Optional[str] = ..., dead: _Optional[int] = ..., retrying: _Optional[int] = ...) -> None: ...

class QueueSettings(_message.Message):
    __slots__ = ["dead_letter_retention", "dedup_window", "default_ttl", "expired_tasks", "keep_done", "keep_done_bytes", "lease_duration", "max_attempts", "max_bytes", "max_leased", "max_leased_per_group", "max_tasks", "max_tasks_per_group", "ordered_groups", "rate", "rate_per_group", "retry_delay", "retry_delay_max", "time_limit"]
    DEAD_LETTER_RETENTION_FIELD_NUMBER: _ClassVar[int]
    DEDUP_WINDOW_FIELD_NUMBER: _ClassVar[int]
    DEFAULT_TTL_FIELD_NUMBER: _ClassVar[int]
    EXPIRED_TASKS_FIELD_NUMBER: _ClassVar[int]
    KEEP_DONE_BYTES_FIELD_NUMBER: _ClassVar[int]
    KEEP_DONE_FIELD_NUMBER: _ClassVar[int]
    LEASE_DURATION_FIELD_NUMBER: _ClassVar[int]
    MAX_ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    MAX_LEASED_FIELD_NUMBER: _ClassVar[int]
    MAX_LEASED_PER_GROUP_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_PER_GROUP_FIELD_NUMBER: _ClassVar[int]
    ORDERED_GROUPS_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    RATE_PER_GROUP_FIELD_NUMBER: _ClassVar[int]
    RETRY_DELAY_FIELD_NUMBER: _ClassVar[int]
    RETRY_DELAY_MAX_FIELD_NUMBER: _ClassVar[int]
    TIME_LIMIT_FIELD_NUMBER: _ClassVar[int]
    dead_letter_retention: _duration_pb2.Duration
    dedup_window: _duration_pb2.Duration
    default_ttl: _duration_pb2.Duration
    expired_tasks: ExpiredTasks
    keep_done: _duration_pb2.Duration
    keep_done_bytes: int
    lease_duration: _duration_pb2.Duration
    max_attempts: int
    max_bytes: int
    max_leased: int
    max_leased_per_group: int
    max_tasks: int
    max_tasks_per_group: int
    ordered_groups: bool
    rate: Rate
    rate_per_group: Rate
    retry_delay: _duration_pb2.Duration
    retry_delay_max: _duration_pb2.Duration
    time_limit: _duration_pb2.Duration
    def __init__(self, lease_duration: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., max_attempts: _Optional[int] = ..., retry_delay: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., retry_delay_max: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., dedup_window: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., default_ttl: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., expired_tasks: _Optional[_Union[ExpiredTasks, str]] = ..., ordered_groups: bool = ..., dead_letter_retention: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., max_tasks: _Optional[int] = ..., max_bytes: _Optional[int] = ..., max_leased: _Optional[int] = ..., rate: _Optional[_Union[Rate, _Mapping]] = ..., time_limit: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., max_leased_per_group: _Optional[int] = ..., rate_per_group: _Optional[_Union[Rate, _Mapping]] = ..., keep_done: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., keep_done_bytes: _Optional[int] = ..., max_tasks_per_group: _Optional[int] = ...) -> None: ...

class QueueSummary(_message.Message):
    __slots__ = ["added", "bytes", "dead", "delayed", "deliveries_paused", "demand", "enqueues_paused", "kept", "kept_bytes", "leased", "oldest_age", "queue", "ready", "retrying", "retrying_delayed", "settings", "temporary", "workers"]
    ADDED_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    DELAYED_FIELD_NUMBER: _ClassVar[int]
    DELIVERIES_PAUSED_FIELD_NUMBER: _ClassVar[int]
    DEMAND_FIELD_NUMBER: _ClassVar[int]
    ENQUEUES_PAUSED_FIELD_NUMBER: _ClassVar[int]
    KEPT_BYTES_FIELD_NUMBER: _ClassVar[int]
    KEPT_FIELD_NUMBER: _ClassVar[int]
    LEASED_FIELD_NUMBER: _ClassVar[int]
    OLDEST_AGE_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    RETRYING_DELAYED_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    TEMPORARY_FIELD_NUMBER: _ClassVar[int]
    WORKERS_FIELD_NUMBER: _ClassVar[int]
    added: int
    bytes: int
    dead: int
    delayed: int
    deliveries_paused: bool
    demand: int
    enqueues_paused: bool
    kept: int
    kept_bytes: int
    leased: int
    oldest_age: _duration_pb2.Duration
    queue: str
    ready: int
    retrying: int
    retrying_delayed: int
    settings: QueueSettings
    temporary: bool
    workers: int
    def __init__(self, queue: _Optional[str] = ..., ready: _Optional[int] = ..., leased: _Optional[int] = ..., delayed: _Optional[int] = ..., dead: _Optional[int] = ..., oldest_age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., settings: _Optional[_Union[QueueSettings, _Mapping]] = ..., deliveries_paused: bool = ..., enqueues_paused: bool = ..., bytes: _Optional[int] = ..., added: _Optional[int] = ..., demand: _Optional[int] = ..., workers: _Optional[int] = ..., kept: _Optional[int] = ..., kept_bytes: _Optional[int] = ..., temporary: bool = ..., retrying: _Optional[int] = ..., retrying_delayed: _Optional[int] = ...) -> None: ...

class Rate(_message.Message):
    __slots__ = ["burst", "default_burst", "per_second"]
    BURST_FIELD_NUMBER: _ClassVar[int]
    DEFAULT_BURST_FIELD_NUMBER: _ClassVar[int]
    PER_SECOND_FIELD_NUMBER: _ClassVar[int]
    burst: int
    default_burst: bool
    per_second: float
    def __init__(self, per_second: _Optional[float] = ..., burst: _Optional[int] = ..., default_burst: bool = ...) -> None: ...

class RedriveTasksRequest(_message.Message):
    __slots__ = ["dry_run", "filter", "max_tasks", "page_token", "queue", "rate", "request_id", "task_ids", "to_queue"]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    TASK_IDS_FIELD_NUMBER: _ClassVar[int]
    TO_QUEUE_FIELD_NUMBER: _ClassVar[int]
    dry_run: bool
    filter: TaskFilter
    max_tasks: int
    page_token: str
    queue: str
    rate: float
    request_id: str
    task_ids: _containers.RepeatedScalarFieldContainer[str]
    to_queue: str
    def __init__(self, queue: _Optional[str] = ..., task_ids: _Optional[_Iterable[str]] = ..., max_tasks: _Optional[int] = ..., request_id: _Optional[str] = ..., filter: _Optional[_Union[TaskFilter, _Mapping]] = ..., page_token: _Optional[str] = ..., dry_run: bool = ..., to_queue: _Optional[str] = ..., rate: _Optional[float] = ...) -> None: ...

class RedriveTasksResponse(_message.Message):
    __slots__ = ["dead", "next_page_token", "not_dead", "not_found", "redriven", "refused"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    NOT_DEAD_FIELD_NUMBER: _ClassVar[int]
    NOT_FOUND_FIELD_NUMBER: _ClassVar[int]
    REDRIVEN_FIELD_NUMBER: _ClassVar[int]
    REFUSED_FIELD_NUMBER: _ClassVar[int]
    dead: int
    next_page_token: str
    not_dead: int
    not_found: int
    redriven: int
    refused: int
    def __init__(self, redriven: _Optional[int] = ..., not_dead: _Optional[int] = ..., not_found: _Optional[int] = ..., dead: _Optional[int] = ..., refused: _Optional[int] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class ReleaseTasksRequest(_message.Message):
    __slots__ = ["queue", "selection"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SELECTION_FIELD_NUMBER: _ClassVar[int]
    queue: str
    selection: TaskSelection
    def __init__(self, queue: _Optional[str] = ..., selection: _Optional[_Union[TaskSelection, _Mapping]] = ...) -> None: ...

class ReleaseTasksResponse(_message.Message):
    __slots__ = ["index", "next_page_token", "released"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    RELEASED_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_page_token: str
    released: int
    def __init__(self, released: _Optional[int] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class RerunTaskRequest(_message.Message):
    __slots__ = ["history_number", "new_task_id", "queue", "request_id", "task_id"]
    HISTORY_NUMBER_FIELD_NUMBER: _ClassVar[int]
    NEW_TASK_ID_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    history_number: int
    new_task_id: str
    queue: str
    request_id: str
    task_id: str
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., history_number: _Optional[int] = ..., new_task_id: _Optional[str] = ..., request_id: _Optional[str] = ...) -> None: ...

class RerunTaskResponse(_message.Message):
    __slots__ = ["duplicate", "index", "task_id"]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    duplicate: bool
    index: int
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., duplicate: bool = ..., index: _Optional[int] = ...) -> None: ...

class ResumeQueueRequest(_message.Message):
    __slots__ = ["deliveries", "enqueues", "queue"]
    DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    ENQUEUES_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    deliveries: bool
    enqueues: bool
    queue: str
    def __init__(self, queue: _Optional[str] = ..., deliveries: bool = ..., enqueues: bool = ...) -> None: ...

class ResumeQueueResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class RunTasksRequest(_message.Message):
    __slots__ = ["queue", "selection"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SELECTION_FIELD_NUMBER: _ClassVar[int]
    queue: str
    selection: TaskSelection
    def __init__(self, queue: _Optional[str] = ..., selection: _Optional[_Union[TaskSelection, _Mapping]] = ...) -> None: ...

class RunTasksResponse(_message.Message):
    __slots__ = ["index", "next_page_token", "started"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_page_token: str
    started: int
    def __init__(self, started: _Optional[int] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class Task(_message.Message):
    __slots__ = ["age", "attempt", "due_time", "end_reason", "end_time", "enqueue_time", "expire_time", "group", "history_number", "last_attempt", "lease_time", "priority", "progress", "queue", "replace_key", "replaced_by", "retrying", "set", "snooze_reason", "snoozes", "state", "task_id", "time_limit", "waits_for", "webhook_id", "worker_id"]
    AGE_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    DUE_TIME_FIELD_NUMBER: _ClassVar[int]
    END_REASON_FIELD_NUMBER: _ClassVar[int]
    END_TIME_FIELD_NUMBER: _ClassVar[int]
    ENQUEUE_TIME_FIELD_NUMBER: _ClassVar[int]
    EXPIRE_TIME_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    HISTORY_NUMBER_FIELD_NUMBER: _ClassVar[int]
    LAST_ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    LEASE_TIME_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REPLACED_BY_FIELD_NUMBER: _ClassVar[int]
    REPLACE_KEY_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    SNOOZES_FIELD_NUMBER: _ClassVar[int]
    SNOOZE_REASON_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    TIME_LIMIT_FIELD_NUMBER: _ClassVar[int]
    WAITS_FOR_FIELD_NUMBER: _ClassVar[int]
    WEBHOOK_ID_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    age: _duration_pb2.Duration
    attempt: int
    due_time: _timestamp_pb2.Timestamp
    end_reason: str
    end_time: _timestamp_pb2.Timestamp
    enqueue_time: _timestamp_pb2.Timestamp
    expire_time: _timestamp_pb2.Timestamp
    group: str
    history_number: int
    last_attempt: Attempt
    lease_time: _timestamp_pb2.Timestamp
    priority: int
    progress: TaskProgress
    queue: str
    replace_key: str
    replaced_by: str
    retrying: bool
    set: str
    snooze_reason: str
    snoozes: int
    state: TaskState
    task_id: str
    time_limit: _duration_pb2.Duration
    waits_for: _containers.RepeatedCompositeFieldContainer[WaitReason]
    webhook_id: str
    worker_id: str
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., state: _Optional[_Union[TaskState, str]] = ..., attempt: _Optional[int] = ..., enqueue_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., worker_id: _Optional[str] = ..., due_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., last_attempt: _Optional[_Union[Attempt, _Mapping]] = ..., priority: _Optional[int] = ..., group: _Optional[str] = ..., expire_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., time_limit: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., set: _Optional[str] = ..., progress: _Optional[_Union[TaskProgress, _Mapping]] = ..., waits_for: _Optional[_Iterable[_Union[WaitReason, _Mapping]]] = ..., snoozes: _Optional[int] = ..., snooze_reason: _Optional[str] = ..., replace_key: _Optional[str] = ..., replaced_by: _Optional[str] = ..., history_number: _Optional[int] = ..., end_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., lease_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., end_reason: _Optional[str] = ..., retrying: bool = ..., webhook_id: _Optional[str] = ...) -> None: ...

class TaskFilter(_message.Message):
    __slots__ = ["cause", "ended_before", "ended_from", "group", "headers", "history_number", "max_age", "min_age", "priority", "states", "worker_id"]
    class HeadersEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    ENDED_BEFORE_FIELD_NUMBER: _ClassVar[int]
    ENDED_FROM_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    HISTORY_NUMBER_FIELD_NUMBER: _ClassVar[int]
    MAX_AGE_FIELD_NUMBER: _ClassVar[int]
    MIN_AGE_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    cause: str
    ended_before: _timestamp_pb2.Timestamp
    ended_from: _timestamp_pb2.Timestamp
    group: str
    headers: _containers.ScalarMap[str, str]
    history_number: int
    max_age: _duration_pb2.Duration
    min_age: _duration_pb2.Duration
    priority: int
    states: _containers.RepeatedScalarFieldContainer[TaskState]
    worker_id: str
    def __init__(self, states: _Optional[_Iterable[_Union[TaskState, str]]] = ..., headers: _Optional[_Mapping[str, str]] = ..., worker_id: _Optional[str] = ..., min_age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., max_age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., priority: _Optional[int] = ..., group: _Optional[str] = ..., cause: _Optional[str] = ..., ended_from: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., ended_before: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., history_number: _Optional[int] = ...) -> None: ...

class TaskProgress(_message.Message):
    __slots__ = ["done", "note", "total"]
    DONE_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    TOTAL_FIELD_NUMBER: _ClassVar[int]
    done: int
    note: str
    total: int
    def __init__(self, done: _Optional[int] = ..., total: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class TaskSelection(_message.Message):
    __slots__ = ["dry_run", "filter", "page_token", "task_ids"]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    TASK_IDS_FIELD_NUMBER: _ClassVar[int]
    dry_run: bool
    filter: TaskFilter
    page_token: str
    task_ids: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, task_ids: _Optional[_Iterable[str]] = ..., filter: _Optional[_Union[TaskFilter, _Mapping]] = ..., page_token: _Optional[str] = ..., dry_run: bool = ...) -> None: ...

class UpdateGroupRequest(_message.Message):
    __slots__ = ["group", "queue", "settings", "update_mask"]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    UPDATE_MASK_FIELD_NUMBER: _ClassVar[int]
    group: str
    queue: str
    settings: GroupSettings
    update_mask: _field_mask_pb2.FieldMask
    def __init__(self, queue: _Optional[str] = ..., group: _Optional[str] = ..., settings: _Optional[_Union[GroupSettings, _Mapping]] = ..., update_mask: _Optional[_Union[_field_mask_pb2.FieldMask, _Mapping]] = ...) -> None: ...

class UpdateGroupResponse(_message.Message):
    __slots__ = ["index", "settings"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    index: int
    settings: GroupSettings
    def __init__(self, settings: _Optional[_Union[GroupSettings, _Mapping]] = ..., index: _Optional[int] = ...) -> None: ...

class UpdateQueueRequest(_message.Message):
    __slots__ = ["apply_to_existing", "queue", "settings", "update_mask"]
    APPLY_TO_EXISTING_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    UPDATE_MASK_FIELD_NUMBER: _ClassVar[int]
    apply_to_existing: bool
    queue: str
    settings: QueueSettings
    update_mask: _field_mask_pb2.FieldMask
    def __init__(self, queue: _Optional[str] = ..., settings: _Optional[_Union[QueueSettings, _Mapping]] = ..., update_mask: _Optional[_Union[_field_mask_pb2.FieldMask, _Mapping]] = ..., apply_to_existing: bool = ...) -> None: ...

class UpdateQueueResponse(_message.Message):
    __slots__ = ["applied_to_existing", "index", "settings"]
    APPLIED_TO_EXISTING_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    applied_to_existing: bool
    index: int
    settings: QueueSettings
    def __init__(self, settings: _Optional[_Union[QueueSettings, _Mapping]] = ..., index: _Optional[int] = ..., applied_to_existing: bool = ...) -> None: ...

class WaitReason(_message.Message):
    __slots__ = ["blocking", "kind", "text", "until"]
    BLOCKING_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    UNTIL_FIELD_NUMBER: _ClassVar[int]
    blocking: _containers.RepeatedCompositeFieldContainer[BlockingTask]
    kind: WaitKind
    text: str
    until: _timestamp_pb2.Timestamp
    def __init__(self, kind: _Optional[_Union[WaitKind, str]] = ..., text: _Optional[str] = ..., until: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., blocking: _Optional[_Iterable[_Union[BlockingTask, _Mapping]]] = ...) -> None: ...

class ReadConsistency(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class ExpiredTasks(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class WaitKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class TaskState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class AttemptEnd(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
