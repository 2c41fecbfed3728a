"""Parses just enough of a scenario's SQL to send it: its placeholders, and whether it can write."""

from __future__ import annotations

import itertools
import re
from enum import Enum, IntEnum, auto
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.statements.values import encode_mysql_parameter, encode_postgres_parameter
from ycsbpy.drivers.sql_quotes import MYSQL_QUOTES_AND_COMMENTS, POSTGRES_QUOTES_AND_COMMENTS
from ycsbpy.errors import NotSupportedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence


class SqlStatementCategory(IntEnum):
    """The possible effect of a statement on data and transactions. The values must match
    ``ext/bindings/sql_channel.pxi``."""

    READS = 0
    WRITES = 1
    CONTROLS_TRANSACTION = 2
    """A transaction or session control statement other than ``COMMIT``, such as ``BEGIN``, ``ROLLBACK``, ``SAVEPOINT``
    or ``SET``."""
    COMMITS_TRANSACTION = 3
    UNKNOWN = 4
    """The statement may write and commit, like a procedure call or DDL."""


class Syntax(NamedTuple):
    """The rules for tokenising an SQL dialect and for encoding its parameters.

    - ``token_pattern``: matches placeholders, words, quoted strings and comments.
    - ``encode_parameter``: converts a Python parameter, such as a ``datetime``, to a form that can be sent to the
      server.
    """

    token_pattern: re.Pattern[str]
    quote_and_comment_patterns: tuple[str, ...]
    """The patterns for quoted strings and comments, inside which placeholders and keywords are ignored."""
    is_mysql: bool
    encode_parameter: Callable[[object], object]


class ParsedStatement(NamedTuple):
    """A parsed SQL statement, from which the native ``SqlStatement`` is built.

    - ``id``: identifies the prepared statement; 0 if it is not prepared.
    - ``effect``: whether the statement reads, writes or controls a transaction.
    - ``parameter_order``: the indexes of the values to send. On MySQL, ``$2, $1`` becomes ``?, ?`` with the order ``(1,
      0)``.
    - ``returns_modified_rows``: whether each returned row stands for a changed row, as with ``UPDATE … RETURNING``.
    """

    text: bytes
    id: int
    effect: SqlStatementCategory
    parameter_order: tuple[int, ...]
    returns_modified_rows: bool


class PlaceholderSyntaxRole(Enum):
    """The syntactic context of a placeholder."""

    COMPARISON_OPERAND = auto()
    """The placeholder is one entire side of a comparison."""
    OPERAND_OF_IN = auto()
    OPERAND_OF_NOT_IN = auto()
    PLUS_OR_MINUS_OPERAND = auto()
    """The placeholder is an operand of an addition or subtraction."""
    OTHER = auto()


class Placeholder(NamedTuple):
    """One occurrence of a placeholder in an SQL text. Parameters are indexed from 0, so ``$1`` has the index 0."""

    parameter_index: int
    start: int
    end: int
    syntax_role: PlaceholderSyntaxRole
    in_clause_column_count: int = 0
    """For a placeholder in ``IN ($1)``, the number of columns on the left, such as 2 for ``(a, b) IN ($1)``. Otherwise
    0."""
    in_clause_end_offset: int = 0
    """The offset after the closing parenthesis, if the placeholder is alone in ``IN (…)``."""


