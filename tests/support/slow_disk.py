"""Real servers that sync each write, on a disk whose speed a test sets (``slow_disk_finding.c``)."""

from __future__ import annotations

import contextlib
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

from mysql_family import MySQL
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

if TYPE_CHECKING:
    from collections.abc import Iterator


class OnSlowDisk:
    """Comes before a ``Server``. ``options`` are added to its command."""

    options: tuple[str, ...] = ()
    parent: tuple[str, ...] = ()

    def prepare(self) -> None:
        source = Path(__file__).with_suffix(".c")
        subprocess.run(["cc", "-shared", "-fPIC", "-pthread", "-o", self.folder / "disk.so", source], check=True)
        super().prepare()

    def commands(self) -> list[list[object]]:
        (command,) = super().commands()
        variables = [f"LD_PRELOAD={self.folder}/disk.so", f"SLOW_DISK={self.folder}"]
        return [["env", *variables, *self.parent, *command, *self.options]]

    @contextlib.contextmanager
    def slow(self, what: str) -> Iterator[None]:
        """``what`` is ``sync`` or ``read``."""
        (self.folder / what).touch()
        try:
            yield
        finally:
            (self.folder / what).unlink()


class SlowMariaDB(OnSlowDisk, MariaDB):
    options = ("--innodb-flush-log-at-trx-commit=1",)


class SlowMySQL(OnSlowDisk, MySQL):
    options = ("--performance-schema=on", "--innodb-flush-method=fsync")


class SlowPostgreSQL(OnSlowDisk, PostgreSQL):
    options = ("--fsync=on", "--track_wal_io_timing=on", "--shared_buffers=4MB")


class SlowRedis(OnSlowDisk, Redis):
    options = ("--appendfsync", "always")


class SlowEtcd(OnSlowDisk, Etcd):
    parent = ("SLOW_DISK_BY_KERNEL=1", "timeout", "--foreground", "1d")


class SlowMongoDB(OnSlowDisk, MongoDB):
    pass
