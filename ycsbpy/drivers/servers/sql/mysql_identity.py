"""Tells a scenario's table on MySQL from a later one of the same name.

MySQL has nothing that stays with a table and is never copied. So an identity has three signs:

| Sign                         | Changes with                     | In a copy by ``CREATE TABLE … LIKE``  |
| a random mark in the comment | nothing                          | the same                              |
| the engine's number          | ``TRUNCATE``, a rebuilding ALTER | another; it needs the right PROCESS   |
| the second of its creation   | each ``ALTER``, an index         | another, unless the copy is that fast |

A table is the same if it has the mark and one of the other two.
"""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

import hashlib
import re
import secrets
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.drivers.servers.sql.dialect import NOT_ALLOWED
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.drivers.servers.sql.catalog import SqlCatalog

__all__ = ["MysqlIdentities"]

_MARK = re.compile(r"\(ycsbpy [0-9a-f]{12}\)$")
_VIEW = "a view"
_OF_TABLE = "table_schema = ? AND table_name = ?"
_NUMBER_QUERIES = (
    "SELECT table_id FROM information_schema.innodb_tables WHERE name = CONCAT(?, '/', ?)",  # MySQL 8
    "SELECT table_id FROM information_schema.innodb_sys_tables WHERE name = CONCAT(?, '/', ?)",  # MariaDB, MySQL 5
    f"SELECT tidb_table_id FROM information_schema.tables WHERE {_OF_TABLE}",
)


class _Listed(NamedTuple):
    """What ``information_schema`` says about a table or a view."""

    schema: str
    name: str
    kind: str
    comment: str
    created_s: str


class _Signs(NamedTuple):
    """The parts of an identity; one that is not known is empty. The ``number`` of a view is a hash of its query."""

    mark: str
    number: str = ""
    created_s: str = ""

    @classmethod
    def parse(cls, identity: str) -> _Signs:
        return cls(*identity.split("/", 2))


class MysqlIdentities:
    """Reads and compares identities. The ``parts`` of a name are the schema, if it has one, and the table."""

    def __init__(self, catalog: SqlCatalog) -> None:
        self._catalog = catalog
        self._number_queries: Sequence[str] = _NUMBER_QUERIES
        """Those that the server has not refused."""

    async def identity(self, parts: Sequence[str]) -> str | None:
        if (listed := await self._listed(parts)) is None:
            return None
        if listed.kind == "VIEW":
            sql = f"SELECT view_definition FROM information_schema.views WHERE {_OF_TABLE}"
            query = b"".join(text or b"" for (text,) in await self._rows(sql, listed.schema, listed.name))
            return "/".join(_Signs(_VIEW, hashlib.sha256(query).hexdigest()[:16]))
        mark = _MARK.search(listed.comment)
        return "/".join(_Signs(mark[0] if mark else "", await self._number(listed), listed.created_s))

    async def is_same(self, noted: str, present: str) -> bool:
        then, now = _Signs.parse(noted), _Signs.parse(present)
        if then.mark != now.mark:
            return False
        if then.number and then.number == now.number:
            return True
        has_only_mark = then == _Signs(then.mark)  # as version 0.4.0 has noted it
        if now.mark == _VIEW:
            return has_only_mark
        return (has_only_mark or then.created_s == now.created_s) and not await self._has_original(now)

    def only_mark(self, identity: str) -> str:
        """The identity without the signs that an ``ALTER`` changes, unless it has no other."""
        mark = _Signs.parse(identity).mark
        return identity if mark in ("", _VIEW) else mark

    async def kind_of(self, parts: Sequence[str]) -> str | None:
        listed = await self._listed(parts)
        return None if listed is None else listed.kind

    async def add_mark(self, parts: Sequence[str], quoted_name: str) -> None:
        """A view has no comment, and a user may lack the right to write one."""
        listed = await self._listed(parts)
        if listed is not None and listed.kind == "TABLE":
            comment = re.sub(r"['\\\0]", " ", listed.comment)[:1000]  # so that sql_mode cannot change its meaning
            marked = f"{comment} (ycsbpy {secrets.token_hex(6)})".strip()
            sql = f"ALTER TABLE {quoted_name} COMMENT = '{marked}'"
            await self._catalog.ask(lambda connection: connection.command(sql), NOT_ALLOWED)

    async def _has_original(self, signs: _Signs) -> bool:
        """Whether a table may be the copy of another one, which has its mark and is not younger."""
        if not signs.mark:
            return False
        sql = "SELECT UNIX_TIMESTAMP(create_time) FROM information_schema.tables WHERE table_comment LIKE ?"
        times = [int(created_s or 0) for (created_s,) in await self._rows(sql, f"%{signs.mark}")]
        return sum(created_s <= int(signs.created_s) for created_s in times) > 1

    async def _number(self, listed: _Listed) -> str:
        while self._number_queries:
            rows = await self._catalog.optional.ask(
                self._number_queries[0],
                lambda connection: connection.rows(self._number_queries[0], [listed.schema, listed.name]),
            )
            if not isinstance(rows, Result):
                return _text(rows[0][0]) if rows else ""
            self._number_queries = self._number_queries[1:]
        return ""

    async def _listed(self, parts: Sequence[str]) -> _Listed | None:
        *schema, table = (part.strip('"`') for part in parts)
        sql = (
            "SELECT table_schema, table_type, table_comment, UNIX_TIMESTAMP(create_time) "
            "FROM information_schema.tables "
            f"WHERE table_schema = {'?' if schema else 'DATABASE()'} AND table_name = ?"
        )
        for found_in, table_type, comment, created_s in await self._rows(sql, *schema, table):
            kind = "VIEW" if table_type == b"VIEW" else "TABLE"
            return _Listed(_text(found_in), table, kind, _text(comment), str(int(created_s or 0)))
        return None

    async def _rows(self, sql: str, *values: object) -> Sequence[Sequence[Any]]:
        rows = await self._catalog.ask(lambda connection: connection.rows(sql, values))
        return [] if isinstance(rows, Result) else rows


def _text(value: Any) -> str:
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value or "")
