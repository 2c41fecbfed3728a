"""Parses and evaluates SLOs, such as ``READ.p99 < 5ms``, ``errors < 0.1%`` or ``rate >= 99%`` (of the target).

``Objective.judge`` evaluates an SLO, and ``Objective.count_violations`` counts the operations that miss it. In a run
with a target rate, latency is measured from each operation's scheduled start.
"""

from __future__ import annotations

import re
from contextlib import suppress
from dataclasses import astuple, dataclass, replace
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.config.values import format_value, parse_duration, printable
from ycsbpy.errors import UsageError, did_you_mean
from ycsbpy.measure.impacts import PERIOD_NAMES
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.series_names import denotes_successful_operations, operation_name_of
from ycsbpy.ops import KIND_NAMES, TOTAL
from ycsbpy.wording import format_latency, format_rate, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ycsbpy.config import Config

_SLO_PATTERN = re.compile(
    r"(?:(?P<kind>[^\W\d][\w-]*)\.)?(?P<figure>[pP](?P<rank>[0-9]+(?:\.[0-9]+)?)|[A-Za-z]+)"
    r"\s*(?P<sign><=|>=|<|>|≤|≥)\s*(?P<value>[0-9]+(?:\.[0-9]+)?|\.[0-9]+)\s*(?P<unit>[^\s0-9.]*)"
)
_PERIOD_SLO_PATTERN = re.compile(
    rf"({'|'.join(PERIOD_NAMES)})\.((?:time|downtime|rate)\b.*|(?!p[0-9.]+\s*[<≤])[\w-]+\..*)", re.IGNORECASE
)
"""Matches the SLOs that surely name a period. In ``during.p99``, the first word could also be a user's operation."""
_TIME_SLO_PATTERN = re.compile(r"(time|downtime)\s*(<=|<|≤)\s*(.*[a-z])", re.IGNORECASE)
_TIME_FIGURES = ("time", "downtime")
_NS_PER_UNIT = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": 10**9}
_TIME_UNITS_LARGEST_FIRST = (("s", 10**9), ("ms", 10**6), ("us", 10**3), ("ns", 1))
_METRIC_ALIASES = {"mean": "mean", "avg": "mean", "median": "p50", "max": "max", "errors": "errors", "rate": "rate"}
_SLO_EXAMPLES = "READ.p99<5ms, errors<0.1% or rate>=99%"


class LatencyHistogram(Protocol):
    """A histogram of latencies."""

    @property
    def total(self) -> int: ...

    @property
    def sum_ns(self) -> int: ...

    @property
    def max_ns(self) -> int: ...

    def at_or_below(self, value_ns: int, /) -> int: ...

    def value_at_percentile(self, percentile: float, /) -> int: ...


class OperationLatencies(Protocol):
    """The latency histograms of one operation type with one outcome, such as failed reads.

    ``service`` is timed from sending, and ``response`` from the scheduled start.
    """

    @property
    def service(self) -> LatencyHistogram: ...

    @property
    def response(self) -> LatencyHistogram | None: ...


class SloMetricsSource(Protocol):
    """The metrics against which an SLO is evaluated. ``Summary`` implements this protocol.

    ``series`` has the latency histograms, by names such as ``READ`` and ``READ-FAILED``.
    """

    @property
    def series(self) -> Mapping[str, OperationLatencies]: ...

    @property
    def throughput(self) -> float: ...

    @property
    def target_share(self) -> float | None:
        """The achieved throughput as a fraction of the target rate; ``None`` if no operation was scheduled."""


class TimeSpanMetrics(NamedTuple):
    """The metrics of a time span within a phase, for evaluating SLOs.

    - ``series``: the latency histograms, by names such as ``READ`` and ``READ-FAILED``.
    - ``target_share``: the achieved throughput as a fraction of the target rate.
    """

    series: Mapping[str, OperationLatencies]
    throughput: float
    target_share: float | None


class SloMissCount(NamedTuple):
    """The number of operations that missed an SLO, and the total number."""

    violation_count: int
    operation_count: int


