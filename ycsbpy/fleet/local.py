"""The Dask cluster of ``--workers N``: a scheduler in this process, and a process for each worker.

It opens no port. Dask's ``LocalCluster`` would open several for each worker, and HTTP servers that no option turns off.
"""

from __future__ import annotations

import asyncio
import logging
import multiprocessing
import os
import signal
import tempfile
import time
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from importlib.metadata import version
from multiprocessing import resource_tracker
from pathlib import Path
from typing import TYPE_CHECKING, Any

import dask
import psutil
from distributed import Scheduler, Security, Worker

from ycsbpy.errors import ClusterError
from ycsbpy.fleet.unix_sockets import SCHEME, sockets_in
from ycsbpy.processes.child import ProcessSupervisor
from ycsbpy.scenario.own_modules import OwnModules

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from multiprocessing.process import BaseProcess

__all__ = ["local_workers", "no_tls"]

_START_S = 120
"""The longest wait for the next worker."""
_END_S = 5
_LOOK_S = 0.05
_SCHEDULER = 1  # the number of its socket; those of the workers follow
_LONGEST_FOLDER = 60
"""The path of a socket can have about 100 bytes."""
_SETTINGS = {
    "distributed.worker.profile.enabled": False,  # it costs CPU time
    "distributed.scheduler.worker-ttl": None,  # Ctrl-Z pauses all workers; the client notices silent ones itself
}


class _WithoutHttp:
    def start_http_server(self, *_: object, **__: object) -> None:
        """There is no dashboard."""


class _Scheduler(_WithoutHttp, Scheduler):  # type: ignore[misc]
    pass


class _Worker(_WithoutHttp, Worker):  # type: ignore[misc]
    pass


def no_tls() -> Any:
    """Dask's configuration can demand TLS. That is meant for schedulers in a network."""
    return Security(require_encryption=False)


@asynccontextmanager
async def local_workers(count: int) -> AsyncIterator[str]:
    """Start workers, and give the address of their scheduler. Raises ``ClusterError`` if one does not start. They end
    with this process, also if it is killed."""
    async with AsyncExitStack() as stack:
        supervisor = stack.enter_context(ProcessSupervisor())
        processes: list[BaseProcess] = []
        stack.push_async_callback(asyncio.to_thread, _end, processes)
        try:
            folder = _private_folder()
            supervisor.remove_on_exit(folder)
            host = stack.enter_context(sockets_in(folder))
            ports_of_program = _open_ports(os.getpid())
            with dask.config.set(_SETTINGS):
                scheduler = await _Scheduler(dashboard=False, **_place(folder, host, _SCHEDULER))
            stack.push_async_callback(_close, scheduler)
            _check_closed(count, _open_ports(os.getpid()) - ports_of_program)
            for number in range(count):
                processes.append(_start(folder, _SCHEDULER + 1 + number))
                supervisor.watch(processes[-1].pid or 0)
        except (OSError, RuntimeError, psutil.Error) as error:  # Dask wraps the reason
            raise ClusterError(f"--workers {count}: they cannot be started: {error.__cause__ or error}") from error
        await _wait_for_all(scheduler, processes)
        for process in processes:
            with suppress(psutil.NoSuchProcess):  # the run reports it as lost
                _check_closed(count, _open_ports(process.pid or 0))
        yield scheduler.address


def _open_ports(pid: int) -> set[int]:
    return {one.laddr.port for one in psutil.Process(pid).net_connections("tcp") if one.status == psutil.CONN_LISTEN}


def _check_closed(count: int, ports: set[int]) -> None:
    """Dask opens no port only as long as it calls ``_WithoutHttp.start_http_server``."""
    if ports:
        raise ClusterError(
            f"--workers {count}: stopped, because the port {min(ports)} was opened, which other users could reach; "
            f"distributed {version('distributed')} may be too new for this ycsbpy"
        )


def _work(folder: Path, number: int) -> None:
    """Be a worker until the scheduler ends."""

    async def serve() -> None:
        with sockets_in(folder) as host:
            scheduler = f"{SCHEME}://{host}:{_SCHEDULER}"
            options = {"nthreads": 1, "memory_limit": 0, "death_timeout": _START_S, "dashboard": False}
            async with _Worker(scheduler, **options, **_place(folder, host, number)) as worker:
                await worker.finished()

    signal.signal(signal.SIGINT, signal.SIG_IGN)
    logging.getLogger("distributed").setLevel(logging.CRITICAL)  # what happens to workers is in the report
    with dask.config.set(_SETTINGS):
        asyncio.run(serve())


def _place(folder: Path, host: str, number: int) -> dict[str, Any]:
    """Dask imports modules from its ``local_directory``, which by default is in a folder that all users share."""
    return {"protocol": SCHEME, "host": host, "port": number, "security": no_tls(), "local_directory": str(folder)}


def _private_folder() -> Path:
    parent = tempfile.gettempdir()
    if len(os.fsencode(parent)) > _LONGEST_FOLDER:
        parent = "/tmp"  # noqa: S108  mkdtemp is safe there
    return Path(tempfile.mkdtemp(prefix="ycsbpy-", dir=parent))


def _start(folder: Path, number: int) -> BaseProcess:
    """The worker stays in our process group, so that Ctrl-Z also pauses the load. It inherits the blocked Ctrl-C,
    which only the client handles."""
    process = multiprocessing.get_context("spawn").Process(target=_work, args=(folder, number), daemon=True)
    resource_tracker.ensure_running()  # its start would unblock the signal
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
    try:
        with OwnModules.set_aside():
            process.start()
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
    return process


async def _wait_for_all(scheduler: Any, processes: list[BaseProcess]) -> None:
    ready, deadline = 0, time.monotonic() + _START_S
    try:
        while len(scheduler.workers) < len(processes):
            if len(scheduler.workers) > ready:
                ready, deadline = len(scheduler.workers), time.monotonic() + _START_S
            if ended := [process.exitcode for process in processes if process.exitcode is not None]:
                raise ClusterError(f"--workers {len(processes)}: one has ended at its start, with status {ended[0]}")
            if time.monotonic() > deadline:
                raise ClusterError(f"--workers {len(processes)}: only {ready} have started within {_START_S} s")
            await asyncio.sleep(_LOOK_S)
    except BaseException:
        for process in processes:
            process.kill()
        raise


async def _close(scheduler: Any) -> None:
    with suppress(TimeoutError, OSError):
        await asyncio.wait_for(scheduler.close(), _END_S)


def _end(processes: list[BaseProcess]) -> None:
    deadline = time.monotonic() + _END_S
    for process in processes:
        process.join(max(0.0, deadline - time.monotonic()))
        process.kill()
        process.join()
