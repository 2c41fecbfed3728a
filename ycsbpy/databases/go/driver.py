"""The driver for go-ycsb's bindings. Its calls serve only the workloads that the native engine cannot run."""

import asyncio
from base64 import b64decode
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar

from ycsbpy.config.foreign_properties import ANY_PROPERTY
from ycsbpy.databases.go.binding import Binding
from ycsbpy.drivers.base import Driver
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from ycsbpy.databases.go.settings import BindingSettings
    from ycsbpy.drivers.go_bindings import BindingName, Build
    from ycsbpy.ops import Operation, Row

_LIMITS = "the binding does not tell misses, retries or durability; its CPU time counts as the client's"


class GoDriver(Driver):
    """A binding of go-ycsb. ``GoDatabase`` gives it the ``settings`` of a job; without one, it does not open."""

    binding_name: ClassVar[BindingName]
    properties = (ANY_PROPERTY,)
    batches = True
    has_server = True  # at least, none of its work is done on Python's thread

    def __init__(self) -> None:
        self.settings: BindingSettings | None = None
        self.binding: Binding | None = None
        self.notify: Callable[[str], None] = lambda _: None
        self._idle_clients: asyncio.Queue[int] = asyncio.Queue()

    def describe(self) -> Mapping[str, str]:
        return describe_binding(self.binding_name)

    async def open(self) -> None:
        if self.settings is None:
            raise NotSupportedError(
                f"{self.name}: a binding of go-ycsb is opened only to load, run or read all records"
            )
        self.binding = Binding(self.binding_name, self.settings, self.notify)
        await self.binding.open()
        for client in range(self.settings.clients):
            self._idle_clients.put_nowait(client)

    async def close(self) -> None:
        if self.binding is not None:
            with suppress(ClusterError):  # it is still open only if the job has failed to start
                await self.binding.close_in_a_hurry()

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return (await self._call("Read", [key], Fields=_as_list(fields)))[0]

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return (await self._call("Scan", [start_key], Count=min(count, 2**31 - 1), Fields=_as_list(fields)))[0]

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return (await self._call("Insert", [key], Values=[_as_bytes(values)]))[0]

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return (await self._call("Update", [key], Values=[_as_bytes(values)]))[0]

    async def delete(self, table: str, key: bytes) -> Result:
        return (await self._call("Delete", [key]))[0]

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        wanted = [_as_list(row.fields) for row in rows]
        fields = sorted({name for names in wanted for name in names}) if all(wanted) else []
        return await self._call("Read", [row.key for row in rows], IsBatch=True, Fields=fields)

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await self._write_batch("Insert", rows)

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await self._write_batch("Update", rows)

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await self._write_batch("Delete", rows)

    async def _write_batch(self, method: str, rows: Sequence[Operation]) -> list[Result]:
        values = [_as_bytes(row.values or {}) for row in rows]
        return await self._call(method, [row.key for row in rows], IsBatch=True, Values=values)

    async def _call(self, method: str, keys: list[bytes], **arguments: object) -> list[Result]:
        """Make a call on an idle client's goroutine, and return one result for each key."""
        binding = self.binding
        assert binding is not None
        response: dict[str, Any] = {"Code": "timeout", "Message": keys[0].decode(errors="replace")}
        with suppress(TimeoutError):
            async with asyncio.timeout(binding.settings.call_timeout_s):
                client = await self._idle_clients.get()
                response = await binding.library.request(method, Client=client, RawKeys=keys, **arguments)
                self._idle_clients.put_nowait(client)
        is_write = method not in ("Read", "Scan")
        if response["Code"]:
            name, detail = binding.name_error(response["Code"], response["Message"])
            return [Result(Outcome.UNKNOWN if is_write else Outcome.FAILED, error=name, detail=detail)] * len(keys)
        if is_write:
            return [Result(Outcome.OK)] * len(keys)
        return _results_of_read(binding, [_decode_row(row) for row in response["Rows"] or ()], is_scan=method == "Scan")


def describe_binding(name: BindingName) -> dict[str, str]:
    """Return what a report says about a binding and its build."""
    facts = {"server": f"{name.binding} of go-ycsb", "checkout": str(name.checkout), "remark": _LIMITS}
    if name.build is not None:
        facts["server"] += f", build {name.build.fingerprint} of {name.build.commit}"
        facts["build"] = name.build.fingerprint
    return facts


def _results_of_read(binding: Binding, rows: list[Row], *, is_scan: bool) -> list[Result]:
    are_misses = binding.settings.are_empty_reads_misses
    empty = Result(Outcome.NOT_FOUND) if are_misses else Result(Outcome.OK, row={})
    if is_scan:
        results = [Result(Outcome.OK, rows=list(filter(None, rows))) if any(rows) else empty]
    else:
        results = [Result(Outcome.OK, row=row) if row else empty for row in rows]
    if empty in results and not are_misses:
        binding.empty_reads_in_python += 1
    return results


def _decode_row(row: Mapping[str, str | None] | None) -> dict[str, bytes]:
    return {name: b64decode(value or "") for name, value in (row or {}).items()}


def _as_list(fields: Sequence[str] | None) -> list[str]:
    return [str(name) for name in fields or ()]


def _as_bytes(values: Mapping[str, bytes]) -> dict[str, memoryview]:
    """Raise ``TypeError`` for a value that Go could not decode."""
    return {str(name): memoryview(value) for name, value in values.items()}


def class_for_binding(name: BindingName) -> type[GoDriver]:
    """Return the driver's class for one binding."""
    return _make_class(name, name.checkout, name.build)  # equal names may differ in these


@cache
def _make_class(name: BindingName, _checkout: Path, _build: Build | None) -> type[GoDriver]:
    return type(GoDriver.__name__, (GoDriver,), {"name": str(name), "binding_name": name})
