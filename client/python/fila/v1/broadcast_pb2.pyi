from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Broadcast(_message.Message):
    __slots__ = ["key", "payload"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    key: str
    payload: bytes
    def __init__(self, key: _Optional[str] = ..., payload: _Optional[bytes] = ...) -> None: ...

class ListenRequest(_message.Message):
    __slots__ = ["channel", "key_prefixes"]
    CHANNEL_FIELD_NUMBER: _ClassVar[int]
    KEY_PREFIXES_FIELD_NUMBER: _ClassVar[int]
    channel: str
    key_prefixes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, channel: _Optional[str] = ..., key_prefixes: _Optional[_Iterable[str]] = ...) -> None: ...

class ListenResponse(_message.Message):
    __slots__ = ["messages", "missed"]
    MESSAGES_FIELD_NUMBER: _ClassVar[int]
    MISSED_FIELD_NUMBER: _ClassVar[int]
    messages: _containers.RepeatedCompositeFieldContainer[Broadcast]
    missed: int
    def __init__(self, messages: _Optional[_Iterable[_Union[Broadcast, _Mapping]]] = ..., missed: _Optional[int] = ...) -> None: ...

class PublishRequest(_message.Message):
    __slots__ = ["channel", "dry_run", "messages"]
    CHANNEL_FIELD_NUMBER: _ClassVar[int]
    DRY_RUN_FIELD_NUMBER: _ClassVar[int]
    MESSAGES_FIELD_NUMBER: _ClassVar[int]
    channel: str
    dry_run: bool
    messages: _containers.RepeatedCompositeFieldContainer[Broadcast]
    def __init__(self, channel: _Optional[str] = ..., messages: _Optional[_Iterable[_Union[Broadcast, _Mapping]]] = ..., dry_run: bool = ...) -> None: ...

class PublishResponse(_message.Message):
    __slots__ = ["listeners"]
    LISTENERS_FIELD_NUMBER: _ClassVar[int]
    listeners: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, listeners: _Optional[_Iterable[int]] = ...) -> None: ...
