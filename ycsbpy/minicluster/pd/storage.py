"""Stores PD's state in one SQLite file in its folder.

A real PD uses etcd. SQLite is part of Python's standard library and its transactions are atomic. With ``synchronous``
off, the data survives a crash of the process, but not necessarily of the machine; this is the same for the
mini-cluster's stores. Regions and stores are stored as protobuf messages.
"""

import contextlib
import json
import sqlite3
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster import wire
from ycsbpy.minicluster.pd.state import StateSink, StoredState, StoreInfo
from ycsbpy.minicluster.placement.view import RegionInfo
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

_SCHEMA = """
CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS stores (id TEXT PRIMARY KEY, meta BLOB NOT NULL, leader_weight REAL, region_weight REAL);
CREATE TABLE IF NOT EXISTS regions (id TEXT PRIMARY KEY, described BLOB NOT NULL);
"""


class Storage(StateSink):
    """Stores PD's state and restores it. Raises ``ClusterError`` if the file cannot be used."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / "pd.sqlite"
        try:
            self._db = sqlite3.connect(self._path, isolation_level=None)
            self._db.execute("PRAGMA journal_mode=WAL")
            self._db.execute("PRAGMA synchronous=OFF")
            self._db.executescript(_SCHEMA)
            self._migrate()
        except sqlite3.Error as error:
            raise ClusterError(f"cannot open PD's state in {self._path}: {error}") from None

    def _migrate(self) -> None:
        """Update a file that has no weights of stores, or the GC safe point as a value of its own."""
        columns = {row[1] for row in self._db.execute("PRAGMA table_info(stores)")}
        for name in ("leader_weight", "region_weight"):
            if name not in columns:
                self._db.execute(f"ALTER TABLE stores ADD COLUMN {name} REAL")
        points = self.load("gc") or {}
        if (safe_point := self.load("gc_safe_point") or 0) > points.get("safe_point", 0):
            self.save("gc", points | {"safe_point": safe_point})

    def close(self) -> None:
        """Close the file."""
        self._db.close()

    # ---- named values ----

    def load(self, name: str) -> Any:
        """Load a named value, or ``None``."""
        row = self._db.execute("SELECT value FROM facts WHERE name = ?", (name,)).fetchone()
        return None if row is None else json.loads(row[0])

    def save(self, name: str, value: Any) -> None:
        """Save a named value."""
        self._db.execute("INSERT OR REPLACE INTO facts VALUES (?, ?)", (name, json.dumps(value)))

    # ---- restoring ----

    def restore(self) -> StoredState | None:
        """The stored state, or ``None`` for a new cluster."""
        stores = [
            StoreInfo(wire.store_from_pb(metapb.Store.FromString(meta)), None, *weights)
            for meta, *weights in self._db.execute(
                "SELECT meta, IFNULL(leader_weight, 1), IFNULL(region_weight, 1) FROM stores"
            )
        ]
        regions = [self._region(blob) for (blob,) in self._db.execute("SELECT described FROM regions")]
        values = {name: self.load(name) for name in ("bootstrapped_ns", "next_id", "timestamp_ms", "gc")}
        if all(value is None for value in values.values()):
            return None
        return StoredState(
            bootstrapped_wall_ns=values["bootstrapped_ns"],
            stores=stores,
            regions=regions,
            next_id=values["next_id"] or 1,
            timestamp_ms=values["timestamp_ms"] or 0,
            facts=values,
        )

    def _region(self, blob: bytes) -> RegionInfo:
        message = pdpb.Region.FromString(blob)
        leader = wire.peer_from_pb(message.leader) if message.HasField("leader") else None
        return RegionInfo(wire.region_from_pb(message.region), leader)

    # ---- ``StateSink`` ----

    def save_bootstrap(self, wall_ns: int) -> None:
        self.save("bootstrapped_ns", wall_ns)

    def save_next_id(self, bound: int) -> None:
        self.save("next_id", bound)

    def save_timestamp(self, bound_ms: int) -> None:
        self.save("timestamp_ms", bound_ms)

    def save_store(self, store: StoreInfo) -> None:
        meta = wire.store_to_pb(replace(store.meta, last_heartbeat=0)).SerializeToString()
        self._db.execute(
            "INSERT OR REPLACE INTO stores VALUES (?, ?, ?, ?)",
            (str(store.meta.id), meta, store.leader_weight, store.region_weight),
        )

    def drop_store(self, store_id: int) -> None:
        self._db.execute("DELETE FROM stores WHERE id = ?", (str(store_id),))

    def save_region(self, info: RegionInfo, displaced: Sequence[RegionInfo]) -> None:
        message = pdpb.Region(region=wire.region_to_pb(info.region))
        if info.leader is not None:
            message.leader.CopyFrom(wire.peer_to_pb(info.leader))
        with self._transaction():
            for other in displaced:
                self._db.execute("DELETE FROM regions WHERE id = ?", (str(other.region.id),))
            self._db.execute(
                "INSERT OR REPLACE INTO regions VALUES (?, ?)", (str(info.region.id), message.SerializeToString())
            )

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[None]:
        self._db.execute("BEGIN")
        try:
            yield
            self._db.execute("COMMIT")
        except BaseException:
            if self._db.in_transaction:
                self._db.execute("ROLLBACK")
            raise
