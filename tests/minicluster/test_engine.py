"""RocksDB and SQLite behave like the engine in memory."""

from __future__ import annotations

import sys
from contextlib import closing
from typing import TYPE_CHECKING

import pytest
from hypothesis import given
from hypothesis import strategies as st
from inmemory import MemoryEngine

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.store.engine import (
    CF_DEFAULT,
    CF_LOCK,
    CF_NAMES,
    CF_RAFT,
    DELETE,
    DELETE_RANGE,
    PUT,
    EngineError,
    KvEngine,
    Mutation,
    RocksEngine,
)
from ycsbpy.minicluster.store.engine_choice import has_rocksdb, open_engine
from ycsbpy.minicluster.store.sqlite_engine import SqliteEngine

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

ON_DISK = [SqliteEngine, RocksEngine] if has_rocksdb() else [SqliteEngine]

keys = st.binary(max_size=3)


def mutation(what: int, cf: int, one: bytes, other: bytes) -> Mutation:
    if what == DELETE_RANGE and other:
        one, other = sorted((one, other))
    return (what, cf, one, other)


mutations = st.builds(mutation, st.sampled_from([PUT, PUT, PUT, DELETE, DELETE_RANGE]), st.integers(0, 2), keys, keys)


@pytest.fixture(scope="module", params=ON_DISK)
def shared(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[KvEngine]:
    engine = request.param(tmp_path_factory.mktemp("store") / "db")
    yield engine
    engine.close()


def emptied(engine: KvEngine) -> None:
    engine.write([(DELETE_RANGE, cf, b"", b"") for cf in range(len(CF_NAMES))])


@given(st.lists(st.lists(mutations, max_size=6), max_size=8), st.integers(0, 2), keys, keys)
def test_an_engine_is_the_dictionary(
    shared: KvEngine, batches: list[list[Mutation]], cf: int, start: bytes, end: bytes
) -> None:
    memory = MemoryEngine()
    emptied(shared)
    for batch in batches:
        shared.write(batch)
        memory.write(batch)
    assert shared.get(cf, start) == memory.get(cf, start)
    for reverse in (False, True):
        assert list(shared.rows(cf, b"", b"", reverse=reverse)) == list(memory.rows(cf, b"", b"", reverse=reverse))
        if not end or start < end:
            one, other = (list(each.rows(cf, start, end, reverse=reverse)) for each in (shared, memory))
            assert one == other


@pytest.fixture(params=[MemoryEngine, *ON_DISK])
def engine(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[KvEngine]:
    made: KvEngine = MemoryEngine() if request.param is MemoryEngine else request.param(tmp_path / "db")
    yield made
    made.close()


@pytest.mark.parametrize("reverse", [False, True])
def test_rows_are_those_of_the_moment_when_they_were_asked_for(engine: KvEngine, reverse: bool) -> None:
    engine.write([(PUT, CF_DEFAULT, b"a", b"1"), (PUT, CF_DEFAULT, b"b", b"2")])
    view, bounded = (engine.rows(CF_DEFAULT, b"", end, reverse=reverse) for end in (b"", b"b"))
    locks = engine.rows(CF_LOCK, b"", b"")
    engine.write([(DELETE, CF_DEFAULT, b"a", b""), (PUT, CF_DEFAULT, b"c", b"3"), (PUT, CF_LOCK, b"a", b"4")])
    assert sorted(view) == [(b"a", b"1"), (b"b", b"2")]
    assert list(bounded) == [(b"a", b"1")]
    assert list(locks) == []


def test_within_a_batch_order_counts(engine: KvEngine) -> None:
    engine.write(
        [
            (PUT, CF_DEFAULT, b"a", b"1"),
            (DELETE_RANGE, CF_DEFAULT, b"a", b"b"),
            (PUT, CF_DEFAULT, b"a", b"2"),
            (PUT, CF_DEFAULT, b"b", b"3"),
            (DELETE, CF_DEFAULT, b"b", b""),
        ]
    )
    assert list(engine.rows(CF_DEFAULT, b"", b"")) == [(b"a", b"2")]


def test_a_range_without_an_end_reaches_the_longest_key(engine: KvEngine) -> None:
    engine.write([(PUT, CF_DEFAULT, b"\xff" * 8192, b"1"), (PUT, CF_DEFAULT, b"", b"2")])
    engine.write([(DELETE_RANGE, CF_DEFAULT, b"\x01", b"")])
    assert list(engine.rows(CF_DEFAULT, b"", b"")) == [(b"", b"2")]


@pytest.mark.parametrize("kind", ON_DISK)
def test_what_was_written_is_there_after_a_restart(kind: type, tmp_path: Path) -> None:
    first = kind(tmp_path / "db", sync=True)
    first.write([(PUT, cf, b"k", CF_NAMES[cf].encode()) for cf in range(len(CF_NAMES))])
    first.close()
    second = open_engine(tmp_path)
    assert type(second) is kind
    assert [second.get(cf, b"k") for cf in range(len(CF_NAMES))] == [name.encode() for name in CF_NAMES]
    assert second.get(CF_RAFT, b"other") is None
    second.close()


def test_overlapping_scans_each_keep_their_snapshot(engine: KvEngine) -> None:
    scans = {}
    for value in (b"1", b"2", b"3"):
        engine.write([(PUT, CF_DEFAULT, bytes([key]), value) for key in range(50)])
        scans[value] = engine.rows(CF_DEFAULT, b"", b"")
        assert next(engine.rows(CF_DEFAULT, b"", b"")) == (b"\0", value)  # this scan is abandoned
    emptied(engine)
    for value, scan in scans.items():
        assert list(scan) == [(bytes([key]), value) for key in range(50)]


@pytest.mark.parametrize("kind", ON_DISK)
def test_two_stores_cannot_share_data(kind: type, tmp_path: Path) -> None:
    with closing(kind(tmp_path / "db")), pytest.raises(ClusterError, match="lock"):
        open_engine(tmp_path)


def test_a_batch_that_sqlite_cannot_store_changes_nothing(tmp_path: Path) -> None:
    with closing(SqliteEngine(tmp_path / "db")) as engine:
        engine._writer.execute("PRAGMA max_page_count = 10")
        with pytest.raises(EngineError, match="full"):
            engine.write([(PUT, CF_DEFAULT, b"a", b"1"), (PUT, CF_DEFAULT, b"b", bytes(100_000))])
        assert engine.get(CF_DEFAULT, b"a") is None


def test_without_rocksdb_only_new_stores_get_sqlite(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "rocksdict", None)
    with closing(open_engine(tmp_path / "new")) as engine:
        assert isinstance(engine, SqliteEngine)
    (tmp_path / "old" / "db").mkdir(parents=True)
    with pytest.raises(ClusterError, match="lacks the package rocksdict"):
        open_engine(tmp_path / "old")