@dataclass(frozen=True, slots=True)
class Objective:
    """A service level objective (SLO), such as ``READ.p99 < 5ms``. ``str`` formats it in the syntax of ``parse``.

    - ``figure``: the metric: a percentile such as ``p99.9``, or ``max``, ``mean``, ``errors`` or ``rate``.
    - ``limit``: the threshold, in nanoseconds for latencies, percent for errors, and operations per second for rates.
    - ``kind``: the operation type, or ``TOTAL`` for all.
    - ``of_target``: whether a rate's ``limit`` is instead a percentage of the target rate.
    """

    figure: str
    limit: float
    kind: str = TOTAL
    inclusive: bool = False
    """Whether a value equal to the limit meets the SLO."""
    of_target: bool = False

    @classmethod
    def parse(cls, text: str) -> Objective:
        """Parse an SLO. Raises ``ValueError`` with a message that shows the correct syntax."""
        written = printable(text.strip(), 60)
        if for_period := _PERIOD_SLO_PATTERN.fullmatch(text.strip()):
            return _parse_period_slo(for_period[1].lower(), for_period[2])
        match = _SLO_PATTERN.fullmatch(text.strip())
        figure = match["figure"].lower() if match else ""
        if match is None or not (match["rank"] or figure in _METRIC_ALIASES):
            raise ValueError(f'"{written}" is not an SLO; write for example {_SLO_EXAMPLES}')
        kind = _normalize_operation_name(match["kind"])
        figure = _METRIC_ALIASES.get(figure) or _parse_percentile(match["rank"])
        name = figure if kind == TOTAL else f"{kind}.{figure}"
        value, unit, is_upper = match["value"], match["unit"].lower(), match["sign"] in ("<", "<=", "≤")
        inclusive = match["sign"] not in ("<", ">")
        if figure == "rate":
            if kind != TOTAL or is_upper or unit not in ("", "%", "/s", "ops/s"):
                example = f"rate>={value}{'%' if unit == '%' else ''}"
                reason = "a rate is that of all operations and has a lower limit, per second or in % of the target"
                raise ValueError(f"{written}: {reason}; write {example}")
            return cls(figure, float(value), kind, inclusive, of_target=unit == "%")
        if figure == "errors":
            if not is_upper or float(value) > 100 or (unit != "%" and float(value)):
                raise ValueError(f"{written}: errors have an upper limit in percent; write {name}<0.1%")
            return cls(figure, float(value), kind, inclusive or not float(value))
        if not is_upper or unit not in _NS_PER_UNIT:
            example = f"{name}<{value}{unit if unit in _NS_PER_UNIT else 'ms'}"
            raise ValueError(f"{written}: a latency has an upper limit with a unit; write {example}")
        return cls(figure, round(float(value) * _NS_PER_UNIT[unit]), kind, inclusive)

    def __str__(self) -> str:
        sign = (">" if self.figure == "rate" else "<") + "=" * self.inclusive
        return f"{self.name} {sign} {self._format_limit()}"

    @property
    def name(self) -> str:
        """The metric's name: ``READ.p99``, or just ``p99`` for all operations."""
        return self.figure if self.kind == TOTAL else f"{self.kind}.{self.figure}"

    @property
    def is_for_latency(self) -> bool:
        """Whether the SLO limits a percentile, the mean or the maximum of the latency."""
        return self.figure in ("mean", "max") or self.figure.startswith("p")

    @property
    def allowed_violation_fraction(self) -> float | None:
        """The fraction of operations that may violate the SLO, for example 0.01 for an SLO on the p99.

        It is ``None`` for an SLO on the mean latency or the throughput, which no single operation can violate.
        """
        if self.figure == "errors":
            return self.limit / 100
        if self.figure == "max":
            return 0.0
        return round(1 - float(self.figure[1:]) / 100, 12) if self.figure.startswith("p") else None

    def count_violations(self, series: Mapping[str, OperationLatencies], *, with_failed: bool = True) -> SloMissCount:
        """Return the number of operations that violated the SLO, and the total number of operations.

        An operation violates an error SLO if it failed or has an unknown outcome.

        An operation violates a latency SLO if it was slower than the limit. If ``with_failed`` is true, failed
        operations and unknown outcomes count as too slow.

        Raises ``ValueError`` for an SLO on the mean latency or the throughput.
        """
        if self.allowed_violation_fraction is None:
            raise ValueError(f"{self}: cannot be evaluated from counts of operations")
        failed, done = self._count_failures(series)
        if self.figure == "errors":
            return SloMissCount(failed, done)
        late = total = failed if with_failed else 0
        for name, part in self._matching_series(series):
            if denotes_successful_operations(name):
                latencies = _select_latencies_for_slo(part)
                total += latencies.total
                late += latencies.total - latencies.at_or_below(int(self.limit))
        return SloMissCount(late, total)

    def judge(self, figures: SloMetricsSource) -> Verdict:
        """Evaluate the SLO against the metrics of a phase, or of a part of it."""
        value = self._metric_value(figures)
        if value is None:
            missing = "there was no target rate"
            if self.figure != "rate":
                missing = f"no {'operation' if self.kind == TOTAL else self.kind} succeeded"
            return Verdict(self, None, met=False, text=f"{self} cannot be judged, because {missing}")
        return self._judge_value(value)

    def _judge_value(self, value: float) -> Verdict:
        met = value > self.limit if self.figure == "rate" else value < self.limit
        met = met or (self.inclusive and value == self.limit)
        return Verdict(self, value, met=met, text=self._format_verdict(value, met=met))

    def _metric_value(self, metrics: SloMetricsSource) -> float | None:
        if self.of_target:
            return None if metrics.target_share is None else 100 * metrics.target_share
        if self.figure == "rate":
            found = metrics.series[TOTAL].service.total if TOTAL in metrics.series else 0
            return metrics.throughput * (count_responses(metrics.series) / found if found else 1)
        if self.figure == "errors":
            failed, done = self._count_failures(metrics.series)
            return 100 * failed / done if done else None
        part = metrics.series.get(_match_ignoring_case(self.kind, metrics.series))
        return None if part is None else self._latency_metric_ns(_select_latencies_for_slo(part))

    def _latency_metric_ns(self, latencies: LatencyHistogram) -> float | None:
        if not latencies.total:
            return None
        if self.figure == "mean":
            return latencies.sum_ns / latencies.total
        rank = 100.0 if self.figure == "max" else float(self.figure[1:])
        return min(latencies.value_at_percentile(rank), latencies.max_ns)

    def _matching_series(self, series: Mapping[str, OperationLatencies]) -> Iterator[tuple[str, OperationLatencies]]:
        """Yield the name and latencies of each series that the SLO applies to, such as ``READ`` and ``READ-FAILED``."""
        kind = _match_ignoring_case(self.kind, (operation_name_of(name) for name in series))
        for name, part in series.items():
            if name != TOTAL and kind in (TOTAL, operation_name_of(name)):
                yield name, part

    def _count_failures(self, series: Mapping[str, OperationLatencies]) -> tuple[int, int]:
        """Return the number of failed or unknown operations, and the number of all completed operations."""
        counts = {name: part.service.total for name, part in self._matching_series(series)}
        return sum(n for name, n in counts.items() if name.endswith(("-FAILED", "-UNKNOWN"))), sum(counts.values())

    def _format_limit(self) -> str:
        if self.figure == "errors" or self.of_target:
            return f"{format_value(self.limit)}%"
        if self.figure == "rate":
            return format_value(self.limit)
        unit, size = next(
            (entry for entry in _TIME_UNITS_LARGEST_FIRST if self.limit >= entry[1]), _TIME_UNITS_LARGEST_FIRST[-1]
        )
        return f"{format_value(self.limit / size)}{unit}"

    def _format_verdict(self, value: float, *, met: bool) -> str:
        """Format the verdict, as in ``READ.p99 was 7.1 ms, 42% above the limit of 5ms``."""
        limit = f"the limit of {self._format_limit()}"
        text = self._describe_value(value)
        if met:
            return f"{text}, {'above' if self.figure == 'rate' else 'within'} {limit}"
        if not self.limit or self.figure == "errors" or self.of_target:
            return f"{text}, {'below' if self.figure == 'rate' else 'above'} {limit}"
        ratio = value / self.limit
        if ratio >= 10:
            return f"{text}, {ratio:,.0f} times {limit}"
        percent = max(0.1, 100 * abs(ratio - 1))
        return f"{text}, {percent:.{0 if percent >= 10 else 1}f}% {'below' if ratio < 1 else 'above'} {limit}"

    def _describe_value(self, value: float) -> str:
        if self.figure == "errors":
            return f"{self.name} were {self._format_percent(value)}"
        if self.of_target:
            return f"throughput was {self._format_percent(value)} of the target"
        if self.figure == "rate":
            return f"throughput was {format_rate(value)} ops/s"
        return f"{self.name} was {format_latency(value)}"

    def _format_percent(self, value: float) -> str:
        """Format a percentage with three digits, or with more if it would otherwise look equal to the limit."""
        texts = (f"{value:.{digits}g}" for digits in range(3, 17))
        return f"{next(text for text in texts if value == self.limit or float(text) != self.limit)}%"


