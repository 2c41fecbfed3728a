from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class DB(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    INVALID: _ClassVar[DB]
    KV: _ClassVar[DB]

class BottommostLevelCompaction(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    Skip: _ClassVar[BottommostLevelCompaction]
    Force: _ClassVar[BottommostLevelCompaction]
INVALID: DB
KV: DB
Skip: BottommostLevelCompaction
Force: BottommostLevelCompaction

class CompactRequest(_message.Message):
    __slots__ = ("db", "cf", "from_key", "to_key", "threads", "bottommost_level_compaction")
    DB_FIELD_NUMBER: _ClassVar[int]
    CF_FIELD_NUMBER: _ClassVar[int]
    FROM_KEY_FIELD_NUMBER: _ClassVar[int]
    TO_KEY_FIELD_NUMBER: _ClassVar[int]
    THREADS_FIELD_NUMBER: _ClassVar[int]
    BOTTOMMOST_LEVEL_COMPACTION_FIELD_NUMBER: _ClassVar[int]
    db: DB
    cf: str
    from_key: bytes
    to_key: bytes
    threads: int
    bottommost_level_compaction: BottommostLevelCompaction
    def __init__(self, db: _Optional[_Union[DB, str]] = ..., cf: _Optional[str] = ..., from_key: _Optional[bytes] = ..., to_key: _Optional[bytes] = ..., threads: _Optional[int] = ..., bottommost_level_compaction: _Optional[_Union[BottommostLevelCompaction, str]] = ...) -> None: ...
