"""Samples the server-side activity of the benchmark's sessions several times a second, and aggregates the samples.

The intervals are random, so that samples do not synchronise with a target rate. Each sample is weighted by the time
since the previous one.

SQL texts read from the server are never written to the report. The report shows the matching SQL from the scenario
script instead.
"""

from __future__ import annotations

import asyncio
import random
import re
import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from os.path import commonprefix
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import printable
from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.drivers.connection_log import ConnectionLog, current_connection_log, use_connection_log
from ycsbpy.measure.statement_names import statement_name
from ycsbpy.measure.waits import SessionActivity, SessionActivityTime, SessionWaitStats

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.measure.summary import Summary

_POLL_TIMEOUT_S = 3.0
_STOP_TIMEOUT_S = 0.2
_PAUSE_AFTER_FAILURE_S = 2.0
_FAST_POLLS_AT_START, _FAST_POLL_INTERVAL_S = 15, 0.1
"""The number and interval of the faster initial samples, which give a short phase enough data."""
_MAX_SESSIONS_AT_FULL_POLL_RATE = 64
"""The session count above which the sampling interval grows proportionally, to limit the cost to the server."""
_MAX_TRACKED_STATEMENTS = 2000
_MAX_STATEMENT_CHARS = 300
_MAX_TIME_BUCKETS = 240
_LITERAL_PATTERN = re.compile(r"""\$\d+|(?:\b_\w+ ?)?'(?:[^'\\]|\\.)*'?|-?\b\d[\w.]*""")
_MIN_MATCHING_PREFIX_FRACTION = 0.6
"""The threshold for recognising a benchmark statement in the server's list of running queries: the first 60% of the SQL
text must match. The rest may differ, because a driver may rewrite it."""


def session_application_name(config: Config) -> str:
    """Return the application name that identifies the benchmark's sessions on the server. It is the same in all workers
    and shards."""
    return f"ycsbpy {config.text('table')}".encode("ascii", "replace").decode()[:63]


class SessionsInSameState(NamedTuple):
    """The server sessions that were running the same statement in the same state, such as a lock wait, when sampled."""

    activity: SessionActivity
    statement_text: str
    session_count: int


class ActivitySample(NamedTuple):
    """One sample of session activity.

    ``lock_holder_activity`` is the activity of the session whose lock blocks others, if known. If that session belongs
    to another application, ``lock_holder_in_other_app`` identifies it.
    """

    session_groups: Sequence[SessionsInSameState]
    lock_holder_activity: SessionActivity | None = None
    lock_holder_in_other_app: str = ""


@dataclass
class _TimeBucket:
    """One point in the time series of server activity, averaged over several consecutive polls of the server's
    sessions.

    The timestamps and session counts are stored as sums. Divide them by ``sample_count`` to get the means.
    """

    sample_count: int = 0
    sum_of_sample_timestamps_s: float = 0.0
    sessions_by_activity: Counter[str] = field(default_factory=Counter)

    def __add__(self, other: _TimeBucket) -> _TimeBucket:
        return _TimeBucket(
            self.sample_count + other.sample_count,
            self.sum_of_sample_timestamps_s + other.sum_of_sample_timestamps_s,
            self.sessions_by_activity + other.sessions_by_activity,
        )


