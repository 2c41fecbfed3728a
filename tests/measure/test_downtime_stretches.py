"""A report has the stretches of each downtime, so that a server's log can confirm them."""

import pytest
from simulated_store import Outage, Store, simulate

from ycsbpy.report.summary_json import summary_from_json, summary_to_json

PAUSES = ((11.2, 11.8), (13.5, 14.3), (16.0, 16.7))


def run_with_pauses(effect, **settings):
    store = Store(outages=tuple(Outage(start, end, effect) for start, end in PAUSES))
    return simulate(store, threadcount=200, target=200, allowerrors="100%", **settings)


@pytest.mark.parametrize(("effect", "kind"), [("hang", "TOTAL"), ("fail", "TOTAL"), ("read-only", "UPDATE")])
@pytest.mark.parametrize(
    "settings", [{"during": lambda: None, "steady": 10}, {"duration": 30}], ids=["command", "outage"]
)
def test_the_stretches_are_the_pauses_and_add_up_to_the_downtime(effect, kind, settings):
    summary = summary_from_json(summary_to_json(run_with_pauses(effect, **settings)))
    (impact,) = summary.impacts
    stretches = impact.during.downtime_stretches
    assert [(one.start_s, one.end_s) for one in stretches] == [pytest.approx(one, abs=0.1) for one in PAUSES]
    assert {one.kind for one in stretches} == {kind}
    assert sum(one.end_s - one.start_s for one in stretches) == pytest.approx(impact.during.downtime_s)
    for one in stretches:
        assert (one.start_wall_ns - summary.started_wall_ns) / 1e9 == one.start_s
        assert (one.end_wall_ns - summary.started_wall_ns) / 1e9 == one.end_s
    assert impact.before.downtime_stretches == impact.after.downtime_stretches == ()


def test_a_report_without_stretches_keeps_its_downtime():
    stored = summary_to_json(run_with_pauses("hang", duration=30))
    del stored["impacts"][0]["during"]["downtime_stretches"]
    during = summary_from_json(stored).impacts[0].during
    assert (during.downtime_stretches, during.downtime_count) == ((), 3)
