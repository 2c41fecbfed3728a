"""A rate below one operation a second is not shown as 0."""

import re

import pytest
from phasekit import OK, go

from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.ops import Phase
from ycsbpy.report.page.run_report import format_headline
from ycsbpy.report.terminal.live_progress import format_progress
from ycsbpy.report.terminal.result_view import ResultView, as_text
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock


@pytest.mark.parametrize("rate", [0.5, 0.02])
def test_each_view_has_the_rate(rate):
    async def answer(_):
        return OK

    summary = go(VirtualClock(), PhasePlan(Phase.RUN, 4, target_rate=rate), answer)
    live = PhaseProgress(Phase.RUN, 1, 4, 10**9, None, 0, summary.windows[0], target=rate)
    assert f" of {rate} ops/s" in format_progress(live)
    slo = Objective.parse("rate>=5").judge(summary).text
    for text in (repr(summary), format_headline(summary), as_text(ResultView(summary)), slo):
        assert re.findall(r"([\d.]+) ops/s", text)[0] == str(rate), text