class SessionActivitySampler:
    """Polls what a server's sessions are doing or waiting for. A failed poll is skipped.

    - ``pause_s``: the mean of the random intervals between polls.
    - ``min_pause_s``: the shortest interval. InnoDB, for example, returns stale lock data if it is polled too often.
    - ``close``: a callback that runs when sampling ends.
    """

    def __init__(
        self,
        poll: Callable[[], Awaitable[ActivitySample]],
        pause_s: float,
        *,
        min_pause_s: float = 0.0,
        has_pooler: bool = False,
        close: Callable[[], None] = lambda: None,
    ) -> None:
        self._poll, self._pause_s, self._has_pooler, self._close = poll, pause_s, has_pooler, close
        self._min_pause_s = min_pause_s
        self._task: asyncio.Task[None] | None = None
        self._is_polling = self._must_stop = False
        self._samples = self._failures = self._max_sessions = 0
        self._why_failed = self._foreign_session = ""
        self._hits: Counter[tuple[str, str]] = Counter()
        self._seconds: defaultdict[tuple[str, str], float] = defaultdict(float)
        self._blocker_counts: Counter[str] = Counter()
        self._periods = [_TimeBucket()]
        self._samples_per_period = max(2, round(1 / pause_s))

    def start(self) -> None:
        log = ConnectionLog()  # keep the sampler's connection out of the clients' log
        log.listeners = current_connection_log().listeners  # but a load must hear if a borrowed connection has broken
        with use_connection_log(log):
            self._task = asyncio.create_task(self._run_sampling_loop())
        self._task.add_done_callback(lambda _: self._close())

    async def stop(self) -> None:
        """Stop sampling. Wait briefly for a sample in progress, because cancelling it would close its connection."""
        task, self._task, self._must_stop = self._task, None, True
        if task is None:
            return
        try:
            if self._is_polling:
                await asyncio.wait([task], timeout=_STOP_TIMEOUT_S)
        finally:
            task.cancel()
        await asyncio.wait([task])

    @property
    def why_sampling_failed(self) -> str:
        """The reason why all samples failed; empty if any succeeded, or if the phase was too short for one."""
        return f"what the clients waited for ({self._why_failed})" if self._failures and not self._samples else ""

    async def _run_sampling_loop(self) -> None:
        last_s, pause_s = time.monotonic(), min(self._pause_s, _FAST_POLL_INTERVAL_S)
        while not self._must_stop:
            min_s, max_s = (max(self._min_pause_s, factor * pause_s) for factor in (0.5, 1.5))
            await asyncio.sleep(random.uniform(min_s, max_s))  # noqa: S311  no secret
            sample = await self._poll_with_timeout()
            now_s = time.monotonic()
            if sample is None:
                pause_s = _PAUSE_AFTER_FAILURE_S
            else:
                self.add(sample, now_s - last_s, time.time())
                pause_s = (
                    self._pause_s
                    if self._samples >= _FAST_POLLS_AT_START
                    else min(self._pause_s, _FAST_POLL_INTERVAL_S)
                )
                pause_s *= max(1.0, self._max_sessions / _MAX_SESSIONS_AT_FULL_POLL_RATE)
            last_s = now_s

    async def _poll_with_timeout(self) -> ActivitySample | None:
        self._is_polling = True
        try:
            async with asyncio.timeout(_POLL_TIMEOUT_S):
                return await self._poll()
        except TimeoutError:
            self._why_failed = f"no response within {_POLL_TIMEOUT_S:g} s"
        except Exception as error:  # noqa: BLE001  whatever a server has sent, the run must go on
            self._why_failed = printable(one_line_message(error), 200)
        finally:
            self._is_polling = False
        self._failures += 1
        return None

    def add(self, sample: ActivitySample, duration_s: float, unix_time_s: float) -> None:
        """Add a sample, weighted by the ``duration_s`` that it covers."""
        self._samples += 1
        self._max_sessions = max(self._max_sessions, sum(seen.session_count for seen in sample.session_groups))
        if sample.lock_holder_activity is not None:
            self._blocker_counts[sample.lock_holder_activity.value] += 1
            self._foreign_session = sample.lock_holder_in_other_app or self._foreign_session
        period = self._current_time_bucket()
        period.sample_count += 1
        period.sum_of_sample_timestamps_s += unix_time_s
        for activity, text, sessions in sample.session_groups:
            if activity is SessionActivity.IDLE:
                continue
            key = activity.value, text
            if key not in self._hits and len(self._hits) >= _MAX_TRACKED_STATEMENTS:
                key = activity.value, ""
            self._hits[key] += sessions
            self._seconds[key] += sessions * duration_s
            period.sessions_by_activity[activity.value] += sessions

    def _current_time_bucket(self) -> _TimeBucket:
        """Return the time bucket for the next sample. At the bucket limit, adjacent buckets are merged in pairs."""
        periods = self._periods
        if periods[-1].sample_count >= self._samples_per_period:
            if len(periods) == _MAX_TIME_BUCKETS:
                periods[:] = [first + second for first, second in zip(periods[::2], periods[1::2], strict=True)]
                self._samples_per_period *= 2
            periods.append(_TimeBucket())
        return periods[-1]

    def summarize_waits(self, summary: Summary) -> SessionWaitStats:
        statements: Counter[str] = Counter()
        for counts in summary.calls.values():
            statements.update({text: each.sum_ns for text, each in counts.statements.items()})
        slowest_first = {text: mask_literals(text[:_MAX_STATEMENT_CHARS]) for text, _ in statements.most_common()}
        waits: dict[tuple[str, str], SessionActivityTime] = {}
        for (activity, text), hits in self._hits.items():
            statement = _match_statement(text, slowest_first)
            before = waits.get((activity, statement), SessionActivityTime(activity, statement, 0, 0.0))
            seconds = round(before.seconds + self._seconds[activity, text], 3)
            waits[activity, statement] = SessionActivityTime(activity, statement, before.hits + hits, seconds)
        times_s, over_time = self._build_time_series(summary)
        return SessionWaitStats(
            samples=self._samples,
            sessions=self._max_sessions,
            has_pooler=self._has_pooler,
            waits=tuple(waits.values()),
            holders=dict(self._blocker_counts),
            times_s=times_s,
            over_time=over_time,
            foreign_session=self._foreign_session,
        )

    def _build_time_series(self, summary: Summary) -> tuple[tuple[float, ...], Mapping[str, tuple[float, ...]]]:
        origin_s = summary.started_wall_ns / NS_PER_SECOND
        timed = [
            (each.sum_of_sample_timestamps_s / each.sample_count - origin_s, each)
            for each in self._periods
            if each.sample_count
        ]
        periods = {round(at_s, 1): each for at_s, each in timed if 0 <= at_s <= summary.seconds}
        activities = sorted({activity for each in periods.values() for activity in each.sessions_by_activity})
        return tuple(periods), {
            activity: tuple(
                round(each.sessions_by_activity[activity] / each.sample_count, 1) for each in periods.values()
            )
            for activity in activities
        }


def mask_literals(text: str) -> str:
    """Replace a statement's literals and placeholders with ``?``. Statements can then be compared whether or not the
    server shows their values."""
    return _LITERAL_PATTERN.sub("?", text)


def _match_statement(sampled_text: str, statements: Mapping[str, str]) -> str:
    """Identify which of the benchmark's SQL statements a server session is running. Return an empty string if none
    matches.

    ``sampled_text`` is the SQL that the server shows. ``statements`` maps each candidate to its text without literals.
    Matching is by prefix, because long texts are truncated.
    """
    text = statement_name(sampled_text)
    if text in statements:
        return text
    text, best, longest = mask_literals(text), "", 0
    for statement, form in statements.items() if text else ():
        common = len(commonprefix([text, form]))  # noqa: RUF071  these are no paths
        if common > longest and common >= min(len(text), _MIN_MATCHING_PREFIX_FRACTION * len(form)):
            best, longest = statement, common
    return best