_STATEMENT_CATEGORY_BY_KEYWORD = {
    **dict.fromkeys(
        ("select", "with", "values", "table", "show", "explain", "describe", "desc"), SqlStatementCategory.READS
    ),
    **dict.fromkeys(("insert", "update", "delete", "replace", "merge", "upsert"), SqlStatementCategory.WRITES),
    **dict.fromkeys(
        ("begin", "start", "rollback", "abort", "savepoint", "release", "set"),
        SqlStatementCategory.CONTROLS_TRANSACTION,
    ),
    **dict.fromkeys(("commit", "end"), SqlStatementCategory.COMMITS_TRANSACTION),
}
_TABLE_CHECK_COMMANDS = (
    ["admin", "check"],
    ["admin", "checksum"],
    ["admin", "show"],
    ["check", "table"],
    ["checksum", "table"],
)
"""The leading keywords of TiDB's and MySQL's table verification statements. They only read, and some cannot be
prepared."""
MAX_PARAMETERS = 65_535
_SHORT_SQL_CACHE_SIZE, _LONG_SQL_CACHE_SIZE, _MAX_SHORT_SQL_LENGTH = 25_000, 2000, 200
_MYSQL_PARAMETER_SENTINEL = "\0"
"""The character that replaces ``$1``, ``$2`` and so on in a parsed MySQL statement. It must match ``kPlaceholder`` in
``ext/servers/mysql/literals.hpp``."""
_PLACEHOLDER_OR_WORD_PATTERN = r"\$(?P<mark>[0-9]+)|(?P<word>[^\W0-9][\w$]*)|(?P<end>;)"
_OPERATOR_PATTERN = re.compile(r"[<>=!]+|\S")
COMPARISON_OPERATORS = ("=", "<", ">", "<=", ">=", "<>", "!=")
_TOKENS_BEFORE_CONDITION = ("where", "and", "or", "not", "on", "having", "when", "select", "row", "(", ",")
_DATE_ARITHMETIC_FUNCTIONS = ("date_add", "date_sub", "adddate", "subdate")
_MAX_PAREN_SEARCH_TOKENS = 200
_statement_ids = itertools.count(1)
TRANSACTION_STATEMENT_IDS = {text: next(_statement_ids) for text in ("BEGIN", "COMMIT")}
"""The ids with which a caller may prepare these statements. ``parse`` leaves all transaction control unprepared."""


def max_cached_statements(text: str) -> int:
    """Return the capacity of the statement cache that ``text`` belongs in.

    There are two caches: a large one for short SQL texts, and a small one for long texts, to limit memory use. They
    must be large enough for the ``oltp`` scenario with all its tables.
    """
    return _SHORT_SQL_CACHE_SIZE if len(text) <= _MAX_SHORT_SQL_LENGTH else _LONG_SQL_CACHE_SIZE


def parse(text: str, syntax: Syntax) -> ParsedStatement:
    """Parse an SQL statement to find its placeholders, and whether it reads, writes or commits. Raises ``UsageError``
    if the text cannot be sent."""
    return _CACHED_PARSERS[max_cached_statements(text)](text, syntax)


def _parse_statement_uncached(text: str, syntax: Syntax) -> ParsedStatement:
    reject_unsupported_sql(text, syntax)
    tokens = list(syntax.token_pattern.finditer(text))
    words = [token["word"].lower() for token in tokens if token["word"]]
    effect = _classify_statement(words)
    placeholders = (
        [token for token in tokens if token["mark"]]
        if effect is not SqlStatementCategory.UNKNOWN or _takes_parameters(words)
        else []
    )
    order = [int(placeholder["mark"]) - 1 for placeholder in placeholders]
    if len(order) > MAX_PARAMETERS or set(order) != set(range(len(set(order)))):
        raise UsageError(f"db.sql: number the placeholders from $1 without a gap, up to ${MAX_PARAMETERS}")
    if syntax.is_mysql:
        starts, ends = (
            [0, *(placeholder.end() for placeholder in placeholders)],
            [*(placeholder.start() for placeholder in placeholders), len(text)],
        )
        text = _MYSQL_PARAMETER_SENTINEL.join(text[start:end] for start, end in zip(starts, ends, strict=True))
    else:
        order = sorted(set(order))
    may_be_plain = (
        effect in (SqlStatementCategory.CONTROLS_TRANSACTION, SqlStatementCategory.COMMITS_TRANSACTION)
        or words[:2] in _TABLE_CHECK_COMMANDS
        # These run only once, and MySQL needs a round trip to prepare them.
        or (syntax.is_mysql and words[:2] in (["create", "table"], ["create", "index"]) and ";" not in text)
    )
    is_plain = may_be_plain and not order and not any(token["end"] for token in tokens)
    statement_id = 0 if is_plain else next(_statement_ids)
    return ParsedStatement(text.encode(), statement_id, effect, tuple(order), _returns_modified_rows(effect, words))


