"""The key-value engine of a store: its interface, and the implementation with RocksDB.

All Regions of a store share one engine. It has TiKV's column families: ``default``, ``lock`` and ``write`` for data,
``raft`` for the state of the store and its replicas. Keys are ordered as bytes.
"""

from abc import ABC, abstractmethod
from itertools import takewhile
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

CF_DEFAULT, CF_LOCK, CF_WRITE, CF_RAFT = range(4)
CF_NAMES = ("default", "lock", "write", "raft")
DATA_CFS = (CF_DEFAULT, CF_LOCK, CF_WRITE)
"""The column families that contain client data."""

PUT, DELETE, DELETE_RANGE = range(3)
type Mutation = tuple[int, int, bytes, bytes]
"""(operation, column family, key, value). For ``DELETE_RANGE`` the value is the end of the range; ``DELETE`` ignores
it."""

type Row = tuple[bytes, bytes]

BEYOND_ALL_KEYS = b"\xff" * 9300
"""Greater than every valid key, as the end of a range without an end. Keys have at most 8 KiB, or 9234 bytes as
transactions store them."""


class EngineError(Exception):
    """The engine could not write. The message is the engine's."""


class KvEngine(ABC):
    """The interface of a store's engine."""

    sync: bool = False
    """Whether writes wait for the disk."""

    @abstractmethod
    def get(self, cf: int, key: bytes) -> bytes | None:
        """The value of ``key``, or ``None``."""

    @abstractmethod
    def write(self, mutations: Sequence[Mutation]) -> None:
        """Apply all ``mutations`` atomically, in order. Raises ``EngineError``."""

    @abstractmethod
    def rows(self, cf: int, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Row]:
        """The rows of ``[start, end)`` at this time, descending if ``reverse``. An empty ``end`` means no end.

        The iterator does not see later writes, so iterators created together form a consistent snapshot.
        """

    @abstractmethod
    def close(self) -> None: ...


class RocksEngine(KvEngine):
    """RocksDB through ``rocksdict`` in raw mode.

    Without ``sync``, writes survive a crash of the process, but not of the machine.
    """

    WRITE_BUFFER = 64 << 20
    BLOCK_CACHE = 128 << 20

    def __init__(self, folder: Path, *, sync: bool = False) -> None:
        import rocksdict

        self._rocksdict = rocksdict
        cache = rocksdict.Cache(self.BLOCK_CACHE)
        self._db = rocksdict.Rdict(
            str(folder), self._options(cache), column_families={name: self._options(cache) for name in CF_NAMES}
        )
        self._families = [self._db.get_column_family(name) for name in CF_NAMES]
        self._handles = [self._db.get_column_family_handle(name) for name in CF_NAMES]
        self._gets = [family.get for family in self._families]
        self._write_options = rocksdict.WriteOptions()
        self._write_options.sync = self.sync = sync

    def _options(self, cache: Any) -> Any:
        rocksdict = self._rocksdict
        table = rocksdict.BlockBasedOptions()
        table.set_block_cache(cache)
        table.set_bloom_filter(10, False)
        table.set_block_size(16 << 10)
        options = rocksdict.Options(raw_mode=True)
        options.create_if_missing(True)
        options.create_missing_column_families(True)
        options.set_block_based_table_factory(table)
        options.set_write_buffer_size(self.WRITE_BUFFER)
        options.set_db_write_buffer_size(2 * self.WRITE_BUFFER)
        options.set_max_background_jobs(2)
        options.set_compression_type(rocksdict.DBCompressionType.lz4())
        options.set_keep_log_file_num(2)
        options.set_max_open_files(256)
        options.set_stats_dump_period_sec(0)
        return options

    def get(self, cf: int, key: bytes) -> bytes | None:
        value: bytes | None = self._gets[cf](key)
        return value

    def write(self, mutations: Sequence[Mutation]) -> None:
        batch = self._rocksdict.WriteBatch(raw_mode=True)
        put, handles = batch.put, self._handles
        for operation, cf, key, value in mutations:
            if operation == PUT:
                put(key, value, handles[cf])
            elif operation == DELETE:
                batch.delete(key, handles[cf])
            else:
                batch.delete_range(key, value or BEYOND_ALL_KEYS, handles[cf])
        try:
            self._db.write(batch, self._write_options)
        except Exception as error:  # rocksdict raises plain Exception
            raise EngineError(str(error)) from error

    def rows(self, cf: int, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Row]:
        return _rocks_rows(self._families[cf].items, self._rocksdict.ReadOptions(), start, end, reverse=reverse)

    def close(self) -> None:
        self._gets, self._families, self._handles = [], [], []
        self._db.close()


def _rocks_rows(items: Any, options: Any, start: bytes, end: bytes, *, reverse: bool) -> Iterator[Row]:
    # Set only an upper bound: rocksdict 0.3.29 treats a lower bound as an upper bound.
    if end:
        options.set_iterate_upper_bound(end)
    if not reverse:
        return _keep_options(options, items(from_key=start or None, read_opt=options))
    descending: Iterator[Row] = _keep_options(options, items(backwards=True, from_key=None, read_opt=options))
    return takewhile(lambda row: row[0] >= start, descending) if start else descending


def _keep_options(_options: Any, rows: Iterator[Row]) -> Iterator[Row]:
    """Iterate over rows while keeping the options alive. The iterator of rocksdict 0.3.29 points into them but does not
    keep a reference."""
    yield from rows
