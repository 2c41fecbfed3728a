"""Comparisons of reports that a test has built, each a ``NamedReport``."""

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.gate import Gate
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.sweep_result import SweepResult


def run_of(report, percentiles=()):
    return extract_run(*report, percentiles)


def compared(old, new, fail_on=(), **options):
    gate = Gate.parse(fail_on, **options)
    return compare(*([run_of(report, gate.percentiles) for report in side] for side in (old, new)), gate)


def server_changes(variants):
    """The rows of a sweep's table of servers."""
    return SweepResult(tuple(variants))._server_changes
