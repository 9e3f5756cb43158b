from fila.v1 import admin_pb2 as _admin_pb2
from fila.v1 import queue_pb2 as _queue_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
SET_MEMBER_STATE_CANCELLED: SetMemberState
SET_MEMBER_STATE_DEAD: SetMemberState
SET_MEMBER_STATE_DONE: SetMemberState
SET_MEMBER_STATE_PENDING: SetMemberState
SET_MEMBER_STATE_UNSPECIFIED: SetMemberState
SET_STATE_CLOSED: SetState
SET_STATE_FAILED: SetState
SET_STATE_FINISHED: SetState
SET_STATE_OPEN: SetState
SET_STATE_UNSPECIFIED: SetState

class CancelSetMembersRequest(_message.Message):
    __slots__ = ["name", "page_token"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    name: str
    page_token: str
    def __init__(self, name: _Optional[str] = ..., page_token: _Optional[str] = ...) -> None: ...

class CancelSetMembersResponse(_message.Message):
    __slots__ = ["cancelled", "next_page_token", "spared"]
    CANCELLED_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SPARED_FIELD_NUMBER: _ClassVar[int]
    cancelled: int
    next_page_token: str
    spared: int
    def __init__(self, cancelled: _Optional[int] = ..., spared: _Optional[int] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class CloseSetRequest(_message.Message):
    __slots__ = ["accept_failures", "force", "name"]
    ACCEPT_FAILURES_FIELD_NUMBER: _ClassVar[int]
    FORCE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    accept_failures: bool
    force: bool
    name: str
    def __init__(self, name: _Optional[str] = ..., accept_failures: bool = ..., force: bool = ...) -> None: ...

class CloseSetResponse(_message.Message):
    __slots__ = ["index", "set", "warning"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    index: int
    set: TaskSet
    warning: _queue_pb2.TaskWarning
    def __init__(self, set: _Optional[_Union[TaskSet, _Mapping]] = ..., index: _Optional[int] = ..., warning: _Optional[_Union[_queue_pb2.TaskWarning, _Mapping]] = ...) -> None: ...

class DeleteSetRequest(_message.Message):
    __slots__ = ["force", "name"]
    FORCE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    force: bool
    name: str
    def __init__(self, name: _Optional[str] = ..., force: bool = ...) -> None: ...

class DeleteSetResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class GetSetRequest(_message.Message):
    __slots__ = ["consistency", "name", "wait"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    WAIT_FIELD_NUMBER: _ClassVar[int]
    consistency: _admin_pb2.ReadConsistency
    name: str
    wait: _duration_pb2.Duration
    def __init__(self, name: _Optional[str] = ..., consistency: _Optional[_Union[_admin_pb2.ReadConsistency, str]] = ..., wait: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class GetSetResponse(_message.Message):
    __slots__ = ["index", "set", "since_close", "since_open"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    SINCE_CLOSE_FIELD_NUMBER: _ClassVar[int]
    SINCE_OPEN_FIELD_NUMBER: _ClassVar[int]
    index: int
    set: TaskSet
    since_close: _duration_pb2.Duration
    since_open: _duration_pb2.Duration
    def __init__(self, set: _Optional[_Union[TaskSet, _Mapping]] = ..., index: _Optional[int] = ..., since_open: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., since_close: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class ListSetMembersRequest(_message.Message):
    __slots__ = ["consistency", "name", "page_size", "page_token", "states", "with_results"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    WITH_RESULTS_FIELD_NUMBER: _ClassVar[int]
    consistency: _admin_pb2.ReadConsistency
    name: str
    page_size: int
    page_token: str
    states: _containers.RepeatedScalarFieldContainer[SetMemberState]
    with_results: bool
    def __init__(self, name: _Optional[str] = ..., states: _Optional[_Iterable[_Union[SetMemberState, str]]] = ..., with_results: bool = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., consistency: _Optional[_Union[_admin_pb2.ReadConsistency, str]] = ...) -> None: ...

class ListSetMembersResponse(_message.Message):
    __slots__ = ["index", "members", "next_page_token"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    index: int
    members: _containers.RepeatedCompositeFieldContainer[SetMember]
    next_page_token: str
    def __init__(self, members: _Optional[_Iterable[_Union[SetMember, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class ListSetsRequest(_message.Message):
    __slots__ = ["consistency", "page_size", "page_token"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    consistency: _admin_pb2.ReadConsistency
    page_size: int
    page_token: str
    def __init__(self, page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., consistency: _Optional[_Union[_admin_pb2.ReadConsistency, str]] = ...) -> None: ...

class ListSetsResponse(_message.Message):
    __slots__ = ["index", "next_page_token", "sets"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SETS_FIELD_NUMBER: _ClassVar[int]
    index: int
    next_page_token: str
    sets: _containers.RepeatedCompositeFieldContainer[TaskSet]
    def __init__(self, sets: _Optional[_Iterable[_Union[TaskSet, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., index: _Optional[int] = ...) -> None: ...

class OpenSetRequest(_message.Message):
    __slots__ = ["abandon_after", "count_redriven", "from_outbox", "name", "queue", "require_success", "task"]
    ABANDON_AFTER_FIELD_NUMBER: _ClassVar[int]
    COUNT_REDRIVEN_FIELD_NUMBER: _ClassVar[int]
    FROM_OUTBOX_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REQUIRE_SUCCESS_FIELD_NUMBER: _ClassVar[int]
    TASK_FIELD_NUMBER: _ClassVar[int]
    abandon_after: _duration_pb2.Duration
    count_redriven: bool
    from_outbox: bool
    name: str
    queue: str
    require_success: bool
    task: _queue_pb2.NewTask
    def __init__(self, name: _Optional[str] = ..., queue: _Optional[str] = ..., task: _Optional[_Union[_queue_pb2.NewTask, _Mapping]] = ..., abandon_after: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., count_redriven: bool = ..., require_success: bool = ..., from_outbox: bool = ...) -> None: ...

class OpenSetResponse(_message.Message):
    __slots__ = ["index", "set", "warning"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    index: int
    set: TaskSet
    warning: _queue_pb2.TaskWarning
    def __init__(self, set: _Optional[_Union[TaskSet, _Mapping]] = ..., index: _Optional[int] = ..., warning: _Optional[_Union[_queue_pb2.TaskWarning, _Mapping]] = ...) -> None: ...

class RedriveSetMembersRequest(_message.Message):
    __slots__ = ["name", "page_token"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    name: str
    page_token: str
    def __init__(self, name: _Optional[str] = ..., page_token: _Optional[str] = ...) -> None: ...

class RedriveSetMembersResponse(_message.Message):
    __slots__ = ["next_page_token", "redriven"]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    REDRIVEN_FIELD_NUMBER: _ClassVar[int]
    next_page_token: str
    redriven: int
    def __init__(self, redriven: _Optional[int] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class SetMember(_message.Message):
    __slots__ = ["inner_set", "queue", "result", "result_problem", "state", "task_id"]
    INNER_SET_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    RESULT_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    inner_set: str
    queue: str
    result: bytes
    result_problem: str
    state: SetMemberState
    task_id: str
    def __init__(self, queue: _Optional[str] = ..., task_id: _Optional[str] = ..., state: _Optional[_Union[SetMemberState, str]] = ..., result: _Optional[bytes] = ..., result_problem: _Optional[str] = ..., inner_set: _Optional[str] = ...) -> None: ...

class TaskSet(_message.Message):
    __slots__ = ["abandon_after", "count_redriven", "done", "failed", "from_outbox", "name", "parent", "pending", "queue", "require_success", "state", "task_id"]
    ABANDON_AFTER_FIELD_NUMBER: _ClassVar[int]
    COUNT_REDRIVEN_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    FROM_OUTBOX_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PARENT_FIELD_NUMBER: _ClassVar[int]
    PENDING_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REQUIRE_SUCCESS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    abandon_after: _duration_pb2.Duration
    count_redriven: bool
    done: int
    failed: int
    from_outbox: bool
    name: str
    parent: str
    pending: int
    queue: str
    require_success: bool
    state: SetState
    task_id: str
    def __init__(self, name: _Optional[str] = ..., state: _Optional[_Union[SetState, str]] = ..., pending: _Optional[int] = ..., done: _Optional[int] = ..., failed: _Optional[int] = ..., queue: _Optional[str] = ..., task_id: _Optional[str] = ..., abandon_after: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., parent: _Optional[str] = ..., count_redriven: bool = ..., require_success: bool = ..., from_outbox: bool = ...) -> None: ...

class SetState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class SetMemberState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
