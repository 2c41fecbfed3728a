"""Chooses the runs and the conditions of a comparison, for ``compare`` and for ``--baseline``."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ycsbpy.report.comparison_rows import FailOn

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.measured import NamedDocument

__all__ = ["conditions_of", "distinct", "old_runs"]


def conditions_of(fail_on: str | Sequence[str]) -> tuple[FailOn, ...]:
    """Parse one condition or several. Raises ``UsageError``."""
    return tuple(map(FailOn.parse, [fail_on] if isinstance(fail_on, str) else fail_on))


def old_runs(
    old: Sequence[NamedDocument], new: Sequence[NamedDocument] = (), last: int | None = None
) -> list[NamedDocument]:
    """The old runs that count, in the order of their dates. Their folder may also hold the new runs, and nights
    without a result."""
    known = {_identity(each) for each in new}
    runs = [each for each in distinct(old) if _identity(each) not in known and each.has_figures] or distinct(old)
    return sorted(runs, key=lambda each: each.started_s)[-(last or 0) :]


def distinct(runs: Sequence[NamedDocument]) -> list[NamedDocument]:
    """A run that is named twice would look like two runs that agree perfectly."""
    return list({_identity(each): each for each in runs}.values())


def _identity(run: NamedDocument) -> str:
    return os.path.realpath(run.name)
