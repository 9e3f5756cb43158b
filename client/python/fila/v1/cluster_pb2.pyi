from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DATA_VERDICT_MAY_LEAD_ALONE: DataVerdict
DATA_VERDICT_NO_DOUBT: DataVerdict
DATA_VERDICT_OLDER_COPY: DataVerdict
DATA_VERDICT_OTHER_HISTORY: DataVerdict
DATA_VERDICT_SET_ASIDE: DataVerdict
DATA_VERDICT_UNSPECIFIED: DataVerdict
DATA_VERDICT_WIPED: DataVerdict
DESCRIPTOR: _descriptor.FileDescriptor
HEALTH_LEVEL_CRITICAL: HealthLevel
HEALTH_LEVEL_GOOD: HealthLevel
HEALTH_LEVEL_NOTE: HealthLevel
HEALTH_LEVEL_UNSPECIFIED: HealthLevel
HEALTH_LEVEL_WARNING: HealthLevel
MEMBERSHIP_ABSENT: Membership
MEMBERSHIP_JOINING: Membership
MEMBERSHIP_REMOVED: Membership
MEMBERSHIP_UNSPECIFIED: Membership
MEMBERSHIP_VOTER: Membership
MEMBER_ROLE_BLANK: MemberRole
MEMBER_ROLE_CANDIDATE: MemberRole
MEMBER_ROLE_FOLLOWER: MemberRole
MEMBER_ROLE_LEADER: MemberRole
MEMBER_ROLE_UNSPECIFIED: MemberRole
REPLICA_CONDITION_DIFFERS: ReplicaCondition
REPLICA_CONDITION_REPAIRED: ReplicaCondition
REPLICA_CONDITION_SAME: ReplicaCondition
REPLICA_CONDITION_UNSPECIFIED: ReplicaCondition

class AddMemberRequest(_message.Message):
    __slots__ = ["node_id", "seen_configuration_index", "validate_only"]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    SEEN_CONFIGURATION_INDEX_FIELD_NUMBER: _ClassVar[int]
    VALIDATE_ONLY_FIELD_NUMBER: _ClassVar[int]
    node_id: int
    seen_configuration_index: int
    validate_only: bool
    def __init__(self, node_id: _Optional[int] = ..., validate_only: bool = ..., seen_configuration_index: _Optional[int] = ...) -> None: ...

class AddMemberResponse(_message.Message):
    __slots__ = ["already_member", "index", "voters"]
    ALREADY_MEMBER_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    VOTERS_FIELD_NUMBER: _ClassVar[int]
    already_member: bool
    index: int
    voters: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, already_member: bool = ..., index: _Optional[int] = ..., voters: _Optional[_Iterable[int]] = ...) -> None: ...

class AffectedQueue(_message.Message):
    __slots__ = ["group", "queue", "tasks", "text"]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    group: str
    queue: str
    tasks: int
    text: str
    def __init__(self, queue: _Optional[str] = ..., tasks: _Optional[int] = ..., text: _Optional[str] = ..., group: _Optional[str] = ...) -> None: ...

