"""Runs the event loop of a job, and turns signals into requests to stop."""

import asyncio
import signal
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

import uvloop

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Iterator

    from ycsbpy.jobs.job import Notify
    from ycsbpy.runner.stop import StopSignal


_CLEANUP_TIMEOUT_S = 2.0
_SIGNAL_POLL_S = 1.0
"""The interval at which ``run_blocking`` wakes up to handle signals, which it could otherwise miss while it waits. The
interval is long, because each wake-up takes the GIL from the job."""
_SIGTERM_GRACE_S, _HURRIED_CLEANUP_S, _LATE_WAIT_S = 3.0, 2.5, 0.1
"""After SIGTERM, the time for the operations in flight, then for all of the clean-up, and then for each wait that is
left. A container is killed after 10 s, and the report must be written by then."""


class JobEventLoop(uvloop.Loop):
    """An event loop that, when it closes, aborts the connections that client libraries have leaked.

    asyncpg leaks a connection that is shutting down TLS after a failed login. PyMongo can leak a connection if its
    client is closed while searching for a new primary. If Python treats warnings as errors, such a leak would keep
    uvloop from closing.
    """

    def __init__(self) -> None:
        super().__init__()
        self._tls_transports: dict[Any, Any] = {}
        """Maps each plain transport to the TLS transport that wraps it."""
        self._prune_threshold = 0
        """When ``_tls_transports`` grows beyond this size, its closed transports are removed."""
        self._pymongo_protocols: WeakSet[Any] = WeakSet()
        """The asyncio protocol objects of PyMongo's connections."""
        self._has_logged_memory_error = False

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Log a lack of memory once and in one line, instead of a traceback for each connection."""
        if not isinstance(context.get("exception"), MemoryError):
            super().default_exception_handler(context)
        elif not self._has_logged_memory_error:
            self._has_logged_memory_error = True
            super().default_exception_handler({"message": "the client has run out of memory"})

    async def create_connection(self, protocol_factory: Any, *arguments: Any, **options: Any) -> Any:
        def new_protocol() -> Any:
            protocol = protocol_factory()
            if type(protocol).__module__.startswith("pymongo."):
                self._pymongo_protocols.add(protocol)
            return protocol

        return await super().create_connection(new_protocol, *arguments, **options)

    async def start_tls(self, transport: Any, *arguments: Any, **options: Any) -> Any:
        secured = await super().start_tls(transport, *arguments, **options)
        if secured is not None:
            self._tls_transports[transport] = secured
        if len(self._tls_transports) > self._prune_threshold:
            self._tls_transports = {plain: tls for plain, tls in self._tls_transports.items() if not plain.is_closing()}
            self._prune_threshold = 2 * len(self._tls_transports)
        return secured

    def close(self) -> None:
        leaving = [plain for plain, tls in self._tls_transports.items() if tls.is_closing() and not plain.is_closing()]
        self._tls_transports.clear()
        transports = (getattr(protocol, "transport", None) for protocol in self._pymongo_protocols)
        leaving += [transport for transport in transports if transport is not None and not transport.is_closing()]
        for transport in leaving:
            transport.abort()
        if leaving:
            self.run_until_complete(asyncio.sleep(0))
        super().close()


def hurry_cleanup(loop: asyncio.AbstractEventLoop) -> None:
    """Give all timeouts and sleeps that begin on ``loop`` from now on one deadline, a few seconds away.

    Each step of a job's clean-up has a timeout of its own, and on a server that hangs, they would add up. A step that
    this deadline cuts short sees its usual timeout. asyncio's timers all come from ``call_later``; replacing it only
    now keeps the timers of a running phase in native code.
    """
    deadline_s, call_later = loop.time() + _HURRIED_CLEANUP_S, loop.call_later

    def call_by_deadline(delay_s: float, *arguments: Any, **options: Any) -> asyncio.TimerHandle:
        return call_later(min(delay_s, max(deadline_s - loop.time(), _LATE_WAIT_S)), *arguments, **options)

    vars(loop).setdefault("call_later", call_by_deadline)


def run_and_close_loop[T](loop: asyncio.AbstractEventLoop, work: Awaitable[T]) -> T:
    """Run ``work``, then close the loop. Unlike ``asyncio.run``, do not wait forever for stuck tasks and threads."""
    try:
        return loop.run_until_complete(work)
    finally:
        if left := asyncio.all_tasks(loop):
            for task in left:
                task.cancel()
            loop.run_until_complete(asyncio.wait(left, timeout=_CLEANUP_TIMEOUT_S))
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()


def run_blocking[T](work: Coroutine[Any, Any, T], interrupt: Callable[[], object] | None = None) -> T:
    """Run a coroutine on a helper thread and return its result. This also works inside a running event loop.

    By default, Ctrl-C cancels the coroutine and raises ``KeyboardInterrupt``. If ``interrupt`` is given, Ctrl-C instead
    calls that function on the helper thread, and the wait for the result continues.
    """
    loop = JobEventLoop()
    task = loop.create_task(work)
    with ThreadPoolExecutor(1, "ycsbpy") as thread:
        done = thread.submit(run_and_close_loop, loop, task)
        while True:
            try:
                if wait([done], _SIGNAL_POLL_S).done:
                    return done.result()
            except KeyboardInterrupt:
                with suppress(RuntimeError):  # the event loop is closed, so the work has ended
                    loop.call_soon_threadsafe(interrupt or task.cancel)
                if interrupt is None:
                    raise


@contextmanager
def stop_on_signals(loop: asyncio.AbstractEventLoop, stop: StopSignal, notify: Notify) -> Iterator[None]:
    """Turn Ctrl-C, SIGTERM and SIGHUP into stop requests within the context. Under ``nohup``, SIGHUP stays ignored.
    SIGTERM forces the stop a few seconds later, because its sender does not wait long.

    Start and close ``loop`` inside the context, so that no ``KeyboardInterrupt`` can break off either step.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    received: list[int] = []

    def end_soon(next_request_s: float = _HURRIED_CLEANUP_S) -> None:
        hurry_cleanup(loop)
        stop.request()
        loop.call_later(next_request_s, end_soon, _LATE_WAIT_S)  # a step that retries ends only at a new request

    def stop_requested(number: int) -> None:
        if number == signal.SIGTERM:
            loop.call_later(_SIGTERM_GRACE_S, end_soon)
        if number == signal.SIGHUP and stop.reason:  # closing a terminal may send several
            return
        received.append(number)
        if len(received) > 2 and stop.last_resort:
            stop.last_resort()
        again = bool(stop.reason)
        stop.request()
        with suppress(OSError):  # the terminal may be gone
            if again:
                last_resort = " (interrupt again to exit without a report)" if stop.last_resort else ""
                notify(f"giving up the operations in flight{last_resort} …")
            else:
                notify("stopping; waiting for the operations in flight (interrupt again to abandon them) …")

    previous = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)}
    if previous[signal.SIGHUP] is signal.SIG_IGN:
        del previous[signal.SIGHUP]

    def handle(number: int, _frame: object) -> None:
        with suppress(RuntimeError):  # the event loop is closed, so the job has ended
            loop.call_soon_threadsafe(stop_requested, number)

    for number in previous:
        signal.signal(number, handle)
    try:
        yield
    finally:
        for number, handler in previous.items():
            with suppress(TypeError, ValueError):  # a handler that was not set from Python
                signal.signal(number, handler)
