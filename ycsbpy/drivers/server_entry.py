"""What ycsbpy must know about a database server before it imports the server's driver."""

from __future__ import annotations

import shlex
import sys
from dataclasses import dataclass, field
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from pathlib import Path

    from ycsbpy.config.database_url import DatabaseUrl

__all__ = ["ServerEntry", "UrlForm", "install_command"]


@dataclass(frozen=True, kw_only=True)
class UrlForm:
    """The URLs that can replace a server's name."""

    schemes: tuple[str, ...]
    example: str
    read: Callable[[DatabaseUrl], dict[str, str]]
    """Returns the properties that a URL sets, without their prefix. Raises ``UsageError``."""
    defaults: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """For a scheme, the properties that have other defaults with it."""


@dataclass(frozen=True, kw_only=True)
class ServerEntry:
    """A server, as its folder declares it. Each command imports these declarations, so they import no library."""

    name: str
    """The name in go-ycsb, which is also the prefix of the server's properties."""
    aliases: tuple[str, ...] = ()
    title: str
    driver: str
    """As ``module:class``."""
    libraries: tuple[str, ...] = ()
    """The packages without which its driver cannot be imported. Each is imported under the same name."""
    extra: tuple[str, ...] = ()
    """All packages of its extra, as ``pyproject.toml`` has them: ``asyncpg>=0.32``."""
    url: UrlForm | None = None
    other_names: tuple[str, ...] = ()
    """What other tools call this server, and servers with the same protocol. These names only get a hint."""
    other_schemes: Mapping[str, str] = field(default_factory=dict)
    """Schemes of URLs that we do not read, each with what to write instead."""
    other_properties: Mapping[str, str] = field(default_factory=dict)
    """Properties that only other tools have, in lower case and without the prefix, each with what to write instead."""
    login_files: Callable[[], Iterable[tuple[str, Path | str]]] = tuple
    """Lists the files that the server's clients read by convention, each after its name for messages. No output of a
    job may replace them."""

    def install_hint(self) -> str:
        """How to install the whole extra. With only the missing package, the next one would be missing later."""
        return f"install with: {install_command(*self.extra)}"


def install_command(*packages: str) -> str:
    """The command that installs packages for the Python that is running."""
    python = shlex.quote(sys.executable)
    has_pip = PathFinder.find_spec("pip")  # with importlib.util.find_spec, an imported setuptools would warn
    install = f"{python} -m pip install" if has_pip else f"uv pip install --python {python}"
    return f"{install} {shlex.join(packages)}"
