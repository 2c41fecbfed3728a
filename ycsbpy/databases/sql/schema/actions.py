"""Parses a statement's effects on database objects, such as "drops the table ``a``".

No full grammar is needed, because such statements name their objects at the beginning. No server is queried.
"""

from enum import Enum
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


class SqlEffectKind(Enum):
    """The kinds of effect that a statement can have on an object. The values are used in messages."""

    CREATES = "creates"
    MAY_CREATE = "tries to create"
    """A ``CREATE … IF NOT EXISTS``. Its success does not prove that the object is new."""
    CREATES_OR_REPLACES = "replaces"
    ASSIGNS_NEW_NAME = "renames an object to"
    """The statement gives an object a new name. ``RENAME TABLE a TO b`` is parsed as two actions: ``ALTERS`` for ``a``,
    and ``ASSIGNS_NEW_NAME`` for ``b``."""
    DROPS = "drops"
    DELETES_ALL_ROWS = "empties"
    DELETES_SOME_ROWS = "deletes from"
    ALTERS = "changes"
    """An ``ALTER`` that can remove or replace part of the object."""
    WRITES = "writes to"
    """A change to rows, or an ``ALTER`` that only adds to the object."""
    USES_DATABASE = "switches to"


class SqlEffectOnObject(NamedTuple):
    """The effect of a statement on one database object."""

    action_kind: SqlEffectKind
    object_type: str
    """The type of the database object. Types that share a namespace count as one, so a view's type is ``table``."""
    name: str
    """The name of the database object. Empty if the name cannot be parsed, as in ``DROP OPERATOR +``; the statement is
    then assumed to affect every object of that type."""
    schema: str = ""
    """The object's schema; empty if the name is unqualified."""
    table: str = ""
    """The table of an index, a trigger, a rule or a policy, if the statement names it."""
    cascades: bool = False


_NORMALIZED_OBJECT_TYPES = {
    **dict.fromkeys(("table", "tables", "view", "sequence"), "table"),
    **dict.fromkeys(("function", "procedure", "routine", "aggregate"), "function"),
    "domain": "type",
}
_DDL_MODIFIERS = frozenset(
    """temp temporary global local unlogged unique fulltext spatial vector recursive materialized foreign constraint
    trusted procedural default online offline ignore sql security invoker definer algorithm""".split()  # noqa: SIM905  shorter
)
_DML_MODIFIERS = frozenset({"low_priority", "high_priority", "delayed", "quick", "ignore", "into", "from", "history"})
_TYPES_WITH_UNPARSABLE_NAMES = frozenset({"operator", "cast", "text", "owned"})
_TABLE_CHILD_OBJECT_TYPES = frozenset({"index", "trigger", "rule", "policy"})
_DESTRUCTIVE_ALTER_KEYWORDS = frozenset(
    "drop rename truncate exchange discard convert modify change type owned schema as do disable detach".split()  # noqa: SIM905  shorter
)
"""The keywords that make an ``ALTER`` potentially destructive."""
_TIDB_ROW_DELETING_CLAUSES = frozenset({("ttl", "="), ("ttl_enable", "="), ("first", "partition")})
_DATABASE_OPTION_KEYWORDS = frozenset({"default", "character", "charset", "collate"})
_TWO_WORD_OBJECT_KINDS = {"event": "trigger", "aggregate": "function", "placement": "policy", "resource": "group"}
_IGNORED_OBJECT_KINDS = frozenset({"prepare", "stats", "binding", "privileges", "language", ""})
_MAX_POSTGRES_IDENTIFIER_BYTES = 63


def normalize_object_type(kind: str) -> str:
    """Map SQL object types that share a namespace to one name; for example, ``materialized view`` becomes ``table``."""
    word = next((word for word in kind.lower().split() if word not in _DDL_MODIFIERS), "")
    return _NORMALIZED_OBJECT_TYPES.get(word, word)


def unquoted(token: str) -> str:
    """Strip the quotes from an identifier or string token. Other tokens are returned unchanged."""
    if token.startswith("$") and token.endswith("$") and len(token) > 1:
        tag = token[: token.index("$", 1) + 1]
        return token[len(tag) : -len(tag)]
    token = token[1:] if token[:2] in ("e'", "E'") else token
    return token[1:-1].replace(token[0] * 2, token[0]) if token[:1] in ("'", '"', "`") else token


def parse_effects_on_objects(tokens: Sequence[str], *, is_mysql: bool) -> list[SqlEffectOnObject]:
    """Return a tokenised statement's effects on database objects. The list is empty if the statement only reads, or
    only calls other code."""
    return list(_StatementEffectParser(tokens, is_mysql=is_mysql).parse_effects_on_objects())


