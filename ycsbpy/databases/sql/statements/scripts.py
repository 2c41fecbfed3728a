"""Splits an SQL script into statements, as ``psql`` and ``mysql`` do. It accepts the output of their dump tools.

Ambiguous text, such as an unclosed quote, is rejected, because it could conceal a statement.
"""

import re
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX, POSTGRES_SYNTAX
from ycsbpy.drivers.scenario_tables import ScriptRefusedError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.sql.statements.parsing import Syntax

_PSQL_COMMAND_PATTERN = r"(?P<command>\\[^\n]*)"
_IGNORED_PSQL_COMMAND_PATTERN = re.compile(r"\\(restrict|unrestrict|echo|timing|set\s+(ON_ERROR_STOP|QUIET|ECHO))\b")
_DELIMITER_COMMAND_PATTERN = r"(?P<command>(?i:^[ \t]*delimiter[ \t]+(?P<delimiter>\S+)[^\n]*))"
_VERSIONED_COMMENT_PATTERN = (
    r"(?P<versioned>/\*![0-9]*|/\*M!(?!999999)[0-9]*|/\*T!(?:\[[\w,]*\])?)|(?P<closed>\*/(?!\*))"
)
"""Matches the delimiters of executable comments in MySQL, MariaDB and TiDB. Version 999999 is excluded, because it
marks a line for MariaDB's client."""
_ROUTINE_DEFINITION_PATTERN = re.compile(
    r"(create|alter) (or replace )?(definer (\S+ ){0,5}?)?(aggregate )?(procedure|function|trigger|event) "
)
_COMPOUND_STATEMENT_PATTERN = re.compile(r"(begin not atomic|if|case|for|loop|repeat|while) ")
_BEGIN_ATOMIC_PATTERN = re.compile(r" begin atomic (?!end $)")
_BYTE_ORDER_MARK = "\ufeff"
_SYNTAX_BY_DIALECT = {"postgres": POSTGRES_SYNTAX, "mysql": MYSQL_SYNTAX}


class ScriptStatement(NamedTuple):
    """A statement of a script, and the line in which it begins."""

    text: str
    line: int


class _StatementFragment(NamedTuple):
    """The text between two delimiters (normally semicolons) in an SQL script: a statement, or a piece of a routine
    body.

    ``normalized_sql`` has the text's words in lower case, each followed by a space.
    """

    start: int
    end: int
    normalized_sql: str
    may_be_incomplete_statement: bool
    """Whether the statement may continue after this segment, because its semicolon may be inside a routine body."""


def split_sql(text: str, dialect: str) -> list[str]:
    """Split the text of an SQL file into statements for ``db.sql``. ``dialect`` is ``"postgres"``, or ``"mysql"`` for
    MySQL, MariaDB and TiDB.

    A semicolon in a string, a comment or the body of a routine does not end a statement. Comments between statements
    are left out, except optimizer hints. Raises ``UsageError`` if the text has no statement or cannot be split.
    """
    if dialect not in _SYNTAX_BY_DIALECT:
        raise UsageError(f'split_sql: the dialect must be "postgres" or "mysql", not {dialect!r:.40}')
    syntax = _SYNTAX_BY_DIALECT[dialect]
    try:
        segments = list(_split_at_delimiters(text, syntax, [], caller="split_sql", keeps_hints=True))
    except ScriptRefusedError as error:
        raise UsageError(str(error)) from None
    if not segments:
        raise UsageError("split_sql: the text contains no statement")
    return [step.text for step in _join_segments(text, segments, syntax)]


def split_script(text: str, syntax: Syntax) -> list[ScriptStatement] | None:
    """Split an SQL script into statements. Return ``None`` if the text is one statement that can be sent unchanged.
    Raises ``UsageError`` if the text cannot be split."""
    commands: list[str] = []
    steps = _join_segments(text, list(_split_at_delimiters(text, syntax, commands, caller="db.sql")), syntax)
    is_from_file = text.startswith(_BYTE_ORDER_MARK) or any(step.text.startswith("/*") for step in steps)
    return steps if commands or is_from_file or len(steps) > 1 else None


def _join_segments(text: str, segments: Sequence[_StatementFragment], syntax: Syntax) -> list[ScriptStatement]:
    steps, first, line, counted = [], 0, 1, 0
    while first < len(segments):
        last = _find_end_of_statement(segments, first, is_mysql=syntax.is_mysql)
        start = segments[first].start
        line, counted = line + text.count("\n", counted, start), start
        steps.append(ScriptStatement(text[start : segments[last].end].rstrip(), line))
        first = last + 1
    return steps


def tokenize_sql(statement: str, syntax: Syntax, *, runs_comments: bool = True) -> list[str]:
    """Split a statement into words, quoted strings and punctuation.

    ``runs_comments`` decides whether MySQL's executable comments (``/*!50700 … */``) are treated as code or skipped.
    """
    tokens: list[str] = []
    end, is_ignored = 0, False
    for token_match in _token_pattern(syntax, ";", has_commands=False).finditer(statement):
        if token_match.lastgroup in ("versioned", "closed"):
            is_ignored = token_match.lastgroup == "versioned" and not runs_comments
        elif (
            tokens and token_match.start() == end and token_match[0][0] in "'\"`" and token_match[0][0] == tokens[-1][0]
        ):
            tokens[-1] += token_match[0]  # a doubled quote
        elif not is_ignored and not _is_comment(token_match, syntax):
            tokens.append(token_match[0])
        end = token_match.end()
    return tokens[:-1] if tokens[-1:] == [";"] else tokens


