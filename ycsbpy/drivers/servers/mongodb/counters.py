"""The settings and counters of MongoDB."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from ycsbpy.drivers.servers.watcher import Reading, Sample, Table, chosen, size_text, translated
from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.drivers.servers.mongodb.sessions import Document

    Ask = Callable[[Document], Awaitable[Document]]
    """Runs a command in the database ``admin`` of the primary. The answer is empty if the server refuses it."""

__all__ = ["read_mongodb"]

_CACHE = "wiredTigerCacheSizeGB"
_COUNTERS: Table = {
    "uptimeMillis": ("uptime_s", 1e-3),
    **{f"opcounters.{name}": ("requests", 1) for name in ("query", "insert", "update", "delete")},
    "wiredTiger.log.log sync operations": ("syncs", 1),
    "wiredTiger.log.log sync time duration (usecs)": ("sync_s", 1e-6),
    "wiredTiger.cache.pages requested from the cache": ("pages", 1),
    "wiredTiger.cache.application threads page read from disk to cache count": ("misses", 1),
    "wiredTiger.cache.application threads page read from disk to cache time (usecs)": ("miss_s", 1e-6),
    "metrics.operation.writeConflicts": ("conflicts", 1),
    **{
        f"locks.{lock}.{counter}.{mode}": ours
        for lock in ("Global", "Database", "Collection")
        for counter, ours in (("acquireWaitCount", ("lock_waits", 1)), ("timeAcquiringMicros", ("lock_s", 1e-6)))
        for mode in "rw"
    },
}


async def read_mongodb(ask: Ask, address: str, concern: Document) -> Reading:
    """``concern`` is the write concern of our writes."""
    hello, status = await ask({"isMaster": 1}), _flat(await ask({"serverStatus": 1}))
    cache = {"WiredTiger's cache": size_text(status.get("wiredTiger.cache.maximum bytes configured"))}
    setup = await _setup(ask, hello, concern, status, chosen(cache, cache))
    if not status:
        return Reading(setup=setup, gap="the server's counters (serverStatus needs the role clusterMonitor)")
    counters = translated(_COUNTERS, status)
    if "locks.Global.acquireCount.r" in status:  # the others appear with the first wait
        counters = {"lock_waits": 0.0, "lock_s": 0.0} | counters
    gap = "the shards' counters and settings (a router does not tell them)" if hello.get("msg") == "isdbgrid" else ""
    sample = Sample(counters, str(status.get("host")))
    return Reading({address: sample}, setup, gap, requests_per_record={"INSERT": 2}, cache_setting=_CACHE)


async def _setup(ask: Ask, hello: Document, concern: Document, status: Document, settings: dict[str, str]) -> Setup:
    is_alone = "setName" not in hello and hello.get("msg") != "isdbgrid"
    if not concern and not is_alone:
        concern = (await ask({"getDefaultRWConcern": 1})).get("defaultWriteConcern", {})
        if not concern:
            return Setup(settings=settings)
    wanted = concern.get("w", 1)
    replicas = 1 if is_alone else len(hello.get("hosts", ())) + len(hello.get("passives", ()))
    deciding = {"w": wanted, "journal": str(bool(concern.get("j"))).lower()}
    syncs: bool | None = bool(concern.get("j") or concern.get("fsync"))
    copies = wanted if isinstance(wanted, int) else 0
    if wanted == "majority":
        copies, journals = 1, True
        if not is_alone:
            copies, journals = await _majority(ask, hello)
        if not syncs and "j" not in concern:
            syncs = journals
            del deciding["journal"]
    if status.get("storageEngine.persistent") is False:
        syncs = False
    return Setup(syncs, copies, replicas, chosen(deciding, deciding), settings)


async def _majority(ask: Ask, hello: Document) -> tuple[int, bool]:
    """How many members a majority needs, and whether they sync. Without the privilege to ask, all members are taken to
    vote, and to sync as they do by default."""
    config = (await ask({"replSetGetConfig": 1})).get("config", {})
    voters = len(hello.get("hosts", ())) + len(hello.get("passives", ())) + len(hello.get("arbiters", ()))
    if config:
        voters = sum(bool(member.get("votes", 1)) for member in config["members"])
    copies = min(voters // 2 + 1, voters - len(hello.get("arbiters", ())))
    return copies, bool(config.get("writeConcernMajorityJournalDefault", True))


def _flat(document: Mapping[str, object], prefix: str = "") -> Document:
    flat: Document = {}
    for name, value in document.items():
        if isinstance(value, Mapping):
            flat |= _flat(value, f"{prefix}{name}.")
        else:
            flat[prefix + name] = value
    return flat
