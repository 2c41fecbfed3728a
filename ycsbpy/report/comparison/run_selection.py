"""Selects the baseline runs and parses the ``--fail-on`` thresholds, for ``ycsbpy compare`` and ``--baseline``."""

from __future__ import annotations

import os
import re
from itertools import chain, count
from typing import TYPE_CHECKING

from ycsbpy.report.comparison.rows import RegressionThreshold

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.named_document import NamedReport

__all__ = ["distinct_runs", "parse_fail_on_conditions", "report_path_for_failed_run", "select_baseline_runs"]

_FAILED_REPORT_PATTERN = re.compile(r"\.failed(-[0-9]+)?\.json$")


def parse_fail_on_conditions(fail_on: str | Sequence[str]) -> tuple[RegressionThreshold, ...]:
    """Parse one or more ``--fail-on`` conditions, such as ``p99 +5%``. Raises ``UsageError``."""
    return tuple(map(RegressionThreshold.parse, [fail_on] if isinstance(fail_on, str) else fail_on))


def select_baseline_runs(
    old: Sequence[NamedReport], new: Sequence[NamedReport] = (), last: int | None = None
) -> list[NamedReport]:
    """Return the runs in ``old`` to use as the baseline of a comparison, oldest first.

    These runs are skipped, unless that would leave no baseline:

    - runs that are also in ``new``
    - runs without metrics
    - runs saved as ``*.failed.json``

    With ``last=N``, only the newest N of the remaining runs are returned.
    """
    known = {_real_path(each) for each in new}
    runs = [each for each in distinct_runs(old) if _real_path(each) not in known and each.has_metrics] or distinct_runs(
        old
    )
    runs = [each for each in runs if not _FAILED_REPORT_PATTERN.search(each.name)] or runs
    runs = sorted(runs, key=lambda each: each.start_unix_time_s)
    return runs[-last:] if last else runs


def report_path_for_failed_run(path: str) -> str:
    """Return an unused path for saving a failed run beside its baseline, such as ``old.failed.json``.

    ``select_baseline_runs`` skips files with such names.
    """
    stem = path.removesuffix(".gz").removesuffix(".json")
    names = chain([f"{stem}.failed.json"], (f"{stem}.failed-{number}.json" for number in count(2)))
    return next(name for name in names if not os.path.lexists(os.path.expanduser(name)))  # noqa: PTH111


def distinct_runs(runs: Sequence[NamedReport]) -> list[NamedReport]:
    """Remove duplicate files, which would look like separate runs that agree perfectly."""
    return list({_real_path(each): each for each in runs}.values())


def _real_path(run: NamedReport) -> str:
    return os.path.realpath(run.name)
