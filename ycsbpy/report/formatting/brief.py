"""Chooses the details of a result on a terminal: those that change how to read its figures.

Details are shown unless a rule here calls them routine. ``-v``, pipes and reports have all of them.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.measure.client_cpu import client_bottleneck_of
from ycsbpy.measure.count_types import HIGH_CPU_WAIT_FRACTION
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.store_info import is_on_this_machine
from ycsbpy.measure.summary import compute_tps_qps_tpmc, describe_wrong_data
from ycsbpy.report.document import ADDRESS_AT_END
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.details import format_report_footer, phase_details
from ycsbpy.report.formatting.diagnosis import is_too_short_to_diagnose

if TYPE_CHECKING:
    from ycsbpy.config.values import Latency
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

_BUSY_CLIENT_FRACTION = 0.7


def brief_phase_details(summary: Summary, show: Latency) -> list[tuple[str, str]]:
    """Return ``phase_details`` without the routine ones, and without those that the verdict has told."""
    is_routine = {
        "Overall": not compute_tps_qps_tpmc(summary),
        "Wrong data": has_problem(summary.problems, ProblemKind.WRONG_DATA),
        "Latency": summary.target is None,
        "Stores": True,
        "Regions": not summary.impacts,
        "Cost": True,
        "Store cost": summary.phase != "load",
        "Client": not (client_bottleneck_of(summary) or _is_client_busy(summary) or summary.is_store_size_assumed),
    }
    untold = tuple(verdict for verdict in summary.objectives if verdict.problem not in summary.problems)
    stopped_by = "" if summary.stopped_by == "time limit" else summary.stopped_by
    details = phase_details(replace(summary, objectives=untold, stopped_by=stopped_by), show, below_table=True)
    return [(title, text) for title, text in details if not is_routine.get(title)]


def brief_report_footer(document: Document) -> list[tuple[str, str]]:
    """Return ``format_report_footer`` without the routine lines."""
    address = document.driver.get("address") or document.cluster.get("pd", "")
    is_routine: dict[str, bool] = {
        ReportLineTitle.TLS: document.driver.get("tls") == "off" and (not address or is_on_this_machine(address)),
        ReportLineTitle.CLUSTER: not document.is_embedded,
        ReportLineTitle.SERVER: ADDRESS_AT_END not in document.driver,
        "Seed": not any(describe_wrong_data(phase) or _has_script_error(phase) for phase in document.phases),
    }
    return [(title, text) for title, text in format_report_footer(document) if not is_routine.get(title)]


def _has_script_error(summary: Summary) -> bool:
    return any(error.is_mistake for error in summary.errors)


def _is_client_busy(summary: Summary) -> bool:
    load = summary.client_load
    if load is None or is_too_short_to_diagnose(summary):
        return False
    return load.waiting >= HIGH_CPU_WAIT_FRACTION or load.cpu + load.waiting >= _BUSY_CLIENT_FRACTION
