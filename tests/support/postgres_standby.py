"""A PostgreSQL primary with a streaming standby, and the real Pgpool-II in front of them."""

from __future__ import annotations

import contextlib
import os
import shutil
from typing import TYPE_CHECKING

from processes import until
from servers import NOBODY, PostgreSQL, output_of

if TYPE_CHECKING:
    from collections.abc import Iterator


class Standby(PostgreSQL):
    """Streams from ``primary``, which knows it by the name ``standby``."""

    name = "standby"

    def __init__(self, primary: PostgreSQL) -> None:
        super().__init__()
        self.primary = primary

    def prepare(self) -> None:
        """Copying the files of a stopped primary is quicker than a backup."""
        with self.primary.killed():
            shutil.copy(self.primary.folder / "rules", self.folder)
            output_of("cp", "-a", self.primary.folder / "data", self.folder)
        self._as_user = self.primary._as_user
        (self.folder / "data" / "standby.signal").touch()
        if os.geteuid() == 0:
            os.chown(self.folder, NOBODY, NOBODY)

    def commands(self) -> list[list[object]]:
        (server,) = super().commands()
        source = f"host=127.0.0.1 port={self.primary.port} user=root application_name=standby"
        return [[*server, f"--primary_conninfo={source}"]]

    def is_ready(self) -> bool:
        return super().is_ready() and self.sql("SELECT status FROM pg_stat_wal_receiver") == "streaming"

    def set_up(self) -> None:
        pass

    @contextlib.contextmanager
    def lagging(self) -> Iterator[None]:
        """It answers reads, but applies nothing while the block runs."""
        self.sql("SELECT pg_wal_replay_pause()")
        try:
            assert until(lambda: self.sql("SELECT pg_get_wal_replay_pause_state()") == "paused")
            yield
        finally:
            self.sql("SELECT pg_wal_replay_resume()")


class WithStandby(PostgreSQL):
    name = "primary"

    def set_up(self) -> None:
        super().set_up()
        with (self.folder / "rules").open("a") as rules:
            rules.write("\nhost replication root 127.0.0.1/32 trust\n")
        self.standby = self._exits.enter_context(self.new_standby())

    def new_standby(self) -> Standby:
        return Standby(self)


class Pgpool(PostgreSQL):
    """Sends each read that it may balance to the standby. Comments do not prevent that."""

    name = "pgpool"
    programs = (*PostgreSQL.programs, "pgpool")
    settings: dict[str, object] = {"backend_weight0": 0, "backend_weight1": 1, "allow_sql_comments": "on"}  # noqa: RUF012

    def __init__(self, primary: WithStandby) -> None:
        super().__init__()
        self.primary = primary

    def prepare(self) -> None:
        settings = {"backend_clustering_mode": "streaming_replication", "load_balance_mode": "on"}
        settings |= {"listen_addresses": "127.0.0.1", "port": self.port, "pcp_listen_addresses": ""}
        settings |= {"socket_dir": self.folder, "pcp_socket_dir": self.folder, "logdir": self.folder}
        settings |= {"pid_file_name": self.folder / "pid", "pool_passwd": "", "num_init_children": 16, "max_pool": 1}
        settings |= {"sr_check_user": "root", "sr_check_period": 0}
        for number, server in enumerate((self.primary, self.primary.standby)):
            settings |= {f"backend_hostname{number}": "127.0.0.1", f"backend_port{number}": server.port}
        lines = [f"{name} = '{value}'\n" for name, value in (settings | self.settings).items()]
        (self.folder / "pgpool.conf").write_text("".join(lines))

    def commands(self) -> list[list[object]]:
        return [["pgpool", "--dont-detach", "--config-file", self.folder / "pgpool.conf"]]

    def set_up(self) -> None:
        pass
