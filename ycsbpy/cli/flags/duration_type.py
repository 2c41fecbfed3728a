"""The click parameter type for durations."""

import math
from typing import Any

import click


class DurationRange(click.FloatRange):
    """A click type for a bounded duration, such as ``30s`` or ``1m30s``.

    ``unit`` is the flag's time unit, in seconds. With ``unit=60``, the bounds and the result are in minutes, and both
    ``90s`` and ``1.5`` are parsed as 1.5.
    """

    name = "time"

    def __init__(self, minimum: float = 0, maximum: float | None = None, *, unit: float = 1) -> None:
        super().__init__(minimum, maximum)
        self._unit = unit

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        from ycsbpy.config.values import MAX_DURATION_S, parse_duration

        try:
            number = float(value)
        except ValueError:
            number = math.nan
        if math.isnan(number) or MAX_DURATION_S < number < math.inf:
            try:
                number = parse_duration(str(value)) / self._unit
            except ValueError as error:
                self.fail(str(error), param, ctx)
        return super().convert(number, param, ctx)
