"""Sets each MySQL, MariaDB or TiDB session to autocommit, strict mode and no row limit, so that results can be trusted.
An administrator may have configured other defaults.

Autocommit is set even if the login response reports it as on. TiDB always reports that, and MySQL's ``init_connect``
may turn it off after the response.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

IN_TRANSACTION_FLAG = 1
"""The server status flag for an open transaction."""

DEFAULT_SESSION_SETUP: tuple[str, ...] = (
    "SET SESSION sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",  # prevents silent truncation of values
    "SET autocommit = 1",
)
TAG_SESSION_SQL = "DO GET_LOCK(CONCAT('ycsbpy ', CONNECTION_ID()), 0)"
"""The statement that tags a session as the benchmark's, by taking a named lock that is never contended. The activity
sampler in ``waits.py`` looks for this lock."""
SESSION_STATE_QUERY = "SELECT @@sql_select_limit, @@completion_type, @@sql_mode, @@read_only LIMIT 1"
"""The query for the session settings that could falsify results. It has an explicit LIMIT, so that it returns a row
even with ``sql_select_limit=0``."""

_NO_SELECT_LIMIT = 2**64 - 1
MODES_THAT_CHANGE_VALUES = ("PAD_CHAR_TO_FULL_LENGTH", "EMPTY_STRING_IS_NULL")
_OBEY_READ_ONLY_SQL = tuple(
    f"SET SESSION {name} = (@@{name} OR CONCAT(@@read_only) NOT IN ('0', 'OFF'))"
    for name in ("transaction_read_only", "tx_read_only")  # a server knows at least one of these names
)
"""``read_only`` does not bind administrators, whose writes would make a replica diverge. Each session's own server
evaluates the condition, because after a failover or behind a proxy, that may be the primary."""


def sql_to_reset_session_variables(
    select_limit: object, completion_type: object, sql_mode: object, read_only: object
) -> list[str]:
    """Return SET statements that reset the given session variables if their values would distort the benchmark. For
    example, a low ``sql_select_limit`` would cut results short.

    Needless SET statements are avoided, because they can change how a proxy pools the connection.
    """
    statements = []
    if str(select_limit) != str(_NO_SELECT_LIMIT):  # a read would not find all its records
        statements.append(f"SET SESSION sql_select_limit = {_NO_SELECT_LIMIT}")
    if str(completion_type) not in ("NO_CHAIN", "0"):  # COMMIT would begin a transaction, or end the connection
        statements.append("SET SESSION completion_type = 0")
    if str(read_only) not in ("0", "OFF"):
        statements += _OBEY_READ_ONLY_SQL
    modes = [mode for mode in MODES_THAT_CHANGE_VALUES if mode in str(sql_mode)]
    return statements + [f"SET SESSION sql_mode = REPLACE(@@sql_mode, '{mode}', '')" for mode in modes]


async def set_up_session(command: Callable[[str], Awaitable[int]], statements: Iterable[str]) -> None:
    """Run the session setup statements after login, and commit any transaction left open.

    The callback ``command`` runs one statement. It returns the server's status flags, or 0 if the server rejects the
    statement.

    Rejected statements are ignored. This is safe even for ``SET autocommit = 1``, because the driver checks that each
    later write is committed.
    """
    status = 0
    for sql in statements:
        status |= await command(sql)
    if status & IN_TRANSACTION_FLAG:
        await command("COMMIT AND NO CHAIN NO RELEASE")
