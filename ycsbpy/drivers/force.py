"""The rule for the safety checks that ``--force`` overrides.

The flag overrides all of them at once. So a job collects their refusals, and the user sees all before deciding.
"""

import asyncio
from contextlib import asynccontextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config import Rank
from ycsbpy.errors import ClusterError, UsageError, YcsbpyError
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.config import Config

_TIME_FOR_OTHER_CHECKS_S = 8.0
"""How long the remaining checks may take after a refusal. On a degraded cluster, each could wait for its timeout."""


@dataclass(slots=True)
class _Refusals:
    timeout: asyncio.Timeout
    errors: list[UsageError | ClusterError] = field(default_factory=list)
    is_open: bool = True
    """False after the checks. A task that they have started still sees this object."""


_REFUSALS = ContextVar[_Refusals | None]("refusals", default=None)


def is_forced(config: Config) -> bool:
    """Return whether the user gave ``--force``.

    ``force`` in a properties file is ignored. Otherwise, reusing a test cluster's file could disable the checks in
    production.
    """
    return config.boolean("force") and config.rank("force") >= Rank.OPTION


def refuse_unless_forced(
    config: Config, danger: str, advice: str, kind: type[UsageError | ClusterError] = UsageError
) -> Problem:
    """Raise an error for a failed check. With ``--force``, return the warning for the report instead.

    Within ``collect_refusals``, the error is raised only at the end of that block, and the caller goes on.
    """
    if not is_forced(config):
        error, refusals = kind(f"{danger}; {advice}"), _REFUSALS.get()
        if refusals is None or not refusals.is_open:
            raise _combine([error])
        if not refusals.errors:
            refusals.timeout.reschedule(asyncio.get_running_loop().time() + _TIME_FOR_OTHER_CHECKS_S)
        refusals.errors.append(error)
    return make_problem(ProblemKind.CHECK_OVERRIDDEN, f"{danger} (--force)")


def has_refusal() -> bool:
    """Return whether the current ``collect_refusals`` block will raise a refusal."""
    refusals = _REFUSALS.get()
    return refusals is not None and bool(refusals.errors)


@asynccontextmanager
async def collect_refusals(side_effects: Sequence[str] = ()) -> AsyncIterator[None]:
    """Raise all refusals of the block as one error at its end. The block must not write to the database.

    The error also names the ``side_effects`` of ``--force``. Each continues the words "it also".
    """
    refusals = _Refusals(asyncio.timeout(None))
    remarks = [f"it also {effect}" for effect in side_effects]
    try:
        with _REFUSALS.set(refusals):
            async with refusals.timeout:
                yield
    except TimeoutError:
        if not refusals.errors:
            raise
        remarks.append("it also overrides the other checks, which got no response in time")
    except YcsbpyError as error:
        if not refusals.errors:
            raise
        remarks.append(f"it does not help with this: {error}")
    finally:
        refusals.is_open = False
    if refusals.errors:
        raise _combine(refusals.errors, remarks)


def _combine(errors: list[UsageError | ClusterError], remarks: Sequence[str] = ()) -> UsageError | ClusterError:
    """Return one error for failed checks. It is a ``ClusterError`` only if a healthy cluster would pass all."""
    texts = list(dict.fromkeys(map(str, errors)))
    if len(texts) == 1:
        text = f"{texts[0]} (--force overrides this check)"
    else:
        numbered = " ".join(f"({number}) {text}." for number, text in enumerate(texts, 1))
        text = f"{len(texts)} checks have failed: {numbered} --force overrides all of them"
    kind = UsageError if any(isinstance(error, UsageError) for error in errors) else ClusterError
    return kind("; ".join([text, *remarks]))
