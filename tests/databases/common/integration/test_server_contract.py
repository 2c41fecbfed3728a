"""The drivers of database servers keep the contract of drivers, and that of catalogs."""

import pytest
from processes import reserved_port
from serverkit import driver_for, session_on

from ycsbpy.ops import Outcome, Result
from ycsbpy.testing.driver_contract import DriverContract, Session


class TestContract(DriverContract):
    @pytest.fixture
    def driver(self, server):
        return driver_for(server, fieldcount=len(self.fields), fieldlength=100_000, threadcount=4)

    @pytest.fixture
    def session(self, driver, table, neighbours):
        with Session(driver) as session:
            for name in (table, *neighbours):
                session.finish(driver.catalog().create(name))
            yield session

    @pytest.fixture
    def unreachable_driver(self, server):
        with reserved_port() as port:
            yield driver_for(server, **server.properties_at(port), **server.impatient)


def test_a_read_of_no_field_tells_whether_the_record_exists(server, table):
    with session_on(server, table) as session:
        session.insert(table, b"user1", {"field0": b"value"})
        assert session.read(table, b"user1", ()) == Result(Outcome.OK, {})
        assert session.read(table, b"user2", ()).outcome is Outcome.NOT_FOUND


def test_notes_belong_to_their_table(server, table):
    with session_on(server, table) as session:
        catalog, finish = session.driver.catalog(), session.finish
        assert finish(catalog.notes(table)) == {}
        notes = {"": "é'\"\\" * 1000, "load-1": "second"}
        finish(catalog.write_note(table, "load-1", "first"))
        for name, text in notes.items():
            finish(catalog.write_note(table, name, text))
        finish(catalog.write_note(f"{table}0", "", "other"))
        assert finish(catalog.notes(table)) == notes
        assert finish(catalog.is_empty(table))

        for _ in range(2):
            finish(catalog.delete_note(table, "load-1"))
        assert list(finish(catalog.notes(table))) == [""]
        finish(catalog.forget(table))
        assert finish(catalog.notes(table)) == {}
        assert finish(catalog.notes(f"{table}0")) == {"": "other"}


def test_a_table_is_empty_without_records(server, table):
    with session_on(server, table) as session:
        catalog = session.driver.catalog()
        session.insert(table, b"user1", {"field0": b"value"})
        assert not session.finish(catalog.is_empty(table))
        assert session.finish(catalog.is_empty(table[:-1]))
        session.delete(table, b"user1")
        assert session.finish(catalog.is_empty(table))
