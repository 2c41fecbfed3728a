"""Puts a session of MySQL, MariaDB or TiDB into the state in which a reply means what ycsbpy takes it for.

The server's owner can give sessions another state, by global variables or ``init_connect``. The answer to the login
does not tell: it comes before ``init_connect`` has run, and TiDB's always reports autocommit.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

__all__ = [
    "IN_TRANSACTION",
    "MARK_SESSION",
    "MODES_THAT_CHANGE_VALUES",
    "STATE",
    "USUAL_SETUP",
    "corrections",
    "set_up",
]

IN_TRANSACTION = 1
"""The flag in the status of a reply."""

USUAL_SETUP: tuple[str, ...] = (
    "SET SESSION sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",  # or a value may be cut, and reported as written
    "SET autocommit = 1",
)
MARK_SESSION = "DO GET_LOCK(CONCAT('ycsbpy ', CONNECTION_ID()), 0)"
"""Lets ``waits.py`` recognize the sessions of all workers. Nobody ever waits for such a lock."""
STATE = "SELECT @@sql_select_limit, @@completion_type, @@sql_mode LIMIT 1"
"""Its row has the arguments of ``corrections``. A LIMIT overrides ``sql_select_limit``."""

_NO_LIMIT = 2**64 - 1
MODES_THAT_CHANGE_VALUES = ("PAD_CHAR_TO_FULL_LENGTH", "EMPTY_STRING_IS_NULL")


def corrections(select_limit: object, completion_type: object, sql_mode: object) -> list[str]:
    """The statements for rare states. They are sent only if needed, because a proxy may treat a session differently
    once it has set a variable."""
    statements = []
    if str(select_limit) != str(_NO_LIMIT):  # a read would not find all its records
        statements.append(f"SET SESSION sql_select_limit = {_NO_LIMIT}")
    if str(completion_type) not in ("NO_CHAIN", "0"):  # COMMIT would begin a transaction, or end the connection
        statements.append("SET SESSION completion_type = 0")
    modes = [mode for mode in MODES_THAT_CHANGE_VALUES if mode in str(sql_mode)]
    return statements + [f"SET SESSION sql_mode = REPLACE(@@sql_mode, '{mode}', '')" for mode in modes]


async def set_up(command: Callable[[str], Awaitable[int]], statements: Iterable[str]) -> None:
    """Run the statements after a login, and end a transaction that is open then.

    ``command`` returns the status of its reply, or 0 if the server refuses the statement. The session is used all the
    same: each later reply shows whether it has committed.
    """
    status = 0
    for sql in statements:
        status |= await command(sql)
    if status & IN_TRANSACTION:
        await command("COMMIT AND NO CHAIN NO RELEASE")
