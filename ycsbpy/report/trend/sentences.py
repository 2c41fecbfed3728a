"""Says what a history shows, in the same sentences for the terminal and the page."""

import math
from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Literal, NamedTuple

from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.report.export.comparison_formats import WORSE_VERDICTS, comparison_conclusions
from ycsbpy.report.formatting.text_table import wrap_text
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.statistics.steps import MIN_RUNS_PER_LEVEL
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.run import Run
    from ycsbpy.report.trend.series import RunSeries
    from ycsbpy.report.trend.steps import Break, Step

_RECENT_STEPS = 4
_MAX_NAMES_SHOWN = 4
_MAX_LINES_PER_SENTENCE = 4
_SIGNS = {"bad": "✗ ", "warn": "! ", "good": "", "plain": ""}


class Sentence(NamedTuple):
    """A statement about a history. ``detail`` follows ``text``, but is left out of a page's heading."""

    level: Literal["bad", "warn", "good", "plain"]
    text: str
    detail: str = ""

    def __str__(self) -> str:
        return "; ".join(filter(None, [self.text, self.detail]))


def describe_failure(run: Run) -> str:
    """Return why a run counts as failed; empty if it does not."""
    return str(run.failure or ("kept as *.failed.json" if run.is_set_aside else ""))


def describe_failures(all_series: Sequence[RunSeries]) -> list[Sentence]:
    """Name the failed runs, with a sentence for each series and kind of failure, the most recent first."""
    found = []
    for series in all_series:
        by_kind = defaultdict(list)
        for name, run in zip(series.run_names, series.runs, strict=True):
            if describe_failure(run):
                by_kind[run.failure and run.failure.kind].append((name, run))
        for failed in by_kind.values():
            _, latest = failed[-1]
            count = f"{len(failed):,} of {format_count(len(series.runs), 'run')}"
            names = _join_first(name for name, _ in reversed(failed))
            text = f"{_prefix(series.name, all_series)}{count} failed ({names})"
            found.append((latest.started_s, Sentence("bad", text, describe_failure(latest))))
    return [sentence for _, sentence in sorted(found, reverse=True)]


def group_steps_by_run(steps: Iterable[Step]) -> list[list[Step]]:
    """Group the metrics that changed at the same run. The rate leads its group, or else the largest change."""
    groups = defaultdict(list)
    for step in steps:
        groups[step.file].append(step)
    return [
        sorted(group, key=lambda step: (step.metric != THROUGHPUT_METRIC_KEY, -_size_of(step)))
        for group in groups.values()
    ]


def describe_steps(steps: Sequence[Step], all_series: Sequence[RunSeries]) -> list[Sentence]:
    """Describe the most recent steps, the largest first, and then the others, going back in time."""
    groups = group_steps_by_run(steps)[::-1]
    groups[:_RECENT_STEPS] = sorted(
        groups[:_RECENT_STEPS], key=lambda group: (group[0].metric != THROUGHPUT_METRIC_KEY, -_size_of(group[0]))
    )
    sentences = []
    for first, *others in groups:
        also = _join_first(f"{step.title} {format_percent_change(step.change)}" for step in others)
        sentence = Sentence("good", f"{_prefix(first.series, all_series)}{first}", also and f"also {also}")
        if first.work_difference or any(step.is_worse for step in others):
            sentence = sentence._replace(level="warn")
        sentences.append(sentence._replace(level="bad") if first.is_worse else sentence)
    return sentences or [_describe_absence_of_steps(all_series)]


def _describe_absence_of_steps(all_series: Sequence[RunSeries]) -> Sentence:
    runs = format_count(sum(len(series.runs) for series in all_series), "run")
    groups = ((series.runs, group) for series in all_series for group in series.comparable_groups)
    needed = 2 * MIN_RUNS_PER_LEVEL
    if all(sum(bool(runs[position].figures) for position in group) < needed for runs, group in groups):
        return Sentence("plain", f"{runs} so far; a step shows only with {needed} comparable runs")
    return Sentence("plain", f"No step is proven in {runs}")


def describe_breaks(breaks: Sequence[Break], all_series: Sequence[RunSeries]) -> list[Sentence]:
    """Describe the breaks, the most recent first."""
    return [Sentence("warn", f"{_prefix(each.series, all_series)}{each}") for each in reversed(breaks)]


def describe_newest_runs(
    newest: Mapping[str, Comparison], all_series: Sequence[RunSeries], among: Sequence[RunSeries] = ()
) -> list[Sentence]:
    """Give the verdict on the newest run of each series, or of those ``among`` them, the worst first."""
    sentences = [
        sentence
        for series in among or all_series
        for sentence in _judge_newest_run(series, newest.get(series.name), _prefix(series.name, all_series))
    ]
    return sorted(sentences, key=lambda sentence: ("bad", "warn", "good", "plain").index(sentence.level))


def _judge_newest_run(series: RunSeries, comparison: Comparison | None, prefix: str) -> Iterator[Sentence]:
    subject = f"{prefix}The newest run, {series.run_names[-1]},"
    if not series.runs[-1].figures:
        yield Sentence("bad", f"{subject} has failed")
    elif comparison is None:
        yield Sentence("plain", f"{subject} has no earlier one to compare with")
    else:
        baseline = series.run_names[[run.file for run in series.runs].index(comparison.old[0])]
        if len(comparison.old) > 1:
            baseline = f"{len(comparison.old)} runs since {baseline}"
        named = replace(comparison, labels=("", f"{subject} against {baseline}"), failed=())  # failures come earlier
        for conclusion in comparison_conclusions(named):
            yield Sentence("bad" if conclusion.verdict in WORSE_VERDICTS else "plain", conclusion.text)


def describe_caveats(newest: Mapping[str, Comparison], all_series: Sequence[RunSeries]) -> list[Sentence]:
    """Give each reason to doubt the newest runs once."""
    texts = [text for comparison in newest.values() for text in comparison.warnings]
    texts += {warning.kind: str(warning) for series in all_series for warning in series.runs[-1].warnings}.values()
    return [Sentence("warn", text) for text in dict.fromkeys(texts)]


def fit_lines(sentences: Sequence[Sentence], limit: int) -> list[str]:
    """Wrap as many sentences as fit into ``limit`` lines of a terminal, and count the others."""
    lines: list[str] = []
    for shown, sentence in enumerate(sentences):
        wrapped = wrap_text(f"{_SIGNS[sentence.level]}{sentence}")
        room = limit - len(lines) - (shown + 1 < len(sentences))
        if shown and min(len(wrapped), _MAX_LINES_PER_SENTENCE) > room:
            return [*lines, f"  and {len(sentences) - shown:,} more, in the HTML report"]
        kept = wrapped[: min(room, _MAX_LINES_PER_SENTENCE)]
        if kept != wrapped:
            kept[-1] = f"{kept[-1][:78]} …"
        lines += kept
    return lines


def _size_of(step: Step) -> float:
    return abs(math.log(step.new / step.old))


def _prefix(series_name: str, all_series: Sequence[RunSeries]) -> str:
    return f"{series_name}: " if len(all_series) > 1 else ""


def _join_first(names: Iterable[str]) -> str:
    listed = list(names)
    more = len(listed) - _MAX_NAMES_SHOWN
    return ", ".join(listed[:_MAX_NAMES_SHOWN]) + (f" and {more:,} more" if more > 0 else "")
