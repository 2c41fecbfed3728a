"""Sends a running benchmark's throughput and latency to the playground's dashboard."""

import queue
import secrets
import threading
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.playground import control, statedir
from ycsbpy.errors import YcsbpyError
from ycsbpy.measure.progress import NullObserver

if TYPE_CHECKING:
    from collections.abc import Collection
    from types import TracebackType
    from typing import Self

    from ycsbpy.databases.tikv.playground.statedir import PlaygroundDir
    from ycsbpy.measure.progress import PhaseProgress

RESPONSE_TIMEOUT_S = 2.0


def find_playground_by_pd(endpoints: Collection[str]) -> PlaygroundDir | None:
    """Return the user's running playground whose PD has one of these addresses, or ``None``."""
    for home in statedir.list_playgrounds():
        topology = home.read_topology()
        if topology is not None and set(topology.endpoints) & set(endpoints) and home.is_running():
            return home
    return None


class DashboardMetricsSender(NullObserver):
    """Sends a run's live metrics to the dashboard of a local TiKV cluster (a playground).

    A background thread sends them, so the run never blocks. Sending stops if the playground does not respond.
    """

    def __init__(self, home: PlaygroundDir) -> None:
        self._home = home
        self._id = secrets.token_hex(8)
        self._reports: queue.SimpleQueue[dict[str, Any] | None] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._send_queued_metrics, name="benchmark feed", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._reports.put(None)  # the thread is a daemon: do not wait for it

    def progress(self, progress: PhaseProgress) -> None:
        """Queue the throughput and latency of the latest measurement window for sending."""
        if progress.window is None or not self._thread.is_alive():
            return
        glance = progress.window.glance()
        name = progress.phase.name.lower()
        latency = {"p50_us": glance.p50_ns / 1e3, "p99_us": glance.p99_ns / 1e3}
        self._reports.put({"id": self._id, "name": name, "at": time.time(), "rate": glance.rate, **latency})

    def _send_queued_metrics(self) -> None:
        with suppress(YcsbpyError):
            while (report := self._reports.get()) is not None:
                control.send_command(self._home, "benchmark", report, timeout_s=RESPONSE_TIMEOUT_S)
