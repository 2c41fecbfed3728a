"""Servers with MariaDB's protocol, for the tests that depend on the protocol."""

import os

from servers import PASSWORD, MariaDB, output_of


class MySQL(MariaDB):
    """``bench`` logs in with caching_sha2_password, with or without TLS. Debian's ``mysqld`` is MariaDB, so
    MySQL's must be in ``PATH`` as ``mysql-server``."""

    name = "mysql"
    programs = ("mysql-server", "mariadb")

    def prepare(self):
        self._options = ["--no-defaults", f"--datadir={self.folder}/data", f"--tmpdir={self.folder}"]
        self._options += ["--skip-log-bin", "--performance-schema=off", "--innodb-flush-method=nosync"]
        self._options += ["--user=root"] if os.geteuid() == 0 else []
        output_of("mysql-server", *self._options, "--initialize-insecure")

    def commands(self):
        _, *options = super().commands()[0]
        return [["mysql-server", *options, "--mysqlx=off"]]

    def set_up(self):
        self.sql(f"CREATE USER bench IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON test.* TO bench")
