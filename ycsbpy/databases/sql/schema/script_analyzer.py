"""Works out which database objects an SQL script creates, changes or drops.

The analysis also looks inside ``DO`` blocks, and inside stored procedures that the script defines and calls. Statements
are analysed in order, because one may change the search path or the quoting rules for the next.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.schema.actions import SqlEffectKind, SqlEffectOnObject, parse_effects_on_objects, unquoted
from ycsbpy.databases.sql.statements.scripts import tokenize_sql
from ycsbpy.drivers.catalog import NOTES

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.sql.schema.objects import SqlSessionSettings
    from ycsbpy.databases.sql.statements.parsing import Syntax
    from ycsbpy.databases.sql.statements.scripts import ScriptStatement

CREATING_ACTIONS = frozenset({SqlEffectKind.CREATES, SqlEffectKind.MAY_CREATE, SqlEffectKind.CREATES_OR_REPLACES})
DESTRUCTIVE_ACTIONS = frozenset(
    {
        SqlEffectKind.DROPS,
        SqlEffectKind.CREATES_OR_REPLACES,
        SqlEffectKind.DELETES_ALL_ROWS,
        SqlEffectKind.DELETES_SOME_ROWS,
        SqlEffectKind.ALTERS,
    }
)
_CODE_BLOCK_KEYWORDS = frozenset({"do", "if", "case", "for", "loop", "repeat", "while", "prepare", "execute", "call"})
_STATEMENT_BOUNDARY_TOKENS = frozenset({";", "begin", "atomic", "then", "else", "loop", "do", "repeat", "as", ")"})
_DESTRUCTIVE_SQL_PATTERN = re.compile(r"\b(drop|truncate|rename|delete\s+from|or\s+replace)\b|^\s*use\b", re.IGNORECASE)
_ESCAPED_QUOTE_PATTERN = re.compile(r"(?<!\\)(\\\\)*\\['\"]")
_REPLICATION_SETTING_PATTERN = re.compile(
    r"\b(gtid_purged|gtid_slave_pos|master_log_file|source_log_file|sql_log_bin) (: ?)?="
)
"""Matches the replication settings that mysqldump writes for restoring a whole server."""


class AnalyzedStatement(NamedTuple):
    source: ScriptStatement
    first_keyword: str
    """The statement's first keyword, in lower case."""
    actions: Sequence[SqlEffectOnObject]
    search_path: tuple[str, ...] | None
    """The schema search path for unqualified names; ``None`` if unknown."""
    runs_procedural_code: bool
    """Whether the statement runs procedural code, such as a ``DO`` block or a ``CALL``, which may create objects that
    the statement does not name."""
    has_destructive_dynamic_sql: bool
    """Whether the statement executes dynamic SQL that may be destructive."""
    rejection_reason: str
    """The reason why the statement is never allowed in a script, or an empty string."""
    targets_metadata_table: bool
    changed_replication_setting: str
    """The replication setting that the statement changes, if any."""


