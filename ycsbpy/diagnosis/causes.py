"""The words and limits of the findings that any database can have."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.measure.diagnosis import Finding
from ycsbpy.ops import TOTAL
from ycsbpy.wording import duration

if TYPE_CHECKING:
    from ycsbpy.diagnosis.figures import Time

__all__ = [
    "FAR_NS",
    "FEWER_WRITERS",
    "MEETING_OR_OTHERS",
    "NOTABLE",
    "misses_in_cache",
    "other_clients",
    "share_text",
    "slow_disk",
    "suspects",
]

NOTABLE = 0.25
"""A cause must explain this share of the time of one kind of operation."""
FEWER_WRITERS = "Spread the writes over more keys, or use fewer clients"
"""The advice for conflicts and locks, if it is proven that our clients meet on few keys."""
FAR_NS = 2_000_000
"""A round trip within one data centre takes less."""
_FEW_REQUESTS = 20


def suspects(*causes: str, test: str) -> str:
    """The advice if the evidence leaves several causes open. ``test`` says how to tell them apart."""
    *others, last = causes
    return f"Usual suspects: {', '.join(others)}, or {last}. {test}"


MEETING_OR_OTHERS = suspects(
    "the clients contend for a few records",
    "another program uses them",
    test="With --threads 1, only the second remains",
)


def share_text(time: Time) -> str:
    """``90% of UPDATE's time``"""
    whose = "the" if time.operation == TOTAL else f"{time.operation}'s"
    return f"{min(1.0, time.share):.0%} of {whose} time"


def slow_disk(log: str, sync_ns: float, where: str, time: Time, setting: str = "") -> Finding:
    """``where`` follows the time of a sync, and ``setting`` names the place of the log."""
    takes = f"{duration(sync_ns)} {where}".strip()
    evidence = f"syncing the {log} takes {takes}, and explains {share_text(time)}"
    advice = f"Put the {log} on a faster disk"
    if setting:
        advice += f" ({setting})"
    return Finding("slow_syncs", "Slow disk", evidence, advice, time.ns)


def misses_in_cache(title: str, unit: str, missed: float, time: Time | None, setting: str) -> Finding:
    """``missed`` is the share of the blocks or pages. ``time`` is ``None`` if the server does not time them."""
    facts = [] if time is None else [f"reading {unit} from disk explains {share_text(time)}"]
    if missed:
        facts.append(f"{missed:.0%} of the {unit} are not in the cache")
    advice = f"Raise {setting}, or warm the cache (warmuptime)"
    return Finding("cache_misses", title, "; ".join(facts), advice, 0.0 if time is None else time.ns)


def other_clients(others: float, received: float, what: str, of_ns: float) -> Finding | None:
    """A finding if many of the requests of a second are not ours. They cause their share of ``of_ns``."""
    if others < max(_FEW_REQUESTS, NOTABLE * received):
        return None
    evidence = f"at least {others:,.0f} of the {received:,.0f} {what} are not ours"
    advice = "Stop the other clients, or read the result as the capacity that they leave free"
    return Finding("other_traffic", "Other traffic", evidence, advice, of_ns * others / received)
