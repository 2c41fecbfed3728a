"""Registers the database servers. This imports neither their drivers nor the libraries that those need."""

from __future__ import annotations

import importlib.util

from ycsbpy.drivers.servers.entry import install_command
from ycsbpy.drivers.servers.etcd.entry import ETCD
from ycsbpy.drivers.servers.mongodb.entry import MONGODB
from ycsbpy.drivers.servers.redis.entry import REDIS
from ycsbpy.drivers.servers.sql.entry import MYSQL, POSTGRESQL

__all__ = ["SERVERS", "SERVER_DRIVERS", "aliases", "missing_library"]

SERVERS = (MYSQL, POSTGRESQL, REDIS, ETCD, MONGODB)
SERVER_DRIVERS = {name: server for server in SERVERS for name in (server.name, *server.aliases)}
"""By go-ycsb's names. A plugin of the same name comes first, because it may be older than our driver."""


def aliases() -> list[str]:
    """The names whose driver has an earlier name."""
    return [alias for server in SERVERS for alias in server.aliases]


def missing_library(name: str) -> str:
    """The line for the user if the driver of that name lacks a library; otherwise an empty string."""
    missing = [library for library in SERVER_DRIVERS[name].libraries if importlib.util.find_spec(library) is None]
    if not missing:
        return ""
    return f"{name} needs {' and '.join(missing)}; install with: {install_command(*missing)}"
