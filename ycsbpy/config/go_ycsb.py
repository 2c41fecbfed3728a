"""Compatibility with go-ycsb's property files, where their meaning differs from ycsbpy's."""

from typing import TYPE_CHECKING

from ycsbpy.config.values import Kind

if TYPE_CHECKING:
    from ycsbpy.config.property_class import Property

PROGRAM_NAME = "go-ycsb"
ANY_PROPERTY_NAME = "go.any"
"""Stands for all properties of a binding; see ``foreign_properties``."""
GO_YCSB_MODE_DEFAULTS = {
    "profile": "go-ycsb",
    "outputprofile": "go-ycsb",
    "outputstyle": "plain",
    "insertfrom": "recordcount",
}
"""The property defaults that apply when ycsbpy is invoked as ``go-ycsb``."""

WORKLOAD_OVERRIDES = {
    **{f"workload{letter}": {"requestdistribution": "uniform"} for letter in "abcf"},
    "workloade": {"requestdistribution": "uniform", "maxscanlength": "1"},
}
"""The values in go-ycsb's workload files that differ from the built-in workloads of the same name."""

NON_TIKV_PROPERTY_PREFIXES = frozenset({
    "aerospike", "badger", "bolt", "cassandra", "dynamodb", "es", "etcd", "fdb", "meta_servers", "minio", "mongodb",
    "mysql", "pg", "redis", "rocksdb", "s3", "spanner", "sqlite", "tidb",
})  # fmt: skip
"""The property prefixes of go-ycsb's databases other than TiKV."""

GO_YCSB_ONLY_DATABASES = frozenset({
    "aerospike", "badger", "boltdb", "cassandra", "dynamodb", "elastic", "fdb", "foundationdb", "minio", "pegasus",
    "rocksdb", "s3", "scylla", "spanner",
})  # fmt: skip
"""The databases that go-ycsb supports, and for which ycsbpy needs its checkout."""

_DISABLING_VALUE_BY_PROPERTY = {
    "target": "0",
    "warmuptime": "0",
    "maxexecutiontime": "0",
    "zeropadding": "0",
    "batch.size": "1",
    "tikv.batchsize": "1",  # client-go then sends each request by itself
}
_PROPERTIES_UNSET_IF_ZERO = ("minscanlength", "maxscanlength")
_PROPERTIES_UNSET_IF_EMPTY = ("fieldlengthhistogram", "hdrhistogram.percentiles")


def should_use_default(entry: Property, text: str) -> bool:
    """Return whether ``text`` is go-ycsb's way of asking for the property's default.

    That is an empty value, or 0 for ``minscanlength`` and ``maxscanlength``.

    An empty address or name never selects the default, because data could then silently go to the wrong server or
    table.
    """
    if text.strip() == "0" and entry.name in _PROPERTIES_UNSET_IF_ZERO:
        return True
    is_name = entry.kind in (Kind.TEXT, Kind.PATH, Kind.LIST) and entry.name not in _PROPERTIES_UNSET_IF_EMPTY
    return bool(entry.tools) and not text.strip() and not is_name


def normalize_disabled_setting(name: str, text: str) -> str:
    """Translate go-ycsb's way of disabling a setting, zero or a negative number, to ycsbpy's equivalent.

    For example, "no batching" is ``batch.size=0`` in go-ycsb, but ``1`` (one record per operation) in ycsbpy. Other
    values are returned unchanged.
    """
    number = text.strip()
    is_off = number == "0" or (number.startswith("-") and number[1:].isdecimal())
    return _DISABLING_VALUE_BY_PROPERTY.get(name, text) if is_off else text