def parse_without_placeholders(text: str, syntax: Syntax) -> ParsedStatement:
    """Parse a statement that is sent exactly as it is, and never prepared. Nothing is cached."""
    reject_unsupported_sql(text, syntax)
    words = list(_lowercase_words(text, syntax))
    effect = _classify_statement(words)
    return ParsedStatement(text.encode(), 0, effect, (), _returns_modified_rows(effect, words))


def _returns_modified_rows(effect: SqlStatementCategory, words: list[str]) -> bool:
    return effect is SqlStatementCategory.WRITES and words[0] != "with"


_CACHED_PARSERS = {
    size: lru_cache(size)(_parse_statement_uncached) for size in (_SHORT_SQL_CACHE_SIZE, _LONG_SQL_CACHE_SIZE)
}


def calls_procedure(text: str, syntax: Syntax) -> bool:
    """Return whether a statement runs procedural code, as ``CALL`` and ``DO`` do. Such code may commit part of its work
    before it fails."""
    verb = next(_lowercase_words(text, syntax), "")
    return verb in ("call", "do", "execute", "begin", "if", "case", "for", "loop", "repeat", "while")


def _lowercase_words(text: str, syntax: Syntax) -> Iterator[str]:
    return (token["word"].lower() for token in syntax.token_pattern.finditer(text) if token["word"])


def find_placeholders(text: str, syntax: Syntax) -> list[Placeholder]:
    """Return a statement's placeholders, each with its syntactic context."""
    pieces = list(iter_tokens(text, syntax))
    tokens = [piece[0].lower() for piece in pieces]
    placeholders = []
    for index, piece in enumerate(pieces):
        if piece.lastgroup == "mark":
            placeholder = Placeholder(
                int(piece["mark"]) - 1, piece.start(), piece.end(), _placeholder_syntax_role(tokens, index)
            )
            if placeholder.syntax_role in (
                PlaceholderSyntaxRole.OPERAND_OF_IN,
                PlaceholderSyntaxRole.OPERAND_OF_NOT_IN,
            ):
                operator = index - (3 if placeholder.syntax_role is PlaceholderSyntaxRole.OPERAND_OF_NOT_IN else 2)
                placeholder = placeholder._replace(
                    in_clause_column_count=_count_columns_in_tuple(tokens, operator - 1),
                    in_clause_end_offset=pieces[index + 1].end(),
                )
            placeholders.append(placeholder)
    return placeholders


def iter_tokens(text: str, syntax: Syntax) -> Iterator[re.Match[str]]:
    """Yield a statement's tokens, including operators and punctuation, but not comments."""
    end = 0
    for token in syntax.token_pattern.finditer(text):
        yield from _OPERATOR_PATTERN.finditer(text, end, token.start())
        if not token[0].startswith(("--", "/*", "#")):
            yield token
        end = token.end()
    yield from _OPERATOR_PATTERN.finditer(text, end)


def _placeholder_syntax_role(tokens: Sequence[str], index: int) -> PlaceholderSyntaxRole:
    third, second, before, after = (
        tokens[near] if 0 <= near < len(tokens) else "" for near in (index - 3, index - 2, index - 1, index + 1)
    )
    if (second, before, after) == ("in", "(", ")"):
        return PlaceholderSyntaxRole.OPERAND_OF_NOT_IN if third == "not" else PlaceholderSyntaxRole.OPERAND_OF_IN
    ends_operand = after in ("", ")", ",", ";") or after.isalpha()
    if (before in ("+", "-") and (ends_operand or after in ("+", "-", *COMPARISON_OPERATORS))) or after == "+":
        return PlaceholderSyntaxRole.PLUS_OR_MINUS_OPERAND
    is_right_side = ends_operand and (
        before in (*COMPARISON_OPERATORS, "between") or (third, before) == ("between", "and")
    )
    is_left_side = before in _TOKENS_BEFORE_CONDITION and after in COMPARISON_OPERATORS
    is_item = before in ("(", ",") and after in (",", ")")
    before_list = tokens[max(0, _find_opening_paren(tokens, index) - 1)] if is_item else ""
    if is_right_side or is_left_side or before_list == "in":
        return PlaceholderSyntaxRole.COMPARISON_OPERAND
    return (
        PlaceholderSyntaxRole.PLUS_OR_MINUS_OPERAND
        if before_list in _DATE_ARITHMETIC_FUNCTIONS
        else PlaceholderSyntaxRole.OTHER
    )


