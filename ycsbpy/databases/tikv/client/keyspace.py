"""Encodes keys for the versions of TiKV's storage API.

V1 and V1TTL use keys unchanged. (V1TTL stores also keep a time to live with each value, but accept the requests of V1.)
V2 adds a prefix: the letter ``r`` for raw or ``x`` for transactional data, and the keyspace's number in three bytes.
For example, the raw key ``k`` in keyspace 1 becomes ``r``, the bytes 0, 0 and 1, and ``k``.

Requests to stores contain these keys directly. Region boundaries, in PD and in the stores, are also
memcomparable-encoded if the API is V2 or the data is transactional.
"""

import re
from dataclasses import dataclass

from ycsbpy.proto.memcomparable import from_memcomparable, memcomparable

DEFAULT_KEYSPACE = "DEFAULT"
"""The keyspace that exists in every cluster. Its number is 0."""

MAX_KEYSPACE_ID = 2**24 - 1

TIDB_RESERVED_TABLES = ("mDB", "mDiff")
"""Table names whose key prefixes collide with TiDB's schema keys, such as ``mDB:1``."""
_TIDB_KEY_PATTERN = re.compile(rb"m(?:.{8}\xff)*.{8}[\xf7-\xfe]\0{7}[SsHhLl]|t[\x7f\x80].{7}_[ri]", re.DOTALL)
"""Matches TiDB's keys: metadata (``m``, an encoded name, a type), and rows and indexes (``t``, a table ID, a type)."""

_API_V2 = 2


def is_tidb_key(key: bytes) -> bool:
    """Return whether a transactional key, without its keyspace prefix, belongs to TiDB."""
    return _TIDB_KEY_PATTERN.match(key) is not None


@dataclass(frozen=True, slots=True)
class KeyCodec:
    """Encodes keys for requests to TiKV, and converts them to and from PD's format for Region boundaries.

    ``api_version`` is the ``kvrpcpb.APIVersion`` in requests: 0 for V1 and V1TTL, 2 for V2. ``is_txn`` is true for
    transactional data.
    """

    api_version: int = 0
    keyspace_id: int = 0
    is_txn: bool = False

    def __post_init__(self) -> None:
        if not 0 <= self.keyspace_id <= MAX_KEYSPACE_ID:
            raise ValueError(f"a keyspace's number has three bytes: {self.keyspace_id}")

    @property
    def prefix(self) -> bytes:
        mode = b"x" if self.is_txn else b"r"
        return mode + self.keyspace_id.to_bytes(3, "big") if self.api_version == _API_V2 else b""

    @property
    def _uses_memcomparable_bounds(self) -> bool:
        return self.is_txn or self.api_version == _API_V2

    def add_prefix(self, key: bytes) -> bytes:
        """Add the keyspace prefix to a key, for a request to a store."""
        return self.prefix + key

    def to_pd_key(self, key: bytes) -> bytes:
        """Convert a key from the form that stores accept to the form that PD uses for Region boundaries."""
        return memcomparable(key) if self._uses_memcomparable_bounds else key

    def from_pd_key(self, bound: bytes) -> bytes:
        """Convert a Region boundary from PD's key encoding to the form used in requests to stores.

        An empty boundary means "unbounded", and is returned unchanged. Raises ``ValueError`` if the boundary cannot be
        decoded.
        """
        return from_memcomparable(bound) if self._uses_memcomparable_bounds and bound else bound
