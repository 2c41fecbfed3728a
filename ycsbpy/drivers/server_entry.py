"""Registry entries, which describe a supported database without importing its driver."""

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING

from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from pathlib import Path

    from ycsbpy.config.database_url import DatabaseUrl


@dataclass(frozen=True, kw_only=True)
class UrlSyntax:
    """The syntax of a database's connection URLs, such as ``postgres://user@host/db``."""

    schemes: tuple[str, ...]
    example: str
    parse_url: Callable[[DatabaseUrl], dict[str, str]]
    """Parses a URL into property values, keyed by short names such as ``host`` for ``pg.host``. Raises
    ``UsageError``."""
    defaults_by_scheme: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """Default property values that apply only with a particular URL scheme."""


@dataclass(frozen=True, kw_only=True)
class DatabaseRegistryEntry:
    """The registry entry of a database. Every command imports these entries, so they must not import client
    libraries."""

    name: str
    """The database's name in go-ycsb, which is also the prefix of its properties."""
    aliases: tuple[str, ...] = ()
    title: str
    driver: str
    """The driver's import path, as ``module:class``."""
    database: str
    """The import path of its subclass of ``Database``."""
    required_client_libraries: tuple[str, ...] = ()
    """The packages required to import the driver. Each package name is also its import name."""
    pip_requirements: tuple[str, ...] = ()
    """The requirements of the driver's pip extra, as in ``pyproject.toml``, such as ``asyncpg>=0.32``."""
    url_syntax: UrlSyntax | None = None
    names_in_other_tools: tuple[str, ...] = ()
    """Names that other tools use for this or a compatible database. They are rejected with a hint."""
    unsupported_scheme_hints: Mapping[str, str] = field(default_factory=dict)
    """Unsupported URL schemes, each with a hint on what to use instead."""
    unsupported_property_hints: Mapping[str, str] = field(default_factory=dict)
    """Maps each unsupported property of other benchmark tools to advice on what to use instead. The keys are in lower
    case, without the database's prefix."""
    list_credential_files: Callable[[], Iterable[tuple[str, Path | str]]] = tuple
    """Returns a label and path for each credentials file that the database's clients read by convention. A job's output
    must not overwrite these files."""
    connection_settings: tuple[str, ...] = ()
    """Patterns for the start of the properties, without the database's prefix, that only change how clients connect
    or send. The variants of a sweep over them share a table."""
    table_storage_settings: tuple[str, ...] = ()
    """Patterns for any part of a ``name=value`` that can change how tables are stored. The variants of a sweep over
    such a setting need their own loads, even if it is a connection setting."""

    def install_hint(self) -> str:
        """Return a hint for installing the whole pip extra, so that the user does not hit one missing package after
        another."""
        return f"install with: {install_command(*self.pip_requirements)}"


def install_command(*packages: str) -> str:
    """Return the shell command that installs packages into the running Python environment."""
    has_pip = PathFinder.find_spec("pip")  # with importlib.util.find_spec, an imported setuptools would warn
    if has_pip:
        return format_command(sys.executable, "-m", "pip", "install", *packages)
    return format_command("uv", "pip", "install", "--python", sys.executable, *packages)
