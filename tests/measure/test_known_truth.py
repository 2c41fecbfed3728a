"""Whole jobs on a simulated store, whose figures and verdicts must agree with that store's own log.

The truth is computed here from the log alone. ``draw_example(seed)`` shows the settings of a failed example.
"""

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, replace
from itertools import accumulate, pairwise
from random import Random

import pytest
from simulated_store import SECOND, Outage, Store, exit_code, simulate

from ycsbpy.measure.outages.client_limits import with_client_limits


@dataclass
class Example:
    store: Store
    command: str
    settings: dict
    normal_rate: float
    """The throughput that the clients get without an outage."""


def draw_example(seed):
    rng = Random(seed)
    kind = rng.choice(["run", "run", "during", "load"])
    target = rng.choice([None, 100, 150, 150, 300] if kind != "load" else [None, None, 150])
    seconds = rng.choice([6, 9.5, 16, 25, 32])
    latency = rng.choice([0.002, 0.01, 0.01, 0.04] + [0.4, 1.5] * (kind == "run" and target is not None))
    settings = {"allowerrors": rng.choice(["0", "100%"])}
    if target:
        clients = rng.choice([1, 8, 64, 1000, 4000, "auto", "auto"])
        capacity = target * rng.choice([1.5, 3, 100, 100] + [0.4, 0.7, 0.95] * (kind == "run"))
        settings |= {"target": target, "arrivals": rng.choice(["uniform", "uniform", "poisson"])}
        settings |= {"catchup": rng.choice(["burst", "burst", "paced", "none"])} if kind != "load" else {}
        if kind != "run" and clients != "auto":
            clients = max(clients, math.ceil(5 * target * latency))
    else:
        clients, capacity = rng.choice([1, 2, 8, 24]), rng.choice([150, 300])
        latency = min(latency, clients / 100)
    normal_rate = min(target or math.inf, capacity, math.inf if clients == "auto" else clients / latency)
    first = rng.choice([rng.uniform(0.3, 3), rng.uniform(3, seconds), rng.uniform(seconds - 3, seconds)])
    lengths = [1.6, 3, 3.6, 7, 15]
    if kind == "during":
        steady = rng.choice([3, 5, 12])
        settings |= {"during": lambda: None, "steady": steady, "slo": "during.rate>=60%,during.downtime<2.5s"}
        lengths = [one for one in lengths if one < 4 * steady]  # the run waits for five steady periods
        first = steady + 1 + rng.uniform(0.05, 0.9)
    elif kind == "load" or (target and rng.random() < 0.25):
        settings["recordcount" if kind == "load" else "operationcount"] = round(seconds * (target or normal_rate))
    else:
        settings["duration"] = seconds
    if target and kind == "run":
        settings["slo"] = "rate>=97%"
    outages = []
    effect, share = rng.choice([("hang", 1), ("hang", 1), ("fail", 1), ("hang", 0.4), ("fail", 0.4), ("read-only", 1)])
    freeze = 0.4 if effect == "hang" and share < 1 and target else 0.0
    for _ in range(rng.choice([0, 1, 1, 1, 2, 3] if kind != "during" else [0, 1, 1, 1])):
        outages.append(Outage(first, first + rng.choice(lengths), effect, share, freeze))
        first = outages[-1].end + rng.choice([2.5, 14])
    store = Store(capacity, latency, rng.choice([0, 0.3]), tuple(outages), rng.choice([2, 60, 60]), seed)
    return Example(store, "load" if kind == "load" else "run", {"threadcount": clients, **settings}, normal_rate)


