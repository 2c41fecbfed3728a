"""A real TiDB: in its usual form for ``.ci/real``, or as one process without PD and TiKV."""

import os

from balancer import balancer
from processes import port_is_open
from realcluster import RealCluster, missing_programs
from servers import MariaDB, output_of

TIDB_SERVER = "YCSBPY_TIDB_SERVER"
"""The variable with the path of the program."""


class TiDB(MariaDB):
    """Two nodes with ``enable-sem`` behind a balancer, on a real ``cluster`` with PD at ``pd_address``. ``port`` is
    the balancer's, and ``node_ports`` are the nodes'. The user ``app`` has rights only on the database ``test``.
    ``kill`` and ``frozen`` act on the nodes."""

    name = "tidb"
    programs = ("mariadb",)
    up_s = 600  # the first start creates all system tables
    nodes, stores = 2, 1
    settings = "enable-telemetry = false\n[security]\nenable-sem = true\n"

    @classmethod
    def missing(cls) -> str:
        if not os.access(os.environ.get(TIDB_SERVER, ""), os.X_OK):
            return f"it needs a real TiKV and TiDB: {TIDB_SERVER} names no program"
        return missing_programs() or super().missing()

    def prepare(self):
        self.cluster = self._exits.enter_context(RealCluster(self.folder, stores=self.stores))
        self.pd_address = self.cluster.pd_address
        self.node_ports = tuple(self.reserve_port() for _ in range(self.nodes))
        self._status_ports = tuple(self.reserve_port() for _ in range(self.nodes))
        self.balancer = self._exits.enter_context(balancer(self.node_ports))
        self.port = self.balancer.port if self.nodes > 1 else self.node_ports[0]
        self.address = f"127.0.0.1:{self.port}"
        (self.folder / "tidb.toml").write_text(self.settings)

    def commands(self):
        return list(map(self._command, self.node_ports, self._status_ports, strict=True))

    def _command(self, port, status_port):
        files = self.folder / f"tidb-{port}"
        return [
            *(os.environ[TIDB_SERVER], "--config", self.folder / "tidb.toml", *self._store_flags()),
            *("--host", "127.0.0.1", "--advertise-address", "127.0.0.1", "-P", port),
            *("--status-host", "127.0.0.1", "--status", status_port, "--socket", f"{files}.sock"),
            *("--temp-dir", files, "--log-slow-query", f"{files}.slow.log"),
        ]

    def _store_flags(self):
        return "--store", "tikv", "--path", self.pd_address

    def is_ready(self):
        if not all(port_is_open(f"127.0.0.1:{port}") for port in self._status_ports):
            return False
        login = ("mariadb", "--no-defaults", "--host=127.0.0.1", "--user=root", "--skip-ssl")
        return all(output_of(*login, f"--port={port}", "-e", "SELECT 1") for port in self.node_ports)

    def set_up(self):
        self.sql("CREATE USER app; GRANT ALL ON test.* TO app")


class SingleTiDB(TiDB):
    """One node on TiDB's built-in store, unistore. Its statement summary counts no keys that the store has read."""

    name = "tidb-unistore"
    settings = "enable-telemetry = false\n"

    @classmethod
    def missing(cls) -> str:
        if not os.access(os.environ.get(TIDB_SERVER, ""), os.X_OK):
            return f"it needs a real TiDB: {TIDB_SERVER} names no program"
        return MariaDB.missing()

    def prepare(self):
        self.node_ports, self._status_ports = (self.port,), (self.reserve_port(),)
        (self.folder / "tidb.toml").write_text(self.settings)

    def _store_flags(self):
        return "--store", "unistore", "--path", self.folder / "data"


def with_tidb(kinds):
    """Add TiDB to kinds that include MariaDB, if there is a program. ``also_on_tidb.py`` chooses the tests."""
    return (*kinds, TiDB) if MariaDB in kinds and TiDB not in kinds and os.environ.get(TIDB_SERVER) else tuple(kinds)
