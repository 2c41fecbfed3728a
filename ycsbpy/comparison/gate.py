"""The conditions of ``--fail-on``, and whether a row of a comparison meets them."""

from __future__ import annotations

import math
import re
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING, Literal, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.comparison.rows import CAPACITY_METRIC_NAME, STORE_METRIC_NAMES, WRITTEN_METRIC_NAME, Metric, PeriodRow
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.cost import ANY_COST, COST_GATES, COUNTS
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.comparison import EQUIVALENCE_MARGIN, THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.comparison.rows import ComparisonRow

GateResult = Literal["passed", "failed", "inconclusive"]

_MAX_CONDITIONS = 100
_REGRESSION_THRESHOLD_PATTERN = re.compile(
    r"(?P<name>rate|capacity|cpu|written|cost(\.(pages|rows|log))?|([^\W\d]\w*\.)?p[1-9][0-9]?(\.[0-9]{1,4})?)"
    r"\s*(?P<sign>[+-])\s*(?P<share>[0-9]{1,6}(\.[0-9]+)?)\s*%"
)
_TIME_THRESHOLD_PATTERN = re.compile(
    r"(?P<name>during\.(down)?time)\s*\+\s*(?P<amount>[0-9]{1,6}(\.[0-9]+)?)\s*(?P<unit>[%s])"
)
_MAX_ADVISED_RUNS = 30


@dataclass(frozen=True, slots=True)
class RegressionThreshold:
    """A ``--fail-on`` condition: how much worse a metric may get before a comparison fails.

    For example, ``READ.p99 +5%`` has ``name="READ.p99"`` and ``share=0.05``. ``p99 +5%`` applies to every operation
    type, and ``rate -5%`` limits the drop in throughput. ``during.downtime +2s`` has ``seconds=2`` instead of a share.
    """

    name: str
    share: float
    seconds: float | None = None

    @classmethod
    def parse(cls, text: str) -> RegressionThreshold:
        """Parse a ``--fail-on`` argument, such as ``READ.p99 +5%``. Raises ``UsageError`` if it is invalid."""
        if time := _TIME_THRESHOLD_PATTERN.fullmatch(text.strip()):
            amount = float(time["amount"])
            return cls(time["name"], amount / 100) if time["unit"] == "%" else cls(time["name"], 0.0, amount)
        match = _REGRESSION_THRESHOLD_PATTERN.fullmatch(text.strip())
        if match is None or (match["sign"] == "-") != (match["name"] in (THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME)):
            examples = '"p99 +5%", "READ.p99 +5%", "rate -5%", "cost +20%" or "during.downtime +2s"'
            raise UsageError(f'"{printable(text)}" is not a condition for --fail-on; write for example {examples}')
        return cls(match["name"], float(match["share"]) / 100)

    def __str__(self) -> str:
        sign = "-" if self.name in (THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME) else "+"
        percent = Decimal(f"{100 * self.share:g}")  # ``parse`` reads no exponent
        amount = f"{percent:f}%" if self.seconds is None else f"{self.seconds:g}s"
        return f"{self.name} {sign}{amount}"

    @property
    def percentile(self) -> float | None:
        """The latency percentile to check, such as 99 for ``p99 +5%``; ``None`` for any other threshold."""
        if self.name.endswith("time"):  # during.time or during.downtime
            return None
        if self.name in (THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME, *STORE_METRIC_NAMES, *COST_GATES):
            return None
        _, _, digits = self.name.rpartition("p")
        return float(digits)

    @property
    def is_of_period(self) -> bool:
        """Whether this limits a figure of ``--during`` or of an outage, rather than one of the whole run."""
        return self.name.startswith("during.")

    @property
    def is_of_cost(self) -> bool:
        """Whether this limits what the server counts, rather than a time."""
        return self.name in COST_GATES

    def applies_to_count(self, count: str) -> bool:
        """Whether this regression threshold limits a count of the cost, such as ``pages``."""
        return self.name in (ANY_COST, COUNTS[count].gate)

    def applies_to_metric(self, metric: Metric) -> bool:
        """Whether this regression threshold limits a metric. ``rate`` also limits the result of a capacity search."""
        if metric.rank is None:
            return self.name in (metric.name, metric.figure) and self.percentile is None
        kind, _, _ = self.name.rpartition(".p")
        return metric.rank == self.percentile and kind.upper() in ("", metric.kind.upper())

    def applies_to_row(self, row: ComparisonRow) -> bool:
        """Whether this regression threshold applies to a row of a comparison."""
        if isinstance(row, PeriodRow):
            return self.name == row.figure
        return self.applies_to_metric(Metric(row.kind, row.rank))


