"""Distributes a benchmark over a Dask cluster, by running one long-lived task on each Dask worker.

To send a message to a task, the coordinator calls ``_deliver_message_to_task`` remotely in that worker's process. Tasks
reply by publishing Dask events.
"""

import asyncio
import logging
import pkgutil
import platform
import secrets
import time
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import ClusterError, DriverError
from ycsbpy.fleet.worker import Worker
from ycsbpy.fleet.worker_state import HEARTBEAT_TIMEOUT_S, STARTUP_TIMEOUT_S, WorkerLink
from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Coroutine, Sequence

_DASK_EVENT_TOPIC = "ycsbpy"
_CONNECT_TIMEOUT_S = 10
_POLL_INTERVAL_S = 0.25
_MIN_CLOCK_PROBES = 20
_CLOCK_SYNC_TARGET_RTT_NS = 5_000_000
_CLOCK_SYNC_TIMEOUT_NS = NS_PER_SECOND // 2
"""How long to keep probing a worker's clock for an accurate offset from the parent's clock.

A probe can be wrong by half its round-trip time, so the fastest probe is used. If the first ``_MIN_CLOCK_PROBES``
probes are all slow, more are sent until one is fast or this time is up.
"""


@asynccontextmanager
async def connect_to_dask_workers(address: str) -> AsyncIterator[Sequence[WorkerLink]]:
    """Connect to the workers of a scheduler. Raises ``DriverError`` without Dask, and ``ClusterError`` if there are no
    usable workers."""
    try:
        from distributed import Client
    except ImportError as error:
        raise DriverError(f"--workers {address} needs Dask; run python -m pip install distributed ({error})") from error
    logging.getLogger("distributed").setLevel(logging.CRITICAL)  # worker failures appear in the report
    try:
        client = await Client(
            address, asynchronous=True, name="ycsbpy", set_as_default=False, timeout=_CONNECT_TIMEOUT_S
        )
    except (OSError, ValueError, TypeError) as error:
        raise ClusterError(f"--workers {address}: no scheduler responds: {error}") from error
    async with AsyncExitStack() as stack:
        stack.push_async_callback(_close_client, client)
        links = [
            _DaskLink(client, worker, host)
            for worker, host in sorted((await _fetch_hostnames(client, address)).items())
        ]
        for link in links:
            stack.callback(link.abort)
        client.subscribe_topic(_DASK_EVENT_TOPIC, partial(_on_task_message, {link.key: link for link in links}))
        client.subscribe_topic("all", partial(_on_scheduler_event, {link.address: link for link in links}))
        yield links


async def _close_client(client: Any) -> None:
    with suppress(TimeoutError, OSError):
        await asyncio.wait_for(client.close(), _CONNECT_TIMEOUT_S)


async def _fetch_hostnames(client: Any, scheduler: str) -> dict[str, str]:
    """Return the host name of each Dask worker by address. Raises ``ClusterError`` if a worker is unusable."""
    addresses = list(await client.nthreads())
    if not addresses:
        raise ClusterError(f"--workers {scheduler}: the scheduler has no workers")
    hosts = await asyncio.gather(*(_check_version_and_get_hostname(client, address) for address in addresses))
    return dict(zip(addresses, hosts, strict=True))


async def _check_version_and_get_hostname(client: Any, address: str) -> str:
    """Check a worker's ycsbpy version and return its host name.

    Only standard library functions are called remotely, because the worker may have another version of ycsbpy.
    """
    version = await _run_on_worker(client, address, partial(pkgutil.resolve_name, "ycsbpy:__version__"))
    if version != __version__:
        raise ClusterError(f"worker {address}: has ycsbpy {version}, and this is {__version__}")
    return str(await _run_on_worker(client, address, platform.node))


async def _run_on_worker(client: Any, address: str, function: Callable[[], Any]) -> Any:
    """Call a function on a Dask worker and return its result. Raises ``ClusterError`` on failure or timeout."""
    try:
        async with asyncio.timeout(STARTUP_TIMEOUT_S):
            return (await client.run(function, workers=[address]))[address]
    except TimeoutError as error:
        raise ClusterError(
            f"worker {address}: no response within {STARTUP_TIMEOUT_S} s; restart or remove it"
        ) from error
    except Exception as error:  # the worker's own exception, or Dask's error for a lost worker
        advice = f"; it needs ycsbpy {__version__}" if isinstance(error, ImportError) else ""
        raise ClusterError(f"worker {address}: cannot be used: {type(error).__name__}: {error}{advice}") from error


