"""What the client knows about one worker and its shard."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import RunError
from ycsbpy.fleet.task import unpacked
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.collector import window_of
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.series_names import is_successful
from ycsbpy.measure.summary import TOTAL, Accounting, LoadGenerator, Series, Summary
from ycsbpy.measure.totals import accounting_of
from ycsbpy.measure.windows import WindowLog, added
from ycsbpy.ops import Phase

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config.shard import Shard
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.report.document import Document

__all__ = ["Member", "with_total"]


@dataclass(eq=False, slots=True)
class Member:
    """One worker. ``heard_s`` is when its last message came, and ``lost`` says why it ended without a result."""

    shard: Shard
    address: str
    host: str
    key: str
    heard_s: float
    future: Any = None
    has_begun: bool = False
    is_prepared: bool = False
    is_ready: bool = False
    document: Document | None = None
    error: YcsbpyError | None = None
    lost: str = ""
    progress: dict[str, Any] = field(default_factory=dict)
    """The last message about its progress."""
    windows: WindowLog = field(default_factory=WindowLog)
    total: dict[str, Series] = field(default_factory=dict)
    inner: dict[str, Series] = field(default_factory=dict)
    late_ns: int = 0
    """How long after the common start it began to measure."""
    end_ns: int = 0
    """When its last window ended, counted from the common start."""
    has_sent_all: bool = False
    """Whether that was the last window of the measured phase."""

    @property
    def has_ended(self) -> bool:
        return self.document is not None or self.error is not None or bool(self.lost)

    def add_window(self, message: Mapping[str, Any]) -> tuple[dict[str, Series], dict[str, Series]]:
        """Add a window to the figures of the phase, and return its series."""
        series, inner = unpacked(message["series"]), unpacked(message["inner"])
        self.total, self.inner = added((self.total, series)), added((self.inner, inner))
        self.late_ns, self.has_sent_all = message["late_ns"], message["last"]
        end_ns = self.late_ns + message["end_ns"]
        self.windows.append(window_of(self.end_ns, end_ns, series))
        self.end_ns = end_ns
        return series, inner

    def new_phase(self, progress: dict[str, Any]) -> None:
        """Take over a progress message. Figures of an earlier phase are dropped."""
        if self.progress.get("phase") != progress["phase"]:
            self.windows, self.total, self.inner, self.end_ns = WindowLog(), {}, {}, 0
        self.progress = progress

    @property
    def calls(self) -> dict[str, CallCounts]:
        """What the calls of a scenario had done at the last message."""
        calls = self.progress.get("calls", {})  # the statements are shown only in the result
        return {name: CallCounts(**{**counts, "statements": {}, "key_calls": {}}) for name, counts in calls.items()}

    def summary_of_lost(self, *, started_wall_ns: int, clients: int, target: float | None, due: int = 0) -> Summary:
        """The result of a worker that was lost while it measured. Its operations in flight are of unknown outcome.
        ``due`` of its operations were due until the others ended; those that it did not report count as dropped."""
        by_kind = accounting_of(self.total)
        done = sum(by_kind.values(), Accounting())
        begun = max(done.done, self.progress.get("begun", 0))
        planned = max(begun, self.progress.get("planned") or due)
        dropped = max(0, min(due, planned) - begun)
        unknown = done.unknown + begun - done.done
        accounting = Accounting(
            planned, done.ok, done.not_found, done.failed, unknown, dropped, planned - begun - dropped
        )
        rate = done.ok * 1e9 / self.end_ns if self.end_ns else 0.0
        why = f"{self.address}: {self.lost}; its operations in flight are of unknown outcome"
        why += f", and {dropped:,} that were due later count as dropped" if dropped else ""
        return Summary(
            phase=Phase(self.progress.get("phase", Phase.RUN)).name.lower(),
            started_wall_ns=started_wall_ns,
            elapsed_ns=self.end_ns,
            cpu_ns=0,
            clients=clients,
            target=target,
            accounting=accounting,
            by_kind=by_kind,
            series=with_total(self.total),
            inner=self.inner,
            windows=self.windows,
            calls=self.calls,
            load_generators=(LoadGenerator(f"{self.shard} (lost)", self.host, rate, 0.0),),
            problems=(Problem("Worker lost", why, RunError.exit_code),),
        )


def with_total(series: Mapping[str, Series]) -> dict[str, Series]:
    """The series with that of all successful operations."""
    return {**series, **added({TOTAL: one} for name, one in series.items() if is_successful(name))}
