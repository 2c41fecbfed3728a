"""The names of the drivers for database servers, and the libraries that they need. This imports none of them."""

from __future__ import annotations

import importlib.util
import shlex
import sys
from importlib.machinery import PathFinder
from typing import NamedTuple

__all__ = ["SERVER_DRIVERS", "ServerEntry", "aliases", "install_command", "missing_library"]


class ServerEntry(NamedTuple):
    """A driver as ``module:class``, and the packages of its extra. Each is imported under the same name."""

    driver: str
    libraries: tuple[str, ...] = ()


_MYSQL = ServerEntry("ycsbpy.drivers.servers.sql.mysql:MysqlDriver", ("asyncmy", "cryptography"))
_POSTGRES = ServerEntry("ycsbpy.drivers.servers.sql.postgres:PostgresDriver", ("asyncpg",))
SERVER_DRIVERS: dict[str, ServerEntry] = {
    **dict.fromkeys(("mysql", "tidb", "mariadb"), _MYSQL),
    **dict.fromkeys(("pg", "postgresql", "cockroach", "cdb"), _POSTGRES),
    "redis": ServerEntry("ycsbpy.drivers.servers.redis.driver:RedisDriver", ("hiredis",)),
    "etcd": ServerEntry("ycsbpy.drivers.servers.etcd.driver:EtcdDriver"),
    "mongodb": ServerEntry("ycsbpy.drivers.servers.mongodb.driver:MongoDriver", ("pymongo",)),
}
"""By go-ycsb's names. A plugin of the same name comes first, because it may be older than our driver."""


def aliases() -> list[str]:
    """The names whose driver has an earlier name."""
    first = {entry: name for name, entry in reversed(SERVER_DRIVERS.items())}
    return [name for name, entry in SERVER_DRIVERS.items() if first[entry] != name]


def missing_library(name: str) -> str:
    """The line for the user if the driver of that name lacks a library; otherwise an empty string."""
    missing = [library for library in SERVER_DRIVERS[name].libraries if importlib.util.find_spec(library) is None]
    if not missing:
        return ""
    return f"{name} needs {' and '.join(missing)}; install with: {install_command(*missing)}"


def install_command(*packages: str) -> str:
    """The command that installs packages for the Python that is running."""
    python = shlex.quote(sys.executable)
    has_pip = PathFinder.find_spec("pip")  # with importlib.util.find_spec, an imported setuptools would warn
    install = f"{python} -m pip install" if has_pip else f"uv pip install --python {python}"
    return f"{install} {' '.join(packages)}"
