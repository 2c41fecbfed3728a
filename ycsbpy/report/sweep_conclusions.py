"""Says what the comparison of two variants has found, in the words of ``ycsbpy compare``."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.report.export.comparison_formats import WORSE_VERDICTS, comparison_conclusions
from ycsbpy.report.sweep.comparability import find_equivalent_variants, may_come_from_load
from ycsbpy.report.sweep.variants import variant_name
from ycsbpy.statistics.comparison import PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ycsbpy.report.export.comparison_formats import ComparisonConclusion
    from ycsbpy.report.sweep.variant_pairs import VariantPair

LOAD_MARK = "*"


def list_conclusions(pair: VariantPair) -> Iterator[ComparisonConclusion]:
    """Yield a pair's conclusions, such as ``index=no against index=yes: slower (orders.p50 +299%)``.

    There are none if a side has failed, or if the setting has no effect. The sweep's problems say that.
    """
    old, new, comparison = pair
    if not comparison.rows or find_equivalent_variants([old, new]):
        return
    baseline = variant_name({name: text for name, text in old.values.items() if text != new.values[name]})
    named = replace(comparison, labels=("", f"{new.name} against {baseline}"))
    obstacles = set(map(str, comparison.obstacles))
    for conclusion in dict.fromkeys(comparison_conclusions(named)):
        changes = [row.change for row in comparison.rows + comparison.overall if row.change.speed is conclusion.verdict]
        if conclusion.changed_metrics and changes and all(may_come_from_load(old, new, each) for each in changes):
            yield conclusion._replace(summary=conclusion.summary + LOAD_MARK)
        elif conclusion.summary not in obstacles:
            yield conclusion


def list_proven_conclusions(pairs: Iterable[VariantPair]) -> list[ComparisonConclusion]:
    """Return what has got slower or costs more in any of the pairs, and then what has got faster."""
    conclusions = [each for pair in pairs for each in list_conclusions(pair)]
    verdicts = (*WORSE_VERDICTS, PerformanceVerdict.FASTER)
    return [each for verdict in verdicts for each in conclusions if each.verdict is verdict]