@lru_cache(maxsize=16)
def _token_pattern(syntax: Syntax, delimiter: str, *, has_commands: bool = True) -> re.Pattern[str]:
    end = re.escape(delimiter)
    kinds = [_DELIMITER_COMMAND_PATTERN if syntax.is_mysql else _PSQL_COMMAND_PATTERN] if has_commands else []
    kinds += [_VERSIONED_COMMENT_PATTERN] if syntax.is_mysql else []
    unended = "['\"`]" if syntax.is_mysql else r"['\"]|\$(?:[^\W0-9]\w*)?\$"
    letter = r"\w\x80-\ufefe\uff00-\U0010ffff"
    kinds += [f"(?P<end>{end})", *syntax.quote_and_comment_patterns, rf"(?P<unended>/\*|{unended})"]
    kinds += [rf"(?P<word>[{letter}](?:(?!{end})[{letter}$])*)", r"[^\s\ufeff]"]
    return re.compile("|".join(kinds), re.DOTALL | re.MULTILINE)


def _split_at_delimiters(
    text: str, syntax: Syntax, commands: list[str], *, caller: str, keeps_hints: bool = False
) -> Iterator[_StatementFragment]:
    """Split an SQL script at its delimiters (normally semicolons), and yield the pieces.

    - ``commands``: receives the client commands found, such as DELIMITER.
    - ``caller``: the function name to show in error messages.
    - ``keeps_hints``: whether to keep a leading ``/*+ … */`` comment, which pg_hint_plan needs.
    """
    delimiter, offset, depth = ";", 0, 0
    start: int | None = None
    words: list[str] = []
    while token_match := _token_pattern(syntax, delimiter).search(text, offset):
        offset = token_match.end()
        if token_match["unended"]:
            line = text.count("\n", 0, token_match.start()) + 1
            raise ScriptRefusedError(
                f"{caller}: line {line} of the SQL: no end is found for {printable(token_match[0], 30)}"
            )
        if token_match["command"] and syntax.is_mysql and words:  # it is a column of that name
            offset = token_match.start("delimiter")
        elif token_match["command"] and syntax.is_mysql:
            commands.append(token_match[0])
            delimiter = token_match["delimiter"]
        elif token_match["command"]:
            commands.append(token_match[0])
            _check_psql_command(token_match[0], text.count("\n", 0, token_match.start()) + 1, caller)
        elif token_match["end"] and (depth <= 0 or syntax.is_mysql):
            if start is not None:
                yield _StatementFragment(
                    start, token_match.start(), "".join(words), may_be_incomplete_statement=delimiter == ";"
                )
            start, words, depth = None, [], 0
        elif not _is_comment(token_match, syntax) or (keeps_hints and token_match[0].startswith("/*+")):
            start = token_match.start() if start is None else start
            words += [token_match["word"].lower() + " "] if token_match["word"] else []
            depth += (token_match[0] == "(") - (token_match[0] == ")")
    if start is not None:
        yield _StatementFragment(start, len(text), "".join(words), may_be_incomplete_statement=False)


def _is_comment(token_match: re.Match[str], syntax: Syntax) -> bool:
    if syntax.is_mysql:
        return not token_match["versioned"] and token_match[0].startswith(("--", "/*", "#"))
    return token_match[0].startswith(("--", "/*"))


def _check_psql_command(text: str, line: int, caller: str) -> None:
    if not _IGNORED_PSQL_COMMAND_PATTERN.match(text):
        command = printable(text, 60)
        advice = "dump it with --schema-only" if text.startswith(("\\.", "\\N")) else "take that line out"
        raise ScriptRefusedError(f"{caller}: line {line} of the script has {command}, which only psql can do; {advice}")


def _find_end_of_statement(segments: Sequence[_StatementFragment], first: int, *, is_mysql: bool) -> int:
    """Return the index of the last segment of the statement that begins at ``segments[first]``.

    ``segments`` is an SQL script split at semicolons. Most statements are one segment, but the body of a stored routine
    can span several.

    In MySQL, a body is assumed to extend to the last ``END`` before the next routine. Matching each ``BEGIN`` with its
    ``END`` would need a full parser, because both words are also valid column names.
    """
    words = segments[first].normalized_sql
    if is_mysql:
        has_body = _ROUTINE_DEFINITION_PATTERN.match(words) or _COMPOUND_STATEMENT_PATTERN.match(words)
    else:
        has_body = _ROUTINE_DEFINITION_PATTERN.match(words) and _BEGIN_ATOMIC_PATTERN.search(words)
    last = first
    for number in range(first + 1, len(segments) if has_body and segments[first].may_be_incomplete_statement else 0):
        if _ROUTINE_DEFINITION_PATTERN.match(segments[number].normalized_sql):
            break
        if segments[number].normalized_sql.startswith(("end ", "until ")):
            last = number
            if not is_mysql:
                break
    return last
