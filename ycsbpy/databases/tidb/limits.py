"""TiDB's limits on column count and row size."""

from __future__ import annotations

import json
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.mysql.connection import whole_number

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["Limits", "limits_of"]

_USUAL_COLUMNS, _USUAL_ROW_BYTES = 1017, 6 * 2**20


class Limits(NamedTuple):
    columns: int
    row_bytes: int


def limits_of(variables: Mapping[str, str]) -> Limits:
    """Read the limits from the server's variables, assuming the defaults for those that ``enable-sem`` hides."""
    settings = {}
    with suppress(ValueError, KeyError, TypeError):
        everything = json.loads(variables["tidb_config"])
        settings = everything | everything["performance"]
    of_node = whole_number(settings.get("txn-entry-size-limit")) or _USUAL_ROW_BYTES
    return Limits(
        columns=whole_number(settings.get("table-column-count-limit")) or _USUAL_COLUMNS,
        row_bytes=whole_number(variables.get("tidb_txn_entry_size_limit")) or of_node,
    )
