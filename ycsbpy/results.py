"""The types that ycsbpy's functions return, and their parts. Import them for annotations; only ycsbpy creates them."""

from ycsbpy._native.channels import Rows
from ycsbpy.commands.compare_reports import ComparisonResult
from ycsbpy.commands.verify_data import Verification
from ycsbpy.comparison.cost_result import CostChange, CostComparison, CountChange
from ycsbpy.comparison.result import Comparison
from ycsbpy.comparison.rows import ComparisonRow
from ycsbpy.comparison.run import SweepRunResult
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.capacity import CapacitySearchResult
from ycsbpy.measure.cost import CallCost, Cost
from ycsbpy.measure.diagnosis import Breakdown, Diagnosis, Finding
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.impacts import Impact, Period
from ycsbpy.measure.objectives import Verdict
from ycsbpy.measure.overview import Glance
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.recovery import Recovery
from ycsbpy.measure.server_info import WriteCheck
from ycsbpy.measure.target_rate.stage_metrics import RateStageMetrics
from ycsbpy.measure.windows import Window
from ycsbpy.report.sweep.function_changes import FunctionChange
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.trend.result import Trend
from ycsbpy.report.trend.steps import Step
from ycsbpy.statistics.comparison import MetricChange
from ycsbpy.traffic.importer import ImportResult
from ycsbpy.traffic.scenario_source import ImportedOperation

__all__ = [
    "Breakdown",
    "CallCost",
    "CallCounts",
    "CapacitySearchResult",
    "ClusterEvent",
    "Comparison",
    "ComparisonResult",
    "ComparisonRow",
    "Cost",
    "CostChange",
    "CostComparison",
    "CountChange",
    "Diagnosis",
    "Finding",
    "FunctionChange",
    "Glance",
    "Impact",
    "ImportResult",
    "ImportedOperation",
    "MetricChange",
    "Period",
    "Problem",
    "RateStageMetrics",
    "Recovery",
    "Rows",
    "StatementCounts",
    "Step",
    "SweepRunResult",
    "SweepVariant",
    "Trend",
    "Verdict",
    "Verification",
    "Window",
    "WriteCheck",
]
