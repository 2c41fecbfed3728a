"""Time lines of runs whose truth is known: a queue with planted stalls, and throughput with correlated noise."""

import math
from collections import defaultdict
from random import Random

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.measure.count_types import Accounting, Series
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.period_metrics import measure_impacts
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import Window, WindowSeries

SECOND = 10**9
ORIGIN_S = 1_000_000


def counts_of(latencies):
    counts = LatencyCounts()
    for seconds, times in latencies:
        counts.record(round(seconds * SECOND), times)
    return counts


def summary_of(windows, target=None, series=None):
    done = sum(part.count for window in windows for part in window.series.values())
    ended, length = Accounting(done, done), windows[-1].end_ns
    return Summary(
        "run", ORIGIN_S * SECOND, length, 0, 1, target, ended, {"READ": ended}, series or {}, windows=windows
    )


def queue(seconds, stalls=(), target=None, service_s=lambda _: 0.01):
    """One client on a server that stands still in each (start, length) of ``stalls``."""
    by_second, now, number = defaultdict(list), 0.0, 0
    while now < seconds:
        due = number / target if target else now
        sent = max(now, due)
        now, number = sent + service_s(sent), number + 1
        now = max([now, *(start + length for start, length in stalls if start <= now < start + length)])
        by_second[int(now)].append((now - sent, now - due))

    def histograms(pairs):
        return [counts_of((pair[side], 1) for pair in pairs) for side in range(2 if target else 1)]

    windows = []
    for second in range(seconds):
        part = WindowSeries(*(one.coarse() for one in histograms(by_second[second])))
        windows.append(Window(second * SECOND, (second + 1) * SECOND, {"READ": part} if part.count else {}))
    whole = Series(*histograms([pair for second in range(seconds) for pair in by_second[second]]))
    return summary_of(windows, target, {"READ": whole, "TOTAL": whole})


def command(start_s, returned_s, **more):
    return Impact("command", "sleep", round((ORIGIN_S + start_s) * SECOND), returned_s, **more)


def noisy_sleep(rng: Random, correlation: float, deviation: float, drop: float = 0.0) -> Impact:
    """The impact of ``sleep 60`` on a closed loop. The p99 has noise of its own, three times that of the rate."""
    windows, levels = [], [rng.gauss(0, 1), rng.gauss(0, 1)]
    for second in range(182):
        levels = [correlation * level + rng.gauss(0, math.sqrt(1 - correlation**2)) for level in levels]
        rate = round(5000 * math.exp(deviation * levels[0]) * (1 - drop * (61 <= second < 121)))
        tail = 4 * math.exp(3 * deviation * levels[1])
        slow = [(10 / rate * tail * (1 + step / 4), rate // 200) for step in range(6)]
        part = WindowSeries(counts_of([(10 / rate, rate - 6 * (rate // 200)), *slow]).coarse())
        windows.append(Window(second * SECOND, (second + 1) * SECOND, {"READ": part}))
    return measure_impacts(summary_of(windows), [(command(61.01, 60), 0)])[0]


def shows_a_cost(impact: Impact) -> bool:
    """Whether anything in the result says that the clients fared worse."""
    changes = [item for period in impact.periods.values() for item in period.changes.items()]
    return impact.recovered_s != 0 or any(change < 0 if "rate" in name else change > 0 for name, change in changes)