class CatchUpClockRequest(_message.Message):
    __slots__ = ["max_step", "validate_only"]
    MAX_STEP_FIELD_NUMBER: _ClassVar[int]
    VALIDATE_ONLY_FIELD_NUMBER: _ClassVar[int]
    max_step: _duration_pb2.Duration
    validate_only: bool
    def __init__(self, validate_only: bool = ..., max_step: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class CatchUpClockResponse(_message.Message):
    __slots__ = ["incomplete", "lag", "queues", "sets_forgotten"]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    LAG_FIELD_NUMBER: _ClassVar[int]
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    SETS_FORGOTTEN_FIELD_NUMBER: _ClassVar[int]
    incomplete: bool
    lag: _duration_pb2.Duration
    queues: _containers.RepeatedCompositeFieldContainer[CatchUpEffect]
    sets_forgotten: int
    def __init__(self, lag: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., queues: _Optional[_Iterable[_Union[CatchUpEffect, _Mapping]]] = ..., sets_forgotten: _Optional[int] = ..., incomplete: bool = ...) -> None: ...

class CatchUpEffect(_message.Message):
    __slots__ = ["dead_dropped", "due", "due_early", "expired", "expired_early", "history_dropped", "ids_forgotten", "queue"]
    DEAD_DROPPED_FIELD_NUMBER: _ClassVar[int]
    DUE_EARLY_FIELD_NUMBER: _ClassVar[int]
    DUE_FIELD_NUMBER: _ClassVar[int]
    EXPIRED_EARLY_FIELD_NUMBER: _ClassVar[int]
    EXPIRED_FIELD_NUMBER: _ClassVar[int]
    HISTORY_DROPPED_FIELD_NUMBER: _ClassVar[int]
    IDS_FORGOTTEN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    dead_dropped: int
    due: int
    due_early: int
    expired: int
    expired_early: int
    history_dropped: int
    ids_forgotten: int
    queue: str
    def __init__(self, queue: _Optional[str] = ..., due: _Optional[int] = ..., due_early: _Optional[int] = ..., expired: _Optional[int] = ..., expired_early: _Optional[int] = ..., dead_dropped: _Optional[int] = ..., history_dropped: _Optional[int] = ..., ids_forgotten: _Optional[int] = ...) -> None: ...

class CreateSnapshotRequest(_message.Message):
    __slots__ = ["local"]
    LOCAL_FIELD_NUMBER: _ClassVar[int]
    local: bool
    def __init__(self, local: bool = ...) -> None: ...

class CreateSnapshotResponse(_message.Message):
    __slots__ = ["cluster_id", "committed_index", "data", "index", "last_time", "last_wall_time", "tasks"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    COMMITTED_INDEX_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    LAST_TIME_FIELD_NUMBER: _ClassVar[int]
    LAST_WALL_TIME_FIELD_NUMBER: _ClassVar[int]
    TASKS_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    committed_index: int
    data: bytes
    index: int
    last_time: _timestamp_pb2.Timestamp
    last_wall_time: _timestamp_pb2.Timestamp
    tasks: int
    def __init__(self, data: _Optional[bytes] = ..., index: _Optional[int] = ..., tasks: _Optional[int] = ..., committed_index: _Optional[int] = ..., last_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., cluster_id: _Optional[str] = ..., last_wall_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class Event(_message.Message):
    __slots__ = ["cluster_time", "detail", "lamport", "logged", "name", "node_id"]
    CLUSTER_TIME_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    LAMPORT_FIELD_NUMBER: _ClassVar[int]
    LOGGED_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    cluster_time: _timestamp_pb2.Timestamp
    detail: str
    lamport: int
    logged: bool
    name: str
    node_id: int
    def __init__(self, node_id: _Optional[int] = ..., lamport: _Optional[int] = ..., cluster_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., name: _Optional[str] = ..., detail: _Optional[str] = ..., logged: bool = ...) -> None: ...

class GetClusterStatusRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class GetClusterStatusResponse(_message.Message):
    __slots__ = ["cluster_id", "cluster_time_lag", "commit_index", "configuration_index", "epoch", "last_write_time", "leader_id", "lineage", "members", "node_id", "non_voters", "rates", "recovery_source_id", "restore_problem", "restored", "set_aside", "warnings"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_TIME_LAG_FIELD_NUMBER: _ClassVar[int]
    COMMIT_INDEX_FIELD_NUMBER: _ClassVar[int]
    CONFIGURATION_INDEX_FIELD_NUMBER: _ClassVar[int]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    LAST_WRITE_TIME_FIELD_NUMBER: _ClassVar[int]
    LEADER_ID_FIELD_NUMBER: _ClassVar[int]
    LINEAGE_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    NON_VOTERS_FIELD_NUMBER: _ClassVar[int]
    RATES_FIELD_NUMBER: _ClassVar[int]
    RECOVERY_SOURCE_ID_FIELD_NUMBER: _ClassVar[int]
    RESTORED_FIELD_NUMBER: _ClassVar[int]
    RESTORE_PROBLEM_FIELD_NUMBER: _ClassVar[int]
    SET_ASIDE_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    cluster_time_lag: _duration_pb2.Duration
    commit_index: int
    configuration_index: int
    epoch: str
    last_write_time: _timestamp_pb2.Timestamp
    leader_id: int
    lineage: bytes
    members: _containers.RepeatedCompositeFieldContainer[Member]
    node_id: int
    non_voters: _containers.RepeatedCompositeFieldContainer[Member]
    rates: TaskRates
    recovery_source_id: int
    restore_problem: str
    restored: bool
    set_aside: bool
    warnings: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, cluster_id: _Optional[str] = ..., leader_id: _Optional[int] = ..., epoch: _Optional[str] = ..., commit_index: _Optional[int] = ..., members: _Optional[_Iterable[_Union[Member, _Mapping]]] = ..., node_id: _Optional[int] = ..., rates: _Optional[_Union[TaskRates, _Mapping]] = ..., restore_problem: _Optional[str] = ..., non_voters: _Optional[_Iterable[_Union[Member, _Mapping]]] = ..., configuration_index: _Optional[int] = ..., warnings: _Optional[_Iterable[str]] = ..., set_aside: bool = ..., restored: bool = ..., lineage: _Optional[bytes] = ..., last_write_time: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., recovery_source_id: _Optional[int] = ..., cluster_time_lag: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class GetHealthRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class GetHealthResponse(_message.Message):
    __slots__ = ["incomplete", "level", "problems", "queues"]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    PROBLEMS_FIELD_NUMBER: _ClassVar[int]
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    incomplete: bool
    level: HealthLevel
    problems: _containers.RepeatedCompositeFieldContainer[HealthProblem]
    queues: int
    def __init__(self, level: _Optional[_Union[HealthLevel, str]] = ..., problems: _Optional[_Iterable[_Union[HealthProblem, _Mapping]]] = ..., queues: _Optional[int] = ..., incomplete: bool = ...) -> None: ...

class HealthProblem(_message.Message):
    __slots__ = ["command", "kind", "level", "node_ids", "queues", "text", "title", "total_queues"]
    COMMAND_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    NODE_IDS_FIELD_NUMBER: _ClassVar[int]
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    TITLE_FIELD_NUMBER: _ClassVar[int]
    TOTAL_QUEUES_FIELD_NUMBER: _ClassVar[int]
    command: _containers.RepeatedScalarFieldContainer[str]
    kind: str
    level: HealthLevel
    node_ids: _containers.RepeatedScalarFieldContainer[int]
    queues: _containers.RepeatedCompositeFieldContainer[AffectedQueue]
    text: str
    title: str
    total_queues: int
    def __init__(self, kind: _Optional[str] = ..., level: _Optional[_Union[HealthLevel, str]] = ..., title: _Optional[str] = ..., text: _Optional[str] = ..., command: _Optional[_Iterable[str]] = ..., queues: _Optional[_Iterable[_Union[AffectedQueue, _Mapping]]] = ..., total_queues: _Optional[int] = ..., node_ids: _Optional[_Iterable[int]] = ...) -> None: ...

class IntroduceNodeRequest(_message.Message):
    __slots__ = ["address", "node_id"]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    address: str
    node_id: int
    def __init__(self, node_id: _Optional[int] = ..., address: _Optional[str] = ...) -> None: ...

class IntroduceNodeResponse(_message.Message):
    __slots__ = ["already_known"]
    ALREADY_KNOWN_FIELD_NUMBER: _ClassVar[int]
    already_known: bool
    def __init__(self, already_known: bool = ...) -> None: ...

class Member(_message.Message):
    __slots__ = ["address", "clock_error", "clock_offset", "committed_index", "condition", "data_verdict", "down_since", "down_since_start", "feature_level", "http_url", "membership", "node_id", "other_history", "peer_address", "prepared_index", "reachable", "relay_id", "role", "standby", "unfit", "version"]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    CLOCK_ERROR_FIELD_NUMBER: _ClassVar[int]
    CLOCK_OFFSET_FIELD_NUMBER: _ClassVar[int]
    COMMITTED_INDEX_FIELD_NUMBER: _ClassVar[int]
    CONDITION_FIELD_NUMBER: _ClassVar[int]
    DATA_VERDICT_FIELD_NUMBER: _ClassVar[int]
    DOWN_SINCE_FIELD_NUMBER: _ClassVar[int]
    DOWN_SINCE_START_FIELD_NUMBER: _ClassVar[int]
    FEATURE_LEVEL_FIELD_NUMBER: _ClassVar[int]
    HTTP_URL_FIELD_NUMBER: _ClassVar[int]
    MEMBERSHIP_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    OTHER_HISTORY_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    PREPARED_INDEX_FIELD_NUMBER: _ClassVar[int]
    REACHABLE_FIELD_NUMBER: _ClassVar[int]
    RELAY_ID_FIELD_NUMBER: _ClassVar[int]
    ROLE_FIELD_NUMBER: _ClassVar[int]
    STANDBY_FIELD_NUMBER: _ClassVar[int]
    UNFIT_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    address: str
    clock_error: _duration_pb2.Duration
    clock_offset: _duration_pb2.Duration
    committed_index: int
    condition: str
    data_verdict: DataVerdict
    down_since: _timestamp_pb2.Timestamp
    down_since_start: bool
    feature_level: int
    http_url: str
    membership: Membership
    node_id: int
    other_history: bool
    peer_address: str
    prepared_index: int
    reachable: bool
    relay_id: int
    role: MemberRole
    standby: bool
    unfit: str
    version: str
    def __init__(self, node_id: _Optional[int] = ..., address: _Optional[str] = ..., role: _Optional[_Union[MemberRole, str]] = ..., reachable: bool = ..., prepared_index: _Optional[int] = ..., committed_index: _Optional[int] = ..., condition: _Optional[str] = ..., clock_offset: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., clock_error: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., relay_id: _Optional[int] = ..., version: _Optional[str] = ..., feature_level: _Optional[int] = ..., membership: _Optional[_Union[Membership, str]] = ..., unfit: _Optional[str] = ..., http_url: _Optional[str] = ..., peer_address: _Optional[str] = ..., other_history: bool = ..., down_since: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., down_since_start: bool = ..., data_verdict: _Optional[_Union[DataVerdict, str]] = ..., standby: bool = ...) -> None: ...

class RemoveMemberRequest(_message.Message):
    __slots__ = ["node_id", "seen_configuration_index"]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    SEEN_CONFIGURATION_INDEX_FIELD_NUMBER: _ClassVar[int]
    node_id: int
    seen_configuration_index: int
    def __init__(self, node_id: _Optional[int] = ..., seen_configuration_index: _Optional[int] = ...) -> None: ...

class RemoveMemberResponse(_message.Message):
    __slots__ = ["index", "not_member", "voters"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NOT_MEMBER_FIELD_NUMBER: _ClassVar[int]
    VOTERS_FIELD_NUMBER: _ClassVar[int]
    index: int
    not_member: bool
    voters: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, not_member: bool = ..., index: _Optional[int] = ..., voters: _Optional[_Iterable[int]] = ...) -> None: ...

class ReplaceMemberRequest(_message.Message):
    __slots__ = ["node_id", "recover", "seen_configuration_index"]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    RECOVER_FIELD_NUMBER: _ClassVar[int]
    SEEN_CONFIGURATION_INDEX_FIELD_NUMBER: _ClassVar[int]
    node_id: int
    recover: bool
    seen_configuration_index: int
    def __init__(self, node_id: _Optional[int] = ..., seen_configuration_index: _Optional[int] = ..., recover: bool = ...) -> None: ...

class ReplaceMemberResponse(_message.Message):
    __slots__ = ["already_member", "index"]
    ALREADY_MEMBER_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    already_member: bool
    index: int
    def __init__(self, already_member: bool = ..., index: _Optional[int] = ...) -> None: ...

class ReplicaState(_message.Message):
    __slots__ = ["condition", "difference", "node_id"]
    CONDITION_FIELD_NUMBER: _ClassVar[int]
    DIFFERENCE_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    condition: ReplicaCondition
    difference: str
    node_id: int
    def __init__(self, node_id: _Optional[int] = ..., condition: _Optional[_Union[ReplicaCondition, str]] = ..., difference: _Optional[str] = ...) -> None: ...

class TaskRates(_message.Message):
    __slots__ = ["acked", "enqueued", "leased"]
    ACKED_FIELD_NUMBER: _ClassVar[int]
    ENQUEUED_FIELD_NUMBER: _ClassVar[int]
    LEASED_FIELD_NUMBER: _ClassVar[int]
    acked: float
    enqueued: float
    leased: float
    def __init__(self, enqueued: _Optional[float] = ..., leased: _Optional[float] = ..., acked: _Optional[float] = ...) -> None: ...

class TransferLeadershipRequest(_message.Message):
    __slots__ = ["node_id"]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    node_id: int
    def __init__(self, node_id: _Optional[int] = ...) -> None: ...

class TransferLeadershipResponse(_message.Message):
    __slots__ = ["leader_id"]
    LEADER_ID_FIELD_NUMBER: _ClassVar[int]
    leader_id: int
    def __init__(self, leader_id: _Optional[int] = ...) -> None: ...

class VerifyReplicasRequest(_message.Message):
    __slots__ = ["repair"]
    REPAIR_FIELD_NUMBER: _ClassVar[int]
    repair: bool
    def __init__(self, repair: bool = ...) -> None: ...

class VerifyReplicasResponse(_message.Message):
    __slots__ = ["index", "replicas"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    index: int
    replicas: _containers.RepeatedCompositeFieldContainer[ReplicaState]
    def __init__(self, index: _Optional[int] = ..., replicas: _Optional[_Iterable[_Union[ReplicaState, _Mapping]]] = ...) -> None: ...

class WatchEventsRequest(_message.Message):
    __slots__ = ["logged_only", "recent", "recent_only"]
    LOGGED_ONLY_FIELD_NUMBER: _ClassVar[int]
    RECENT_FIELD_NUMBER: _ClassVar[int]
    RECENT_ONLY_FIELD_NUMBER: _ClassVar[int]
    logged_only: bool
    recent: int
    recent_only: bool
    def __init__(self, recent: _Optional[int] = ..., recent_only: bool = ..., logged_only: bool = ...) -> None: ...

class WatchEventsResponse(_message.Message):
    __slots__ = ["events"]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    events: _containers.RepeatedCompositeFieldContainer[Event]
    def __init__(self, events: _Optional[_Iterable[_Union[Event, _Mapping]]] = ...) -> None: ...

class ReplicaCondition(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class MemberRole(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class Membership(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class DataVerdict(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class HealthLevel(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
