"""Recognises SQL statements that change session state or restart a transaction. The server's response reports neither,
so the SQL text is inspected."""

import re
from itertools import islice
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.statements.parsing import iter_tokens

if TYPE_CHECKING:
    from ycsbpy.databases.sql.statements.parsing import Syntax

_MAX_SQL_TOKENS_TO_INSPECT = 12
_CHAINED_COMMIT_PATTERN = re.compile(r"(commit|end) (work |transaction )?and chain\b")
_BEGIN_PATTERN = re.compile(r"begin\b(?! not atomic)|start transaction\b")
_SESSION_CHANGE_PATTERN = re.compile(
    r"set (?!(@ @ )?(local|global|persist|persist_only|transaction|constraints|statement|password)\b)"
    r"|(use|prepare|load) (?!data\b|xml\b|index\b|transaction\b)"
    r"|create (or replace |global |local )?temp(orary)? "
    r"|select (pg_catalog \. )?set_config \((?!.*, true \))"
)
_MYSQL_SET_LOCAL_PATTERN = re.compile(r"set (@ @ )?local\b")
"""Matches ``SET LOCAL``, which lasts for the session on MySQL, but only for the transaction on PostgreSQL."""
_SET_CONFIG_PATTERN = re.compile(r"\bset_config \(")
_LOCAL_SET_CONFIG_END_PATTERN = re.compile(r", (true|'t(rue)?') \)")
_SESSION_COMMAND_PATTERN = re.compile(
    r"(listen|unlisten|reset|discard|deallocate) |declare .*?\bcursor with hold for "
    r"|create (\w+ )*pg_temp \. |(select|with) .* (?<!insert )into (global |local )?temp(orary)? "
)
_SESSION_FUNCTION_PATTERN = re.compile(
    r"""\b(pg_(try_)?advisory_(un)?lock(_shared|_all)?|setseed|dblink_connect)"? \("""
)
_DEFINITION_PATTERN = re.compile(
    r"(create (?!(unlogged )?table .* as (select|with) )|alter |grant |revoke |comment |drop )"
)
"""Matches the statements that name functions without calling them."""
_TEXT_PATTERN = re.compile(r"e?'(?!(t|true)'$)|\$\w*\$", re.IGNORECASE)

SHARED_SESSION_MESSAGE = (
    "this statement changes a session that the pooler also gives to other applications; write SET LOCAL or "
    "pg_advisory_xact_lock in each transaction, or use the pooler's session mode"
)


def outlasts_transaction(text: str, syntax: Syntax) -> bool:
    """Return whether a statement of PostgreSQL changes its session beyond the end of the transaction."""
    pieces = (piece[0] for piece in iter_tokens(text, syntax))
    tokens = " ".join("''" if _TEXT_PATTERN.match(piece) else piece for piece in pieces).lower()
    if _SESSION_COMMAND_PATTERN.match(tokens):
        return " on commit drop" not in tokens
    if not _DEFINITION_PATTERN.match(tokens):
        has_setting = len(_SET_CONFIG_PATTERN.findall(tokens)) > len(_LOCAL_SET_CONFIG_END_PATTERN.findall(tokens))
        if has_setting or _SESSION_FUNCTION_PATTERN.search(tokens):
            return True
    if tokens.startswith("select "):
        return False
    return modifies_session_state(text, syntax) and " on commit drop" not in tokens


def restarts_transaction(text: str, syntax: Syntax) -> bool:
    """Return whether a statement commits the open transaction and begins another, as ``BEGIN`` does on MySQL."""
    beginning = _leading_tokens(text, syntax)
    return bool(_CHAINED_COMMIT_PATTERN.match(beginning) or (syntax.is_mysql and _BEGIN_PATTERN.match(beginning)))


def modifies_session_state(text: str, syntax: Syntax) -> bool:
    """Return whether a statement changes session state, such as a setting or a temporary table."""
    beginning = _leading_tokens(text, syntax)
    return bool(
        _SESSION_CHANGE_PATTERN.match(beginning) or (syntax.is_mysql and _MYSQL_SET_LOCAL_PATTERN.match(beginning))
    )


def _leading_tokens(text: str, syntax: Syntax) -> str:
    """Return a statement's first tokens in lower case, separated by spaces and without comments."""
    return " ".join(piece[0] for piece in islice(iter_tokens(text, syntax), _MAX_SQL_TOKENS_TO_INSPECT)).lower()
