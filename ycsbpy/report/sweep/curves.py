"""The figure of latency against throughput, as data, with the ticks of its axes and the places of its labels.

The page and ``SweepResult.plot`` only draw it.
"""

import math
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.settings import differing_settings
from ycsbpy.errors import UsageError
from ycsbpy.report.sweep.comparability import group_by_workload_and_size
from ycsbpy.report.sweep.variants import LOAD_SETTINGS, WORKLOAD_SETTING_NAME, is_address, rate_unit, variant_name
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, IntervalEstimate
from ycsbpy.wording import format_count, format_latency
from ycsbpy.workload.registry import CORE_WORKLOAD_NAMES

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ycsbpy.report.sweep.variants import SweepVariant

_MIN_RATIO_FOR_LOG_RATES = 25
"""On a linear axis, a whole curve that is so much slower than another would lie on the other axis."""
_MAX_INTERVAL_FACTOR = 2
"""An axis grows for an interval by at most this factor. A wider one is cut off at the panel's edge."""

Position = tuple[float, float]
"""A place in a panel, from (0, 0) at the lower left to (1, 1)."""

_MAX_LINEAR_TICKS, _MAX_LOG_TICKS = 5, 7
_MARGIN = 1.08
_CORNERS = ((-1, 1), (1, -1), (1, 1), (-1, -1))
"""Where a label may stand, the best first. The intervals take the four sides of a point."""
_LABEL_DISTANCE = 0.05
_ENOUGH_ROOM = 0.035
_SAMPLES_PER_LINE = 12
_MAX_PLACED_LABELS = 60
"""More labels overlap wherever they stand, and the search takes quadratic time."""


class CurvePoint(NamedTuple):
    """One variant. Latencies are in nanoseconds, and an end that an interval lacks equals its value.

    ``is_lower_bound`` says that the database may reach a higher rate. ``corner`` is where the label stands, as signs of
    x and y.
    """

    label: str
    rate: IntervalEstimate
    latency: IntervalEstimate
    is_lower_bound: bool
    corner: tuple[int, int] = (1, 1)


class CurveStyle(NamedTuple):
    """An entry of the legend, with the indexes of its colour and of its marker."""

    name: str
    colour: int
    marker: int


class Panel(NamedTuple):
    """The curves of one workload. The points of each are in the order of their load."""

    title: str
    subtitle: str
    rates: _Axis
    latencies: _Axis
    curves: dict[CurveStyle, list[CurvePoint]]
    note: str
    """Which curves of the legend this panel lacks; empty if it has all."""


class LatencyFigure(NamedTuple):
    """Latency against throughput, with a panel for each workload and a colour for each database."""

    title: str
    panels: list[Panel]
    legend: list[CurveStyle]
    caption: str

    @property
    def columns(self) -> int:
        """How many panels stand side by side."""
        return 2 if len(self.panels) == 4 else min(len(self.panels), 3)


def find_load_setting(variants: Sequence[SweepVariant]) -> str:
    """Return the varied setting that sets the clients or the rate; empty if there is none."""
    varied = differing_settings([each.values for each in variants])
    return next((name for name in LOAD_SETTINGS if name in varied), "")


def build_latency_figure(variants: Sequence[SweepVariant], percentile: str) -> LatencyFigure:
    """Return the figure of a percentile, such as ``p99``. Raises ``UsageError`` if no variant has it."""
    measured = [each for each in variants if percentile in each.figures]
    if not measured:
        raise UsageError(f"no run of this sweep has a {percentile} of all operations, so there is nothing to draw")
    load = find_load_setting(variants)
    groups = group_by_workload_and_size(measured)
    of_panels = _settings_of_panels(groups)
    styles = _choose_styles(measured, load, of_panels)
    is_log = any(_ratio_of_peaks(group, styles) > _MIN_RATIO_FOR_LOG_RATES for group in groups)
    latencies = _latency_axis(percentile, _extent([each.figures[percentile] for each in measured]))
    legend = list(dict.fromkeys(styles.values()))
    panels = []
    for group in groups:
        curves: dict[CurveStyle, list[CurvePoint]] = {}
        for variant in sorted(group, key=lambda each: _load_of(each, load)):
            curves.setdefault(styles[variant.name], []).append(_make_point(variant, percentile, load))
        rates = [each.figures[THROUGHPUT_METRIC_KEY] for each in group]
        axis = _rate_axis(rate_unit(group), _extent(rates), is_log=is_log)
        absent = [style.name for style in legend if style not in curves]
        lacking = absent[0] if len(absent) == 1 else format_count(len(absent), "curve")
        note = f"No result for {lacking}" if absent else ""
        title, subtitle = _describe_workload(group[0], of_panels)
        panels.append(_with_placed_labels(Panel(title, subtitle, axis, latencies, curves, note)))
    caption = _write_caption(measured, panels, load)
    return LatencyFigure(f"{percentile} latency against throughput", panels, legend, caption)


