"""TiDB's limits on column count and row size."""

import json
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.mysql.connection import int_or_zero

if TYPE_CHECKING:
    from collections.abc import Mapping

_DEFAULT_MAX_COLUMNS, _DEFAULT_MAX_ROW_BYTES = 1017, 6 * 2**20


class TableLimits(NamedTuple):
    max_columns: int
    max_row_bytes: int


def parse_table_limits(variables: Mapping[str, str]) -> TableLimits:
    """Read the maximum column count and row size from TiDB's system variables. Use the defaults if the variables are
    hidden, as in TiDB's Security Enhanced Mode."""
    settings = {}
    with suppress(ValueError, KeyError, TypeError):
        everything = json.loads(variables["tidb_config"])
        settings = everything | everything["performance"]
    of_node = int_or_zero(settings.get("txn-entry-size-limit")) or _DEFAULT_MAX_ROW_BYTES
    return TableLimits(
        max_columns=int_or_zero(settings.get("table-column-count-limit")) or _DEFAULT_MAX_COLUMNS,
        max_row_bytes=int_or_zero(variables.get("tidb_txn_entry_size_limit")) or of_node,
    )