def _find_opening_paren(tokens: Sequence[str], inside: int) -> int:
    """Return the index of the opening parenthesis that encloses ``tokens[inside]``. Return 0 if there is none within
    ``_MAX_PAREN_SEARCH_TOKENS`` tokens."""
    depth = 0
    for index in range(inside, max(-1, inside - _MAX_PAREN_SEARCH_TOKENS), -1):
        depth += (tokens[index] == ")") - (tokens[index] == "(")
        if depth < 0:
            return index
    return 0


def _count_columns_in_tuple(tokens: Sequence[str], last_token_index: int) -> int:
    """Return the number of columns in the operand that ends at ``last_token_index``, such as 2 for ``(a, b)``."""
    if last_token_index < 0 or tokens[last_token_index] != ")":
        return 1
    opening = _find_opening_paren(tokens, last_token_index - 1)
    if tokens[opening - 1] not in _TOKENS_BEFORE_CONDITION or tokens[opening + 1] == "select":
        return 1
    return 1 + sum(
        tokens[index] == "," and _find_opening_paren(tokens, index) == opening
        for index in range(opening, last_token_index)
    )


def reject_unsupported_sql(text: str, syntax: Syntax) -> None:
    """Raise an error for SQL that contains a zero byte, or that streams data to or from the client, such as ``COPY …
    FROM STDIN``."""
    if "\0" in text:
        raise UsageError(
            "db.sql: the statement contains a zero byte; pass bytes as a parameter, with a placeholder such as $1"
        )
    words = _lowercase_words(text, syntax)
    verb = next(words, "")
    pairs = set(itertools.pairwise(words)) if verb in ("copy", "load") else ()
    if ("to", "stdout") in pairs or ("to", "stdin") in pairs:
        raise NotSupportedError("db.sql does not support COPY … TO STDOUT; write a SELECT")
    for pair in (("from", "stdin"), ("from", "stdout"), ("local", "infile")):
        if pair in pairs:
            raise NotSupportedError(
                f"db.sql does not support {verb.upper()} … {' '.join(pair).upper()}; write an INSERT for each row, "
                "which a load merges"
            )


def _classify_statement(words: list[str]) -> SqlStatementCategory:
    if words[:3] == ["begin", "not", "atomic"]:
        return SqlStatementCategory.UNKNOWN
    if words[:2] in _TABLE_CHECK_COMMANDS:
        return SqlStatementCategory.READS
    effect = (
        _STATEMENT_CATEGORY_BY_KEYWORD.get(words[0], SqlStatementCategory.UNKNOWN)
        if words
        else SqlStatementCategory.UNKNOWN
    )
    if effect is SqlStatementCategory.READS and words[0] in ("with", "explain"):
        after_no_lock = (word for before, word in itertools.pairwise(words) if before not in ("for", "key"))
        if any(word in ("insert", "update", "delete", "merge") for word in after_no_lock):
            return SqlStatementCategory.WRITES
    return effect


def _takes_parameters(words: list[str]) -> bool:
    """Return whether ``$1``, ``$2`` and so on are bind parameters in this statement. In a routine definition or
    PREPARE, they are the arguments of the routine or prepared statement instead."""
    return "function" not in words[:4] and "procedure" not in words[:4] and words[:1] != ["prepare"]


def _build_sql_dialect_syntax(*quote_and_comment_patterns: str, is_mysql: bool) -> Syntax:
    tokens = re.compile("|".join((*quote_and_comment_patterns, _PLACEHOLDER_OR_WORD_PATTERN)), re.DOTALL)
    return Syntax(
        tokens, quote_and_comment_patterns, is_mysql, encode_mysql_parameter if is_mysql else encode_postgres_parameter
    )


POSTGRES_SYNTAX = _build_sql_dialect_syntax(*POSTGRES_QUOTES_AND_COMMENTS, is_mysql=False)
MYSQL_SYNTAX = _build_sql_dialect_syntax(*MYSQL_QUOTES_AND_COMMENTS, is_mysql=True)
