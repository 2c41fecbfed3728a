"""A pytest suite that checks whether a database driver, async or blocking, behaves as ``ycsbpy.drivers.base``
specifies.

Create a subclass of ``DriverContract`` in a test module, with a name that starts with ``Test``, and override the
fixture ``driver``::

    from ycsbpy.testing.driver_contract import DriverContract

    class TestMyDriver(DriverContract):
        @pytest.fixture
        def driver(self):
            return MyDriver("127.0.0.1:7000", fields=self.fields)

Return a driver that is not open, for records with the fields in ``fields``. The suite opens and closes it, and stays
within its ``data_limits``.

Each test generates its own table names. If your database needs existing tables, override the fixtures ``table`` (the
table to test) and ``neighbours`` (other tables, which must stay unaffected).
"""

import asyncio
import random
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, ClassVar, Self

import pytest

from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.memory import MemoryTables
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import ClusterError, DriverError
from ycsbpy.ops import Operation, OpKind, Outcome, Result

if TYPE_CHECKING:
    from ycsbpy.drivers.data_limits import DataLimits

__all__ = ["DriverContract", "Session"]

_WRITE_KINDS = frozenset({OpKind.INSERT, OpKind.UPDATE, OpKind.READ_MODIFY_WRITE, OpKind.DELETE})
_SAMPLE_VALUES = {
    "empty": b"",
    "text": b"value",
    "every byte": bytes(range(256)),
    "zeros": b"\0" * 7,
    "100 kB": b"0123456789" * 10_000,
}


_SAMPLE_BINARY_KEYS = (b"user1", b"a:b", b":", b"\0", b"\xff\xff", b"sp ace", bytes(range(1, 256)))
_SAMPLE_UTF8_KEYS = (b"user1", b"a:b", b"sp ace", b'it\'s \\ "%s" ?', "schlüssel€".encode())
_TEXT_VALUE_ALPHABET = b"abcXYZ019 '\"\\%?"
LoopFactory = Callable[[], asyncio.AbstractEventLoop]


class Session:
    """A blocking wrapper around an open driver, async or sync, that validates the shape of every result."""

    def __init__(self, driver: Driver | SyncDriver, loop_factory: LoopFactory | None = None) -> None:
        self.driver = driver
        self._runner = asyncio.Runner(loop_factory=loop_factory) if isinstance(driver, Driver) else None

    def __enter__(self) -> Self:
        try:
            self.finish(self.driver.open())
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.finish(self.driver.close())
        if self._runner is not None:
            self._runner.close()

    def finish(self, call: Any) -> Any:
        """Return the result of a driver call, running it to completion if it is a coroutine."""
        return call if self._runner is None else self._runner.run(call)

    def read(self, table: str, key: bytes, fields: Sequence[str] | None = None) -> Result:
        return self.at_once([(OpKind.READ, table, key, fields)])[0]

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None = None) -> Result:
        return self.at_once([(OpKind.SCAN, table, start_key, count, fields)])[0]

    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self.at_once([(OpKind.INSERT, table, key, values)])[0]

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self.at_once([(OpKind.UPDATE, table, key, values)])[0]

    def delete(self, table: str, key: bytes) -> Result:
        return self.at_once([(OpKind.DELETE, table, key)])[0]

    def read_modify_write(
        self, table: str, key: bytes, fields: Sequence[str] | None, values: Mapping[str, bytes]
    ) -> Result:
        return self.at_once([(OpKind.READ_MODIFY_WRITE, table, key, fields, values)])[0]

    def at_once(self, calls: Sequence[tuple[Any, ...]]) -> list[Result]:
        """Run several driver calls concurrently, and return their results in order. Each call is a tuple ``(OpKind,
        *arguments)``."""
        methods = [getattr(self.driver, OpKind(kind).name.lower()) for kind, *_ in calls]
        if self._runner is None:
            with ThreadPoolExecutor(max_workers=len(calls)) as threads:
                results = list(threads.map(lambda method, call: method(*call[1:]), methods, calls))
        else:
            coroutines = [method(*call[1:]) for method, call in zip(methods, calls, strict=True)]
            results = self._runner.run(_gather_results(coroutines))
        for call, result in zip(calls, results, strict=True):
            _check_result_shape(OpKind(call[0]), result)
        return results


async def _gather_results(calls: Sequence[Any]) -> list[Result]:
    return list(await asyncio.gather(*calls))


