"""Parses a schedule of target rates, such as ``30s:1000, 2m:5000, 1m:0``.

In this example, the rate rises linearly from 0 to 1000 in 30 seconds, then to 5000 in two minutes, and falls to 0 in
one minute. A stage of 0 seconds jumps straight to its rate.
"""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import parse_duration, printable

if TYPE_CHECKING:
    from collections.abc import Sequence

MAX_RATE = 1e9


class RateRamp(NamedTuple):
    """A linear change of the target rate over ``seconds``.

    ``start`` is the initial rate and ``end`` the final rate, both in records per second.
    """

    seconds: float
    start: float
    end: float


def parse_stages(items: Sequence[str]) -> tuple[RateRamp, ...]:
    """Parse ``LENGTH:RATE`` items, such as ``30s:1000``, into ramps of the target rate. Raises ``ValueError``.

    An item of 0 seconds only sets the rate at which the next ramp starts.
    """
    stages: list[RateRamp] = []
    rate = 0.0
    for item in items:
        length, _, target = item.partition(":")
        try:
            seconds, next_rate = parse_duration(length), float(target)
        except ValueError:
            raise ValueError(f'"{printable(item, 40)}" is not a stage; write LENGTH:RATE, such as 30s:1000') from None
        if not 0 <= next_rate <= MAX_RATE:
            raise ValueError(f"{printable(item, 40)}: a target rate must be from 0 to {MAX_RATE:,.0f} per second")
        if seconds:
            stages.append(RateRamp(seconds, rate, next_rate))
        rate = next_rate
    if not mean_rate(stages) * sum(stage.seconds for stage in stages) > 0:
        raise ValueError("there are no operations in these stages; write for example 30s:1000,2m:1000")
    return tuple(stages)


def mean_rate(stages: Sequence[RateRamp]) -> float:
    """Return the time-weighted average rate in records per second, or 0 without stages."""
    seconds = sum(stage.seconds for stage in stages)
    return sum(stage.seconds * (stage.start + stage.end) / 2 for stage in stages) / seconds if seconds else 0.0
