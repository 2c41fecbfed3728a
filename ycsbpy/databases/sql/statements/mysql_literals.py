"""Checks that parameter values can safely be embedded in MySQL statements as literals.

Values are embedded if ``mysql.prepare=never`` is set (see ``ext/servers/mysql/literals.hpp``).
"""

import re

from ycsbpy.errors import UsageError

CHARACTER_SETS_QUERY = "SELECT @@character_set_client, @@character_set_connection"


def require_utf8mb4_charset(*names: object) -> None:
    """Raise ``UsageError`` unless the session's character sets are utf8mb4, because others would alter literals.
    ``names`` is the result row of ``CHARACTER_SETS_QUERY``."""
    for name in names:
        if name != "utf8mb4":
            raise UsageError(
                f"mysql.prepare=never needs the character set utf8mb4, but the session has {name}; send "
                "SET NAMES utf8mb4 in on_connect, or use prepared statements"
            )


def reject_backslash_quotes(text: str) -> None:
    """Raise ``UsageError`` if the SQL contains a backslash-escaped quote.

    Where such a string ends depends on ``sql_mode``, so parameter values could not be safely embedded in the text.
    """
    if re.search(r"""\\['"]""", text.replace("\\\\", "")):
        raise UsageError("db.sql: with mysql.prepare=never, write a quote in a string twice, not after a backslash")
