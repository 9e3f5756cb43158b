from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from fila.rpc import status_pb2 as _status_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

ACK_STATUS_ALREADY_DONE: AckStatus
ACK_STATUS_NOT_FOUND: AckStatus
ACK_STATUS_OK: AckStatus
ACK_STATUS_STALE_LEASE: AckStatus
ACK_STATUS_UNSPECIFIED: AckStatus
DESCRIPTOR: _descriptor.FileDescriptor
FIRST_TASK_STATE_CANCELLED: FirstTaskState
FIRST_TASK_STATE_DEAD: FirstTaskState
FIRST_TASK_STATE_DELAYED: FirstTaskState
FIRST_TASK_STATE_DONE: FirstTaskState
FIRST_TASK_STATE_LEASED: FirstTaskState
FIRST_TASK_STATE_READY: FirstTaskState
FIRST_TASK_STATE_UNSPECIFIED: FirstTaskState
LEASE_END_CANCELLED: LeaseEnd
LEASE_END_LOST: LeaseEnd
LEASE_END_TIMED_OUT: LeaseEnd
LEASE_END_UNSPECIFIED: LeaseEnd
TASK_END_CANCELLED: TaskEnd
TASK_END_DEAD: TaskEnd
TASK_END_DONE: TaskEnd
TASK_END_UNSPECIFIED: TaskEnd

class AckRequest(_message.Message):
    __slots__ = ["leases", "queue"]
    LEASES_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    leases: _containers.RepeatedCompositeFieldContainer[LeaseRef]
    queue: str
    def __init__(self, queue: _Optional[str] = ..., leases: _Optional[_Iterable[_Union[LeaseRef, _Mapping]]] = ...) -> None: ...

class AckResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[AckResult]
    def __init__(self, results: _Optional[_Iterable[_Union[AckResult, _Mapping]]] = ...) -> None: ...

class AckResult(_message.Message):
    __slots__ = ["result_problem", "status", "task_id"]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    STATUS_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    result_problem: str
    status: AckStatus
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., status: _Optional[_Union[AckStatus, str]] = ..., result_problem: _Optional[str] = ...) -> None: ...

