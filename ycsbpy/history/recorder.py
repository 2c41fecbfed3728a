"""Records a history for the linearizability check, by wrapping the driver and logging each call."""

from time import monotonic_ns
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.config.values import format_value
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.errors import NotSupportedError, RunError
from ycsbpy.history.calls import hash_row, write_call, write_end_marker
from ycsbpy.ops import Outcome, Result
from ycsbpy.workload.registry import BANK_TRANSFER_WORKLOAD_NAME

if TYPE_CHECKING:
    from collections.abc import Awaitable, Mapping, Sequence
    from typing import Self, TextIO

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.ops import Row

_REQUIRED_SETTINGS = {"writeallfields": "true", "readallfields": "true", "dataintegrity": "false"}
_SCAN_AND_DELETE_PROPERTIES = ("scanproportion", "deleteproportion")
_MIN_FIELD_BYTES = 8
"""The minimum field length for the linearizability check, which requires every write to have a different value. Shorter
random values could collide."""


def config_for_linearizability_check(config: Config) -> Config:
    """Return the configuration adjusted for ``--history``.

    Raises ``PropertyError`` for incompatible settings: the linearizability check needs whole records with unique
    values.
    """
    for name, needed in _REQUIRED_SETTINGS.items():
        if config.was_set(name) and format_value(config.value(name) or "") != needed:
            raise config.error(name, f"--history needs {name}={needed}")
        config = config.with_value(name, needed, "--history")
    for name in _SCAN_AND_DELETE_PROPERTIES:
        if config.number(name) > 0:
            raise config.error(name, "--history records only reads and writes; set this proportion to 0")
    if config.text("workload") == BANK_TRANSFER_WORKLOAD_NAME:
        raise config.error("workload", "--history records single records, not transfers between two")
    if config.text("engine") == "native":
        raise config.error("engine", "cannot be combined with --history, which records in Python; leave one out")
    if config.integer("batch.size") > 1:
        raise config.error("batch.size", "cannot be combined with --history, which records no batches; leave one out")
    if WorkloadSettings.from_config(config).shards > 1:
        raise config.error("shard", "--history must record all writes, but each shard has only its own")
    if config.integer("fieldlength") < _MIN_FIELD_BYTES:
        raise config.error("fieldlength", f"--history needs unique values; write at least {_MIN_FIELD_BYTES}")
    return config


def require_async_driver(driver: DriverBase) -> Driver:
    """Return the driver if it is asynchronous. Raises ``NotSupportedError`` for a blocking driver, whose calls
    ``--history`` cannot record."""
    if not isinstance(driver, Driver):
        raise NotSupportedError(f"--history: {driver.name} is a driver with blocking calls, which are not recorded")
    return driver


class HistoryFile:
    """Writes the history file for the linearizability check. A write error stops the recording, but not the run."""

    def __init__(self, path: str, file: TextIO) -> None:
        self._path = path
        self._file = file
        self._write_error: OSError | None = None

    def wrap_driver(self, driver: Driver | SyncDriver) -> Driver:
        """Return a driver that passes calls on to ``driver`` and records them."""
        return RecordingDriver(require_async_driver(driver), self)

    def record_call(self, kind: str, key: bytes, value: str | None, began_ns: int, outcome: Outcome) -> None:
        """Record a call that began at ``began_ns`` and has just ended."""
        if self._write_error is None:
            try:
                write_call(self._file, kind, key, value, began_ns, monotonic_ns(), outcome)
            except OSError as error:
                self._write_error = error

    def close(self) -> None:
        """Write the end marker and close the file. Raises ``RunError`` if any write to the file failed."""
        try:
            with self._file:
                if self._write_error is None:
                    write_end_marker(self._file)
        except OSError as error:
            self._write_error = self._write_error or error
        if self._write_error is not None:
            raise RunError(f"{self._path}: the history is incomplete: {self._write_error.strerror}")


class RecordingDriver(Driver):
    """A driver wrapper that logs each call to a history file, for the linearizability check.

    The check needs every write to replace the whole record, so updates are sent as inserts. A read-modify-write is
    logged as two calls, a read and a write.
    """

    name: ClassVar[str] = "history"

    def __init__(self, inner: Driver, history: HistoryFile) -> None:
        self._inner = inner
        self._history = history

    @classmethod
    def from_config(cls, config: Config) -> Self:
        raise NotImplementedError

    async def open(self) -> None:
        await self._inner.open()

    async def close(self) -> None:
        await self._inner.close()

    def describe(self) -> Mapping[str, str]:
        """Return the wrapped driver's description of itself, for the report."""
        return self._inner.describe()

    @property
    def unwrapped(self) -> Driver:
        return self._inner

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return await self._record_call("read", key, None, self._inner.read(table, key, fields))

    async def insert(self, table: str, key: bytes, values: Row) -> Result:
        return await self._record_call("write", key, values, self._inner.insert(table, key, values))

    async def update(self, table: str, key: bytes, values: Row) -> Result:
        return await self.insert(table, key, values)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        raise NotImplementedError

    async def delete(self, table: str, key: bytes) -> Result:
        raise NotImplementedError

    async def _record_call(self, kind: str, key: bytes, written: Row | None, call: Awaitable[Result]) -> Result:
        began = monotonic_ns()
        result = Result(Outcome.UNKNOWN if kind == "write" else Outcome.FAILED)  # if the call is cancelled or raises
        try:
            result = await call
        finally:
            value = hash_row(result.row if written is None else written)
            self._history.record_call(kind, key, value, began, result.outcome)
        return result
