"""Reports the statement that misses TiDB's plan cache most often, with advice."""

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary


def describe_plan_cache_misses(summary: Summary) -> list[tuple[str, str]]:
    """Return a (title, sentence) pair on the worst plan cache hit rate, or nothing if no rate is low."""
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    if counters is None or not counters.low_plan_cache:
        return []
    worst, *others = counters.low_plan_cache
    text = f'{worst.hit_rate:.0%} hits in {worst.executions:,} executions of "{printable(worst.statement, 120)}"'
    if others:
        text += f", and a low hit rate for {format_count(len(others), 'more statement')}"
    hint = "If the cache is too small for all statements, raise it: -p mysql.session.tidb_session_plan_cache_size=1000"
    if worst.reason:
        hint = f"TiDB does not cache its plan: {worst.reason}"
    return [(ReportLineTitle.PLAN_CACHE, f"{text}. {hint}")]