class CheckRevokedRequest(_message.Message):
    __slots__ = ["queue", "scope", "tasks"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SCOPE_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    scope: str
    tasks: _containers.RepeatedCompositeFieldContainer[RevocableTask]
    def __init__(self, queue: _Optional[str] = ..., scope: _Optional[str] = ..., tasks: _Optional[_Iterable[_Union[RevocableTask, _Mapping]]] = ...) -> None: ...

class CheckRevokedResponse(_message.Message):
    __slots__ = ["revoke_times"]
    class RevokeTimesEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: _timestamp_pb2.Timestamp
        def __init__(self, key: _Optional[str] = ..., value: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...
    REVOKE_TIMES_FIELD_NUMBER: _ClassVar[int]
    revoke_times: _containers.MessageMap[str, _timestamp_pb2.Timestamp]
    def __init__(self, revoke_times: _Optional[_Mapping[str, _timestamp_pb2.Timestamp]] = ...) -> None: ...

class CompleteAndEnqueueRequest(_message.Message):
    __slots__ = ["follow_ups", "lease", "queue"]
    FOLLOW_UPS_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    follow_ups: _containers.RepeatedCompositeFieldContainer[EnqueueRequest]
    lease: LeaseRef
    queue: str
    def __init__(self, queue: _Optional[str] = ..., lease: _Optional[_Union[LeaseRef, _Mapping]] = ..., follow_ups: _Optional[_Iterable[_Union[EnqueueRequest, _Mapping]]] = ...) -> None: ...

class CompleteAndEnqueueResponse(_message.Message):
    __slots__ = ["receipts", "result_problem", "status"]
    RECEIPTS_FIELD_NUMBER: _ClassVar[int]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    STATUS_FIELD_NUMBER: _ClassVar[int]
    receipts: _containers.RepeatedCompositeFieldContainer[Receipt]
    result_problem: str
    status: AckStatus
    def __init__(self, status: _Optional[_Union[AckStatus, str]] = ..., receipts: _Optional[_Iterable[_Union[Receipt, _Mapping]]] = ..., result_problem: _Optional[str] = ...) -> None: ...

class ConsumeRequest(_message.Message):
    __slots__ = ["ack", "begun", "credit", "credit_bytes", "extend", "nack", "no_more_tasks", "start"]
    ACK_FIELD_NUMBER: _ClassVar[int]
    BEGUN_FIELD_NUMBER: _ClassVar[int]
    CREDIT_BYTES_FIELD_NUMBER: _ClassVar[int]
    CREDIT_FIELD_NUMBER: _ClassVar[int]
    EXTEND_FIELD_NUMBER: _ClassVar[int]
    NACK_FIELD_NUMBER: _ClassVar[int]
    NO_MORE_TASKS_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    ack: AckRequest
    begun: int
    credit: int
    credit_bytes: int
    extend: ExtendLeaseRequest
    nack: NackRequest
    no_more_tasks: bool
    start: ConsumeStart
    def __init__(self, start: _Optional[_Union[ConsumeStart, _Mapping]] = ..., credit: _Optional[int] = ..., credit_bytes: _Optional[int] = ..., begun: _Optional[int] = ..., ack: _Optional[_Union[AckRequest, _Mapping]] = ..., nack: _Optional[_Union[NackRequest, _Mapping]] = ..., extend: _Optional[_Union[ExtendLeaseRequest, _Mapping]] = ..., no_more_tasks: bool = ...) -> None: ...

class ConsumeResponse(_message.Message):
    __slots__ = ["ack", "begun", "ended", "error", "extend", "nack", "tasks"]
    ACK_FIELD_NUMBER: _ClassVar[int]
    BEGUN_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    EXTEND_FIELD_NUMBER: _ClassVar[int]
    NACK_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    ack: AckResponse
    begun: int
    ended: _containers.RepeatedCompositeFieldContainer[EndedLease]
    error: _status_pb2.Status
    extend: ExtendLeaseResponse
    nack: NackResponse
    tasks: _containers.RepeatedCompositeFieldContainer[LeasedTask]
    def __init__(self, tasks: _Optional[_Iterable[_Union[LeasedTask, _Mapping]]] = ..., begun: _Optional[int] = ..., ack: _Optional[_Union[AckResponse, _Mapping]] = ..., nack: _Optional[_Union[NackResponse, _Mapping]] = ..., extend: _Optional[_Union[ExtendLeaseResponse, _Mapping]] = ..., error: _Optional[_Union[_status_pb2.Status, _Mapping]] = ..., ended: _Optional[_Iterable[_Union[EndedLease, _Mapping]]] = ...) -> None: ...

class ConsumeStart(_message.Message):
    __slots__ = ["concurrency", "held", "lease_duration", "queue", "return_unbegun", "worker_id", "worker_info"]
    CONCURRENCY_FIELD_NUMBER: _ClassVar[int]
    HELD_FIELD_NUMBER: _ClassVar[int]
    LEASE_DURATION_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    RETURN_UNBEGUN_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    WORKER_INFO_FIELD_NUMBER: _ClassVar[int]
    concurrency: int
    held: _containers.RepeatedCompositeFieldContainer[LeaseRef]
    lease_duration: _duration_pb2.Duration
    queue: str
    return_unbegun: bool
    worker_id: str
    worker_info: WorkerInfo
    def __init__(self, queue: _Optional[str] = ..., worker_id: _Optional[str] = ..., lease_duration: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., return_unbegun: bool = ..., worker_info: _Optional[_Union[WorkerInfo, _Mapping]] = ..., concurrency: _Optional[int] = ..., held: _Optional[_Iterable[_Union[LeaseRef, _Mapping]]] = ...) -> None: ...

class DequeueRequest(_message.Message):
    __slots__ = ["lease_duration", "max_tasks", "prefetch", "queue", "request_id", "wait", "worker_id", "worker_info"]
    LEASE_DURATION_FIELD_NUMBER: _ClassVar[int]
    MAX_TASKS_FIELD_NUMBER: _ClassVar[int]
    PREFETCH_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    WAIT_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    WORKER_INFO_FIELD_NUMBER: _ClassVar[int]
    lease_duration: _duration_pb2.Duration
    max_tasks: int
    prefetch: int
    queue: str
    request_id: str
    wait: _duration_pb2.Duration
    worker_id: str
    worker_info: WorkerInfo
    def __init__(self, queue: _Optional[str] = ..., max_tasks: _Optional[int] = ..., wait: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., lease_duration: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., worker_id: _Optional[str] = ..., request_id: _Optional[str] = ..., worker_info: _Optional[_Union[WorkerInfo, _Mapping]] = ..., prefetch: _Optional[int] = ...) -> None: ...

class DequeueResponse(_message.Message):
    __slots__ = ["tasks"]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    tasks: _containers.RepeatedCompositeFieldContainer[LeasedTask]
    def __init__(self, tasks: _Optional[_Iterable[_Union[LeasedTask, _Mapping]]] = ...) -> None: ...

class EndedLease(_message.Message):
    __slots__ = ["lease_token", "reason", "task_id"]
    LEASE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    lease_token: int
    reason: LeaseEnd
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., lease_token: _Optional[int] = ..., reason: _Optional[_Union[LeaseEnd, str]] = ...) -> None: ...

class EnqueueBatchRequest(_message.Message):
    __slots__ = ["atomic", "queue", "tasks"]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    atomic: bool
    queue: str
    tasks: _containers.RepeatedCompositeFieldContainer[NewTask]
    def __init__(self, queue: _Optional[str] = ..., tasks: _Optional[_Iterable[_Union[NewTask, _Mapping]]] = ..., atomic: bool = ...) -> None: ...

class EnqueueBatchResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[EnqueueResult]
    def __init__(self, results: _Optional[_Iterable[_Union[EnqueueResult, _Mapping]]] = ...) -> None: ...

class EnqueueRequest(_message.Message):
    __slots__ = ["queue", "task", "temporary_queue"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_FIELD_NUMBER: _ClassVar[int]
    TEMPORARY_QUEUE_FIELD_NUMBER: _ClassVar[int]
    queue: str
    task: NewTask
    temporary_queue: bool
    def __init__(self, queue: _Optional[str] = ..., task: _Optional[_Union[NewTask, _Mapping]] = ..., temporary_queue: bool = ...) -> None: ...

class EnqueueResponse(_message.Message):
    __slots__ = ["receipt"]
    RECEIPT_FIELD_NUMBER: _ClassVar[int]
    receipt: Receipt
    def __init__(self, receipt: _Optional[_Union[Receipt, _Mapping]] = ...) -> None: ...

class EnqueueResult(_message.Message):
    __slots__ = ["error", "receipt"]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    RECEIPT_FIELD_NUMBER: _ClassVar[int]
    error: _status_pb2.Status
    receipt: Receipt
    def __init__(self, receipt: _Optional[_Union[Receipt, _Mapping]] = ..., error: _Optional[_Union[_status_pb2.Status, _Mapping]] = ...) -> None: ...

class EnqueueStreamRequest(_message.Message):
    __slots__ = ["per_task", "queue", "sequence", "tasks"]
    PER_TASK_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    per_task: bool
    queue: str
    sequence: int
    tasks: _containers.RepeatedCompositeFieldContainer[NewTask]
    def __init__(self, sequence: _Optional[int] = ..., queue: _Optional[str] = ..., tasks: _Optional[_Iterable[_Union[NewTask, _Mapping]]] = ..., per_task: bool = ...) -> None: ...

class EnqueueStreamResponse(_message.Message):
    __slots__ = ["confirmed_sequence", "results", "takes_several_queues", "warned"]
    CONFIRMED_SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    TAKES_SEVERAL_QUEUES_FIELD_NUMBER: _ClassVar[int]
    WARNED_FIELD_NUMBER: _ClassVar[int]
    confirmed_sequence: int
    results: _containers.RepeatedCompositeFieldContainer[EnqueueStreamResult]
    takes_several_queues: bool
    warned: _containers.RepeatedCompositeFieldContainer[EnqueueStreamResult]
    def __init__(self, confirmed_sequence: _Optional[int] = ..., results: _Optional[_Iterable[_Union[EnqueueStreamResult, _Mapping]]] = ..., takes_several_queues: bool = ..., warned: _Optional[_Iterable[_Union[EnqueueStreamResult, _Mapping]]] = ...) -> None: ...

class EnqueueStreamResult(_message.Message):
    __slots__ = ["position", "result", "sequence"]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    position: int
    result: EnqueueResult
    sequence: int
    def __init__(self, sequence: _Optional[int] = ..., position: _Optional[int] = ..., result: _Optional[_Union[EnqueueResult, _Mapping]] = ...) -> None: ...

class ExtendLeaseRequest(_message.Message):
    __slots__ = ["lease_duration", "leases", "no_retry", "queue", "worker_id", "worker_info"]
    LEASES_FIELD_NUMBER: _ClassVar[int]
    LEASE_DURATION_FIELD_NUMBER: _ClassVar[int]
    NO_RETRY_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    WORKER_ID_FIELD_NUMBER: _ClassVar[int]
    WORKER_INFO_FIELD_NUMBER: _ClassVar[int]
    lease_duration: _duration_pb2.Duration
    leases: _containers.RepeatedCompositeFieldContainer[LeaseRef]
    no_retry: bool
    queue: str
    worker_id: str
    worker_info: WorkerInfo
    def __init__(self, queue: _Optional[str] = ..., leases: _Optional[_Iterable[_Union[LeaseRef, _Mapping]]] = ..., lease_duration: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., worker_id: _Optional[str] = ..., worker_info: _Optional[_Union[WorkerInfo, _Mapping]] = ..., no_retry: bool = ...) -> None: ...

class ExtendLeaseResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[ExtendLeaseResult]
    def __init__(self, results: _Optional[_Iterable[_Union[ExtendLeaseResult, _Mapping]]] = ...) -> None: ...

class ExtendLeaseResult(_message.Message):
    __slots__ = ["checkpoint_saved", "lease_deadline", "status", "task_id"]
    CHECKPOINT_SAVED_FIELD_NUMBER: _ClassVar[int]
    LEASE_DEADLINE_FIELD_NUMBER: _ClassVar[int]
    STATUS_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    checkpoint_saved: bool
    lease_deadline: _timestamp_pb2.Timestamp
    status: AckStatus
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., status: _Optional[_Union[AckStatus, str]] = ..., lease_deadline: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., checkpoint_saved: bool = ...) -> None: ...

class LeaseRef(_message.Message):
    __slots__ = ["checkpoint", "checkpoint_number", "lease_token", "progress", "reason", "result", "result_problem", "stack_trace", "task_id"]
    CHECKPOINT_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_NUMBER_FIELD_NUMBER: _ClassVar[int]
    LEASE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    STACK_TRACE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    checkpoint: bytes
    checkpoint_number: int
    lease_token: int
    progress: Progress
    reason: str
    result: bytes
    result_problem: str
    stack_trace: str
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., lease_token: _Optional[int] = ..., result: _Optional[bytes] = ..., result_problem: _Optional[str] = ..., progress: _Optional[_Union[Progress, _Mapping]] = ..., checkpoint: _Optional[bytes] = ..., checkpoint_number: _Optional[int] = ..., reason: _Optional[str] = ..., stack_trace: _Optional[str] = ...) -> None: ...

