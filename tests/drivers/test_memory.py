"""The memory driver: the driver contract, sorted keys, and rows that never change after they were returned."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from blocking import BlockingMemoryDriver

from ycsbpy.config import make_config
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.ops import Outcome
from ycsbpy.testing.driver_contract import DriverContract, Session


class TestMemoryDriver(DriverContract):
    @pytest.fixture
    def driver(self) -> MemoryDriver:
        return MemoryDriver(MemoryTables(self.fields))


class TestMemoryDriverFromProperties(DriverContract):
    @pytest.fixture
    def driver(self) -> MemoryDriver:
        return MemoryDriver.from_config(make_config({"fieldcount": len(self.fields)}))


class TestBlockingDriver(DriverContract):
    @pytest.fixture
    def driver(self) -> BlockingMemoryDriver:
        return BlockingMemoryDriver(MemoryTables(self.fields))


class Upserting(MemoryDriver):
    data_limits = DataLimits(upserts=True)

    async def update(self, table, key, values):
        return self.tables.insert(table, key, {**(self.tables.read(table, key, None).row or {}), **values})

    async def batch_update(self, table, rows):
        return [await self.update(table, row.key, row.values) for row in rows]


class TestUpsertingDriver(DriverContract):
    @pytest.fixture
    def driver(self) -> MemoryDriver:
        return Upserting(MemoryTables(self.fields))


@pytest.mark.parametrize(("base", "upserts"), [(Upserting, False), (MemoryDriver, True)])
def test_a_false_declaration_of_upserts_fails_the_contract(base: type, upserts: bool) -> None:
    driver = type("Mine", (base,), {"data_limits": DataLimits(upserts=upserts)})()
    with Session(driver) as session, pytest.raises(AssertionError):
        DriverContract().test_an_update_of_a_missing_record_makes_none(session, "table")


def test_a_row_given_out_does_not_change() -> None:
    tables = MemoryTables(["a", "b"])
    tables.insert("t", b"k", {"a": b"1", "b": b"2"})
    row = tables.read("t", b"k", None).row
    tables.update("t", b"k", {"a": b"changed"})
    assert row == {"a": b"1", "b": b"2"}


def test_a_record_does_not_share_the_values_it_was_made_of() -> None:
    tables = MemoryTables(["a"])
    values = {"a": b"1"}
    tables.insert("t", b"k", values)
    values["a"] = b"changed"
    assert tables.read("t", b"k", None).row == {"a": b"1"}


def test_fields_that_are_not_configured_come_last() -> None:
    tables = MemoryTables(["a", "b"])
    tables.insert("t", b"k", {"z": b"1", "b": b"2", "y": b"3", "a": b"4"})
    assert list(tables.read("t", b"k", None).row or {}) == ["a", "b", "z", "y"]


def test_what_closing_forgets() -> None:
    async def kept(driver: MemoryDriver, reader: MemoryTables) -> Any:
        await driver.open()
        await driver.insert("t", b"k", {})
        await driver.close()
        return reader.read("t", b"k", None).outcome

    shared = MemoryTables()
    assert asyncio.run(kept(MemoryDriver(shared), shared)) is Outcome.OK
    own = MemoryDriver()
    assert asyncio.run(kept(own, own.tables)) is Outcome.NOT_FOUND
    assert not MemoryDriver.keeps_data
