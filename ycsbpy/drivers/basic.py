"""The database ``basic`` with ``verbose=true`` under the ``go-ycsb`` link: it prints each operation as go-ycsb does."""

import sys
from typing import TYPE_CHECKING, ClassVar, Self

from ycsbpy.drivers.database import Database
from ycsbpy.drivers.go_bindings import LETTER_OF_BYTE
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.drivers.rowcodec import field_names

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.ops import Operation, Result

_LETTERS = LETTER_OF_BYTE.replace(b"r", b"s").replace(b"R", b"S")
"""Random values are printed as letters. They never spell "error", for which scripts search the output."""


class PrintingDatabase(Database):
    driver: PrintingDriver

    def driver_for_preload(self) -> MemoryDriver:
        return MemoryDriver(self.driver.tables)


class PrintingDriver(MemoryDriver):
    """Prints each operation to standard output, and then performs it in memory. A batch has a line for each record."""

    name: ClassVar[str] = "memory"
    all_fields: Sequence[str] = ()
    has_random_values = False

    @classmethod
    def from_config(cls, config: Config) -> Self:
        driver = super().from_config(config)
        driver.all_fields = field_names(config)
        driver.has_random_values = config.is_default("dataintegrity")
        return driver

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        _print_operation("READ", table, key, self._format_fields(fields))
        return await super().read(table, key, fields)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        _print_operation("SCAN", table, start_key, str(count), self._format_fields(fields))
        return await super().scan(table, start_key, count, fields)

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        _print_operation("INSERT", table, key, self._format_values(values))
        return await super().insert(table, key, values)

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        _print_operation("UPDATE", table, key, self._format_values(values))
        return await super().update(table, key, values)

    async def delete(self, table: str, key: bytes) -> Result:
        _print_operation("DELETE", table, key)
        return await super().delete(table, key)

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [await self.read(table, row.key, row.fields) for row in rows]

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [await self.insert(table, row.key, row.values or {}) for row in rows]

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [await self.update(table, row.key, row.values or {}) for row in rows]

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [await self.delete(table, row.key) for row in rows]

    def _format_fields(self, fields: Sequence[str] | None) -> str:
        return " ".join(["[", *(fields or self.all_fields), "]"])

    def _format_values(self, values: Mapping[str, bytes]) -> str:
        table = _LETTERS if self.has_random_values else None
        pairs = (f"{name}={_as_text(value.translate(table))}" for name, value in values.items())
        return " ".join(["[", *pairs, "]"])


def _as_text(data: bytes) -> str:
    return data.decode(errors="backslashreplace")


def _print_operation(verb: str, table: str, key: bytes, *details: str) -> None:
    sys.stdout.write(" ".join([verb, table, _as_text(key), *details]) + "\n")
    sys.stdout.flush()  # the lines of several workers must not mix
