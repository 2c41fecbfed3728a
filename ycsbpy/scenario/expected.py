"""Outcomes that do not fail an operation: a deliberate ``Rollback``, and the server errors listed in ``expect=``."""

import re
from typing import TYPE_CHECKING

from ycsbpy.drivers.access import AccessError
from ycsbpy.errors import UsageError
from ycsbpy.ops import Outcome, is_error_from_python_exception

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

ROLLBACK_COUNTER_NAME = "rollback"
"""The name under which deliberate rollbacks are counted in results."""
NOTHING_TO_ROLL_BACK_MESSAGE = (
    "Rollback works only in a transaction of an operation, not in a load step or with tikv.type=raw"
)

_DUPLICATE_KEY = "duplicate_key"
_DUPLICATE_KEY_ALIASES = (
    "unique_violation",
    "dup_entry",
    "dup_entry_with_key_name",
    "dup_key",
    "dup_unique",
    "busykey",
)
"""The names of the duplicate-key error in PostgreSQL, MySQL and Redis."""
_NON_SERVER_ERRORS = frozenset(
    {
        *("timeout", "deadline_exceeded", "connection_lost", "bad_reply", "result_too_large", "undetermined_result"),
        *("no_connection", "unavailable", "store_unreachable", "pd_unreachable", "no_region", "call_failed"),
        *("cancelled", "interrupted", "transaction_ended"),
    }
)
"""The names of errors that arise in the client, such as timeouts. A scenario script may not declare these harmless.

They must be listed by name, because a timed-out read and a read that the server rejected both have the outcome
``FAILED``.
"""


class Rollback(Exception):  # noqa: N818  it is no error
    """Raise this to roll back an operation's transaction on purpose. The operation still counts as successful, and the
    report shows the number of such rollbacks. It cannot be used while loading data."""

    _was_rolled_back = False
    """Whether a transaction was actually rolled back in response to this exception."""


def validate_expected_errors(names: Sequence[str], operation: str) -> frozenset[str]:
    """Validate the names of the errors that an operation tolerates, as in ``expect=["duplicate_key"]``. Return them as
    a set, or raise ``UsageError``."""
    if not isinstance(names, list | tuple | set | frozenset):
        raise UsageError(f'{operation}: expect must be a list of names, such as ["duplicate_key"], not {names!r:.40}')
    for name in names:
        if not isinstance(name, str) or not re.fullmatch("[a-z][a-z0-9_]*", name):
            raise UsageError(
                f'{operation}: expect takes names as results print them, such as "deadlock", not {name!r:.40}'
            )
        if name in _NON_SERVER_ERRORS or is_error_from_python_exception(name):
            raise UsageError(
                f"{operation}: {name} cannot be expected, because it is not an error that a server returns"
            )
    return frozenset(names)


def match_expected_error(error: BaseException, expected: Collection[str]) -> str:
    """Return the name in ``expected`` that matches an exception, or an empty string if the exception is unexpected."""
    if isinstance(error, Rollback):
        return ROLLBACK_COUNTER_NAME if error._was_rolled_back and ROLLBACK_COUNTER_NAME in expected else ""  # noqa: SLF001  hidden from users
    if not isinstance(error, AccessError) or error.result.outcome is not Outcome.FAILED:
        return ""
    if not all(match_expected_error(other, expected) for other in error.more_errors_from_same_call):
        return ""
    name = error.result.error
    if name not in expected and name in _DUPLICATE_KEY_ALIASES:
        name = _DUPLICATE_KEY
    return name if name in expected else ""


def flatten_exceptions(error: BaseException) -> list[BaseException]:
    """Flatten nested exception groups into a list. A plain exception gives a list of one."""
    if isinstance(error, BaseExceptionGroup):
        return [leaf for inner in error.exceptions for leaf in flatten_exceptions(inner)]
    return [error]