def describe_means(variants: Sequence[SweepVariant], noun: str) -> str:
    """Say how the runs of a variant become one ``noun``, such as a point."""
    fewest, *more = sorted({len(each.estimates(THROUGHPUT_METRIC_KEY)) for each in variants if each.figures} or {0})
    if not fewest:
        return ""
    if not more and fewest == 1:
        return f"Each {noun} is one run; with more, it would be their geometric mean."
    runs = f"{fewest} to {more[-1]} runs" if more else format_count(fewest, "run")
    return f"Each {noun} is the geometric mean of {runs}, weighted by their precision."


def _settings_of_panels(groups: Sequence[Sequence[SweepVariant]]) -> list[str]:
    """Return the settings that tell the workloads apart. One that selects a database always names a curve instead."""
    within = {name for group in groups for name in differing_settings([each.values for each in group])}
    between = differing_settings([group[0].values for group in groups])
    names = (name for name in groups[0][0].values if name in between and name not in within)
    return [name for name in names if not is_address(name) and name not in LOAD_SETTINGS]


def _choose_styles(variants: Sequence[SweepVariant], load: str, of_panels: Collection[str]) -> dict[str, CurveStyle]:
    """Return each variant's style, by its name. Variants share one if they differ only in their load and panel.

    The colour stands for the database, and the marker for the other settings. If only one of the two varies, it gets
    both, so that the figure also works without colours.
    """
    keys = {}
    for variant in variants:
        shown = {name: text for name, text in variant.values.items() if name not in (load, *of_panels)}
        if load == "target" and math.isinf(_load_of(variant, load)):
            shown[load] = "none"  # its latencies have no wait for the schedule, so it is not on the others' curve
        database = tuple(text for name, text in shown.items() if is_address(name))
        others = tuple(text for name, text in shown.items() if not is_address(name))
        product = "" if database else next((run.subject.database for run in variant.points if run.subject), "")
        title = f"{product} {variant_name(shown)}".strip() if shown else product or variant_name({})
        keys[variant.name] = (title, database, others)
    titles, databases, settings = (list(dict.fromkeys(column)) for column in zip(*keys.values(), strict=True))
    if len(databases) == 1 or len(settings) == 1:
        return {name: CurveStyle(title, titles.index(title), titles.index(title)) for name, (title, *_) in keys.items()}
    return {
        name: CurveStyle(title, databases.index(database), settings.index(others))
        for name, (title, database, others) in keys.items()
    }


def _ratio_of_peaks(variants: Sequence[SweepVariant], styles: Mapping[str, CurveStyle]) -> float:
    """Return by what factor the curves of a panel differ in their highest throughput."""
    by_rate = sorted(variants, key=lambda each: each.figures[THROUGHPUT_METRIC_KEY].value)
    peaks = {styles[each.name]: each.figures[THROUGHPUT_METRIC_KEY].value for each in by_rate}
    return max(peaks.values()) / min(peaks.values())


def _load_of(variant: SweepVariant, load: str) -> float:
    """Return a variant's clients or target rate. No limit counts as the highest load."""
    run = next(run for run in variant.points if run.figures)
    if load == "target":
        return run.target or math.inf
    clients = run.settings.get(load, "")
    return int(clients) if clients.isdecimal() else math.inf