class ScriptAnalyzer:
    """Analyses one connection's statements in order, tracking the session settings that affect parsing."""

    def __init__(self, syntax: Syntax, state: SqlSessionSettings, routines: dict[str, Sequence[str]]) -> None:
        """Create an analyser for an SQL script.

        - ``state``: the session's initial settings, such as the search path.
        - ``routines``: the tokenised source code of the stored procedures and functions defined so far, by name.
        """
        self._syntax, self._state, self._routines = syntax, state, routines
        self._search_path: tuple[str, ...] | None = state.search_path
        self._nonstandard_escape_quotes = state.quotes_with_nondefault_escaping
        self._has_destructive_sql_variable = False

    def analyze(self, script_statement: ScriptStatement) -> AnalyzedStatement:
        syntax = self._syntax
        tokens = tokenize_sql(script_statement.text, syntax)
        words = [token.lower() for token in tokens] or [""]
        actions = parse_effects_on_objects(tokens, is_mysql=syntax.is_mysql)
        if syntax.is_mysql and "/*" in script_statement.text:
            plain = parse_effects_on_objects(
                tokenize_sql(script_statement.text, syntax, runs_comments=False), is_mysql=True
            )
            actions += [
                action for action in plain if action.action_kind in DESTRUCTIVE_ACTIONS | {SqlEffectKind.USES_DATABASE}
            ]
        targets_metadata_table = bool(actions) and all(NOTES in (action.name, action.table) for action in actions)
        is_block = words[0] in _CODE_BLOCK_KEYWORDS or words[:2] == ["begin", "not"] or words[1:2] == [":"]
        builds_removal = False
        for action in actions:
            if action.object_type == "function" and words[0] == "create":
                self._routines[action.name.lower()] = tokens
        if is_block or words[0] in ("select", "set"):
            for code in self._procedural_code_in_statement(tokens, is_block=is_block):
                inner = list(_inner_statements(code))
                actions += [
                    _as_conditional_create(each)
                    for part in inner
                    for each in parse_effects_on_objects(part, is_mysql=syntax.is_mysql)
                ]
                sends_texts = any(part[0].lower() in ("execute", "prepare") for part in inner)
                builds_removal |= sends_texts and (
                    self._has_destructive_sql_variable or _has_destructive_sql_in_literal(code)
                )
                self._search_path = None if "search_path" in " ".join(code).lower() else self._search_path
        statement = AnalyzedStatement(
            source=script_statement,
            first_keyword=words[0],
            actions=actions,
            search_path=self._search_path,
            runs_procedural_code=is_block or (words[0] == "select" and ("into" in words or bool(actions))),
            has_destructive_dynamic_sql=builds_removal,
            rejection_reason=self._rejection_reason(tokens, words),
            targets_metadata_table=targets_metadata_table,
            changed_replication_setting=_changed_replication_setting(words),
        )
        self._track_session_settings(tokens, words)
        return statement

    def _procedural_code_in_statement(self, tokens: Sequence[str], *, is_block: bool) -> Iterator[Sequence[str]]:
        """Yield each piece of procedural code that a statement runs, as a list of tokens.

        The pieces are:

        - the statement's own body, if it is a block such as ``DO`` (``is_block``);
        - each routine that it calls directly or indirectly, if an earlier statement defined that routine.
        """
        pending, called = [self._tokenize_routine_body(tokens) if is_block else tokens], set[str]()
        if is_block:
            yield pending[0]
        while pending:
            for name in {unquoted(token).lower() for token in pending.pop()} & self._routines.keys() - called:
                called.add(name)
                pending.append(self._tokenize_routine_body(self._routines[name]))
                yield pending[-1][1:]

    def _tokenize_routine_body(self, tokens: Sequence[str]) -> Sequence[str]:
        """Expand the quoted body of a PostgreSQL block or routine into tokens."""
        if self._syntax.is_mysql or tokens[0].lower() not in ("do", "create"):
            return tokens
        parts = (
            [";", *tokenize_sql(unquoted(each), self._syntax), ";"] if _is_string_literal(each) else [each]
            for each in tokens
        )
        return [token for part in parts for token in part]

    def _rejection_reason(self, tokens: Sequence[str], words: Sequence[str]) -> str:
        if any(
            token[0] in self._nonstandard_escape_quotes and _ESCAPED_QUOTE_PATTERN.search(token) for token in tokens
        ):
            return "has a backslash before a quote, and a setting leaves it unclear where that string ends"
        if words[0] == "set" and "," in words and _changed_replication_setting(words):
            return "changes replication together with other settings"
        if words[0] == "flashback" and (words[1:2] == ["cluster"] or {"timestamp", "tso"} & set(words)):
            return "takes back the writes of others too"
        return ""

    def _track_session_settings(self, tokens: Sequence[str], words: Sequence[str]) -> None:
        if words[0] not in ("set", "reset", "select", "rollback", "abort", "discard"):
            return
        text = " ".join(words)
        if self._syntax.is_mysql:
            self._has_destructive_sql_variable |= "@" in words and _has_destructive_sql_in_literal(tokens)
            if "sql_mode" in text and "no_backslash_escapes" in text:
                self._nonstandard_escape_quotes = "'\""
            elif "sql_mode" in text and re.search(r"ansi|oracle", text):
                self._nonstandard_escape_quotes += '"'
            return
        if "standard_conforming_strings" in text and unquoted(words[-1]) not in ("on", "true"):
            self._nonstandard_escape_quotes = "'"
        if named := re.fullmatch(r"set (session )?(search_path (=|to)|schema) (?!default)(.*)", text):
            self._search_path = self._parse_search_path(tokens[-len(named[4].split(" , ")) * 2 + 1 :])
        elif re.fullmatch(r"select (pg_catalog \. )?set_config \( 'search_path' , '[^']*' , false \)", text):
            self._search_path = self._parse_search_path(tokenize_sql(unquoted(tokens[-4]), self._syntax))
        elif re.search(r"search_path|^set (local )?(schema|role|session (role|authorization))", text) or (
            words[0] not in ("set", "select") and self._search_path != self._state.search_path
        ):
            self._search_path = None

    def _parse_search_path(self, tokens: Sequence[str]) -> tuple[str, ...] | None:
        names = tuple(unquoted(token) if token[0] in "'\"" else token.lower() for token in tokens[::2])
        return None if "$user" in names else names


def _inner_statements(tokens: Sequence[str]) -> Iterator[Sequence[str]]:
    """Yield every token sequence in a code block that may be a statement."""
    end = len(tokens)
    for at in reversed(range(len(tokens))):
        if tokens[at] == ";":
            end = at
        elif at == 0 or tokens[at - 1].lower() in _STATEMENT_BOUNDARY_TOKENS:
            yield tokens[at:end]


def _changed_replication_setting(words: Sequence[str]) -> str:
    if words[0] not in ("set", "change"):
        return ""
    found = _REPLICATION_SETTING_PATTERN.search(" ".join(word for word in words if not _is_string_literal(word)))
    return found[1] if found else ""


def _as_conditional_create(action: SqlEffectOnObject) -> SqlEffectOnObject:
    return (
        action._replace(action_kind=SqlEffectKind.MAY_CREATE) if action.action_kind is SqlEffectKind.CREATES else action
    )


def _is_string_literal(token: str) -> bool:
    return len(token) > 1 and token[-1] in "'$" and token[0] in "'$eE" and token != unquoted(token)


def _has_destructive_sql_in_literal(tokens: Sequence[str]) -> bool:
    return any(token != unquoted(token) and _DESTRUCTIVE_SQL_PATTERN.search(unquoted(token)) for token in tokens)
