"""Recognises a command that was meant for another database than TiKV, but lacks that database's name."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.server_names import SERVER_DRIVERS

if TYPE_CHECKING:
    from ycsbpy.config import Config

__all__ = ["describe_other_address"]

_ADDRESS_PATTERN = re.compile(
    r"hosts?|(?P<database>\w+)\.(\w*[._])?"
    r"(host\w*|port|addr\w*|endpoints?|ur[li]|socket|instances|cluster(file)?|service|db|dbname|database|dir|path)"
)
"""Matches the properties with which go-ycsb, Java YCSB and ycsbpy say where a database is."""


def describe_other_address(config: Config) -> str:
    """Return what to do if a command for TiKV has the address of another database; otherwise an empty string."""
    for name in config.unknown:
        if (address := _ADDRESS_PATTERN.fullmatch(name.lower())) and address["database"] != "tikv":
            database = address["database"] if address["database"] in SERVER_DRIVERS else "its name"
            return f"{printable(name)} is for another database, so write {database} after the command"
    return ""
