"""The result of ``ycsbpy capacity``: the highest rate that meets the SLOs, and the latency at each rate."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from ycsbpy.measure.objectives import Objective

if TYPE_CHECKING:
    from collections.abc import Mapping

MIN_SEARCH_CLIENTS = 64
"""A search begins with this many clients if ``threadcount`` is lower, unless the database does not allow more."""


class CapacityLimitReason(Enum):
    """The reason why a capacity search ended."""

    CLUSTER = "cluster"
    """The search found the database's limit: higher rates miss the SLOs."""
    CLIENT = "client"
    """The client cannot generate a higher rate. The database may be able to sustain one."""
    TOO_STRICT = "too strict"
    """The SLOs are missed even at the lowest rate."""
    INTERRUPT = "interrupt"
    """The user interrupted the search."""
    MAX_RATE = "max rate"
    """The SLOs are met at the highest rate that the user allows."""


@dataclass(frozen=True, slots=True)
class CapacityPoint:
    """The result of testing one request rate, during a search for the highest rate that meets the SLOs.

    - ``rate``: the tested rate, in operations per second.
    - ``seconds``: how long this rate was measured.
    - ``met``: whether all SLOs were met.
    - ``late``: the fraction of operations that violated the hardest SLO to meet.
    - ``percentiles_ns``: the response times by percentile.
    - ``reason``: why an SLO was missed, if the percentiles do not show it.
    """

    rate: float
    seconds: int
    met: bool
    late: float
    percentiles_ns: Mapping[float, int]
    reason: str = ""


@dataclass(frozen=True, slots=True)
class CapacitySearchResult:
    """The result of a search for the highest throughput that meets the SLOs.

    - ``rate``: that throughput, in operations per second; 0 if no rate meets the SLOs.
    - ``low``, ``high``: its 95 % confidence interval. ``high`` is ``None`` if no tested rate was too high.
    - ``limit``: the reason why the search ended.
    - ``objectives``, ``objective``: all SLOs, and the SLO that limits the rate.
    - ``points``: the measurements at each tested rate, in ascending order.
    - ``kind``: the operation type whose latencies are in ``points``.
    - ``held``: whether the final, longer confirmation test met the SLOs.
    - ``stalls``: the number of seconds in which the server stalled. It is set only if occasional stalls limited the
      rate, which makes the confidence interval unreliable.
    - ``client_rate``: the rate that the client reached, if the client was the bottleneck.
    """

    rate: float
    low: float
    high: float | None
    limit: CapacityLimitReason
    objectives: tuple[str, ...]
    objective: str
    kind: str
    points: tuple[CapacityPoint, ...]
    held: bool = False
    stalls: int = 0
    clients: int = 0
    client_rate: float = 0.0

    @property
    def shown_objective(self) -> Objective:
        """The latency SLO to draw in the chart of latency against throughput.

        The SLO that limited the throughput is preferred. An error rate SLO cannot be drawn, so the user's first latency
        SLO is the fallback.
        """
        objectives = map(Objective.parse, (self.objective, *self.objectives))
        return next(objective for objective in objectives if objective.figure != "errors")