def _make_point(variant: SweepVariant, percentile: str, load: str) -> CurvePoint:
    label = variant.values.get(load, "")
    if load == "target" and math.isinf(_load_of(variant, load)):
        label = "no limit"
    if variant.failures:
        label = f"{label} (failed)".strip()
    rate, latency = (_with_finite_ends(variant.figures[name]) for name in (THROUGHPUT_METRIC_KEY, percentile))
    return CurvePoint(label, rate, latency, any(run.at_least for run in variant.estimates(THROUGHPUT_METRIC_KEY)))


def _with_finite_ends(estimate: IntervalEstimate) -> IntervalEstimate:
    value, low, high = estimate
    return IntervalEstimate(value, low or value, high if math.isfinite(high) else value)


def _extent(estimates: Collection[IntervalEstimate]) -> list[float]:
    """Return the values that an axis must hold for these estimates."""
    ends = []
    for value, low, high in map(_with_finite_ends, estimates):
        ends += [max(low, value / _MAX_INTERVAL_FACTOR), min(high, value * _MAX_INTERVAL_FACTOR)]
    return ends


def _with_placed_labels(panel: Panel) -> Panel:
    def place(rate: float, latency: float) -> Position:
        return panel.rates.share(rate), panel.latencies.share(latency)

    places: list[Position] = []
    lines: list[tuple[Position, Position]] = []
    for points in panel.curves.values():
        of_curve = [place(point.rate.value, point.latency.value) for point in points]
        places += of_curve
        lines += pairwise(of_curve)
        lines += [(place(rate.low, latency.value), place(rate.high, latency.value)) for _, rate, latency, *_ in points]
    corners = iter(_choose_label_corners(places, lines))
    curves = {style: [one._replace(corner=next(corners)) for one in points] for style, points in panel.curves.items()}
    return panel._replace(curves=curves)


def _describe_workload(variant: SweepVariant, names: Collection[str]) -> tuple[str, str]:
    """Return a panel's title and subtitle, such as ``Workload A`` and ``50% read, 50% update``."""
    run = next(run for run in variant.points if run.figures)
    values = {name: variant.values[name] for name in names}
    work = run.subject.work if run.subject else ""
    if WORKLOAD_SETTING_NAME in values:
        written = values.pop(WORKLOAD_SETTING_NAME)
        is_of_ycsb = work.replace(" ", "").lower() in (written.lower(), f"workload{written.lower()}")
        work = work if is_of_ycsb else f"workload {written}"
    title = ", ".join(filter(None, [work[:1].upper() + work[1:], variant_name(values) if values else ""]))
    if run.settings.get(WORKLOAD_SETTING_NAME) not in CORE_WORKLOAD_NAMES:
        return title, ""
    weights = {name: float(text) for name, text in run.settings.items() if name.endswith("proportion") and float(text)}
    shares = (
        f"{100 * weights[name] / sum(weights.values()):.3g}% {name.removesuffix('proportion')}"
        for name in sorted(weights, key=weights.__getitem__, reverse=True)
    )
    return title, ", ".join(shares).replace("readmodifywrite", "read-modify-write")


def _write_caption(variants: Sequence[SweepVariant], panels: Sequence[Panel], load: str) -> str:
    sentences = [describe_means(variants, "point"), "Its bars are 95% intervals"]
    sentences[-1] += f", and its label is the {LOAD_SETTINGS[load]}." if load else "."
    points = [point for panel in panels for curve in panel.curves.values() for point in curve]
    if any(point.is_lower_bound for point in points):
        sentences.append("A hollow point's throughput is a lower bound, because the database was not the limit.")
    if any(each.low == each.high for point in points for each in (point.rate, point.latency)):
        sentences.append("Where a bar is missing, the runs had too few operations for an interval.")
    if load == "target" and any(math.isinf(_load_of(each, load)) for each in variants):
        sentences.append("Without a target rate, latencies count from the sending, not from the schedule.")
    if len(panels) > 1:
        sentences.append("The panels share the scale of latency, but not that of throughput.")
    return " ".join(sentences)


