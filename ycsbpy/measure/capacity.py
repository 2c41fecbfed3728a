"""The result of ``ycsbpy capacity``: the highest rate that meets the objectives, and the latency at each rate."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from enum import Enum
from typing import TYPE_CHECKING, Any

from ycsbpy.measure.known_fields import made_of
from ycsbpy.measure.objectives import Objective

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["Capacity", "CapacityPoint", "Limit"]


class Limit(Enum):
    """What ended the search."""

    CLUSTER = "cluster"
    """The objectives are missed above the rate."""
    CLIENT = "client"
    """The client cannot make a higher rate. The cluster may."""
    TOO_STRICT = "too strict"
    """The objectives are missed at the lowest rate too."""
    INTERRUPT = "interrupt"
    """The user interrupted the search."""
    MAX_RATE = "max rate"
    """The objectives are met at the highest rate that the user allows."""


@dataclass(frozen=True, slots=True)
class CapacityPoint:
    """What was measured at one rate, in operations per second. ``percentiles_ns`` has response times by rank, and
    ``late`` is the share of operations that missed the limiting objective. ``reason`` says why the objectives
    were missed, if the shown latency does not."""

    rate: float
    seconds: int
    met: bool
    late: float
    percentiles_ns: Mapping[float, int]
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Capacity:
    """``rate`` is the highest rate that meets the objectives, in operations per second; 0 if none does.

    It is between ``low`` and ``high`` with a probability of 95 %. ``high`` is ``None`` if no rate was too high.
    ``held`` says whether the objectives were met when the rate was held for the last time. If ``stalls`` is not 0, this
    number of seconds with stalls decided the result, and the interval is not to be trusted. ``objective`` is the one
    that limits the rate. ``points`` are sorted by rate, and have the latencies of the operations of ``kind``.
    ``client_rate`` is the rate that the client made when it was the limit.
    """

    rate: float
    low: float
    high: float | None
    limit: Limit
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
        """The objective whose latencies are in ``points``: the one that limits the rate, or the first one for a latency
        if it is about errors."""
        objectives = map(Objective.parse, (self.objective, *self.objectives))
        return next(objective for objective in objectives if objective.figure != "errors")

    def to_json(self) -> dict[str, Any]:
        """Convert to dictionaries, lists, strings and numbers."""
        points = [
            {**asdict(point), "percentiles_ns": {f"{rank:g}": ns for rank, ns in point.percentiles_ns.items()}}
            for point in self.points
        ]
        return {**asdict(self), "limit": self.limit.value, "objectives": list(self.objectives), "points": points}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Capacity:
        """The reverse of ``to_json``. Raises ``TypeError``, ``KeyError`` or ``ValueError`` if the data is invalid."""
        points = tuple(
            made_of(
                CapacityPoint,
                {**point, "percentiles_ns": {float(r): ns for r, ns in point["percentiles_ns"].items()}},
            )
            for point in data["points"]
        )
        changed = {"limit": Limit(data["limit"]), "objectives": tuple(data["objectives"]), "points": points}
        return made_of(cls, {**data, **changed})