def _is_text(data: bytes) -> bool:
    return b"\0" not in data and data.decode(errors="ignore").encode() == data


def _skip_without_scans(session: Session) -> None:
    if not database_of(session.driver).data_limits.scans:
        pytest.skip("this driver has no scans")


def _start_key_for_full_scan(session: Session) -> bytes:
    """Return the start key for scanning a whole table. Skips the test if the driver has no scans."""
    _skip_without_scans(session)
    return b"\0" if database_of(session.driver).data_limits.any_bytes else b"!"


def _has_upserts(session: Session) -> bool:
    return database_of(session.driver).data_limits.upserts


class _UpsertingTables(MemoryTables):
    """The reference database for a driver whose updates create missing records."""

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        result = super().update(table, key, values)
        return self.insert(table, key, values) if result.outcome is Outcome.NOT_FOUND else result


def _make_reference(session: Session, fields: Sequence[str]) -> MemoryTables:
    return _UpsertingTables(fields) if _has_upserts(session) else MemoryTables(fields)


def _random_value(rng: random.Random, limits: DataLimits) -> bytes:
    length = rng.randrange(30)
    return rng.randbytes(length) if limits.any_bytes else bytes(rng.choices(_TEXT_VALUE_ALPHABET, k=length))


def _check_result_shape(kind: OpKind, result: Result) -> None:
    assert isinstance(result, Result), f"{kind.name} returned {result!r}, which is no Result"
    assert isinstance(result.outcome, Outcome), f"{kind.name}: {result.outcome!r} is no Outcome"
    may_be_unknown = kind in _WRITE_KINDS
    assert result.outcome is not Outcome.UNKNOWN or may_be_unknown, f"{kind.name} is no write and cannot be UNKNOWN"
    ok = result.outcome is Outcome.OK
    assert (result.rows is not None) == (ok and kind is OpKind.SCAN), f"{kind.name}: {result}"
    assert result.keys is None or len(result.keys) == len(result.rows or ()), f"{kind.name}: {result}"
    if kind is not OpKind.READ_MODIFY_WRITE:  # it may return the row although its write failed
        assert (result.row is not None) == (ok and kind is OpKind.READ), f"{kind.name}: {result}"
    assert bool(result.error) == (result.outcome >= Outcome.FAILED), f"{kind.name}: {result}"


