"""The rule for the safety checks that ``--force`` overrides."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config import Rank
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem

if TYPE_CHECKING:
    from ycsbpy.config import Config


def is_forced(config: Config) -> bool:
    """Return whether the user gave ``--force``.

    ``force`` in a properties file is ignored. Otherwise, reusing a test cluster's file could disable the checks in
    production.
    """
    return config.boolean("force") and config.rank("force") >= Rank.OPTION


def refuse_unless_forced(
    config: Config, danger: str, advice: str, kind: type[UsageError | ClusterError] = UsageError
) -> Problem:
    """Raise an error for a failed check. With ``--force``, return the warning for the report instead."""
    if not is_forced(config):
        raise kind(f"{danger}; {advice} (--force overrides this check)")
    return make_problem(ProblemKind.CHECK_OVERRIDDEN, f"{danger} (--force)")
