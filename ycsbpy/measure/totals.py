"""Derives the totals of a phase from its series, for a phase that could not end by itself."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.measure.summary import TOTAL, Accounting
from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.summary import Series

__all__ = ["accounting_of"]


def accounting_of(series: Mapping[str, Series]) -> dict[str, Accounting]:
    """Count the operations of each kind that have ended."""
    parts = ((*name.partition("-"), one.count) for name, one in series.items() if name != TOTAL)
    return added({kind: Accounting(count, **{outcome.lower() or "ok": count})} for kind, _, outcome, count in parts)
