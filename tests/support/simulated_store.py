"""Runs whole jobs in virtual time, against a simulated store that logs every request."""

import asyncio
import selectors
import threading
from concurrent.futures import Future
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple

import pytest
from result_rules import check_result_rules

import ycsbpy
from ycsbpy.clock import SystemClock

SECOND = 10**9
WALL_START_S = 1_700_000_000
ROW = {"field0": b"x"}


class Outage(NamedTuple):
    """A time in which a ``share`` of requests ``hang`` or ``fail``, or only the writes: ``locked``, ``read-only``."""

    start: float
    end: float
    effect: str = "hang"
    share: float = 1.0
    freeze: float = 0.0
    """The seconds at its start in which all requests hang, as during an election."""


class Slowdown(NamedTuple):
    """From ``start`` on, the store has another ``capacity`` or ``latency`` for good."""

    start: float
    capacity: float | None = None
    latency: float | None = None


class Request(NamedTuple):
    """An entry of the store's log. ``work`` is the time that the request would have taken on an idle, healthy store."""

    key: bytes
    arrived: float
    ended: float
    work: float
    is_write: bool
    is_ok: bool


@dataclass
class Store(ycsbpy.Driver):
    """A store that admits ``capacity`` requests a second, in their order. Times are seconds since the phase began.

    A request's work takes ``latency`` on average, of which the share ``jitter`` is exponentially distributed. A
    random ``tail`` of (share, seconds) takes that long instead. Reads may have a ``read_latency`` of their own.
    """

    capacity: float = 1e6
    latency: float = 0.01
    jitter: float = 0.0
    outages: tuple = ()
    timeout: float = 60.0
    seed: int = 0
    tail: tuple = (0.0, 0.0)
    slowdown: Slowdown | None = None
    read_latency: float | None = None
    log: list = field(default_factory=list, repr=False)

    name = "simulated"

    def __post_init__(self):
        self._random, self._free_at, self._count = Random(self.seed), 0.0, 0

    @classmethod
    def from_config(cls, config):
        raise NotImplementedError

    async def open(self): ...

    async def close(self): ...

    async def read(self, table, key, fields):
        return await self._serve(key, is_write=False)

    async def insert(self, table, key, values):
        return await self._serve(key, is_write=True)

    update = insert

    async def delete(self, table, key):
        return await self._serve(key, is_write=True)

    async def _serve(self, key, *, is_write):
        request, error = self.admit(key, asyncio.get_running_loop().time(), is_write=is_write)
        await asyncio.get_running_loop().pass_time(request.ended - request.arrived)
        self.log.append(request)
        return ycsbpy.Result(ycsbpy.Outcome.FAILED, error=error) if error else ycsbpy.Result(ycsbpy.Outcome.OK, ROW)

    def admit(self, key, arrived, *, is_write):
        """Return what will become of a request, and the name of its error, if any."""
        self._count += 1
        place = self._count * 0.618034 % 1  # spread evenly, so that chance leaves no gaps in a partial outage
        capacity, latency = self.capacity, self.latency
        if self.slowdown and arrived >= self.slowdown.start:
            capacity, latency = self.slowdown.capacity or capacity, self.slowdown.latency or latency
        if self.read_latency and not is_write:
            latency = self.read_latency
        work = latency * (1 - self.jitter + self.jitter * self._random.expovariate(1))
        if self.tail[0] and self._random.random() < self.tail[0]:
            work = self.tail[1]
        admitted = max(arrived, self._free_at)
        self._free_at = admitted + 1 / capacity
        ended, error = admitted + work, None
        for outage in self.outages:
            if outage.start <= ended < outage.start + outage.freeze:
                ended = outage.start + outage.freeze
            if place >= outage.share or not outage.start <= ended < outage.end:
                continue
            if outage.effect == "hang":
                ended = outage.end + work
                if outage.share == 1 and admitted + latency >= outage.start:  # an early straggler blocks no others
                    self._free_at = max(self._free_at, outage.end) + 1 / capacity
                    ended = max(ended, self._free_at)
            elif outage.effect == "locked":
                ended = outage.end + work if is_write else ended
            elif outage.effect == "fail" or is_write:
                error = "connection_lost"
        if ended > arrived + self.timeout:
            ended, error = arrived + self.timeout, "timeout"
        return Request(key, arrived, ended, work, is_write, error is None), error