@dataclass(frozen=True, slots=True)
class Gate:
    """The conditions of ``--fail-on``, and whether one that cannot be ruled out fails too."""

    conditions: tuple[RegressionThreshold, ...] = ()
    fail_inconclusive: bool = True

    @classmethod
    def parse(cls, fail_on: str | Sequence[str], *, fail_inconclusive: bool = True) -> Gate:
        """Parse one or more conditions, such as ``p99 +5%``. Raises ``UsageError``."""
        texts = [fail_on] if isinstance(fail_on, str) else fail_on
        if len(texts) > _MAX_CONDITIONS:
            raise UsageError(f"--fail-on: {len(texts):,} conditions are too many; the limit is {_MAX_CONDITIONS}")
        return cls(tuple(dict.fromkeys(map(RegressionThreshold.parse, texts))), fail_inconclusive)

    @property
    def percentiles(self) -> set[float]:
        """The percentiles that the runs must have."""
        return {condition.percentile for condition in self.conditions if condition.percentile}

    @property
    def cost_conditions(self) -> list[RegressionThreshold]:
        return [condition for condition in self.conditions if condition.is_of_cost]

    @property
    def limits_only_cost(self) -> bool:
        """Whether one run on each side can decide, however noisy its times are."""
        return bool(self.conditions) and all(condition.is_of_cost for condition in self.conditions)

    def refuse_cost(self, reason: str) -> None:
        """Raise ``UsageError`` with this reason if a condition limits the cost."""
        for condition in self.cost_conditions:
            raise UsageError(f"--fail-on '{condition}': {reason}")

    def limits(self, metric: Metric) -> bool:
        return any(condition.applies_to_metric(metric) for condition in self.conditions)

    def margin_of(self, metric: Metric) -> float:
        """Return the relative change below which a metric counts as unchanged: 10 %, or a stricter limit."""
        limited = Metric(TOTAL) if metric.name in THROUGHPUT_TITLES else metric  # so that TPS has the rate's verdict
        shares = (each.share for each in self.conditions if each.applies_to_metric(limited))
        return min([EQUIVALENCE_MARGIN, *shares])

    def check_applies(self, metrics: Sequence[Metric]) -> None:
        """Raise ``UsageError`` if a condition limits none of the metrics that the runs have, or will have."""
        for condition in self.conditions:
            if not condition.is_of_cost and not any(map(condition.applies_to_metric, metrics)):
                known = format_truncated_list((metric.name for metric in metrics), 12)
                raise UsageError(f"--fail-on '{condition}': the runs have only {known}")


NO_GATE = Gate()


class RegressionCheck(NamedTuple):
    """A ``--fail-on`` condition, paired with one metric that it applies to."""

    condition: RegressionThreshold
    row: ComparisonRow

    @property
    def result(self) -> GateResult:
        """Whether the metric stayed within the ``--fail-on`` limit.

        The result is ``inconclusive`` if the limit lies inside the confidence interval of the metric's change. Runs
        that did different work fail, and a metric that the client has limited never passes.
        """
        change = self.row.change
        if isinstance(self.row, PeriodRow):  # in the figure's unit, because the old value can be 0
            least, most = (change.new - change.old + sign * self.row.margin for sign in (-1, 1))
        elif Metric(self.row.kind, self.row.rank).is_throughput:
            least, most = -change.high, -change.low
        else:
            least, most = change.low, change.high
        if least > self._limit or change.speed is PerformanceVerdict.DIFFERENT_WORK:
            return "failed"
        return "passed" if most <= self._limit and not self.row._is_client_limited else "inconclusive"  # noqa: SLF001

    @property
    def _limit(self) -> float:
        if not isinstance(self.row, PeriodRow):
            return self.condition.share
        return self.condition.share * self.row.change.old + (self.condition.seconds or 0) * NS_PER_SECOND

    def runs_to_decide(self, runs: int) -> float:
        """Estimate the runs of each side that would decide, if the change stays what ``runs`` of them have shown."""
        change = self.row.change
        if isinstance(self.row, PeriodRow):
            distance = abs(change.new - change.old - self._limit)
            return runs * (self.row.margin / distance) ** 2 if distance else math.inf
        is_throughput = Metric(self.row.kind, self.row.rank).is_throughput
        limit = -math.log(max(1 - self._limit, 1e-9)) if is_throughput else math.log1p(self._limit)
        worsening = math.log(change.old / change.new if is_throughput else change.new / change.old)
        return change.runs_needed_to_detect(math.expm1(abs(limit - max(0, worsening))))  # a gain may be luck


def describe_needed_runs(checks: Sequence[RegressionCheck], runs: int) -> str:
    """Say what would decide these inconclusive checks, which rest on ``runs`` runs of each side."""
    rows = [check.row for check in checks if not isinstance(check.row, PeriodRow)]
    if any(row._is_client_limited for row in rows):  # noqa: SLF001  this package
        return "the client was the limit, so no number of runs would decide; give it more cores, or use fewer clients"
    if any(row.name == WRITTEN_METRIC_NAME and math.isinf(row.change.noise) for row in rows):
        return "the kernel has counted no writes, as in a tmpfs, so no number of runs would decide"
    if not checks or any(math.isinf(row.change.noise) for row in rows):
        return "the runs have too few operations, so it takes longer runs to decide"
    if any(math.isinf(row.change.high) or row.change.low <= -1 for row in rows):
        return "to decide, the searches must reach the database's limit"
    needed = max(runs + 1, *(check.runs_to_decide(runs) for check in checks))
    most = max(_MAX_ADVISED_RUNS, 2 * runs)
    if needed > most:
        return f"it takes over {most} runs of each side to decide, so try longer runs or a wider limit"
    return f"about {math.ceil(needed)} runs of each side would decide"
