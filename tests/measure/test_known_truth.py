"""Whole jobs on a simulated store, whose figures and verdicts must agree with that store's own log.

The truth is computed from the log alone. ``draw_tidy_job(seed)`` shows the settings of a failed example.
"""

import math
from dataclasses import replace

import pytest
from drawn_jobs import draw_tidy_job
from logged_truth import Truth, is_outage_certain, total
from simulated_store import SECOND, exit_code

from ycsbpy.measure.outages.client_limits import with_client_limits


def verdict_of(summary, name):
    return next(one for one in summary.objectives if one.objective.name == name)


def check_share_of_target(truth, summary):
    share, settings = truth.share_of_target(), truth.example.settings
    due = truth.count or truth.target * truth.last_sent
    # A run ends within a second, whose responses are divided by estimate. The truth has the mean of random arrivals.
    doubt = 0.02 + (3.5 / math.sqrt(due) if settings["arrivals"] == "poisson" else 0)
    if share < 0.9:  # ycsbpy knows only the second in which the responses of a backlog came
        doubt += share * (0.5 + truth.example.store.latency) * truth.target / due
    end = due / truth.target
    if (hang := truth.hang_at(end)) and hang.start > math.floor(end):  # that second's responses seem spread over it
        doubt += (math.ceil(end) - end) * truth.target / due
    assert summary.target_share == pytest.approx(share, abs=doubt), "share of the target"
    if "rate>=97%" in settings.get("slo", "") and abs(share - 0.97) > doubt:
        assert verdict_of(summary, "rate").met == (share > 0.97), "rate SLO"
    missed = [one for one in summary.problems if one.kind == "target_missed"]
    if not truth.failures and abs(share - 0.98) > doubt:
        assert bool(missed) == (share < 0.98), "warning about the target"
    if settings["threadcount"] == "auto":
        assert not any(one.cause in ("few_clients", "sent_late", "client_cpu") for one in missed), "blame"


def check_outages(truth, summary):
    """Compare the accounts of the outages, for a store that is quick and keeps up between them."""
    example, impacts = truth.example, summary.impacts
    outages = [one for one in example.store.outages if one.start < truth.last_sent]
    if not outages:
        assert all(one.recovered_s == 0 and not one.during.downtime_s for one in impacts), "no outage"
    if not outages or not is_outage_certain(truth, outages):
        return
    assert impacts, "an outage"
    downtimes = [one.during.downtime_s for one in impacts]
    assert None not in downtimes, "downtime"
    # The manual promises 0.3 s for each stretch. The last second, in which the run stopped sending, may be left out.
    doubt = 0.3 * len(outages) + (outages[-1].end > truth.last_sent) * ((truth.last_sent + 0.1) % 1)
    assert total(truth.gaps(2.1)) - doubt <= sum(downtimes) <= total(truth.gaps(0.2)) + doubt, "downtime"
    if outages[-1].start < truth.last_sent - 3.2:
        assert total(truth.gaps(1.5)) - doubt <= sum(downtimes), "downtime"
        is_regular = example.settings.get("arrivals") != "poisson" and not example.store.jitter
        # An edge of ten seconds can shift by 0.3 s. A second with 100 random operations varies by 10 %.
        check_depth(truth, summary, doubt=0.03 if is_regular else 0.13)
        check_recovery(truth, summary, outages[-1].end, is_regular=is_regular)


def check_depth(truth, summary, doubt):
    periods, normal = [one.during for one in summary.impacts], truth.example.normal_rate
    worst = min(one.worst_rate for one in periods) / normal
    assert worst == pytest.approx(truth.worst(10), abs=doubt), "worst ten seconds"
    lowest = min(one.lowest_rate for one in periods) / normal
    assert lowest == pytest.approx(truth.worst(1), abs=2 * doubt), "worst second"
    if "during" not in truth.example.settings:
        return
    if truth.last_disturbed() > truth.last_sent:
        assert not any(one.met for one in summary.objectives), "SLOs of a period that has not ended"
        return
    if abs(truth.worst(10) - 0.6) > doubt:
        assert verdict_of(summary, "during.rate").met == (truth.worst(10) > 0.6), "during.rate"
    if abs(total(truth.gaps(0.25)) - 2.5) > 0.4:  # the downtime's 0.3 s, and a slot at each end
        assert verdict_of(summary, "during.downtime").met == (total(truth.gaps(0.25)) < 2.5), "during.downtime"


def check_recovery(truth, summary, outage_end, *, is_regular):
    last = max(summary.impacts, key=lambda one: one.started_wall_ns)
    if last.recovered_s is None:
        assert not is_regular or truth.last_disturbed() > truth.last_sent - 3, "no recovery"
        return
    recovered = (last.started_wall_ns - summary.started_wall_ns) / SECOND + last.recovered_s
    # Recovery is given in whole seconds. With random arrivals, the next few may be low by chance.
    latest = max(outage_end, truth.last_disturbed()) + (1.1 if is_regular else 5)
    assert outage_end - 1 <= recovered <= latest, "recovery"


def check_blame(truth, summary):
    """The clients can be blamed only if all were waiting. Only probes or TiKV's stores make ycsbpy say so."""
    if truth.example.command == "load" and truth.failures:
        return  # a client also waits between its retries
    probed = replace(summary, impacts=tuple(replace(one, probes_succeeded=True) for one in summary.impacts))
    if any("waiting" in one.client_limit for one in with_client_limits(probed, {}).impacts):
        assert truth.most_in_flight() >= 0.8 * summary.clients, "blame on the clients"  # "all" begins at 80 %


def check_exit_code(truth, summary):
    codes = {5} if any(not one.met for one in summary.objectives) else set()
    if truth.example.command == "run":
        assert summary.accounting.failed == len(truth.failures), "errors"
        codes |= {1} if truth.failures and truth.example.settings["allowerrors"] == "0" else set()
    assert summary.accounting.ok == len(truth.successes), "successes"
    assert exit_code(summary) in (codes or {0}), "exit code"


def check_example(seed):
    example = draw_tidy_job(seed)
    summary = example.run()
    truth = Truth(example)
    check_blame(truth, summary)
    if truth.has_known_share():
        check_share_of_target(truth, summary)
    if truth.has_clear_outages():
        check_outages(truth, summary)
    check_exit_code(truth, summary)


@pytest.mark.long
@pytest.mark.parametrize(
    "seed", [*range(80), *(pytest.param(one, marks=pytest.mark.release) for one in range(80, 800))]
)
def test_a_job_agrees_with_the_log_of_its_store(seed):
    check_example(seed)
