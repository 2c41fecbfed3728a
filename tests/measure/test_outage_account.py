"""The account of an outage, on time lines whose truth is known: downtime, what caused it, and what is said about it."""

import random
from dataclasses import replace

import pytest
from concluding import concluded, with_commands
from simulated_timelines import ORIGIN_S, SECOND, TimeLine, command, counts_of, queue, record

import ycsbpy
from ycsbpy.conclusion.phase import with_recovery_stats
from ycsbpy.measure.count_types import ErrorCount
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.facts import ConnectionBreak, with_facts
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.outages.period_metrics import judge_period
from ycsbpy.measure.outages.stalls import stall_warning, total_stall_ns
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.server_info import ServerCounters
from ycsbpy.measure.windows import StoreWindow
from ycsbpy.ops import TOTAL, OpKind, Outcome
from ycsbpy.report.formatting.impacts import build_period_table, describe_cost

BOTH = (OpKind.READ, OpKind.UPDATE)


def account(summary, *commands, steady_s=10, events=()):
    return concluded(with_commands(summary, *commands, steady_s=steady_s) if commands else summary, events)


def judged(text, summary):
    return judge_period(Objective.parse(text), summary.impacts[0], summary)


@pytest.mark.parametrize("target", [None, 100])
@pytest.mark.parametrize("stalls", [[(12.3, 0.5)], [(12.05, 1.9)], [(12.8, 0.4), (14.5, 3.3)]])
def test_downtime_is_exact_within_and_across_seconds(target, stalls):
    timeline = queue(40, stalls, target, service_s=lambda _: 0.002 if target else 0.01, kinds=BOTH)
    (impact,) = account(timeline, command(11, 5)).impacts
    assert impact.during.downtime_s == pytest.approx(sum(length for _, length in stalls), abs=0.1)
    assert (impact.before.downtime_s, impact.after.downtime_s, impact.during.down_operation) == (0, 0, TOTAL)


def test_a_server_that_only_refuses_writes_is_down():
    timeline = queue(40, fails=lambda kind, at: kind == OpKind.UPDATE and 12.4 < at < 15, kinds=BOTH)
    summary = account(timeline, command(11, 1))
    during = summary.impacts[0].during
    assert (during.downtime_s, during.down_operation) == (pytest.approx(2.6, abs=0.1), "UPDATE")
    assert [judged(f"during.downtime<{limit}", summary).met for limit in ("2s", "3s")] == [False, True]


def test_a_rare_operation_is_down_from_its_first_blocked_attempt():
    summary = account(queue(40, [(12, 5)], target=5), command(11, 1))
    assert summary.impacts[0].during.downtime_s == pytest.approx(5, abs=0.2)
    assert [judged(f"during.downtime<{limit}", summary).met for limit in ("4s", "6s")] == [False, True]


def test_a_limit_below_the_shortest_visible_downtime_is_not_met():
    summary = account(queue(40, [(12.1, 0.6)], target=12), command(11, 1))
    assert [judged(f"during.downtime<{limit}", summary).met for limit in ("500ms", "2s")] == [False, True]


def test_a_partial_outage_shows_as_low_throughput():
    (impact,) = account(queue(40, service_s=lambda at: 0.0125 if 12 < at < 20 else 0.01), command(11, 1)).impacts
    assert (impact.during.downtime_s, round(impact.low_s)) == (0, 8)


def test_seconds_that_are_low_by_chance_do_not_prolong_an_outage():
    rates = [(85, 115)[second % 2] for second in range(61)]
    rates[35:38] = [88, 88, 88]
    timeline = queue(60, [(32, 3)], service_s=lambda at: 1 / rates[int(at)])
    (impact,) = account(timeline, command(31, 1), steady_s=30).impacts
    assert impact.recovered_s == pytest.approx(4, abs=1)


def test_only_the_first_late_span_extends_a_command():
    first, other = account(queue(120, [(52, 3), (75.2, 4)]), command(31, 0.1), steady_s=30).impacts
    assert (first.during.end_s, round(first.during.downtime_s)) == (56, 3)
    assert (other.kind, other.during.start_s, round(other.during.downtime_s)) == ("outage", 75, 4)


def test_a_span_after_a_disturbed_command_and_one_before_it_stand_by_themselves():
    summary = account(queue(120, [(10, 2.5), (32, 3), (52, 4)]), command(31, 5), steady_s=30)
    found = [(one.kind, round(one.during.downtime_s * 2)) for one in summary.impacts]
    assert found == [("command", 6), ("outage", 8), ("outage", 5)]
    assert with_recovery_stats(summary, ()) == summary