class LeasedTask(_message.Message):
    __slots__ = ["attempt", "attempts_since_redrive", "checkpoint", "deferred", "enqueue_time", "group", "headers", "last_attempt", "lease_deadline", "lease_duration", "lease_token", "no_reserve", "payload", "priority", "queue", "set", "snoozes", "task_id", "time_limit", "traceparent", "tracestate", "webhook_id"]
    class HeadersEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    ATTEMPTS_SINCE_REDRIVE_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_FIELD_NUMBER: _ClassVar[int]
    DEFERRED_FIELD_NUMBER: _ClassVar[int]
    ENQUEUE_TIME_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    LAST_ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    LEASE_DEADLINE_FIELD_NUMBER: _ClassVar[int]
    LEASE_DURATION_FIELD_NUMBER: _ClassVar[int]
    LEASE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    NO_RESERVE_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    SNOOZES_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    TIME_LIMIT_FIELD_NUMBER: _ClassVar[int]
    TRACEPARENT_FIELD_NUMBER: _ClassVar[int]
    TRACESTATE_FIELD_NUMBER: _ClassVar[int]
    WEBHOOK_ID_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    attempts_since_redrive: int
    checkpoint: bytes
    deferred: bool
    enqueue_time: _timestamp_pb2.Timestamp
    group: str
    headers: _containers.ScalarMap[str, str]
    last_attempt: bool
    lease_deadline: _timestamp_pb2.Timestamp
    lease_duration: _duration_pb2.Duration
    lease_token: int
    no_reserve: bool
    payload: bytes
    priority: int
    queue: str
    set: str
    snoozes: int
    task_id: str
    time_limit: _duration_pb2.Duration
    traceparent: str
    tracestate: str
    webhook_id: str
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., payload: _Optional[bytes] = ..., headers: _Optional[_Mapping[str, str]] = ..., attempt: _Optional[int] = ..., lease_token: _Optional[int] = ..., lease_deadline: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., enqueue_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., time_limit: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., set: _Optional[str] = ..., traceparent: _Optional[str] = ..., tracestate: _Optional[str] = ..., deferred: bool = ..., snoozes: _Optional[int] = ..., group: _Optional[str] = ..., priority: _Optional[int] = ..., no_reserve: bool = ..., last_attempt: bool = ..., lease_duration: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., checkpoint: _Optional[bytes] = ..., webhook_id: _Optional[str] = ..., attempts_since_redrive: _Optional[int] = ...) -> None: ...