@dataclass(frozen=True)
class PeriodObjective(Objective):
    """An SLO on the ``period`` before, during or after each command of ``--during``, such as ``during.p99 < 20ms``.

    Its ``figure`` can also be ``time``, the period's length, or ``downtime``. A rate in percent refers to the rate
    before the command.
    """

    period: str = "during"

    def __reduce__(self) -> tuple[object, ...]:
        return PeriodObjective, astuple(self)

    @classmethod
    def from_parsed(cls, slo: Objective) -> Objective:
        """Read an SLO such as ``during.p99`` as one on a period, not on an operation. Others stay as they are."""
        if isinstance(slo, cls) or slo.kind.lower() not in PERIOD_NAMES:
            return slo
        return cls(slo.figure, slo.limit, TOTAL, slo.inclusive, period=slo.kind.lower())

    @property
    def name(self) -> str:
        return f"{self.period}.{super().name}"

    def judge_value(self, value: float) -> Verdict:
        """Evaluate the SLO against a value in the unit of its limit."""
        return self._judge_value(value)

    def _format_limit(self) -> str:
        for unit, size in (("h", 3600e9), ("m", 60e9)) if self.figure in _TIME_FIGURES else ():
            if self.limit and not self.limit % size:
                return f"{self.limit / size:.0f}{unit}"
        return super()._format_limit()

    def _describe_value(self, value: float) -> str:
        if self.figure == "rate":
            rate = (
                f"{self._format_percent(value)} of the rate before" if self.of_target else f"{format_rate(value)} ops/s"
            )
            return f"{self.name} was {rate}" + " in its worst 10 s" * (self.period == "during")
        if self.figure in _TIME_FIGURES:
            return f"{self.name} was {format_seconds(value / 1e9)}"
        return super()._describe_value(value)