class _StatementEffectParser:
    """Parses the tokens of one statement into its effects on database objects."""

    def __init__(self, tokens: Sequence[str], *, is_mysql: bool) -> None:
        self._tokens = tokens
        self._words = [token.lower() for token in self._tokens]
        self._is_mysql = is_mysql
        self._position = 0
        self._cascades = not is_mysql and self._words[-1:] == ["cascade"]

    def parse_effects_on_objects(self) -> Iterator[SqlEffectOnObject]:
        if self._skip_if_next("set", "statement"):  # MariaDB's settings for one statement
            self._skip_past("for")
        self._skip_tidb_statement_prefix()
        verb = self._next_word()
        readers = {
            "create": self._parse_create,
            "drop": self._parse_drop,
            "alter": self._parse_alter,
            "rename": self._parse_rename,
        }
        if verb in readers:
            yield from readers[verb]()
        elif verb == "truncate":
            self._skip_if_next("table")
            yield from self._parse_target_list(SqlEffectKind.DELETES_ALL_ROWS, "table")
        elif verb == "use":
            yield self._parse_target(SqlEffectKind.USES_DATABASE, "schema")
        elif verb in ("with", "explain"):
            while self._skip_past("delete", "from"):
                yield from self._parse_delete()
        elif verb == "delete":
            yield from self._parse_delete()
        elif verb in ("insert", "replace", "update", "merge") or self._skip_bulk_import_prefix(verb):
            self._skip_any(_DML_MODIFIERS)
            yield self._parse_target(
                SqlEffectKind.DELETES_SOME_ROWS
                if verb == "merge" and "delete" in self._words
                else SqlEffectKind.WRITES,
                "table",
            )

    def _skip_tidb_statement_prefix(self) -> None:
        """Skip TiDB's statement prefixes ``BATCH`` and ``TRACE``, which both execute the statement that follows."""
        if self._skip_if_next("trace") and self._skip_if_next("format", "="):
            self._position += 1
        if self._skip_if_next("batch") and self._skip_past("limit"):
            self._position += 1

    def _skip_bulk_import_prefix(self, verb: str) -> bool:
        return (verb == "load" and self._skip_past("into", "table")) or (
            verb == "import" and self._skip_if_next("into")
        )

    def _parse_create(self) -> Iterator[SqlEffectOnObject]:
        verb = SqlEffectKind.CREATES_OR_REPLACES if self._skip_if_next("or", "replace") else SqlEffectKind.CREATES
        if object_type := self._parse_object_type():
            self._skip_if_next("concurrently")
            verb = SqlEffectKind.MAY_CREATE if self._skip_if_next("if", "not", "exists") else verb
            self._skip_if_next("authorization")
            yield self._parse_target(verb, object_type)

    def _parse_drop(self) -> Iterator[SqlEffectOnObject]:
        if object_type := self._parse_object_type():
            self._skip_if_next("concurrently")
            self._skip_if_next("if", "exists")
            yield from self._parse_target_list(SqlEffectKind.DROPS, object_type)

    def _parse_alter(self) -> Iterator[SqlEffectOnObject]:
        object_type = self._parse_object_type()
        if not object_type or (object_type == "schema" and self._skip_any(_DATABASE_OPTION_KEYWORDS)):
            # The current database.
            return
        self._skip_if_next("if", "exists")
        action = self._parse_target(SqlEffectKind.WRITES, object_type)
        outside = set(_words_outside_parentheses(self._words[self._position :]))
        takes_away = _DESTRUCTIVE_ALTER_KEYWORDS & outside or _TIDB_ROW_DELETING_CLAUSES.intersection(
            pairwise(self._words[self._position :])
        )
        yield action._replace(action_kind=SqlEffectKind.ALTERS) if takes_away else action
        if self._skip_if_next("set", "schema"):
            yield action._replace(action_kind=SqlEffectKind.ASSIGNS_NEW_NAME, schema=self._parse_identifier())
        elif self._skip_if_next("rename") and (
            self._skip_if_next("to") or self._skip_if_next("as") or "to" not in outside
        ):
            renamed = self._parse_target(SqlEffectKind.ASSIGNS_NEW_NAME, object_type)
            yield renamed if self._is_mysql else renamed._replace(schema=action.schema, table=action.table)
        elif object_type == "table" and (self._skip_past("attach", "partition") or self._skip_past("with", "table")):
            yield self._parse_target(SqlEffectKind.ALTERS, object_type)  # its rows pass to the first table

    def _parse_rename(self) -> Iterator[SqlEffectOnObject]:
        if self._parse_object_type() == "table":
            self._skip_if_next("if", "exists")
            while self._position < len(self._tokens):
                yield self._parse_target(SqlEffectKind.ALTERS, "table")
                self._skip_past("to")
                yield self._parse_target(SqlEffectKind.ASSIGNS_NEW_NAME, "table")
                self._skip_if_next(",")

    def _parse_delete(self) -> Iterator[SqlEffectOnObject]:
        self._skip_any(_DML_MODIFIERS)
        verb = (
            SqlEffectKind.DELETES_SOME_ROWS
            if "where" in self._words[self._position :]
            else SqlEffectKind.DELETES_ALL_ROWS
        )
        yield self._parse_target(verb, "table")
        while self._is_mysql and self._position < len(self._words) and (word := self._next_word()) != "where":
            if word in (",", "from", "using", "join"):  # the first names may be aliases of these
                yield self._parse_target(verb, "table")

    def _parse_object_type(self) -> str:
        """Parse the object type after CREATE, DROP or ALTER.

        Types that share a namespace count as one, so ``VIEW`` gives ``table``. Return an empty string for objects that
        need no tracking, such as temporary tables and prepared statements.
        """
        is_temporary = False
        while (word := self._next_word()) in _DDL_MODIFIERS or word in ("=", "@", "(", ")"):
            is_temporary |= word in ("temp", "temporary")
            self._position += word in ("=", "@")
            while self._skip_if_next("."):  # in the host of a definer
                self._position += 1
        if is_temporary or word in _IGNORED_OBJECT_KINDS:
            return ""
        if word in _TWO_WORD_OBJECT_KINDS:
            self._skip_if_next(_TWO_WORD_OBJECT_KINDS[word])
        return "schema" if self._is_mysql and word == "database" else normalize_object_type(word)

    def _parse_target_list(self, verb: SqlEffectKind, object_type: str) -> Iterator[SqlEffectOnObject]:
        yield self._parse_target(verb, object_type)
        depth = 0
        while word := self._next_word():
            depth += (word == "(") - (word == ")")
            if word == "," and depth == 0:
                yield self._parse_target(verb, object_type)

    def _parse_target(self, verb: SqlEffectKind, object_type: str) -> SqlEffectOnObject:
        """Parse the name of the object that an SQL statement affects, such as ``idx ON orders`` after ``DROP
        INDEX``."""
        if object_type in _TYPES_WITH_UNPARSABLE_NAMES:
            return SqlEffectOnObject(verb, object_type, "", cascades=self._cascades)
        schema, name, table = *self._parse_qualified_name(), ""
        if object_type in _TABLE_CHILD_OBJECT_TYPES:
            self._position -= name == "on"  # an index without a name
            name = "" if name == "on" else name
            if self._skip_past(
                "to"
                if object_type == "rule" and verb in (SqlEffectKind.CREATES, SqlEffectKind.CREATES_OR_REPLACES)
                else "on"
            ):
                schema_of_table, table = self._parse_qualified_name()
                schema = schema_of_table or schema
        return SqlEffectOnObject(verb, object_type, name, schema, table, self._cascades)

    def _parse_qualified_name(self) -> tuple[str, str]:
        if not self._is_mysql and self._skip_if_next("only"):
            self._skip_if_next("(")
        schema, name = "", self._parse_identifier()
        while self._skip_if_next(".") and not self._skip_if_next("*"):
            schema, name = name, self._parse_identifier()
        return schema, name

    def _parse_identifier(self) -> str:
        """Parse the next identifier, and return it unquoted and in the case in which the server stores it.

        Identifiers with Unicode escapes (``U&"…"``) are not decoded. They give an empty string, which callers treat as
        matching any name.
        """
        if self._skip_if_next("u", "&"):
            self._position += 1
            return ""
        token = self._tokens[self._position] if self._position < len(self._tokens) else ";"
        self._position += 1
        if self._is_mysql:
            return unquoted(token)
        name = unquoted(token).encode() if token.startswith('"') else token.encode().lower()
        return name[:_MAX_POSTGRES_IDENTIFIER_BYTES].decode(errors="ignore")

    def _next_word(self) -> str:
        self._position += 1
        return self._words[self._position - 1] if self._position <= len(self._words) else ""

    def _skip_if_next(self, *words: str) -> bool:
        """Consume these words if they come next, and return whether they did."""
        are_next = tuple(self._words[self._position : self._position + len(words)]) == words
        self._position += len(words) if are_next else 0
        return are_next

    def _skip_any(self, words: frozenset[str]) -> bool:
        first = self._position
        while self._position < len(self._words) and self._words[self._position] in words:
            self._position += 1
        return self._position > first

    def _skip_past(self, *words: str) -> bool:
        """Advance past the next occurrence of these words, and return whether there is one."""
        for at in range(self._position, len(self._words)):
            if tuple(self._words[at : at + len(words)]) == words:
                self._position = at + len(words)
                return True
        return False


def _words_outside_parentheses(words: Sequence[str]) -> Iterator[str]:
    depth = 0
    for word in words:
        depth += (word == "(") - (word == ")")
        if depth == 0:
            yield word
