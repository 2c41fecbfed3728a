"""MySQL and MariaDB. The driver also serves TiDB, with the help of the folder ``tidb``."""
