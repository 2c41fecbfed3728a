"""Reads the rows that our statements examined from MySQL's summary of statements by digest, or from TiDB's.

MySQL 8 leaves prepared statements out of it. MySQL 9 lists them as ``EXECUTE`` and their text, which changes the
digest's hash. So the key is the digest's text, which ``STATEMENT_DIGEST_TEXT`` gives for a statement of ours.
"""

from typing import TYPE_CHECKING

from ycsbpy.databases.sql.statement_costs import CumulativeStatementTable, StatementTable
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX
from ycsbpy.measure.cost import CALLS, ROWS, TIME_NS

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Mapping, Sequence

    from ycsbpy.databases.mysql.counters import Query
    from ycsbpy.databases.sql.statement_costs import Entries
    from ycsbpy.databases.sql.statements.sent import SentStatements, SentText

_ZERO_FOR_PLACEHOLDER = bytes.maketrans(b"\0?", b"00")
"""MySQL's function takes no placeholders. YCSB's are question marks, and a scenario's are zero bytes."""
_KEY = "SHA2(LEFT({text}, 900), 256)"
"""Only the beginning, because MySQL cuts a long text, and that of ``EXECUTE`` at another place."""
_ENTRIES_QUERY = f"""SELECT {_KEY.format(text="TRIM(LEADING 'EXECUTE ' FROM digest_text)")},
SUM(count_star) * 1e0, SUM(sum_rows_examined) * 1e0, SUM(sum_timer_wait) * 1e-3
FROM performance_schema.events_statements_summary_by_digest WHERE schema_name = DATABASE() GROUP BY 1"""  # noqa: S608  constants


class MysqlStatementTable(CumulativeStatementTable):
    def __init__(self, sent: SentStatements, query: Query) -> None:
        super().__init__(sent)
        self._query = query

    async def read_entries(self) -> Entries:
        rows = await self._query(_ENTRIES_QUERY)
        if not rows:
            self.hint = "performance_schema, and the right to read it, give the rows of each statement"
            return {}
        self.hint = "MySQL 9 gives the rows of each statement, and so does -p mysql.prepare=never for a scenario"
        return {key: dict(zip((CALLS, ROWS, TIME_NS), totals, strict=True)) for key, *totals in rows}

    async def identify(self, texts: Sequence[SentText]) -> Mapping[SentText, Collection[Hashable]]:
        return await _ask_for_keys(self._query, _KEY.format(text="STATEMENT_DIGEST_TEXT({text})"), texts)


class TidbStatementTable(StatementTable):
    hint = "TiDB's statement summary gives the keys of each statement; see tidb_enable_stmt_summary"

    def __init__(self, sent: SentStatements, query: Query) -> None:
        super().__init__(sent)
        self._query = query

    async def identify(self, texts: Sequence[SentText]) -> Mapping[SentText, Collection[Hashable]]:
        return await _ask_for_keys(self._query, "TIDB_ENCODE_SQL_DIGEST({text})", texts)


async def _ask_for_keys(query: Query, expression: str, texts: Sequence[SentText]) -> dict[SentText, list[str]]:
    """Evaluate an expression for each text, in a query of its own, because the server may reject one."""
    keys = {}
    for sent in texts:
        with_values = sent.parse(MYSQL_SYNTAX).text.translate(_ZERO_FOR_PLACEHOLDER)
        literal = f"_utf8mb4 x'{with_values.hex()}'"
        keys[sent] = [key for (key,) in await query(f"SELECT {expression.format(text=literal)}")]
    return keys
