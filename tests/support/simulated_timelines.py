"""Time lines of runs whose truth is known: a queue with planted stalls, and throughput with correlated noise."""

import math
from collections import defaultdict
from typing import TYPE_CHECKING

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.measure.collector import LatencyCollector, new_latency_recorder
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.outages.period_metrics import measure_impacts
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.window_index import append_window
from ycsbpy.measure.windows import Window, WindowLog, WindowSeries
from ycsbpy.ops import OpKind, Outcome

if TYPE_CHECKING:
    from random import Random

SECOND = 10**9
ORIGIN_S = 1_000_000


def counts_of(latencies):
    counts = LatencyCounts()
    for seconds, times in latencies:
        counts.record(round(seconds * SECOND), times)
    return counts


def summary_of(windows, target=None, series=None):
    done = sum(part.count for window in windows for part in window.series.values())
    failed = sum(part.count for window in windows for name, part in window.series.items() if name.endswith("-FAILED"))
    ended, length = Accounting(done, done - failed, failed=failed), windows[-1].end_ns
    return Summary(
        "run", ORIGIN_S * SECOND, length, 0, 1, target, ended, {"READ": ended}, series or {}, windows=windows
    )


class TimeLine(WindowLog):
    """Windows together with their activity, so that they can be replayed."""

    def __init__(self):
        super().__init__()
        self.activities = []

    def add(self, window, activity):
        append_window(self, window, activity)
        self.activities.append(activity)


def record(ended, seconds, target=None, sends_until=math.inf):
    """Measure operations as a run does. Each is (kind, outcome, due, sent, ended), with times in seconds."""
    recorder = new_latency_recorder(paced=bool(target))
    collector = LatencyCollector([recorder], 0, paced=bool(target), keeps_all_windows=False)
    by_second, windows = defaultdict(list), TimeLine()
    for kind, outcome, *times in ended:
        by_second[int(times[-1])].append((kind, outcome, *(round(at * SECOND) for at in times)))
    for second in range(seconds):
        for operation in by_second[second]:
            recorder.record(*operation)
        window = collector.close_window((second + 1) * SECOND, is_sending=second < sends_until)
        windows.add(window, collector.activity)
    return summary_of(windows, target, collector.cumulative_latencies())


def queue(seconds, stalls=(), target=None, service_s=lambda _: 0.01, fails=lambda *_: False, kinds=(OpKind.READ,)):
    """One client on a server that stands still in each (start, length) of ``stalls``, and ``fails(kind, time)``."""
    ended, now, number = [], 0.0, 0
    while now < seconds:
        due = number / target if target else now
        sent, kind = max(now, due), kinds[number % len(kinds)]
        now, number = sent + service_s(sent), number + 1
        now = max([now, *(start + length for start, length in stalls if start <= now < start + length)])
        ended.append((kind, Outcome.FAILED if fails(kind, sent) else Outcome.OK, due, sent, now))
    return record(ended, seconds, target)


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
