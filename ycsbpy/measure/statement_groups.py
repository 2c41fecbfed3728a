"""Groups copies of one statement that run on numbered tables, such as ``sbtest1`` to ``sbtest32``.

JSON reports store each copy separately. HTML reports, comparisons and the diagnosis show one total for all copies, with
the table name ``sbtest*``.
"""

import re
from statistics import median
from string import digits
from typing import TYPE_CHECKING

from ycsbpy.measure.call_counts import StatementCounts

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_TABLE_NAME_PATTERN = re.compile(r"""\b(?:FROM|JOIN|INTO|UPDATE|TABLE) ([\w.`"]+)""", re.IGNORECASE)
_IDENTIFIER_PATTERN = re.compile(r"\b([^\W\d]\w*)")
_MIN_NUMBERED_TABLES_TO_GROUP = 3
_OUTLIER_LATENCY_FACTOR, _MIN_OUTLIER_TIME_FRACTION = 3, 0.25


def replace_table_number_with_star(table: str) -> str:
    """Replace the trailing number of a table's name with ``*``."""
    return f"{table.rstrip(digits)}*"


def statement_group_key(text: str) -> str:
    """Return a statement with its table numbers replaced by ``*``, so that ``sbtest1`` and ``sbtest2`` match."""
    tables = set(_IDENTIFIER_PATTERN.findall(" ".join(_TABLE_NAME_PATTERN.findall(text))))
    return _IDENTIFIER_PATTERN.sub(
        lambda word: replace_table_number_with_star(word[0]) if word[0] in tables else word[0], text
    )


def group_ignoring_table_numbers(
    statements: Mapping[str, StatementCounts], *, keep_slow: bool = True
) -> dict[str, list[str]]:
    """Group copies of one statement that run on numbered tables, such as ``sbtest1`` and ``sbtest2``.

    Each group's key is the statement with a wildcard: ``sbtest*``. With ``keep_slow``, a statement that is much slower
    on one table stays separate, because that table may lack an index.
    """
    by_key: dict[str, list[str]] = {}
    for text in statements:
        by_key.setdefault(statement_group_key(text), []).append(text)
    groups: dict[str, list[str]] = {}
    for texts in by_key.values():
        slow = _find_unusually_slow_statements({text: statements[text] for text in texts}) if keep_slow else []
        alike = [text for text in texts if text not in slow]
        if len(alike) >= _MIN_NUMBERED_TABLES_TO_GROUP:
            groups |= {_mask_differing_table_numbers(alike): alike} | {text: [text] for text in slow}
        else:
            groups |= {text: [text] for text in texts}
    return groups


def sum_across_numbered_tables(
    statements: Mapping[str, StatementCounts], *, keep_slow: bool = True
) -> dict[str, StatementCounts]:
    """Sum the statistics of statements that differ only in a table name's suffix, as in ``sbtest1`` and ``sbtest2``."""
    groups = group_ignoring_table_numbers(statements, keep_slow=keep_slow)
    return {name: sum((statements[text] for text in texts), StatementCounts()) for name, texts in groups.items()}


def _find_unusually_slow_statements(group: Mapping[str, StatementCounts]) -> list[str]:
    """Among copies of one statement for different tables, return those that are much slower than the median.

    Each copy's slowest execution is ignored, because a server stall can hit any table by chance.
    """
    usual_ns = median(each.sum_ns / max(1, each.count) for each in group.values())
    large_ns = _MIN_OUTLIER_TIME_FRACTION * sum(each.sum_ns for each in group.values())
    return [
        text
        for text, each in group.items()
        if each.sum_ns - each.max_ns > max(_OUTLIER_LATENCY_FACTOR * usual_ns * each.count, large_ns)
    ]


def _mask_differing_table_numbers(texts: Sequence[str]) -> str:
    pieces = zip(*map(_IDENTIFIER_PATTERN.split, texts), strict=True)
    return "".join(forms[0] if len(set(forms)) == 1 else replace_table_number_with_star(forms[0]) for forms in pieces)
