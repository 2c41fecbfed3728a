"""The list of built-in databases other than TiKV. This module imports neither drivers nor client libraries."""

import importlib.util
import re
from pkgutil import resolve_name
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.drivers.server_entry import DatabaseRegistryEntry

_REGISTRY_ENTRY_IMPORT_PATHS = (
    "ycsbpy.databases.mysql.entry:MYSQL",
    "ycsbpy.databases.postgres.entry:POSTGRESQL",
    "ycsbpy.databases.redis.entry:REDIS",
    "ycsbpy.databases.etcd.entry:ETCD",
    "ycsbpy.databases.mongodb.entry:MONGODB",
    "ycsbpy.databases.sqlite.entry:SQLITE",
)
BUILT_IN_DATABASES: tuple[DatabaseRegistryEntry, ...] = tuple(map(resolve_name, _REGISTRY_ENTRY_IMPORT_PATHS))
SERVER_DRIVERS = {name: server for server in BUILT_IN_DATABASES for name in (server.name, *server.aliases)}
"""The built-in databases, by name and alias.

A plugin with the same name takes precedence, so that adding a built-in driver does not break an existing plugin.
"""


def aliases() -> list[str]:
    """Return the aliases of all built-in databases."""
    return [alias for server in BUILT_IN_DATABASES for alias in server.aliases]


def missing_library_message(name: str) -> str:
    """Return an error message if the named driver's client library is not installed, otherwise an empty string."""
    missing = [
        library
        for library in SERVER_DRIVERS[name].required_client_libraries
        if importlib.util.find_spec(library) is None
    ]
    if not missing:
        return ""
    return f"{name} needs {' and '.join(missing)}; {SERVER_DRIVERS[name].install_hint()}"


def missing_packages_message(name: str) -> str:
    """Return an error message if a package in the named driver's pip extra is missing or too old, otherwise an empty
    string."""
    server = SERVER_DRIVERS[name]
    lacking = [requirement for requirement in server.pip_requirements if not meets_requirement(requirement)]
    if not lacking:
        return ""
    return f"{name} needs {' and '.join(lacking)}; {server.install_hint()}"


def meets_requirement(requirement: str) -> bool:
    """Return whether the installed packages meet a requirement of the form ``NAME>=VERSION``."""
    from importlib import metadata

    package, _, oldest = requirement.partition(">=")
    try:
        return _parse_version(metadata.version(package)) >= _parse_version(oldest)
    except metadata.PackageNotFoundError:
        return False


def _parse_version(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]
