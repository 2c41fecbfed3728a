"""Measures what each command of ``--during`` has cost, and judges the SLOs on its periods."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.conclusion.slos import with_downtime_counted
from ycsbpy.config.values import printable
from ycsbpy.measure.objectives import PeriodObjective, Verdict
from ycsbpy.measure.outages.period_metrics import judge_period, measure_impacts, windows_of_period
from ycsbpy.measure.outages.unsent_operations import list_downtimes_ns
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from ycsbpy.measure.facts import CommandFacts
    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.summary import Summary


def with_command_costs(summary: Summary, commands: CommandFacts) -> Summary:
    """Return the summary with an impact for each started command, and a verdict for each command and period SLO."""
    impacts = measure_impacts(summary, [(command, 0.0) for command in commands.started], commands.steady_s)
    verdicts = list(summary.objectives)
    for number, title in enumerate(commands.titles, 1):
        impact = impacts[number - 1] if number <= len(commands.started) else None
        if impact and commands.is_cut_short and number == len(commands.started):
            impact = replace(impact, after=None)
        name = f'command {number} ("{printable(title, 30)}"): ' if len(commands.titles) > 1 else ""
        for slo in commands.slos:
            if isinstance(slo, PeriodObjective):
                verdict = _judge_with_downtime(slo, impact, summary)
                verdicts.append(Verdict(slo, verdict.value, verdict.met, name + verdict.text))
    return replace(summary, impacts=impacts, objectives=tuple(verdicts))


def _judge_with_downtime(slo: PeriodObjective, impact: Impact | None, summary: Summary) -> Verdict:
    verdict = judge_period(slo, impact, summary)
    if not (verdict.met and slo.is_for_latency and summary.target is None and impact and impact.before):
        return verdict
    index, period = get_time_series_cache(summary.windows), impact.periods[slo.period]
    steady = windows_of_period(index, impact.before)
    lengths_ns = list_downtimes_ns(summary, slo.kind, windows_of_period(index, period), steady=steady)
    return with_downtime_counted(verdict, lengths_ns, period.seconds)
