"""The servers of ``bench_databases.py``: their CPU time, and how their own benchmarks read YCSB's rows."""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING, Any, ClassVar

import psutil
from contestants import ServerMeter
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis
from tidb_cluster import TiDB

if TYPE_CHECKING:
    from servers import Server

__all__ = ["DATABASES", "LOADED", "READ_KEYS", "READ_TABLE", "RECORDS", "Database", "sysbench_login"]

RECORDS = 10_000
LOADED, READ_TABLE = "loaded", "readtable"
READ_KEYS = {"insertorder": "ordered", "keyprefix": "1", "zeropadding": 12}
"""Keys that each of the tools can make: the numbers from 10^12 on."""
_FIRST_KEY = 10**12
_COLUMNS = ", ".join(f"FIELD{number}" for number in range(10))
_SYSBENCH_SCRIPT = f"""
function thread_init()
  connection = sysbench.sql.driver():connect()
  statement = connection:prepare("SELECT {_COLUMNS} FROM {READ_TABLE} WHERE YCSB_KEY = ?")
  key = statement:bind_create(sysbench.sql.type.VARCHAR, 64)
  statement:bind_param(key)
end

function event()
  key:set(string.format("1%012d", sysbench.rand.uniform(0, {RECORDS - 1})))
  statement:execute()
end
"""
_PGBENCH_SCRIPT = f"""\\set key random({_FIRST_KEY}, {_FIRST_KEY + RECORDS - 1})
SELECT {_COLUMNS} FROM {READ_TABLE} WHERE YCSB_KEY = :key
"""


def sysbench_login(server: Server) -> list[str]:
    """The options with which sysbench reaches an SQL server."""
    driver, database = ("mysql", "test") if server.database == "mysql" else ("pgsql", "postgres")
    login = {"host": "127.0.0.1", "port": server.port, "user": "root", "db": database}
    return [f"--db-driver={driver}", *(f"--{driver}-{name}={value}" for name, value in login.items())]


class Database(ServerMeter):
    """A running server. With ``is_loading``, each command begins without the table ``LOADED``."""

    kind: ClassVar[type[Server]]
    limits: ClassVar[dict[str, float]]
    """For each workload, the lowest ratio of go-ycsb's client CPU time to ycsbpy's that is no regression."""
    tool: ClassVar[str] = ""

    def __init__(self, server: Any) -> None:
        self.server = server
        self.is_loading = False

    def properties(self, clients: int) -> dict[str, object]:
        return {**self.server.properties, "threadcount": clients}

    def connections(self, clients: int) -> int:
        return clients

    def read_command(self, clients: int, count: int) -> list[object]:
        """The command of ``tool``."""
        raise NotImplementedError

    def remove_loaded(self) -> None:
        raise NotImplementedError

    def prepare(self) -> None:
        if self.is_loading:
            self.remove_loaded()

    def cpu_s(self) -> float:
        """Of all its processes, also those that have ended. It waits until the server has closed its connections."""
        processes, before = self.server.processes(), None
        while len(processes) != before:
            time.sleep(0.03)
            processes, before = self.server.processes(), len(processes)
        seconds = 0.0
        for process in processes:
            with contextlib.suppress(psutil.NoSuchProcess):
                times = process.cpu_times()
                seconds += times.user + times.system + times.children_user + times.children_system
        return seconds


class _RoomyMariaDB(MariaDB):
    def commands(self) -> list[list[object]]:
        more = ["--max-connections=5000", "--innodb-buffer-pool-size=512M", "--innodb-log-file-size=256M"]
        return [command + more for command in super().commands()]


class _RoomyPostgreSQL(PostgreSQL):
    def commands(self) -> list[list[object]]:
        return [[*command, "--max_connections=600"] for command in super().commands()]


class _MariaDB(Database):
    kind: ClassVar[type[Server]] = _RoomyMariaDB
    limits: ClassVar = {"C": 1.5, "A": 1.5}
    tool = "sysbench"

    def read_command(self, clients: int, count: int) -> list[object]:
        script = self.server.folder / "read.lua"
        script.write_text(_SYSBENCH_SCRIPT)
        place = sysbench_login(self.server)
        return [self.tool, script, *place, f"--threads={clients}", f"--events={count}", "--time=0", "run"]

    def remove_loaded(self) -> None:
        self.server.sql(f"DROP TABLE IF EXISTS {LOADED}, ycsbpy_notes")


class _OneTiDB(TiDB):
    """One node needs no balancer, which is slow in the tests. The server's time is only the node's."""

    nodes = 1


class _TiDB(_MariaDB):
    kind = _OneTiDB


class _PostgreSQL(_MariaDB):
    kind = _RoomyPostgreSQL
    limits: ClassVar = {"C": 1.9, "A": 1.9}
    tool = "pgbench"

    def read_command(self, clients: int, count: int) -> list[object]:
        script = self.server.folder / "read.sql"
        script.write_text(_PGBENCH_SCRIPT)
        place = f"host=127.0.0.1 port={self.server.port} user=root dbname=postgres sslmode=disable"
        return [self.tool, "-n", "-M", "prepared", "-f", script, "-c", clients, "-t", count // clients, place]


class _Redis(Database):
    kind = Redis
    limits: ClassVar = {"C": 1.2, "A": 1.4}
    tool = "redis-benchmark"

    def __init__(self, server: Any) -> None:
        super().__init__(server)
        server.cli("config", "set", "appendonly", "no")  # a rewrite would count for whoever runs at that time

    def read_command(self, clients: int, count: int) -> list[object]:
        connections = self.connections(clients)
        load = ["-c", connections, "-P", clients // connections, "-n", count, "-r", RECORDS]
        read = ["HMGET", f"{READ_TABLE}/1__rand_int__", *(f"field{number}" for number in range(10))]
        return [self.tool, "-h", "127.0.0.1", "-p", self.server.port, "-q", *load, *read]

    def remove_loaded(self) -> None:
        self.server.cli("flushall")


class _SharedRedis(_Redis):
    """go-ycsb cannot share a connection, and keeps one for each client."""

    limits: ClassVar = {"C": 8, "A": 7}

    def connections(self, clients: int) -> int:
        return 1


class _Etcd(Database):
    kind = Etcd
    limits: ClassVar = {"C": 3, "A": 1.7}

    def connections(self, clients: int) -> int:
        return 1

    def remove_loaded(self) -> None:
        for prefix in (LOADED, "ycsbpy.tables:"):
            self.server.cli("del", "--prefix", prefix)


class _MongoDB(Database):
    kind = MongoDB
    limits: ClassVar = {"C": 2.7, "A": 2.1}

    def properties(self, clients: int) -> dict[str, object]:
        return {**super().properties(clients), "mongodb.url": f"mongodb://{self.server.address}/ycsb?w=1"}

    def remove_loaded(self) -> None:
        import pymongo

        client: pymongo.MongoClient[Any] = pymongo.MongoClient(self.server.address)
        with client:
            client.drop_database("ycsb")


DATABASES: dict[str, type[Database]] = {
    "mariadb": _MariaDB,
    "tidb": _TiDB,
    "postgresql": _PostgreSQL,
    "redis": _Redis,
    "redis-shared": _SharedRedis,
    "etcd": _Etcd,
    "mongodb": _MongoDB,
}
