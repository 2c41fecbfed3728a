"""The release report of a sweep: each server against the first one, for each combination of the other variables."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.report.comparable import (
    SERVER_FIGURES,
    by_test,
    level_for_servers,
    server_pairs,
    server_variable,
    without_effect,
)
from ycsbpy.report.comparison_rows import change_text, interval_text
from ycsbpy.report.variants import Variant, figure_text, has_changed_statements, name_of
from ycsbpy.report.winner import limited_by_client
from ycsbpy.statistics.comparison import RATE, Change, Speed, compare, pooled_spread

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = ["ServerChange", "change_tables", "change_verdicts", "server_changes"]


class ServerChange(NamedTuple):
    """One figure of two variants that differ only in ``variable``. Without a ``change``, ``verdict`` says why."""

    variable: str
    old: Variant
    new: Variant
    figure: str
    change: Change | None
    verdict: str


def server_changes(variants: Sequence[Variant]) -> list[ServerChange]:
    """The changes of the throughput and the p95; empty unless a variable chooses the server."""
    variable, level = server_variable(variants), level_for_servers(variants)
    changes = []
    for figure in SERVER_FIGURES:
        spread = pooled_spread([variant.estimates(figure) for variant in variants if not variant.failures])
        for old, new in server_pairs(variants):
            changes.append(ServerChange(variable, old, new, figure, *_compare(old, new, figure, level, spread)))
    return changes


def _compare(old: Variant, new: Variant, figure: str, level: float, spread: float) -> tuple[Change | None, str]:
    if old.failures or new.failures:
        return None, "failed"
    if figure not in old.figures or figure not in new.figures:
        return None, "not run"
    if len(by_test([old, new])) > 1 or has_changed_statements([old, new]):
        return None, "different work"
    if without_effect([old, new]):
        return None, "no effect"
    sides, limited = [old.estimates(figure), new.estimates(figure)], limited_by_client([old, new])
    if not new.points[0].capacity:  # a client-limited run gets a closed interval too, and its own verdict below
        sides = [[run._replace(at_least=False) for run in side] for side in sides]
    change = compare(sides[0], sides[1], level, more_is_faster=figure == RATE, least_spread=spread)
    winner = {Speed.FASTER: new, Speed.SLOWER: old}.get(change.speed)
    if any(variant is not winner for variant in limited):
        return change, "client-limited"
    return change, change.speed.value


def change_verdicts(changes: Sequence[ServerChange]) -> Iterator[str]:
    """A sentence for each table of several rows, which counts its verdicts."""
    for title, rows in _by_title(changes).items():
        if len(rows) > 1:
            counts = Counter(row.verdict for row in rows)
            worst_first = sorted(counts, key=lambda verdict: (verdict != "failed", verdict != Speed.SLOWER.value))
            yield f"{title}: {', '.join(f'{counts[verdict]} {verdict}' for verdict in worst_first)}"


def change_tables(changes: Sequence[ServerChange]) -> Iterator[tuple[str, list[list[str]]]]:
    """The title and the cells of a table for each figure and each server but the first."""
    for title, rows in _by_title(changes).items():
        names = [name for name in rows[0].new.values if name != rows[0].variable]
        table = [[", ".join(names), "old", "new", "change", "95% interval", ""]]
        for row in rows:
            cells = ["-", "-", "", ""]
            if change := row.change:
                cells = [figure_text(row.figure, value) for value in (change.old, change.new)]
                cells += [change_text(change.change), interval_text(change)]
            table.append([", ".join(row.new.values[name] for name in names), *cells, row.verdict])
        yield title, table


def _by_title(changes: Sequence[ServerChange]) -> dict[str, list[ServerChange]]:
    groups: dict[str, list[ServerChange]] = {}
    measured = [side.figures for row in changes for side in (row.old, row.new) if side.figures]
    throughput = "TPS" if measured and all("tps" in figures for figures in measured) else "Throughput"
    for row in changes:
        old, new = (name_of({row.variable: side.values[row.variable]}) for side in (row.old, row.new))
        figure = throughput if row.figure == RATE else row.figure
        groups.setdefault(f"{figure} of {new} (new) against {old} (old)", []).append(row)
    return groups
