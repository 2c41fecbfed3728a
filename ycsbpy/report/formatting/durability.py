"""Describes a server's write durability, and how the servers of several runs differ."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.ops import READING_KINDS
from ycsbpy.report.formatting.caveats import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

__all__ = [
    "describe_durability",
    "describe_table_layout",
    "describe_write_acknowledgement",
    "differing_server_settings",
    "durability_mismatch_warning",
    "find_database_setup",
    "format_settings",
    "get_server_settings",
    "has_writes",
]

_DISK_SYNC_DESCRIPTIONS = {True: "after a sync", False: "before a sync"}


def get_server_settings(summary: Summary) -> DatabaseSetup | None:
    """Return the server's durability and performance settings during a phase, if they were recorded."""
    return summary.diagnosis.setup if summary.diagnosis else None


def find_database_setup(document: Document) -> DatabaseSetup | None:
    """Return the settings during a report's last phase. SQLite has no server to ask, so its driver describes them."""
    driver = document.driver
    if "commit_syncs" in driver:
        settings = {name: driver[name] for name in ("journal_mode", "synchronous") if name in driver}
        return DatabaseSetup(syncs=driver["commit_syncs"] == "true", copies=1, write_settings=settings)
    return get_server_settings(document.phases[-1]) if document.phases else None


def has_writes(summary: Summary) -> bool:
    if summary.calls:
        return any(counts.bytes_written for counts in summary.calls.values())
    return any(ended.ok for kind, ended in summary.by_kind.items() if kind not in READING_KINDS)


def describe_durability(setup: DatabaseSetup | None) -> str:
    """Describe when a write is acknowledged, with the settings responsible; empty if unknown.

    For example: ``acknowledged after a sync, on 2 of 3 replicas (w=majority)``.
    """
    if setup is None or (setup.syncs is None and not setup.copies):
        return ""
    text = f"acknowledged {describe_write_acknowledgement(setup)}"
    return f"{text} ({format_settings(setup.write_settings)})" if setup.write_settings else text


def describe_write_acknowledgement(setup: DatabaseSetup) -> str:
    """Describe when the server acknowledges a write, such as ``after a sync, on 2 of 3 replicas``."""
    when = "before or after a sync" if setup.syncs is None else _DISK_SYNC_DESCRIPTIONS[setup.syncs]
    if _only_leader_syncs_to_disk(setup):
        when = "after a sync of only the leader"
    if not setup.copies:
        return f"{when}, on an unknown number of replicas"
    if setup.replicas > 1:
        return f"{when}, on {setup.copies} of {setup.replicas} replicas"
    return f"{when}, on one server" if setup.copies == 1 else f"{when}, on {setup.copies} replicas"


def _only_leader_syncs_to_disk(setup: DatabaseSetup) -> bool:
    return bool(setup.syncs) and setup.only_leader_syncs and setup.copies != 1


def describe_table_layout(setup: DatabaseSetup | None) -> str:
    """Describe the table's sharding, indexes or engine: ``sharded by a hashed _id``. Empty for ycsbpy's default
    table."""
    return sanitize_for_output(setup.layout or "") if setup else ""


def format_settings(settings: Mapping[str, str]) -> str:
    return sanitize_for_output(", ".join(f"{name}={value}" for name, value in settings.items()))


def durability_mismatch_warning(runs: Iterable[tuple[str, DatabaseSetup | None]], *, databases: int = 1) -> str:
    """Return a warning if the named runs differ in write durability, or may differ; otherwise empty.

    They may differ if it is known for only some runs, or for none although they used several ``databases``.
    """
    names: dict[str, list[str]] = {}
    known, unknown = [], []
    for name, setup in runs:
        if setup is not None and describe_durability(setup):
            names.setdefault(describe_write_acknowledgement(setup), []).append(name)
            known.append(setup)
        else:
            unknown.append(name)
    syncs, copies = {each.syncs for each in known}, {each.copies for each in known}
    leaders = {_only_leader_syncs_to_disk(each) for each in known if each.syncs and each.copies > 1}
    may_differ = unknown and (known or databases > 1)
    if len(syncs) < 2 and len(copies) < 2 and len(leaders) < 2 and not may_differ:
        return ""
    if not known:
        return f"it is not known when a write is acknowledged ({format_truncated_list(unknown)})"
    parts = [f"{text} ({format_truncated_list(names[text])})" for text in sorted(names)]
    if unknown:
        parts.append(f"it is not known when ({format_truncated_list(unknown)})")
    return f"a write is acknowledged {'; '.join(parts)}"


def _quote_table_layout_for_message(layout: str) -> str:
    """Put quotes around a description of a table's sharding or indexes, so that it can be in a comma-separated list."""
    return f'"{layout}"' if layout else "none named"


def differing_server_settings(setups: Sequence[DatabaseSetup | None]) -> dict[str, list[str]]:
    """Return the settings that differ between servers, with their values.

    Each setting is compared only among the servers that report it.
    """
    values: dict[str, dict[str, None]] = {}
    for setup in filter(None, setups):
        for name, value in {**setup.write_settings, **setup.settings}.items():
            values.setdefault(name, {})[value] = None
        if setup.layout is not None:
            values.setdefault("the table's layout", {})[
                _quote_table_layout_for_message(describe_table_layout(setup))
            ] = None
    return {name: list(found) for name, found in values.items() if len(found) > 1}