class NackRequest(_message.Message):
    __slots__ = ["backoff", "delay", "leases", "not_begun", "queue", "reason", "reject", "snooze", "stack_trace", "whole_group"]
    BACKOFF_FIELD_NUMBER: _ClassVar[int]
    DELAY_FIELD_NUMBER: _ClassVar[int]
    LEASES_FIELD_NUMBER: _ClassVar[int]
    NOT_BEGUN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    REJECT_FIELD_NUMBER: _ClassVar[int]
    SNOOZE_FIELD_NUMBER: _ClassVar[int]
    STACK_TRACE_FIELD_NUMBER: _ClassVar[int]
    WHOLE_GROUP_FIELD_NUMBER: _ClassVar[int]
    backoff: bool
    delay: _duration_pb2.Duration
    leases: _containers.RepeatedCompositeFieldContainer[LeaseRef]
    not_begun: bool
    queue: str
    reason: str
    reject: bool
    snooze: bool
    stack_trace: str
    whole_group: bool
    def __init__(self, queue: _Optional[str] = ..., leases: _Optional[_Iterable[_Union[LeaseRef, _Mapping]]] = ..., delay: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., reason: _Optional[str] = ..., not_begun: bool = ..., reject: bool = ..., snooze: bool = ..., whole_group: bool = ..., stack_trace: _Optional[str] = ..., backoff: bool = ...) -> None: ...

class NackResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[NackResult]
    def __init__(self, results: _Optional[_Iterable[_Union[NackResult, _Mapping]]] = ...) -> None: ...

class NackResult(_message.Message):
    __slots__ = ["dead", "status", "task_id"]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    STATUS_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    dead: bool
    status: AckStatus
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., status: _Optional[_Union[AckStatus, str]] = ..., dead: bool = ...) -> None: ...

class NewTask(_message.Message):
    __slots__ = ["delay", "deliver_at", "group", "headers", "max_delay", "payload", "priority", "queue", "replace_key", "request_id", "set", "task_id", "time_limit", "traceparent", "tracestate", "ttl", "webhook_id"]
    class HeadersEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    DELAY_FIELD_NUMBER: _ClassVar[int]
    DELIVER_AT_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    MAX_DELAY_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REPLACE_KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    TIME_LIMIT_FIELD_NUMBER: _ClassVar[int]
    TRACEPARENT_FIELD_NUMBER: _ClassVar[int]
    TRACESTATE_FIELD_NUMBER: _ClassVar[int]
    TTL_FIELD_NUMBER: _ClassVar[int]
    WEBHOOK_ID_FIELD_NUMBER: _ClassVar[int]
    delay: _duration_pb2.Duration
    deliver_at: _timestamp_pb2.Timestamp
    group: str
    headers: _containers.ScalarMap[str, str]
    max_delay: _duration_pb2.Duration
    payload: bytes
    priority: int
    queue: str
    replace_key: str
    request_id: str
    set: str
    task_id: str
    time_limit: _duration_pb2.Duration
    traceparent: str
    tracestate: str
    ttl: _duration_pb2.Duration
    webhook_id: str
    def __init__(self, task_id: _Optional[str] = ..., payload: _Optional[bytes] = ..., headers: _Optional[_Mapping[str, str]] = ..., delay: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., deliver_at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., priority: _Optional[int] = ..., ttl: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., group: _Optional[str] = ..., time_limit: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., set: _Optional[str] = ..., traceparent: _Optional[str] = ..., tracestate: _Optional[str] = ..., replace_key: _Optional[str] = ..., max_delay: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., queue: _Optional[str] = ..., request_id: _Optional[str] = ..., webhook_id: _Optional[str] = ...) -> None: ...

