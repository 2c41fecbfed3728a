"""The refusals of ``mysql.prepare=never``, which writes values into statements (``ext/servers/mysql/literals.hpp``)."""

from __future__ import annotations

import re

from ycsbpy.errors import UsageError

__all__ = ["CHARACTER_SETS", "check_character_sets", "check_quotes"]

CHARACTER_SETS = "SELECT @@character_set_client, @@character_set_connection"


def check_character_sets(*names: object) -> None:
    """Refuse a session that would change the characters of a literal. ``names`` are the row of ``CHARACTER_SETS``."""
    for name in names:
        if name != "utf8mb4":
            raise UsageError(
                f"mysql.prepare=never needs the character set utf8mb4, but the session has {name}; send "
                "SET NAMES utf8mb4 in on_connect, or use prepared statements"
            )


def check_quotes(text: str) -> None:
    """Refuse a statement in which ``sql_mode`` decides where a string ends. A value could end up inside the string."""
    if re.search(r"""\\['"]""", text.replace("\\\\", "")):
        raise UsageError("db.sql: with mysql.prepare=never, write a quote in a string twice, not after a backslash")
