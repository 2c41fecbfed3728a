"""Chooses the engine of a store. Existing data keep their engine, and a new store gets RocksDB if that is installed.

The data are at ``db`` in the store's folder. That is a folder for RocksDB and a file for SQLite, so a release that
knows only RocksDB fails on SQLite's data instead of starting an empty store beside them.
"""

import importlib.util
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.store.engine import KvEngine, RocksEngine

if TYPE_CHECKING:
    from pathlib import Path

_NEEDS_ROCKSDB = (
    "they are stored in RocksDB, and this Python lacks the package rocksdict; "
    "install rocksdict (it exists for Python 3.14), or use another folder"
)


def has_rocksdb() -> bool:
    return importlib.util.find_spec("rocksdict") is not None


def check_data_folder(folder: Path) -> None:
    """Raise ``ClusterError`` if a store in a cluster's folder needs an engine that is not installed. Call this before
    PD starts, which would change its own files."""
    if not has_rocksdb() and any(folder.glob("*/db/CURRENT")):
        raise ClusterError(f"cannot open the data in {folder}: {_NEEDS_ROCKSDB}")


def open_engine(folder: Path, *, sync: bool = False) -> KvEngine:
    """Open or create the data in a store's folder. Raises ``ClusterError``."""
    data = folder / "db"
    try:
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        if has_rocksdb() and not data.is_file():
            return RocksEngine(data, sync=sync)
        if not data.is_dir():
            from ycsbpy.minicluster.store.sqlite_engine import SqliteEngine

            return SqliteEngine(data, sync=sync)
        reason = _NEEDS_ROCKSDB
    except Exception as error:  # noqa: BLE001  (rocksdict raises plain Exception)
        reason = str(error)
    raise ClusterError(f"cannot open the store's data in {folder}: {reason}")
