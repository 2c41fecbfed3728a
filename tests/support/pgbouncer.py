"""The real PgBouncer in transaction mode, in front of a PostgreSQL of ``servers``."""

from __future__ import annotations

from servers import PostgreSQL


class PgBouncer(PostgreSQL):
    """All clients share three sessions of the server. ``sql`` goes through the pooler too."""

    name = "pgbouncer"
    programs = (*PostgreSQL.programs, "pgbouncer")
    pool_mode = "transaction"

    def prepare(self) -> None:
        self.server_port = self.reserve_port()
        (self.folder / "users").write_text('"root" ""\n')
        lines = ["[databases]", f"* = host=127.0.0.1 port={self.server_port}", "[pgbouncer]"]
        lines += ["listen_addr = 127.0.0.1", f"listen_port = {self.port}", "unix_socket_dir =", "so_reuseport = 1"]
        lines += ["auth_type = trust", f"auth_file = {self.folder}/users", "server_login_retry = 0.1"]
        lines += [f"pool_mode = {self.pool_mode}", "default_pool_size = 3", "max_client_conn = 300"]
        (self.folder / "pgbouncer.ini").write_text("\n".join(lines) + "\n")
        super().prepare()

    def commands(self) -> list[list[object]]:
        (server,) = super().commands()
        return [[*server, f"--port={self.server_port}"], [*self._as_user, "pgbouncer", self.folder / "pgbouncer.ini"]]


class SessionPgBouncer(PgBouncer):
    """The first three clients keep their sessions, and all others wait."""

    name = "pgbouncer-session"
    pool_mode = "session"