def _parse_period_slo(period: str, text: str) -> PeriodObjective:
    time = _TIME_SLO_PATTERN.fullmatch(text)
    if time and (period == "during" or time[1].lower() == "downtime"):
        limit_ns = round(parse_duration(time[3]) * 1e9)
        return PeriodObjective(time[1].lower(), limit_ns, inclusive=time[2] != "<", period=period)
    with suppress(ValueError):
        if type(slo := Objective.parse(text)) is Objective:
            return PeriodObjective(slo.figure, slo.limit, slo.kind, slo.inclusive, slo.of_target, period)
    examples = "during.READ.p99<20ms, during.downtime<10s, during.time<2h or after.rate>=95%"
    raise ValueError(f'"{period}.{printable(text, 60)}" is not an SLO; write for example {examples}')


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of evaluating an SLO.

    ``value`` has the unit of the SLO's limit. It is ``None`` if the metric was not measured, and the SLO is then
    missed. A latency within its limit is missed too if it leaves out a downtime, or was not measured at the target
    rate. ``text`` is a one-line description.
    """

    objective: Objective
    value: float | None
    met: bool
    text: str

    @property
    def problem(self) -> Problem | None:
        """The problem to report for a missed SLO, which sets the exit code; ``None`` if the SLO is met."""
        return None if self.met else make_problem(ProblemKind.OBJECTIVE_MISSED, self.text)

    def overruled(self, reason: str) -> Verdict:
        """Return a met latency SLO as missed, for a reason that its figure does not show. Other verdicts stay."""
        if self.value is None or not (self.met and self.objective.is_for_latency):
            return self
        figure = self.objective._format_verdict(self.value, met=True)  # noqa: SLF001  this module
        return Verdict(self.objective, self.value, met=False, text=f"{figure}, but {reason}")


def parse_slos(config: Config) -> tuple[Objective, ...]:
    """Parse the SLOs in the ``slo`` property. Raises ``PropertyError``."""
    slos = []
    for text in config.items("slo"):
        try:
            slos.append(Objective.parse(text))
        except ValueError as error:
            raise config.error("slo", str(error)) from None
        needs_target = slos[-1].of_target and not isinstance(slos[-1], PeriodObjective)
        if needs_target and not (config.number("target") or config.items("stages")):
            raise config.error(
                "slo", f"{text}: there is no target rate; set --target, or write for example rate>=20000"
            )
    return tuple(dict.fromkeys(slos))


def resolve_slo_operations(slos: Sequence[Objective], names: Sequence[str] | None) -> tuple[Objective, ...]:
    """Match the SLOs' operation names to the workload's, ignoring case.

    Raises ``UsageError`` for an operation that is not in ``names``. With ``names=None``, any operation is accepted.
    """
    if names is None:
        return tuple(slos)
    matched = (replace(objective, kind=_match_ignoring_case(objective.kind, (TOTAL, *names))) for objective in slos)
    resolved = tuple(one if one.kind in names else PeriodObjective.from_parsed(one) for one in matched)
    for objective in resolved:
        if objective.kind not in (TOTAL, *names):
            hint = did_you_mean(objective.kind, names) or f"; it has {', '.join(names) or 'none'}"
            raise UsageError(f'{objective}: this workload has no operation "{printable(objective.kind, 40)}"{hint}')
    return resolved


def count_responses(series: Mapping[str, OperationLatencies]) -> int:
    """Return the number of operations that succeeded or found no record. Throughput SLOs use this number."""
    return sum(part.service.total for name, part in series.items() if name == TOTAL or name.endswith("-NOT_FOUND"))


def _match_ignoring_case(kind: str, names: Iterable[str]) -> str:
    """Return the name that matches ``kind`` when case is ignored, or ``kind`` itself if none does."""
    alike = [name for name in names if name.upper() == kind.upper()]
    return kind if kind in alike or not alike else alike[0]


def _select_latencies_for_slo(part: OperationLatencies) -> LatencyHistogram:
    """Return the latencies that SLOs apply to: measured from the scheduled start if available, or else from sending."""
    return part.service if part.response is None else part.response


def _normalize_operation_name(text: str | None) -> str:
    """Normalise an operation's name: built-in operations and ``TOTAL`` become upper case, custom names keep their
    case."""
    name = (text or TOTAL).replace("-", "_")
    return name.upper() if name.upper() in (TOTAL, *KIND_NAMES) else name


def _parse_percentile(rank: str) -> str:
    if not 0 < float(rank) <= 100:
        digits = rank.replace(".", "")
        example = f"p{digits[:2]}.{digits[2:]}" if len(digits) > 2 and float(rank) > 100 else "p99"
        raise ValueError(f"p{rank} is not a percentile; write {example}")
    return f"p{format_value(float(rank))}"
