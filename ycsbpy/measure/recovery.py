"""The data type for the recovery from a fault, which ``measure.outages.recovery`` measures."""

from dataclasses import dataclass

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.wording import format_count, format_elapsed_hms, format_rate, format_seconds

REPLICAS_RESTORED_TEXT = "all replicas are complete"
"""The text of the cluster event that marks all missing replicas as restored."""


@dataclass(frozen=True, slots=True)
class Recovery:
    """The impact of a fault on a phase, and the time to recover. Rates are successful operations per second.

    - ``first_error_ns``: when the first error occurred, or its outage began, relative to the start of the phase.
    - ``rate_before``: the rate before the fault.
    - ``back_ns``: the time from then until the clients had recovered, as in ``Impact``; ``None`` if they never did.
    - ``failed``, ``unknown``: the numbers of operations with these outcomes.
    - ``replicas_ns``: the time from the first error until all replicas were restored; ``None`` if not observed.
    - ``replicas_missing``: whether PD still reported missing replicas at the end.
    - ``worst_rate``: the lowest rate of the whole phase, or only during the fault if the target rate varied.
    - ``worst_ns``: when the lowest rate occurred, relative to the start of the phase; ``None`` if it occurred during
      the fault.
    """

    first_error_ns: int
    rate_before: float
    worst_rate: float
    back_ns: int | None
    failed: int
    unknown: int
    replicas_ns: int | None = None
    replicas_missing: bool = False
    worst_ns: int | None = None

    @property
    def text(self) -> str:
        """A one-sentence summary of the fault and the recovery."""
        back = "did not come back" if self.back_ns is None else f"was back after {_format_seconds(self.back_ns)}"
        when = f"after {_format_seconds(self.first_error_ns)}" if self.first_error_ns else "in the first interval"
        parts = [f"first error {when}"]
        if self.rate_before:
            worst = f"worst second {format_rate(self.worst_rate)} ops/s instead of {format_rate(self.rate_before)}"
            worst += "" if self.worst_ns is None else f", at {format_elapsed_hms(self.worst_ns / NS_PER_SECOND)}"
            parts += [f"the throughput {back}", worst]
        if self.failed or self.unknown:
            parts.append(f"{format_count(self.failed, 'operation')} failed, {self.unknown:,} with an unknown outcome")
        else:
            parts.append("no operation failed")
        return "; ".join(filter(None, (*parts, describe_replicas(self))))


def describe_replicas(recovery: Recovery) -> str:
    """Say when the Regions had all their replicas again; empty if that was not observed."""
    if recovery.replicas_missing:
        return "replicas were still missing at the end"
    return (
        "" if recovery.replicas_ns is None else f"all replicas complete after {_format_seconds(recovery.replicas_ns)}"
    )


def _format_seconds(ns: int) -> str:
    return format_seconds(ns / NS_PER_SECOND)
