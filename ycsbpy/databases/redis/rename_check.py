"""Protects the user's existing Redis keys from a ``RENAME`` in a scenario's setup code.

Dropping a scenario's table deletes all keys with the table's prefix, including any key that was renamed to that prefix.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy._native.channels import encode_argument
from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import ScriptRefusedError

if TYPE_CHECKING:
    from ycsbpy.databases.redis.scenario_commands import CommandArgs, CommandInfo
    from ycsbpy.drivers.scenario_tables import HookPermissions

__all__ = ["RenameCommandValidator"]


class RenameCommandValidator:
    """Rejects a scenario's ``RENAME`` that would move a user's existing Redis key into one of the scenario's tables.

    A table is a key prefix, so dropping the table would delete the renamed key too.

    Each instance checks one scenario function. That function is allowed to rename the keys that it wrote itself.
    """

    def __init__(self, rights: HookPermissions) -> None:
        self._prefixes = tuple(name.encode(errors="surrogateescape") for name in rights.declared_tables)
        self._written: set[bytes | None] = set()

    def check(self, info: CommandInfo, args: CommandArgs) -> None:
        if info.name in ("COPY", "RENAME", "RENAMENX") and len(args) > 2:
            source, target = map(encode_argument, args[1:3])
            if info.name == "COPY" or source in self._written or source.startswith(self._prefixes):
                self._written.add(target)
            elif target.startswith(self._prefixes):
                raise ScriptRefusedError(
                    f"{info.name} would move your key {printable(source.decode(errors='replace'))} into a prefix of "
                    "tables=, where a drop would delete it; use COPY instead"
                )
        elif not info.only_reads:
            self._written.add(info.first_key(args))