class DriverContract:
    """The pytest suite that every driver must pass. Subclass it and override the ``driver`` fixture. Each test gets its
    own driver and table."""

    fields: ClassVar[Sequence[str]] = ("field0", "field1", "field2", "field3")
    """The configured fields of a record, in order; at least three."""

    loop_factory: ClassVar[LoopFactory | None] = None
    """Creates the event loop for a ``Driver``; by default asyncio's own."""

    @pytest.fixture
    def driver(self) -> Driver | SyncDriver:
        """Return the driver to test. Do not open it; the test suite does that."""
        raise NotImplementedError("override the fixture `driver`")

    @pytest.fixture
    def unreachable_driver(self) -> Driver | SyncDriver | None:
        """A driver configured for an unreachable database, or ``None`` to skip the test that needs one."""
        return None

    @pytest.fixture
    def table(self) -> str:
        """The name of an empty table."""
        return f"contract{uuid.uuid4().hex}"

    @pytest.fixture
    def neighbours(self, table: str) -> Sequence[str]:
        """The names of empty tables that sort just before and after ``table``. Tests use them to check that scans and
        writes stay within one table."""
        return [f"{table}0", f"{table}z", table[:-1]]

    @pytest.fixture
    def session(self, driver: Driver | SyncDriver) -> Iterator[Session]:
        with Session(driver, type(self).loop_factory) as session:
            yield session

    def record(self, mark: str = "", size: int = 20) -> dict[str, bytes]:
        """Return a record with all fields. ``mark`` is a tag that makes its values unique."""
        return {name: f"{mark}/{name}/".encode().ljust(size, b".") for name in self.fields}

    # -- one record

    @pytest.mark.parametrize("value", _SAMPLE_VALUES.values(), ids=_SAMPLE_VALUES)
    def test_a_value_comes_back_as_it_was_written(self, session: Session, table: str, value: bytes) -> None:
        record, limits = {**self.record(), self.fields[1]: value}, database_of(session.driver).data_limits
        if limits.record_bytes is not None and sum(map(len, record.values())) > limits.record_bytes:
            pytest.skip("this driver has no room for the value")
        outcome = session.insert(table, b"key", record).outcome
        if outcome is Outcome.FAILED and not limits.any_bytes and not _is_text(value):
            return
        assert outcome is Outcome.OK
        assert session.read(table, b"key").row == record

    @pytest.mark.parametrize(
        "key", dict.fromkeys(_SAMPLE_BINARY_KEYS + _SAMPLE_UTF8_KEYS), ids=lambda key: repr(key)[:20]
    )
    def test_a_key_is_taken_as_it_is(self, session: Session, table: str, key: bytes) -> None:
        """Check that keys with special characters or binary data are stored unchanged."""
        limits = database_of(session.driver).data_limits
        if (not limits.any_bytes and not _is_text(key)) or len(key) >= (limits.key_bytes or 2**20):
            pytest.skip("this driver cannot hold the key")
        session.insert(table, key, self.record("right"))
        session.insert(table, key + (b"\0" if limits.any_bytes else b"0"), self.record("longer"))
        assert session.read(table, key).row == self.record("right")

    def test_fields_come_back_in_their_order(self, session: Session, table: str) -> None:
        record = self.record()
        session.insert(table, b"key", dict(reversed(record.items())))
        assert list(session.read(table, b"key").row or {}) == list(self.fields)

    def test_only_the_fields_asked_for_come_back(self, session: Session, table: str) -> None:
        record = self.record()
        session.insert(table, b"key", record)
        first, second = self.fields[0], self.fields[2]
        assert session.read(table, b"key", [second]).row == {second: record[second]}
        both = session.read(table, b"key", [second, first]).row or {}
        assert list(both.items()) == [(first, record[first]), (second, record[second])]

    def test_a_field_that_was_not_written_is_not_there(self, session: Session, table: str) -> None:
        part = {self.fields[1]: b"only"}
        session.insert(table, b"key", part)
        assert session.read(table, b"key").row == part
        assert session.read(table, b"key", self.fields[:1]).row == {}

    def test_a_missing_record_is_not_found(self, session: Session, table: str) -> None:
        session.insert(table, b"key", self.record())
        for key in (b"ke", b"key0", b"kez"):
            assert session.read(table, key) == Result(Outcome.NOT_FOUND)

    def test_an_insert_replaces_the_whole_record(self, session: Session, table: str) -> None:
        session.insert(table, b"key", self.record("old"))
        new = {self.fields[0]: b"new"}
        assert session.insert(table, b"key", new).outcome is Outcome.OK
        assert session.read(table, b"key").row == new

    def test_an_update_keeps_the_other_fields(self, session: Session, table: str) -> None:
        record = self.record()
        session.insert(table, b"key", record)
        change = {self.fields[2]: b"changed", self.fields[0]: b""}
        assert session.update(table, b"key", change).outcome is Outcome.OK
        row = session.read(table, b"key").row or {}
        assert list(row.items()) == list({**record, **change}.items())

    def test_an_update_adds_a_field_in_its_place(self, session: Session, table: str) -> None:
        """Check that fields stay in their configured order when an update adds one."""
        first, second, third = self.fields[:3]
        session.insert(table, b"key", {first: b"1", third: b"3"})
        session.update(table, b"key", {second: b"2"})
        assert list((session.read(table, b"key").row or {}).items()) == [(first, b"1"), (second, b"2"), (third, b"3")]

    def test_an_update_of_a_missing_record_makes_none(self, session: Session, table: str) -> None:
        """Check that updating a missing record does not create it, unless the driver declares ``upserts``."""
        result = session.update(table, b"key", self.record())
        if _has_upserts(session):
            assert result == Result(Outcome.OK)
            assert session.read(table, b"key").row == self.record()
            return
        assert result == Result(Outcome.NOT_FOUND), "if updates create records, declare DataLimits(upserts=True)"
        assert session.read(table, b"key").outcome is Outcome.NOT_FOUND

    def test_a_deleted_record_is_gone(self, session: Session, table: str) -> None:
        session.insert(table, b"key", self.record())
        session.insert(table, b"key2", self.record())
        assert session.delete(table, b"key").outcome is Outcome.OK
        assert session.read(table, b"key").outcome is Outcome.NOT_FOUND
        assert session.read(table, b"key2").outcome is Outcome.OK
        assert session.delete(table, b"key").outcome in (Outcome.OK, Outcome.NOT_FOUND)

    def test_read_modify_write_answers_with_the_row_as_it_was(self, session: Session, table: str) -> None:
        record, change = self.record(), {self.fields[1]: b"changed"}
        session.insert(table, b"key", record)
        assert session.read_modify_write(table, b"key", None, change).row == record
        assert session.read(table, b"key").row == {**record, **change}

    def test_read_modify_write_of_a_missing_record_makes_none(self, session: Session, table: str) -> None:
        """Check that a read-modify-write of a missing record does not create it."""
        assert session.read_modify_write(table, b"key", None, self.record()).outcome is Outcome.NOT_FOUND
        assert session.read(table, b"key").outcome is Outcome.NOT_FOUND

    # -- several records

    def test_a_scan_goes_in_key_order_from_its_start(self, session: Session, table: str) -> None:
        _skip_without_scans(session)
        keys = [f"user{number}".encode() for number in (5, 1, 10, 3, 2, 30)]
        for key in keys:
            session.insert(table, key, self.record(key.decode()))
        expected = [self.record(key.decode()) for key in sorted(keys)]
        assert session.scan(table, b"user1", 100).rows == expected
        assert session.scan(table, b"user10", 3).rows == expected[1:4]
        assert session.scan(table, b"user11", 2).rows == expected[2:4]
        assert session.scan(table, b"user5", 1).rows == expected[-1:]

    def test_a_scan_of_nothing_is_ok_and_empty(self, session: Session, table: str) -> None:
        assert list(session.scan(table, _start_key_for_full_scan(session), 10).rows or []) == []
        session.insert(table, b"user1", self.record())
        assert list(session.scan(table, b"user2", 10).rows or []) == []
        assert list(session.scan(table, b"user1", 0).rows or []) == []

    def test_a_scan_gives_only_the_fields_asked_for(self, session: Session, table: str) -> None:
        record = self.record()
        for key in (b"a", b"b"):
            session.insert(table, key, record)
        name = self.fields[2]
        assert session.scan(table, _start_key_for_full_scan(session), 5, [name]).rows == [{name: record[name]}] * 2

    def test_a_scan_orders_keys_by_their_bytes(self, session: Session, table: str) -> None:
        keys = [b"\0", b"A", b"Z", b"a", b"a\0", b"ab", b"\x7f", b"\x80", b"\xff", b"\xff\xff"]
        first = _start_key_for_full_scan(session)
        if not database_of(session.driver).data_limits.any_bytes:
            keys = [b"0", b"A", b"Z", b"_", b"a", b"a-c", b"ab", b"~", "é".encode()]
        for key in random.Random(1).sample(keys, len(keys)):  # noqa: S311  the same order each time
            session.insert(table, key, {self.fields[0]: key})
        result = session.scan(table, first, 100)
        assert result.rows == [{self.fields[0]: key} for key in keys]
        assert result.keys is None or list(result.keys) == keys

    def test_a_scan_stays_in_its_table(self, session: Session, table: str, neighbours: Sequence[str]) -> None:
        first = _start_key_for_full_scan(session)
        for other in neighbours:
            for key in (b"", b"\0", b"user5", b"\xff"):
                session.insert(other, b"user" + key, self.record("other"))
        assert list(session.scan(table, first, 100).rows or []) == []
        session.insert(table, b"user5", self.record("own"))
        assert session.scan(table, first, 100).rows == [self.record("own")]
        assert list(session.scan(table, b"user6", 100).rows or []) == []

    def test_tables_do_not_mix(self, session: Session, table: str, neighbours: Sequence[str]) -> None:
        for name in (table, *neighbours):
            session.insert(name, b"key", self.record(name))
        session.delete(neighbours[0], b"key")
        assert session.read(neighbours[0], b"key").outcome is Outcome.NOT_FOUND
        for name in (table, *neighbours[1:]):
            assert session.read(name, b"key").row == self.record(name)

    def test_a_long_scan_is_complete(self, session: Session, table: str) -> None:
        _skip_without_scans(session)
        keys = [f"user{number:05}".encode() for number in range(1200)]
        rows = [Operation(0, OpKind.INSERT, key, values={self.fields[0]: key}) for key in keys]
        for start in range(0, len(rows), 100):
            some = rows[start : start + 100]
            if session.driver.batches:
                results = session.finish(session.driver.batch_insert(table, some))
            else:
                results = session.at_once([(OpKind.INSERT, table, row.key, row.values) for row in some])
            assert {result.outcome for result in results} == {Outcome.OK}
        assert session.scan(table, keys[0], 5000).rows == [{self.fields[0]: key} for key in keys]
        assert session.scan(table, keys[100], 1000).rows == [{self.fields[0]: key} for key in keys[100:1100]]

    def test_without_scans_a_scan_fails(self, session: Session, table: str) -> None:
        """Check that a scan succeeds if the driver declares support for scans, and fails otherwise."""
        session.insert(table, b"key", self.record())
        expected = Outcome.OK if database_of(session.driver).data_limits.scans else Outcome.FAILED
        assert session.scan(table, b"key", 1).outcome is expected

    # -- parallel calls

    def test_calls_at_once_do_not_mix(self, session: Session, table: str) -> None:
        """Check that concurrent calls each get their own result."""
        keys = [f"user{number}".encode() for number in range(64)]
        inserts = session.at_once([(OpKind.INSERT, table, key, self.record(key.decode())) for key in keys])
        assert {result.outcome for result in inserts} == {Outcome.OK}
        mixed: list[tuple[Any, ...]] = []
        for key in keys:
            mixed += [(OpKind.READ, table, key, None), (OpKind.UPDATE, table, key + b"x", self.record())]
        results = session.at_once(mixed)
        assert [result.row for result in results[::2]] == [self.record(key.decode()) for key in keys]
        expected = Outcome.OK if _has_upserts(session) else Outcome.NOT_FOUND
        assert {result.outcome for result in results[1::2]} == {expected}

    def test_one_record_takes_writes_from_many(self, session: Session, table: str) -> None:
        """Check that concurrent updates of one record all succeed, and leave its other fields intact."""
        session.insert(table, b"key", self.record())
        name = self.fields[0]
        results = session.at_once([(OpKind.UPDATE, table, b"key", {name: b"%d" % number}) for number in range(16)])
        assert {result.outcome for result in results} == {Outcome.OK}
        row = session.read(table, b"key").row or {}
        assert row[name] in {b"%d" % number for number in range(16)}
        assert {**row, name: b""} == {**self.record(), name: b""}

    def test_it_agrees_with_the_reference(self, session: Session, table: str) -> None:
        """Check that 150 random calls give the same results as an in-memory reference database."""
        reference = _make_reference(session, self.fields)
        rng = random.Random(20)  # noqa: S311  the same calls each time
        for _ in range(150):
            call = self._random_driver_method_call(rng, table, database_of(session.driver).data_limits)
            kind, arguments = call[0], call[1:]
            if kind is OpKind.SCAN and not database_of(session.driver).data_limits.scans:
                continue
            actual = session.at_once([call])[0]
            if kind is OpKind.READ_MODIFY_WRITE:
                expected = reference.read(*arguments[:3])
                if expected.outcome is Outcome.OK:
                    reference.update(table, arguments[1], arguments[3])
            else:
                expected = getattr(reference, kind.name.lower())(*arguments)
            if kind is OpKind.DELETE and actual.outcome is Outcome.NOT_FOUND:
                actual = Result(Outcome.OK)
            if actual.keys is None:  # a scan need not return them
                expected = expected._replace(keys=None)
            rows = None if actual.rows is None else list(actual.rows)
            assert actual._replace(rows=rows) == expected, f"{kind.name} {arguments}"

    def _random_driver_method_call(self, rng: random.Random, table: str, limits: DataLimits) -> tuple[Any, ...]:
        key = b"k%d" % rng.randrange(20)
        some = rng.sample(self.fields, rng.randint(1, len(self.fields)))
        read_fields = rng.choice([None, some])
        values = {name: _random_value(rng, limits) for name in sorted(some, key=list(self.fields).index)}
        kind = OpKind(rng.randrange(OpKind.DELETE + 1))
        return {
            OpKind.READ: (kind, table, key, read_fields),
            OpKind.UPDATE: (kind, table, key, values),
            OpKind.INSERT: (kind, table, key, values),
            OpKind.SCAN: (kind, table, key, rng.randint(1, 25), read_fields),
            OpKind.READ_MODIFY_WRITE: (kind, table, key, read_fields, values),
            OpKind.DELETE: (kind, table, key),
        }[kind]

    def test_batches_answer_as_single_calls_would(self, session: Session, table: str) -> None:
        """Check that 60 random batches give the same result for each row as an in-memory reference database. Keys may
        repeat within a batch."""
        if not session.driver.batches:
            pytest.skip("this driver has no batches")
        reference = _make_reference(session, self.fields)
        rng = random.Random(21)  # noqa: S311  the same calls each time
        for _ in range(60):
            kind = rng.choice([OpKind.READ, OpKind.UPDATE, OpKind.INSERT, OpKind.DELETE, OpKind.READ_MODIFY_WRITE])
            rows = [
                self._random_operation(rng, kind, database_of(session.driver).data_limits)
                for _ in range(rng.randint(1, 12))
            ]
            if kind is OpKind.READ_MODIFY_WRITE:  # all records are read before any is written
                rows = list({row.key: row for row in rows}.values())
            method = getattr(session.driver, f"batch_{kind.name.lower()}")
            results = session.finish(method(table, rows))
            assert len(results) == len(rows)
            for row, actual in zip(rows, results, strict=True):
                _check_result_shape(kind, actual)
                expected = self._expected_result(reference, kind, table, row)
                if kind is OpKind.DELETE and actual.outcome is Outcome.NOT_FOUND:
                    expected = actual
                assert actual == expected, f"{kind.name} {row.key!r}"

    def _random_operation(self, rng: random.Random, kind: OpKind, limits: DataLimits) -> Operation:
        some = sorted(rng.sample(self.fields, rng.randint(1, len(self.fields))), key=list(self.fields).index)
        values = {name: _random_value(rng, limits) for name in some}
        return Operation(0, kind, b"k%d" % rng.randrange(15), fields=rng.choice([None, some]), values=values)

    @staticmethod
    def _expected_result(reference: MemoryTables, kind: OpKind, table: str, row: Operation) -> Result:
        values = row.values or {}
        if kind is OpKind.READ:
            return reference.read(table, row.key, row.fields)
        if kind is OpKind.DELETE:
            return reference.delete(table, row.key)
        if kind is OpKind.INSERT:
            return reference.insert(table, row.key, values)
        if kind is OpKind.UPDATE:
            return reference.update(table, row.key, values)
        read = reference.read(table, row.key, row.fields)
        if read.outcome is Outcome.NOT_FOUND:
            return read
        return reference.update(table, row.key, values)._replace(row=read.row)

    # -- opening and closing

    def test_several_records_change_together(self, session: Session, table: str) -> None:
        if not isinstance(session.driver, Driver):
            pytest.skip("only drivers with coroutines can change several records")
        first, second, third = self.fields[:3]
        for key, value in ((b"a", b"1"), (b"b", b"2")):
            session.insert(table, key, {first: value, second: value})

        def swapped(rows: Sequence[Mapping[str, bytes]]) -> list[dict[str, bytes]]:
            return [{first: rows[1][first]}, {first: rows[0][first], third: b"new"}]

        assert session.finish(session.driver.change(table, [b"b", b"a"], swapped)).outcome is Outcome.OK
        assert session.read(table, b"a").row == {first: b"2", second: b"1", third: b"new"}
        assert session.read(table, b"b").row == {first: b"1", second: b"2"}
        assert session.finish(session.driver.change(table, [b"a", b"c"], swapped)).outcome is Outcome.NOT_FOUND
        assert session.read(table, b"a").row == {first: b"2", second: b"1", third: b"new"}
        assert session.read(table, b"c").outcome is Outcome.NOT_FOUND

    def test_what_it_says_of_itself_is_text(self, session: Session) -> None:
        """Check that the driver has a name, and that ``describe()`` returns only strings."""
        assert session.driver.name
        assert all(isinstance(text, str) for fact in session.driver.describe().items() for text in fact)

    def test_it_can_be_closed_twice(self, driver: Driver | SyncDriver) -> None:
        with Session(driver, type(self).loop_factory) as session:
            session.finish(driver.close())

    def test_a_database_that_is_not_there_is_one_clear_line(
        self, unreachable_driver: Driver | SyncDriver | None
    ) -> None:
        """Check that opening an unreachable database raises an error with a one-line message."""
        if unreachable_driver is None:
            pytest.skip("this driver has no database to miss")
        with pytest.raises((DriverError, ClusterError)) as caught, Session(unreachable_driver, type(self).loop_factory):
            pass
        assert str(caught.value)
        assert len(str(caught.value).splitlines()) == 1
