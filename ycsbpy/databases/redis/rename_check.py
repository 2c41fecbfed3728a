"""Rejects a ``RENAME`` in a scenario's setup code if it would move a user's existing Redis key into a benchmark table.

A table is a key prefix, so dropping the table would delete the renamed key too.
"""

from typing import TYPE_CHECKING

from ycsbpy._native.channels import encode_argument
from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import ScriptRefusedError

if TYPE_CHECKING:
    from ycsbpy.databases.redis.scenario_commands import CommandArgs, CommandInfo
    from ycsbpy.drivers.scenario_tables import ScriptDdlPermissions


class KeyRenameValidator:
    """Prevents a scenario script from renaming the user's existing Redis keys to a benchmark table's key prefix.

    Dropping the table deletes all keys with that prefix, so the user's data would be lost.

    A function of the script, such as its setup, may rename keys that it wrote itself. To track those keys, each
    function needs its own validator.
    """

    def __init__(self, rights: ScriptDdlPermissions) -> None:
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
