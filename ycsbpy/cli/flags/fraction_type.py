"""The click parameter type for fractions and percentages."""

import math
from typing import Any

import click


class _FractionType(click.FloatRange):
    """A fraction such as ``0.1`` or ``10%``."""

    name = "share"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        text = str(value).strip()
        try:
            number = float(text.removesuffix("%"))
        except ValueError:
            number = math.nan
        if math.isnan(number):
            self.fail(f'"{text}" is not a share; write for example 10% or 0.1', param, ctx)
        if text.endswith("%"):
            number /= 100
        return super().convert(number, param, ctx)


FRACTION_TYPE = _FractionType(min=0)
