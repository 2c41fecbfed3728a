"""The information that a sweep keeps about each run besides its metrics."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.report.comparison.statement_changes import find_bottleneck_command
from ycsbpy.report.comparison.unused_settings import unused_settings
from ycsbpy.report.comparison.work import Work
from ycsbpy.report.document import is_table_ingested
from ycsbpy.report.formatting.caveats import ClientImplementation, ClientSize, is_limited_by_client
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.details import describe_measured_server, describe_tls
from ycsbpy.report.formatting.diagnosis import describe_missing_diagnosis_data
from ycsbpy.report.formatting.durability import find_database_setup, has_writes
from ycsbpy.wording import format_command, format_count

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.server_info import DatabaseSetup
    from ycsbpy.report.document import Document
    from ycsbpy.report.named_document import NamedReport

__all__ = ["RunEnvironment", "describe_client_environment", "describe_server_version"]


@dataclass(frozen=True, slots=True)
class RunEnvironment:
    """The environment and settings of one run, used to check that a sweep's runs are comparable."""

    client_implementation: ClientImplementation = field(default_factory=ClientImplementation)
    is_limited_by_client: bool = False
    environment_details: tuple[tuple[str, str], ...] = ()
    """The server, the client's machine and the command, as pairs of a title and a text."""
    properties: Mapping[str, str] = field(default_factory=dict)
    """The run's properties that differ from their defaults."""
    database_call_counts: CallCounts | None = None
    """The database call statistics, summed over all of a scenario's operations; ``None`` for other workloads."""
    duration_s: float = 0.0
    operation_count: int = 0
    client_size: ClientSize = field(default_factory=ClientSize)
    bottleneck_command: str = ""
    server_settings: DatabaseSetup | None = None
    has_writes: bool = False
    incomplete_diagnosis_reason: str = ""
    """A description of the data that the diagnosis could not collect."""
    unused_settings: Mapping[str, str] = field(default_factory=dict)
    """Maps each setting that had no effect on the run to the reason."""
    work: Work = field(default_factory=Work)
    block: str = ""
    """An id that a sweep's runs share if they were made back to back."""
    table: str = ""
    """The table of a sweep's run. Each load of a sweep has another name. Empty if the run loaded its own data."""
    store_cost: Mapping[str, float] = field(default_factory=dict)
    server_version: str = ""
    """The server with its version or build, as reports name it; empty if unknown."""
    build: str = ""
    """The fingerprint of a binding's build. Several commits can have the same."""
    is_table_ingested: bool = False
    tls: str = ""
    """``on``, ``off``, or empty if the report does not say."""

    @classmethod
    def from_report(cls, named: NamedReport) -> RunEnvironment:
        document = named.document
        if document.environment.get("own_store"):  # each run has another address, which says nothing about the server
            document = replace(document, driver={**document.driver, "address": ""})
        setup = (*describe_measured_server(document), *describe_tls(document), *describe_client_environment(document))
        if not named.has_metrics:
            return cls(ClientImplementation.from_report(named), environment_details=setup, properties=document.config)
        is_of_sweep = "sweep_block" in document.environment or document.environment.get("arguments", [])[:1] == [
            "sweep"
        ]
        run = named.measured_phase
        has_new_store = document.database == "memory" or document.environment.get("own_store")
        return cls(
            client_implementation=ClientImplementation.from_report(named),
            is_limited_by_client=is_limited_by_client(named),
            environment_details=setup,
            properties=document.config,
            database_call_counts=sum(run.calls.values(), CallCounts()) if run.calls else None,
            duration_s=run.seconds,
            operation_count=run.accounting.done,
            client_size=ClientSize.from_summary(run),
            bottleneck_command=find_bottleneck_command(run),
            server_settings=find_database_setup(document),
            has_writes=has_writes(run),
            incomplete_diagnosis_reason=describe_missing_diagnosis_data(run),
            unused_settings=unused_settings(document),
            work=Work.from_report(named),
            block=document.environment.get("sweep_block", ""),
            table=document.everything.get("table", "") if is_of_sweep and not has_new_store else "",
            store_cost=run.store_cost,
            server_version=describe_server_version(document),
            build=document.driver.get("build", ""),
            tls=document.driver.get("tls", ""),
            is_table_ingested=is_table_ingested(document),
        )


def describe_server_version(document: Document) -> str:
    if document.cluster.get("version") and not document.is_embedded:
        return ", ".join(filter(None, [document.driver.get("server"), f"PD {document.cluster['version']}"]))
    return document.driver.get("server", "")


def describe_client_environment(document: Document) -> list[tuple[str, str]]:
    """Return (title, text) pairs for the driver, machine, versions and command. A text may be empty."""
    environment = document.environment
    if not environment:  # users may strip private details, such as the host name
        return []
    cpus = format_count(environment["cpus"], "CPU") if "cpus" in environment else ""
    versions = {"Python": environment.get("python"), **environment.get("versions", {})}
    return [
        (ReportLineTitle.DRIVER, document.driver.get("name", "")),
        (ReportLineTitle.CLIENT_LIBRARY, document.driver.get("client", "") if "server" in document.driver else ""),
        ("Machine", ", ".join(filter(None, (environment.get("hostname"), cpus, environment.get("system"))))),
        ("Versions", ", ".join(f"{name} {version}" for name, version in versions.items() if version)),
        (
            ReportLineTitle.COMMAND,
            format_command("ycsbpy", *environment["arguments"]) if environment.get("arguments") else "",
        ),
    ]