async def _measure_clock_offset_ns(client: Any, address: str, clock: Callable[[], int] = time.monotonic_ns) -> int:
    """Measure how far a worker's monotonic clock is ahead of the local one."""
    trips: list[tuple[int, int]] = []
    began = clock()
    while len(trips) < _MIN_CLOCK_PROBES or (
        min(trips)[0] > _CLOCK_SYNC_TARGET_RTT_NS and clock() - began < _CLOCK_SYNC_TIMEOUT_NS
    ):
        sent = clock()
        remote_ns = await _run_on_worker(client, address, time.monotonic_ns)
        trip = clock() - sent
        trips.append((trip, remote_ns - (sent + trip // 2)))
    return min(trips)[1]


def _on_task_message(links: dict[str, _DaskLink], event: tuple[float, dict[str, Any]]) -> None:
    if (link := links.get(event[1]["key"])) is not None:
        link.has_begun.set()
        link.on_message(event[1]["data"])


def _on_scheduler_event(links: dict[str, _DaskLink], event: tuple[float, dict[str, Any]]) -> None:
    if event[1].get("action") == "remove-worker" and event[1].get("worker") in links:
        links[event[1]["worker"]].on_lost("the worker ended")


class _DaskLink(WorkerLink):
    """The message channel to the task on one Dask worker."""

    start_signal_max_latency_ns = 300_000_000

    def __init__(self, client: Any, address: str, host: str) -> None:
        super().__init__(f"worker {address}", host)
        self.address = address
        self.key = f"ycsbpy-{secrets.token_hex(8)}"
        self.has_begun = asyncio.Event()
        self._client = client
        self._outbox: asyncio.Queue[bytes] = asyncio.Queue()
        self._future: Any = None
        self._tasks: list[asyncio.Task[None]] = []

    async def open(self) -> None:
        self.clock_offset_ns = await _measure_clock_offset_ns(self._client, self.address)
        self._future = self._client.submit(
            _run_worker_task,
            self.key,
            key=self.key,
            workers=[self.address],
            allow_other_workers=False,
            pure=False,
            retries=0,
        )
        work: list[Coroutine[Any, Any, None]] = [self._send_in_order(), self._watch_task()]
        self._tasks = [*map(asyncio.create_task, work)]

    def send(self, data: bytes) -> None:
        self._outbox.put_nowait(data)

    def abort(self) -> None:
        """Cancel the worker's task. Its future must be released, or Dask would run the task again."""
        for task in self._tasks:
            task.cancel()
        if self._future is not None:
            self._future.release()

    async def _send_in_order(self) -> None:
        await self.has_begun.wait()
        while True:
            data = await self._outbox.get()
            try:
                async with asyncio.timeout(HEARTBEAT_TIMEOUT_S):
                    await self._client.run(_deliver_message_to_task, self.key, data, workers=[self.address])
            except OSError, TimeoutError, ValueError:  # otherwise the other workers would wait forever
                self.on_lost("a message has not reached it")

    async def _watch_task(self) -> None:
        try:
            await self._future
        except Exception as error:  # noqa: BLE001  Dask raises many kinds if a worker or the scheduler is lost
            if type(error).__name__ == "FutureCancelledError":
                self.on_lost("the connection to the scheduler was lost")
            else:
                self.on_lost(f"{type(error).__name__}: {error}")


# ---- on a worker

_MESSAGE_HANDLERS: dict[str, Callable[[bytes], object]] = {}
"""The message handler of each task in this process, by Dask task key."""


def _deliver_message_to_task(key: str, data: bytes) -> None:
    with suppress(KeyError, RuntimeError):  # the task has ended
        _MESSAGE_HANDLERS[key](data)


def _run_worker_task(key: str) -> None:
    from distributed import get_worker

    dask_worker, loop = get_worker(), JobEventLoop()
    worker = Worker(lambda data: dask_worker.log_event(_DASK_EVENT_TOPIC, {"key": key, "data": data}))

    _MESSAGE_HANDLERS[key] = partial(loop.call_soon_threadsafe, worker.receive)
    watching = loop.create_task(_stop_when_orphaned(worker, dask_worker, key))
    try:
        run_and_close_loop(loop, worker.serve())
    finally:
        del _MESSAGE_HANDLERS[key], watching


async def _stop_when_orphaned(worker: Worker, dask_worker: Any, key: str) -> None:
    """Stop the worker once the Dask client or scheduler is gone. Dask itself never ends a task's thread."""
    try:
        while _is_dask_task_still_active(dask_worker, key):  # noqa: ASYNC110  nothing tells us
            await asyncio.sleep(_POLL_INTERVAL_S)
    except AttributeError as error:
        logging.getLogger(__name__).warning("with this Dask, a job goes on if its command is killed: %s", error)
    else:
        worker.stop_orphaned_job()


def _is_dask_task_still_active(dask_worker: Any, key: str) -> bool:
    """Whether the result of a running task is still needed. Dask has no documented function for this."""
    task = dask_worker.state.tasks.get(key)
    return task is not None and task.state == "executing" and dask_worker.status.name in ("running", "paused")