class Progress(_message.Message):
    __slots__ = ["done", "note", "total"]
    DONE_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    TOTAL_FIELD_NUMBER: _ClassVar[int]
    done: int
    note: str
    total: int
    def __init__(self, done: _Optional[int] = ..., total: _Optional[int] = ..., note: _Optional[str] = ...) -> None: ...

class Receipt(_message.Message):
    __slots__ = ["duplicate", "epoch", "first_state", "index", "replicas_synced", "task_id", "warning"]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    FIRST_STATE_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_SYNCED_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    duplicate: bool
    epoch: str
    first_state: FirstTaskState
    index: int
    replicas_synced: int
    task_id: str
    warning: TaskWarning
    def __init__(self, task_id: _Optional[str] = ..., epoch: _Optional[str] = ..., index: _Optional[int] = ..., replicas_synced: _Optional[int] = ..., duplicate: bool = ..., first_state: _Optional[_Union[FirstTaskState, str]] = ..., warning: _Optional[_Union[TaskWarning, _Mapping]] = ...) -> None: ...

class RevocableTask(_message.Message):
    __slots__ = ["key", "task_id"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    key: str
    task_id: str
    def __init__(self, task_id: _Optional[str] = ..., key: _Optional[str] = ...) -> None: ...

class RevokeRequest(_message.Message):
    __slots__ = ["keys", "scope"]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    SCOPE_FIELD_NUMBER: _ClassVar[int]
    keys: _containers.RepeatedScalarFieldContainer[str]
    scope: str
    def __init__(self, scope: _Optional[str] = ..., keys: _Optional[_Iterable[str]] = ...) -> None: ...

class RevokeResponse(_message.Message):
    __slots__ = ["leased", "more"]
    LEASED_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    leased: bool
    more: bool
    def __init__(self, more: bool = ..., leased: bool = ...) -> None: ...

class SettlePart(_message.Message):
    __slots__ = ["ack", "complete", "extend", "nack"]
    ACK_FIELD_NUMBER: _ClassVar[int]
    COMPLETE_FIELD_NUMBER: _ClassVar[int]
    EXTEND_FIELD_NUMBER: _ClassVar[int]
    NACK_FIELD_NUMBER: _ClassVar[int]
    ack: AckRequest
    complete: CompleteAndEnqueueRequest
    extend: ExtendLeaseRequest
    nack: NackRequest
    def __init__(self, ack: _Optional[_Union[AckRequest, _Mapping]] = ..., nack: _Optional[_Union[NackRequest, _Mapping]] = ..., extend: _Optional[_Union[ExtendLeaseRequest, _Mapping]] = ..., complete: _Optional[_Union[CompleteAndEnqueueRequest, _Mapping]] = ...) -> None: ...

class SettleRequest(_message.Message):
    __slots__ = ["parts", "queue"]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    parts: _containers.RepeatedCompositeFieldContainer[SettlePart]
    queue: str
    def __init__(self, queue: _Optional[str] = ..., parts: _Optional[_Iterable[_Union[SettlePart, _Mapping]]] = ...) -> None: ...

class SettleResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[SettleResult]
    def __init__(self, results: _Optional[_Iterable[_Union[SettleResult, _Mapping]]] = ...) -> None: ...

class SettleResult(_message.Message):
    __slots__ = ["ack", "complete", "error", "extend", "nack"]
    ACK_FIELD_NUMBER: _ClassVar[int]
    COMPLETE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    EXTEND_FIELD_NUMBER: _ClassVar[int]
    NACK_FIELD_NUMBER: _ClassVar[int]
    ack: AckResponse
    complete: CompleteAndEnqueueResponse
    error: _status_pb2.Status
    extend: ExtendLeaseResponse
    nack: NackResponse
    def __init__(self, ack: _Optional[_Union[AckResponse, _Mapping]] = ..., nack: _Optional[_Union[NackResponse, _Mapping]] = ..., extend: _Optional[_Union[ExtendLeaseResponse, _Mapping]] = ..., complete: _Optional[_Union[CompleteAndEnqueueResponse, _Mapping]] = ..., error: _Optional[_Union[_status_pb2.Status, _Mapping]] = ...) -> None: ...

class TaskWarning(_message.Message):
    __slots__ = ["message", "reason"]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    message: str
    reason: str
    def __init__(self, reason: _Optional[str] = ..., message: _Optional[str] = ...) -> None: ...

class WaitTaskRequest(_message.Message):
    __slots__ = ["queue", "task_id", "wait"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    WAIT_FIELD_NUMBER: _ClassVar[int]
    queue: str
    task_id: str
    wait: _duration_pb2.Duration
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., wait: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class WaitTaskResponse(_message.Message):
    __slots__ = ["age", "end", "reason", "replaced_by", "result", "result_problem"]
    AGE_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    REPLACED_BY_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    age: _duration_pb2.Duration
    end: TaskEnd
    reason: str
    replaced_by: str
    result: bytes
    result_problem: str
    def __init__(self, end: _Optional[_Union[TaskEnd, str]] = ..., result: _Optional[bytes] = ..., reason: _Optional[str] = ..., result_problem: _Optional[str] = ..., replaced_by: _Optional[str] = ..., age: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class WorkerInfo(_message.Message):
    __slots__ = ["host", "library"]
    HOST_FIELD_NUMBER: _ClassVar[int]
    LIBRARY_FIELD_NUMBER: _ClassVar[int]
    host: str
    library: str
    def __init__(self, host: _Optional[str] = ..., library: _Optional[str] = ...) -> None: ...

class FirstTaskState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class AckStatus(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class TaskEnd(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class LeaseEnd(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
