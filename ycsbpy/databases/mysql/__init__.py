"""The driver for MySQL and MariaDB. It also serves TiDB, together with the ``tidb`` package."""
