"""Names a binding in a checkout of go-ycsb. ``databases/go`` runs it."""

import os
import re
import string
from pathlib import Path
from typing import NamedTuple, Self

from ycsbpy.errors import UsageError

BINDING_PREFIX = "go:"
MAIN_PACKAGE = "cmd/go-ycsb"
LETTER_OF_BYTE = (string.ascii_letters * 5)[:256].encode()
"""Translates random bytes to letters. go-ycsb's values have nothing else, and some bindings rely on that."""


class Build(NamedTuple):
    """A library that was built from a checkout. ``fingerprint`` identifies its code, and ``commit`` is for people."""

    library: Path
    fingerprint: str
    commit: str


class BindingName(str):
    """A database's name such as ``go:badger``, together with its checkout, and with a build once there is one.

    A checkout runs code. It travels with the name instead of being a property, so that no file can set it.
    """

    __slots__ = ("build", "checkout")
    checkout: Path
    build: Build | None

    def __new__(cls, name: str, checkout: Path = Path(), build: Build | None = None) -> Self:  # pickle passes the name
        made = super().__new__(cls, BINDING_PREFIX + name.removeprefix(BINDING_PREFIX))
        made.checkout = checkout
        made.build = build
        return made

    @property
    def binding(self) -> str:
        """The name under which the checkout has registered the binding."""
        return self.removeprefix(BINDING_PREFIX)


def as_binding(name: str, checkout: object) -> str:
    """Attach a checkout to a name that a binding can have. Raises ``UsageError`` if the folder is not a checkout."""
    if not re.fullmatch(rf"({BINDING_PREFIX})?[\w.+-]+", name):
        return name
    return BindingName(name, _find_checkout(checkout))


def has_checkout(name: str) -> bool:
    return isinstance(name, BindingName)


def unused_checkout_warning(database: str) -> str:
    """Return the warning for a user who has named a checkout, but chosen another driver; empty for a binding."""
    if has_checkout(database):
        return ""
    return f"--go-ycsb: has no effect, because ycsbpy has a driver {database}; for a binding, write go:{database}"


def _find_checkout(folder: object) -> Path:
    """Return the absolute path of the checkout that the user has named, or raise ``UsageError``."""
    if not isinstance(folder, str | Path) or not folder:
        raise UsageError("--go-ycsb: write the folder of a checkout of go-ycsb")
    path = Path(os.path.expanduser(folder))  # noqa: PTH111  it raises nothing
    if not os.path.isdir(path / MAIN_PACKAGE):  # noqa: PTH112  nor does this
        origin = getattr(folder, "place", "--go-ycsb")
        raise UsageError(f"{origin}: {folder} is not a checkout of go-ycsb's source: it has no folder {MAIN_PACKAGE}")
    return path.resolve()
