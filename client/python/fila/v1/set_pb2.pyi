from fila.v1 import admin_pb2 as _admin_pb2
from fila.v1 import queue_pb2 as _queue_pb2
from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
SET_STATE_CLOSED: SetState
SET_STATE_FINISHED: SetState
SET_STATE_OPEN: SetState
SET_STATE_UNSPECIFIED: SetState

class CloseSetRequest(_message.Message):
    __slots__ = ["name"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class CloseSetResponse(_message.Message):
    __slots__ = ["index", "set"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    index: int
    set: TaskSet
    def __init__(self, set: _Optional[_Union[TaskSet, _Mapping]] = ..., index: _Optional[int] = ...) -> None: ...

class DeleteSetRequest(_message.Message):
    __slots__ = ["name"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    name: str
    def __init__(self, name: _Optional[str] = ...) -> None: ...

class DeleteSetResponse(_message.Message):
    __slots__ = ["index"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    index: int
    def __init__(self, index: _Optional[int] = ...) -> None: ...

class GetSetRequest(_message.Message):
    __slots__ = ["consistency", "name"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    consistency: _admin_pb2.ReadConsistency
    name: str
    def __init__(self, name: _Optional[str] = ..., consistency: _Optional[_Union[_admin_pb2.ReadConsistency, str]] = ...) -> None: ...

class GetSetResponse(_message.Message):
    __slots__ = ["index", "set"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    index: int
    set: TaskSet
    def __init__(self, set: _Optional[_Union[TaskSet, _Mapping]] = ..., index: _Optional[int] = ...) -> None: ...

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
    __slots__ = ["abandon_after", "count_redriven", "name", "queue", "task"]
    ABANDON_AFTER_FIELD_NUMBER: _ClassVar[int]
    COUNT_REDRIVEN_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASK_FIELD_NUMBER: _ClassVar[int]
    abandon_after: _duration_pb2.Duration
    count_redriven: bool
    name: str
    queue: str
    task: _queue_pb2.NewTask
    def __init__(self, name: _Optional[str] = ..., queue: _Optional[str] = ..., task: _Optional[_Union[_queue_pb2.NewTask, _Mapping]] = ..., abandon_after: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., count_redriven: bool = ...) -> None: ...

class OpenSetResponse(_message.Message):
    __slots__ = ["index", "set", "warning"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    index: int
    set: TaskSet
    warning: _queue_pb2.TaskWarning
    def __init__(self, set: _Optional[_Union[TaskSet, _Mapping]] = ..., index: _Optional[int] = ..., warning: _Optional[_Union[_queue_pb2.TaskWarning, _Mapping]] = ...) -> None: ...

class TaskSet(_message.Message):
    __slots__ = ["abandon_after", "count_redriven", "done", "failed", "name", "parent", "pending", "queue", "state", "task_id"]
    ABANDON_AFTER_FIELD_NUMBER: _ClassVar[int]
    COUNT_REDRIVEN_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PARENT_FIELD_NUMBER: _ClassVar[int]
    PENDING_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TASK_ID_FIELD_NUMBER: _ClassVar[int]
    abandon_after: _duration_pb2.Duration
    count_redriven: bool
    done: int
    failed: int
    name: str
    parent: str
    pending: int
    queue: str
    state: SetState
    task_id: str
    def __init__(self, name: _Optional[str] = ..., state: _Optional[_Union[SetState, str]] = ..., pending: _Optional[int] = ..., done: _Optional[int] = ..., failed: _Optional[int] = ..., queue: _Optional[str] = ..., task_id: _Optional[str] = ..., abandon_after: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., parent: _Optional[str] = ..., count_redriven: bool = ...) -> None: ...

class SetState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
