"""Describes a server's write durability."""

from typing import TYPE_CHECKING

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.ops import READING_KINDS

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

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