def test_a_later_blip_is_no_part_of_the_recovery_time():
    timeline = queue(130, [(12, 8), (98.2, 0.6)], target=50)
    (impact,) = account(timeline, command(11, 25, settled_s=88)).impacts
    assert impact.recovered_s == pytest.approx(17, abs=1)
    assert impact.during.end_s == 100


def test_brief_gaps_after_a_disturbed_command_are_no_outage():
    timeline = queue(60, [(12, 3), (40.2, 0.3), (45.2, 0.3)], target=100, service_s=lambda _: 0.001)
    (impact,) = account(timeline, command(11, 5)).impacts
    assert impact.after.downtime_s == pytest.approx(0.6, abs=0.1)


def test_a_standstill_is_never_noise():
    rng = random.Random(3)
    speeds = [rng.choice([0.004, 0.01, 0.05]) for _ in range(99)]
    (impact,) = account(queue(40, [(11.2, 10)], service_s=lambda at: speeds[int(at) // 3]), command(11, 10)).impacts
    assert impact.during.changes["rate"] < -0.5
    assert impact.during.max_ns == pytest.approx(10 * SECOND, rel=0.01)
    assert impact.during.changes.get("p99_ns") != 0


def test_periods_end_when_the_run_stops_sending():
    served = [(OpKind.READ, Outcome.OK, at / 50, at / 50, at / 50 + 0.01) for at in range(30 * 50)]
    timeline = record([*served, (OpKind.READ, Outcome.FAILED, 29.5, 29.5, 38.5)], 39, sends_until=30)
    summary = account(timeline, command(11, 1))
    (impact,) = summary.impacts
    assert (impact.after.end_s, impact.after.downtime_s, impact.after.errors) == (30, 0, 1)
    assert judged("after.rate>=99%", summary).met
    assert not judged("after.TOTAL.errors<=0%", summary).met
    assert not with_recovery_stats(timeline, ()).impacts


@pytest.mark.parametrize("target", [None, 50])
def test_why_names_an_outage_that_does_not_end(target):
    summary = account(replace(queue(40, [(12, 99)], target), diagnosis=Diagnosis(40)), command(11, 1))
    assert [finding.rule for finding in summary.findings] == ["disruption"]
    assert "28.0 s" in summary.findings[0].evidence


def with_restart(summary, at_s, servers=("a:1",)):
    """Attach what a driver and its watcher see of a restart."""
    at_ns = round((ORIGIN_S + at_s) * SECOND)
    summary = replace(summary, diagnosis=Diagnosis(0, _counters=ServerCounters(restarted=servers)))
    lost = make_problem(ProblemKind.CONNECTIONS_LOST, "")
    return with_facts(summary, observed=(lost,), breaks=(ConnectionBreak("redis at a:1", at_ns, at_ns),))


@pytest.mark.parametrize(
    ("stalls", "restart_s", "kinds", "shown"),
    [
        ([(12, 4)], 12, set(), set()),
        ([(12, 4), (30, 3)], 30, {"no_answers", "connections_lost", "server_restarted"}, set()),
        ([], 12, {"connections_lost", "server_restarted"}, set()),
        ([(12, 4)], 45, {"connections_lost", "server_restarted"}, {"connections_lost", "server_restarted"}),
    ],
)
def test_only_what_the_command_has_caused_needs_no_warning(stalls, restart_s, kinds, shown):
    summary = account(with_restart(queue(50, stalls), restart_s), command(11, 5))
    assert {one.kind for one in summary.problems} == kinds
    assert {one.kind for one in summary.problems if one.cause != "outage"} == shown
    named = [
        one.during.start_s <= restart_s <= one.during.end_s for one in summary.impacts if "restarted" in one.servers
    ]
    assert named == ([] if shown else [True])


def test_two_outages_with_broken_connections_leave_open_which_was_the_restart():
    summary = with_restart(queue(50, [(12, 4), (30, 3)]), 12)
    later = ConnectionBreak("redis at a:1", *[(ORIGIN_S + 30) * SECOND] * 2)
    summary = account(with_facts(summary, breaks=(*summary._facts.breaks, later)))
    assert ["a:1" in one.servers and "restarted" not in one.servers for one in summary.impacts] == [True, True]
    assert [one.kind for one in summary.problems if one.cause != "outage"] == ["server_restarted"]


def test_one_restart_has_one_block():
    summary = account(with_restart(queue(40, [(12, 3)]), 12))
    text = ycsbpy.table(summary)
    assert [text.count(words) for words in ("Outage at", "restarted", "Connections lost", "No responses")] == [
        1,
        1,
        0,
        0,
    ]
    assert text.startswith("! ")


def test_the_result_begins_with_the_only_account_of_an_outage():
    summary = account(queue(40, fails=lambda _, at: 12 < at < 16), command(11, 1))
    text = " ".join(ycsbpy.table(summary).split())
    assert text.index(describe_cost(summary.impacts[0])) < text.index("ops/s")
    assert summary.recovery.first_error_ns == 12 * SECOND
    assert summary.recovery.text[:15] not in text


def test_writes_with_an_unknown_outcome_are_not_said_to_have_failed():
    starts = [step / 100 for step in range(4000)]
    ended = [(OpKind.UPDATE, Outcome.UNKNOWN if 12 <= at < 16 else Outcome.OK, at, at, at + 0.005) for at in starts]
    [impact] = account(record(ended, 40), command(11, 1)).impacts
    assert impact.during.errors == 400
    assert "400" in describe_cost(impact)
    assert "fail" not in describe_cost(impact)


@pytest.mark.parametrize(("share_left", "rules_out_a_dip"), [(1.0, True), (0.4, False)])
def test_a_dip_that_the_noise_hides_is_not_ruled_out(share_left, rules_out_a_dip):
    [impact] = account(queue(40), command(11, 1)).impacts
    impact = replace(impact, during=replace(impact.during, worst_rate=share_left * impact.before.rate))
    assert impact.recovered_s == 0
    assert ("may hide a dip" not in describe_cost(impact)) == rules_out_a_dip


@pytest.mark.parametrize(("served_by_new_store", "warnings"), [(0, 2), (25, 1)])
def test_a_store_that_served_nothing_is_named(served_by_new_store, warnings):
    timeline, windows = queue(40), TimeLine()
    for window, activity in zip(timeline.windows, timeline.windows.activities, strict=True):
        requests = {1: 75, 4: served_by_new_store * (window.start_ns >= 16 * SECOND)}
        stores = {store: StoreWindow(counts_of([(0.01, count)]).coarse()) for store, count in requests.items()}
        windows.add(replace(window, stores=stores), activity)
    scaling = command(11, 5, replicas={1: (9, 5), 2: (9, 9), 4: (0, 4)})
    lost = ClusterEvent((ORIGIN_S + 13) * SECOND, "lost", "", 2)
    summary = account(replace(timeline, windows=windows), scaling, events=[lost])
    assert summary.impacts[0].requests[4] == (0, served_by_new_store / 100)
    assert [problem.kind for problem in summary.problems] == ["not_affected"] * warnings


@pytest.mark.parametrize("stall", [(12.1, 1.7), (12.9, 1.2), (12.5, 4)])
def test_a_restart_has_one_figure(stall):
    timeline = queue(40, [stall], fails=lambda _, at: stall[0] - 0.015 < at < stall[0])
    summary = account(timeline)
    (impact,) = summary.impacts
    assert impact.during.downtime_s == total_stall_ns(summary) / SECOND == pytest.approx(stall[1], abs=0.1)
    assert summary.recovery.back_ns / SECOND == pytest.approx(impact.recovered_s)
    assert summary.recovery.rate_before == impact.before.rate
    assert [one.text for one in summary.problems if one.kind == "no_answers"] == [stall_warning(summary).text]
    assert stall_warning(summary) != stall_warning(timeline)


def test_a_workload_that_pauses_or_slows_down_has_no_outage():
    starts = [step / 100 for step in range(6000) if not 1200 < step < 1500]
    ended = [(OpKind.READ, Outcome.OK, at, at, at + (0.7 if at == 40 else 0.001)) for at in starts]
    assert not account(record(ended, 60)).impacts
    assert not account(queue(90, [(40, 0.6)], target=80, service_s=lambda at: 0.01 if at < 20 else 0.03)).impacts


@pytest.mark.parametrize("has_broken", [False, True])
def test_a_pause_with_a_timeout_is_described_as_it_was(has_broken):
    ended = [(OpKind.READ, Outcome.OK, *[step / 100] * 3) for step in range(1400) if not 500 < step < 900]
    ended += [(OpKind.UPDATE, Outcome.UNKNOWN, 5, 5, 8), (OpKind.READ, Outcome.OK, 8, 8, 9)]
    errors = (ErrorCount("UPDATE", "UNKNOWN", "timeout", 1), ErrorCount("READ", "FAILED", "connection_lost", 1))
    breaks = (ConnectionBreak("a:1", *[(ORIGIN_S + 8) * SECOND] * 2),) * has_broken
    summary = replace(record(ended, 14), errors=errors)
    summary = with_facts(summary, observed=(make_problem(ProblemKind.CONNECTIONS_LOST, ""),), breaks=breaks)
    (impact,) = account(summary, command(5, 0), steady_s=4).impacts
    assert ("a:1" in impact.servers, impact.notes, impact.during.max_ns) == (has_broken, (), 3 * SECOND)
    assert "worst 10 s: p99" not in [row[0] for row in build_period_table(impact)]


def planted_run(rng, fault, start, length):
    """Return a minute of about 100 operations a second at random times, and a command from second 21 to 23."""
    target = rng.choice([None, 100])
    ended, due, now = [], 0.0, 0.0
    while now < 75:
        due = due + rng.expovariate(target) if target else now
        sent, kind = max(now, due), rng.choice(BOTH)
        is_hit = start <= sent < start + length
        now = sent + rng.expovariate(2000 if target else 100) * (3 if fault == "drop" and sent >= start else 1)
        if fault == "stall" and start <= now < start + length:
            now = start + length
        is_failed = is_hit and (fault == "errors" or (fault == "read-only" and kind == OpKind.UPDATE))
        ended.append((kind, Outcome.FAILED if is_failed else Outcome.OK, due, sent, now))
    return account(record(ended, 75, target), command(21, 2), steady_s=20), target


@pytest.mark.parametrize("runs", [15, pytest.param(400, marks=pytest.mark.release)])
def test_no_figure_contradicts_a_planted_fault(runs):
    rng = random.Random(7)
    for _ in range(runs):
        fault = rng.choice(["stall", "errors", "read-only", "drop", "none"])
        start, length = rng.uniform(21.1, 60), rng.uniform(0.5, 10)
        summary, target = planted_run(rng, fault, start, length)
        case = (fault, start, length, target, [describe_cost(one) for one in summary.impacts])
        first, *others = summary.impacts
        down_s = first.during.downtime_s + (first.after.downtime_s if first.after else 0)
        assert sum(one.errors for one in first.periods.values()) == summary.accounting.failed, case
        if fault in ("none", "drop"):
            assert down_s <= (0.6 if fault == "drop" else 0), case
            assert fault == "drop" or (first.recovered_s, others) == (0, []), case
            assert fault == "none" or target or not first.after or first.after.changes["rate"] < 0 or others, case
            continue
        assert down_s == pytest.approx(length, abs=0.3), case
        if start < 43:
            assert not others, case
            assert first.during.downtime_s == down_s, case
            assert start + length - 0.1 <= 21 + first.recovered_s <= start + 1.2 * length + 2, case
            assert first.low_s <= length + 2, case
        elif start > 44.3:
            assert first.recovered_s == 0, case
            assert len(others) == 1 or (fault == "stall" and length < 1.1), case


def run_with_outages(rng, outages, share, *, hangs):
    """Return an open loop in which a share of the operations fail, or wait, in each (start, end) of ``outages``."""
    ended = []
    for step in range(9000):
        at, is_hit = step / 100, step // 2 * 0.618 % 1 < share  # spread evenly, so that chance leaves no downtime
        until = next((end for start, end in outages if start <= at < end and is_hit), at)
        outcome = Outcome.OK if hangs or until == at else Outcome.FAILED
        ended.append((BOTH[step % 2], outcome, at, at, (until if hangs else at) + rng.expovariate(500)))
    return record(ended, 90, 100)


@pytest.mark.parametrize("runs", [10, pytest.param(200, marks=pytest.mark.release)])
def test_partial_and_repeated_outages_have_the_same_figures_with_and_without_a_command(runs):
    rng = random.Random(11)
    for _ in range(runs):
        share, hangs, pause = rng.choice([0.3, 0.5, 1]), rng.random() < 0.5, rng.choice([4, 14])
        outages, start = [], rng.uniform(21.1, 23)
        for _ in range(rng.randint(1, 3)):
            outages.append((start, start + rng.uniform(1.2 if share == 1 else 3, 8)))
            start = outages[-1][1] + pause
        timeline, total_s = run_with_outages(rng, outages, share, hangs=hangs), sum(b - a for a, b in outages)
        for summary in (account(timeline), account(timeline, command(21, 2), steady_s=20)):
            impacts, case = summary.impacts, (share, hangs, outages, list(map(describe_cost, summary.impacts)))
            ends = [one.started_wall_ns / SECOND - ORIGIN_S + one.recovered_s for one in impacts]
            assert ends == pytest.approx([end for _, end in outages[0 if pause > 10 else -1 :]], abs=1.1), case
            down_s = sum(one.during.downtime_s for one in impacts)
            assert down_s == pytest.approx(total_s * (share == 1), abs=0.3 * len(outages)), case
            assert sum(one.low_s for one in impacts) == pytest.approx(total_s, abs=1.5 * len(outages)), case
            assert sum(one.during.errors for one in impacts) == summary.accounting.failed, case
            if recovery := summary.recovery:
                assert (recovery.first_error_ns + recovery.back_ns) / SECOND == pytest.approx(ends[0]), case
