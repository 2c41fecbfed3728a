"""Builds the titles of HTML reports, such as ``Workload A on TiKV, 64 clients``."""

from typing import TYPE_CHECKING

from ycsbpy.comparison.run import ReportTitle
from ycsbpy.config.values import printable
from ycsbpy.report.document import is_table_ingested
from ycsbpy.wording import format_count
from ycsbpy.workload.registry import CORE_WORKLOAD_NAMES

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.report.document import Document

_MAX_NAMES_SHOWN = 6
_MAX_CHARS_PER_TITLE_PART = 60
_OPERATION_KINDS = ("read", "update", "insert", "scan", "readmodifywrite", "delete")
_YCSB_WORKLOADS = {
    "A": ("zipfian", {"read": "0.5", "update": "0.5"}),
    "B": ("zipfian", {"read": "0.95", "update": "0.05"}),
    "C": ("zipfian", {"read": "1"}),
    "D": ("latest", {"read": "0.95", "insert": "0.05"}),
    "E": ("zipfian", {"scan": "0.95", "insert": "0.05"}),
    "F": ("zipfian", {"read": "0.5", "readmodifywrite": "0.5"}),
}
"""The key distribution and operation mix of YCSB's workloads A to F.

Reports do not store the workload's file name, so the workload is recognised by these properties.
"""


def describe_subject(document: Document) -> ReportTitle:
    """Return what a report has measured."""
    texts = (*_describe_workload(document), _describe_database(document))
    work, workload_name, database = (printable(text, _MAX_CHARS_PER_TITLE_PART) for text in texts)
    clients = document.everything.get("threadcount", "")
    if document.command == "load" and is_table_ingested(document):
        return ReportTitle("an ingest", database, "")
    if document.capacity is not None or not clients.isdecimal():  # a capacity search varies the clients
        return ReportTitle(work, database, "", workload_name)
    return ReportTitle(work, database, format_count(int(clients), "client"), workload_name)


def format_report_title(subjects: Iterable[ReportTitle]) -> str:
    """Build one title for several reports, such as ``Workloads A and B on TiKV``; empty if there are no reports."""
    found = list(subjects)
    if not found:
        return ""
    works = sorted({each.work for each in found})
    work = join_names(works, "workload")
    if 1 < len(works) <= _MAX_NAMES_SHOWN and all(each.workload_name for each in found):
        work = "workloads " + join_names(sorted(each.workload_name for each in found), "workload")
    text = f"{work[:1].upper()}{work[1:]} on {join_names((each.database for each in found), 'database')}"
    clients = {each.clients for each in found}
    if len(clients) == 1 and found[0].clients:
        text += f", {found[0].clients}"
    return text


def join_names(names: Iterable[str], noun: str) -> str:
    """Join names as ``a, b and c``, or return their count with ``noun`` if there are too many."""
    *first, last = dict.fromkeys(names)
    if len(first) >= _MAX_NAMES_SHOWN:
        return format_count(len(first) + 1, noun)
    return f"{', '.join(first)} and {last}" if first else last


def _describe_workload(document: Document) -> tuple[str, str]:
    """Return a phrase for what a report measured, and the workload's name if any: ``("workload A", "A")``."""
    properties = document.everything
    workload = str(document.environment.get("workload_class") or properties.get("workload", CORE_WORKLOAD_NAMES[0]))
    command = document.environment.get("arguments", ())[:1]  # only this shows a replay in an older report
    if workload == "ReplayWorkload" or "replay" in command:
        return "a trace", ""
    if document.command == "load":
        return ("a load" if workload in CORE_WORKLOAD_NAMES else f"the load of {workload}"), ""
    if workload not in CORE_WORKLOAD_NAMES:
        return (workload, "") if workload.startswith("scenario ") else (f"workload {workload}", workload)
    shares = {kind: share for kind in _OPERATION_KINDS if (share := properties.get(f"{kind}proportion", "0")) != "0"}
    for letter, definition in _YCSB_WORKLOADS.items():
        if definition == (properties.get("requestdistribution"), shares):
            return f"workload {letter}", letter
    kinds = sorted(glance.name for phase in document.phases[-1:] for glance in phase.glances())
    return (join_names(kinds, "operation") if kinds else "a run"), ""


def _describe_database(document: Document) -> str:
    if document.is_embedded:
        return "the embedded cluster"
    if document.database == "tikv":
        return "TiKV"
    return document.driver.get("server") or document.database