class Truth:
    """What has really happened, by the store's log."""

    def __init__(self, example):
        self.example, self.log, settings = example, example.store.log, example.settings
        self.target = settings.get("target")
        self.count = settings.get("operationcount") or settings.get("recordcount")
        first_attempts = (
            {one.key: one for one in reversed(self.log)}.values() if example.command == "load" else self.log
        )
        self.last_sent = settings.get("duration") or max(one.arrived for one in first_attempts)
        self.successes = sorted(one.ended for one in self.log if one.is_ok)
        self.failures = [one for one in self.log if not one.is_ok]

    def share_of_target(self):
        """The store has caught up with a request when only the request's own work is left.

        If it hangs at the end, the requests that would still have been under way anyway are not missing yet.
        """
        due = self.count or self.target * self.last_sent
        caught_up = sorted(one.ended - one.work for one in self.log if one.is_ok)
        end = max(due / self.target, self.last_sent)
        moments = [end, *(at for at in caught_up if at > end)]
        shares = [bisect_right(caught_up, at + 1e-6) / (self.target * at) for at in moments]
        if self.hang_at(end):
            under_way = min(self.target * self.example.store.latency, self.most_in_flight())
            shares.append(bisect_right(self.successes, end) / (self.target * end - under_way))
        return max(shares)

    def hang_at(self, second):
        outages = self.example.store.outages
        return next((one for one in outages if one.effect == "hang" and one.start < second < one.end), None)

    def gaps(self, shortest):
        """Return the stretches without a success that began before the last request, of reads or else of writes."""
        found = []
        for is_write in {one.is_write for one in self.log}:
            times = sorted(one.ended for one in self.log if one.is_ok and one.is_write == is_write)
            pairs = pairwise([*times, max([self.last_sent, *times])])
            found.append([(start, end) for start, end in pairs if min(end, self.last_sent) - start >= shortest])
        return max(found, key=total)

    def throughput(self, start, end):
        """Return the share of the normal throughput between two seconds. It was normal before the run."""
        count = bisect_left(self.successes, end) - bisect_left(self.successes, start)
        return (count / self.example.normal_rate + max(0, -start)) / (end - start)

    def worst(self, seconds):
        last = math.floor(self.last_sent + (0.1 if self.target else 0))
        return min(self.throughput(end - seconds, end) for end in range(1, last + 1))

    def most_in_flight(self):
        changes = sorted([*((one.arrived, 1) for one in self.log), *((one.ended, -1) for one in self.log)])
        return max(accumulate(change for _, change in changes))

    def last_disturbed(self):
        """Return when the last request ended that failed, hung, or was part of catching up."""
        seconds = range(1, math.floor(self.last_sent) + 1)
        catching_up = [end for end in seconds if self.throughput(end - 1, end) > 1.1 and self.target]
        longest_wait = 0.1 if self.target else 0.1 + self.example.settings["threadcount"] / self.example.store.capacity
        hit = [one.ended for one in self.log if not one.is_ok or one.ended - one.arrived - one.work > longest_wait]
        retried = {one.key for one in self.failures} if self.example.command == "load" else ()
        hit += [one.ended for one in self.log if one.key in retried]
        return max([0, *catching_up, *hit, *(end for _, end in self.gaps(0.25))])


def total(gaps):
    return sum(end - start for start, end in gaps)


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


def is_outage_certain(truth, outages):
    """Whether the run has seen enough of an outage, and of a healthy store, that it must report one."""
    first, last, end = outages[0], outages[-1], truth.last_sent
    if first.start > end - 3.2:
        return bool(truth.gaps(2.1))
    if first.share < 1 and first.effect == "fail" and truth.example.command == "load":
        return False  # its retries hide the errors
    if first.share < 1 and first.start < 1 and last.end > end - 3.2:
        return False
    return min(one.end - one.start for one in outages) >= 3 or bool(truth.gaps(1.5) or truth.failures)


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
    example = draw_example(seed)
    summary = simulate(example.store, example.command, **example.settings)
    truth, store = Truth(example), example.store
    check_blame(truth, summary)
    seems_slow = store.outages and store.outages[0].start < min(one.ended for one in truth.log)
    if truth.target and not seems_slow:  # a stall before the first response looks like the store's latency
        check_share_of_target(truth, summary)
    clients = example.settings["threadcount"]
    has_spare_clients = clients == "auto" or clients > 3 * (truth.target or 0) * store.latency
    if store.latency < 0.1 and store.capacity > (truth.target or 0) and has_spare_clients:
        check_outages(truth, summary)
    check_exit_code(truth, summary)


@pytest.mark.long
@pytest.mark.parametrize(
    "seed", [*range(80), *(pytest.param(one, marks=pytest.mark.release) for one in range(80, 800))]
)
def test_a_job_agrees_with_the_log_of_its_store(seed):
    check_example(seed)
