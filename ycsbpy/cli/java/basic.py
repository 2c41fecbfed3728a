"""The database ``basic`` of the ``ycsb`` link. As in Java YCSB, it prints each operation and stores nothing."""

import sys
from typing import TYPE_CHECKING, ClassVar, Self

from ycsbpy.config import Property
from ycsbpy.config.property_class import Refusal
from ycsbpy.config.values import Kind
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.go_bindings import LETTER_OF_BYTE
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config

_NO_DELAYS = "basic has no delays; leave it out, and limit the rate with -target"
_OK = Result(Outcome.OK, row={}, rows=({},))


class BasicDriver(Driver):
    """Prints each operation to standard output, and lets it succeed."""

    name: ClassVar[str] = "basic"
    any_loop: ClassVar[bool] = True
    keeps_data: ClassVar[bool] = False
    properties: ClassVar[Sequence[Property]] = (
        Property("basicdb.verbose", Kind.BOOL, "true", "Print each operation."),
        Property("basicdb.simulatedelay", Kind.INT, "0", "A delay.", refused=(Refusal(_NO_DELAYS),)),
    )
    is_verbose = True
    has_random_values = True

    @classmethod
    def from_config(cls, config: Config) -> Self:
        driver = cls()
        driver.is_verbose = config.boolean("basicdb.verbose")
        driver.has_random_values = config.is_default("dataintegrity")
        return driver

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return self._print("READ", table, key, _format_fields(fields))

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return self._print("SCAN", table, start_key, str(count), _format_fields(fields))

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self._print("INSERT", table, key, self._format_values(values))

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self._print("UPDATE", table, key, self._format_values(values))

    async def delete(self, table: str, key: bytes) -> Result:
        return self._print("DELETE", table, key)

    def _format_values(self, values: Mapping[str, bytes]) -> str:
        letters = LETTER_OF_BYTE if self.has_random_values else None
        pairs = (f"{name}={value.translate(letters).decode(errors='replace')}" for name, value in values.items())
        return " ".join(["[", *pairs, "]"])

    def _print(self, verb: str, table: str, key: bytes, *details: str) -> Result:
        if self.is_verbose:
            sys.stdout.write(" ".join([verb, table, key.decode(errors="replace"), *details]) + "\n")
            sys.stdout.flush()  # the lines of several workers must not mix
        return _OK


def _format_fields(fields: Sequence[str] | None) -> str:
    return "[ <all fields>]" if fields is None else " ".join(["[", *fields, "]"])