def share_in_log(log, target, seconds):
    """Return the share of the target. The store has caught up with a request when only its own work is left."""
    caught_up = sorted(one.ended - one.work for one in log)
    return max(count / (target * max(at, seconds)) for count, at in enumerate(caught_up, 1))


def downtime_in_log(log, since):
    """Sum up, for the worse of reads and writes, the times from a failed or blocked attempt to the next success."""
    worst = 0
    for is_write in (False, True):
        requests, total, last_success = [one for one in log if one.is_write == is_write], 0, 0
        vain = [
            one for one in requests if one.ended > since and (not one.is_ok or one.ended - one.arrived > one.work + 1)
        ]
        for success in (one.ended for one in requests if one.is_ok):
            first = min((one.arrived for one in vain if one.ended > last_success), default=success)
            total += gap if (gap := success - max(first, last_success)) > 0.25 else 0
            last_success = success
        worst = max(worst, total)
    return worst


class _JumpingSelector(selectors.SelectSelector):
    """Lets the time pass that the event loop would wait."""

    now_ns = 0

    def select(self, timeout=None):
        assert timeout is not None, "all tasks wait, and none of them for the clock"
        self.now_ns += round(timeout * SECOND)
        return []


class _VirtualLoop(asyncio.SelectorEventLoop):
    """An event loop whose time begins at 0, and stands still while anything runs. Work for threads is done at once."""

    def __init__(self):
        self.clock = _JumpingSelector()
        super().__init__(self.clock)

    def time(self):
        return self.clock.now_ns / SECOND

    def pass_time(self, seconds):
        """Return a future that is done after some virtual time. No other loop has this method, so nothing can sleep."""
        passed = self.create_future()
        self.call_later(seconds, lambda: passed.done() or passed.set_result(None))
        return passed

    def run_in_executor(self, executor, function, *arguments):
        done = Future()
        try:
            done.set_result(function(*arguments))
        except Exception as error:  # noqa: BLE001  the caller gets it
            done.set_exception(error)
        return asyncio.wrap_future(done, loop=self)


def run_in_virtual_time(main):
    """Run a coroutine in which ycsbpy's clock and the wall clock follow the event loop, and Python takes no time."""
    loop, start_thread = _VirtualLoop(), threading.Thread.start

    async def sleep_until_ns(_, deadline_ns):
        while (left_ns := deadline_ns - now_ns()) > 0:  # the loop's timers may be a nanosecond early
            await loop.pass_time(max(left_ns, 2) / SECOND)

    def now_ns():
        return SECOND + loop.clock.now_ns

    def start_and_finish(thread):
        start_thread(thread)
        if thread.name == "during":
            thread.join()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SystemClock, "now_ns", staticmethod(now_ns))
        patch.setattr(SystemClock, "sleep_until_ns", sleep_until_ns)
        patch.setattr("time.time_ns", lambda: WALL_START_S * SECOND + loop.clock.now_ns)
        patch.setattr("time.time", lambda: WALL_START_S + loop.time())
        patch.setattr("time.process_time_ns", lambda: 0)
        patch.setattr(threading.Thread, "start", start_and_finish)
        patch.setattr("ycsbpy.runner.python_delays.EventLoopDelayDetector.detect_client_bottleneck", lambda *_: None)
        patch.setattr("ycsbpy.jobs.offline_checks._check_auto_clients", lambda *_: None)  # it admits only TiKV
        try:
            return loop.run_until_complete(main)
        finally:
            loop.close()


def simulate(store, command="run", **arguments):
    """Return the summary of ``ycsbpy.run`` or ``ycsbpy.load`` with workload A on a simulated store."""
    job = ycsbpy.load_async if command == "load" else ycsbpy.run_async
    settings = {"recordcount": 1000, "fieldcount": 1, "fieldlength": 1, "seed": store.seed, **arguments}
    summary = run_in_virtual_time(job("workloada", driver=store, **settings))
    check_result_rules(summary)
    return summary


def exit_code(summary):
    """Return the exit code that the command line has for this result: that of its worst problem."""
    return summary.problems[0].exit_code if summary.problems else 0