class _Axis(NamedTuple):
    """An axis from ``low`` to ``high``. ``ticks`` has the text at each value."""

    title: str
    low: float
    high: float
    ticks: dict[float, str]
    is_log: bool

    def share(self, value: float) -> float:
        """Return where a value lies, from 0 to 1. One outside the axis lies at its end."""
        value = min(max(value, self.low), self.high)
        if self.is_log:
            return math.log(value / self.low) / math.log(self.high / self.low)
        return (value - self.low) / (self.high - self.low)


def _latency_axis(name: str, latencies_ns: Collection[float]) -> _Axis:
    """Return the logarithmic axis for these latencies."""
    low, high, ticks = _log_range(latencies_ns)
    texts = {tick: format_latency(tick).replace(".0 ", " ") for tick in ticks}
    return _Axis(f"{name} latency (log scale)", low, high, texts, is_log=True)


def _rate_axis(unit: str, rates: Collection[float], *, is_log: bool) -> _Axis:
    """Return the axis for these throughputs. A linear one begins at 0."""
    if is_log:
        low, high, ticks = _log_range(rates)
        texts = {tick: _format_rate_tick(tick) for tick in ticks}
        return _Axis(f"Throughput ({unit}/s, log scale)", low, high, texts, is_log=True)
    high = _MARGIN * max(rates)
    step = next(step for step in _round_numbers(high / 100, high) if high / step <= _MAX_LINEAR_TICKS)
    texts = {step * index: _format_rate_tick(step * index) for index in range(int(high / step) + 1)}
    return _Axis(f"Throughput ({unit}/s)", 0.0, high, texts, is_log=False)


def _choose_label_corners(
    points: Sequence[Position], lines: Iterable[tuple[Position, Position]]
) -> list[tuple[int, int]]:
    """Choose for each point the corner at which its label covers least, as signs of x and y.

    ``lines`` are the ends of the other things in the panel. A label keeps further away from other points than from
    those, so that it cannot be taken for theirs.
    """
    if len(points) > _MAX_PLACED_LABELS:
        return [_CORNERS[0]] * len(points)
    shares = [index / _SAMPLES_PER_LINE for index in range(_SAMPLES_PER_LINE + 1)]
    taken = [(x0 + share * (x1 - x0), y0 + share * (y1 - y0)) for (x0, y0), (x1, y1) in lines for share in shares]
    taken_by_text = list(points)

    def room_at(place: Position) -> float:
        if not all(0 < each < 1 for each in place):
            return 0.0
        to_lines = (math.dist(place, other) for other in taken)
        to_text = (math.dist(place, other) / 2 for other in taken_by_text)
        return min(_ENOUGH_ROOM, *to_lines, *to_text)

    corners = []
    for x, y in points:
        places = {(dx, dy): (x + dx * _LABEL_DISTANCE, y + dy * _LABEL_DISTANCE) for dx, dy in _CORNERS}
        rooms = {corner: room_at(place) for corner, place in places.items()}
        corners.append(max(rooms, key=rooms.__getitem__))
        taken_by_text.append(places[corners[-1]])
    return corners


def _log_range(values: Collection[float]) -> tuple[float, float, list[float]]:
    """Return the ends of a logarithmic axis, which are round numbers, and its ticks."""
    low, high = min(values) / _MARGIN, max(values) * _MARGIN
    numbers = _round_numbers(low, high)
    low = max(number for number in numbers if number <= low)
    high = min(number for number in numbers if number >= high)
    ticks = [number for number in numbers if low <= number <= high]
    if len(ticks) > _MAX_LOG_TICKS:
        ticks = [number for number in numbers[::3] if low <= number <= high]
    return low, high, ticks


def _round_numbers(low: float, high: float) -> list[float]:
    """Return 1, 2 and 5 times each power of ten, from below ``low`` to above ``high``."""
    powers = range(math.floor(math.log10(low)), math.ceil(math.log10(high)) + 1)
    return [factor * 10.0**power for power in powers for factor in (1, 2, 5)]


def _format_rate_tick(rate: float) -> str:
    size, prefix = (1e6, "M") if rate >= 1e6 else (1e3, "k") if rate >= 1e3 else (1, "")
    return f"{rate / size:g}{prefix}"
