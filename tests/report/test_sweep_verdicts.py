"""A sweep judges and names each operation, as ``compare`` does."""

import csv
import json
import math
import re
from dataclasses import replace

import pytest
from releases import unpacked

import ycsbpy
from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.rows import PERCENTILES, name_of_verdict
from ycsbpy.comparison.run import Run
from ycsbpy.report.export.comparison_formats import comparison_conclusions
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.sweep.state import SweepState
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.statistics.comparison import MetricWithUncertainty
from ycsbpy.wording import format_rate

KINDS = ("orders", *(f"other{number}" for number in range(9)))
SLOWER = "slower (orders.p50 +300%, orders.p99 +300%, orders.p99.9 +300%)"


def variant(values, orders=1.0, rate=1000.0, **fields):
    """Three equal runs of ten operations, in which ``orders`` takes so many times as long as the others."""
    latencies = {f"{kind}.p{rank:g}": orders if kind == "orders" else 1 for kind in KINDS for rank in PERCENTILES}
    figures = {"rate": rate, "p50": 1e6, "p95": 2e6, "p99": 3e6} | {name: 1e6 * one for name, one in latencies.items()}
    estimates = {name: MetricWithUncertainty(math.log(value), 0.01) for name, value in figures.items()}
    return SweepVariant(values, (Run("run.json", figures=estimates, kinds=KINDS, **fields),) * 3)


def views(result):
    return " ".join(str(result).split()), result.to_markdown().replace("\\", ""), sweep_report(result)


def without_names(sentences):
    return [text.partition(": ")[2] for text in sentences]


@pytest.mark.parametrize(("name", "rate_verdict"), [("gate-failed", "slower"), ("gate-passed", "inconclusive")])
@pytest.mark.parametrize("has_gate", [True, False])
def test_a_stored_sweep_has_the_verdicts_of_compare(tmp_path, name, rate_verdict, has_gate):
    folder = unpacked("059bea54", "sweeps", tmp_path) / name
    state = SweepState.read(folder)
    state.fail_on = state.fail_on if has_gate else ()
    result = SweepResult.read(folder, state)
    old, new = ([folder / file for file in each.files] for each in state.variants)
    expected = ycsbpy.compare(old, new, fail_on=state.fail_on, fail_inconclusive=state.fail_inconclusive)
    conclusions = without_names(each.text for each in comparison_conclusions(expected))
    assert without_names(result.verdicts)[: len(conclusions)] == conclusions
    _, record = csv.DictReader(result.to_csv().splitlines())
    assert [record[f"{row.name}_verdict"] for row in expected.rows] == list(map(name_of_verdict, expected.rows))
    assert (record["rate_verdict"], result.exit_code) == (rate_verdict, expected.exit_code)


@pytest.mark.parametrize(
    ("setting", "is_limited"),
    [("pg.port", False), ("env.build", True), ("index", False), ("index", True), ("threadcount", False)],
)
def test_one_slower_operation_is_the_verdict_of_two_variants(setting, is_limited):
    old, new = (variant({setting: str(n)}, orders=n, is_limited_by_client=is_limited) for n in (1, 4))
    result = SweepResult((old, new))
    expected = [each.text for each in comparison_conclusions(compare(old.points, new.points))]
    assert without_names(result.verdicts[:1]) == without_names(expected) == [SLOWER]
    for text in views(result):
        assert f"{setting}=4 against {setting}=1: {SLOWER}" in text
        assert "too close" not in text
    assert re.search('<h1 class="warn">[^<]*slower', sweep_report(result))


@pytest.mark.parametrize("setting", ["pg.port", "index"])
def test_a_winner_does_not_hide_its_slower_operation(setting):
    result = SweepResult((variant({setting: "1"}), variant({setting: "2"}, orders=4, rate=2000)))
    assert result.best == [result.variants[1]]
    assert without_names(result.verdicts[:2]) == [SLOWER, "faster (rate +100%)"]
    assert any("a larger one may be better" in note for note in result.notes) == (setting != "pg.port")


def test_several_rows_count_and_name_their_changed_operations():
    factors = {("1", "old"): 1, ("1", "new"): 1, ("2", "old"): 1, ("2", "new"): 4}
    variants = (variant({"env.build": side, "threadcount": n}, orders) for (n, side), orders in factors.items())
    result = SweepResult(tuple(variants))
    for text in views(result):
        assert "slower in 1 row (orders)" in text
        assert f"env.build=new threadcount=2 against env.build=old: {SLOWER}" in text
        assert "other0" not in text
    records = list(csv.DictReader(result.to_csv().splitlines()))
    assert [record["orders.p50_verdict"] for record in records] == ["", "no difference", "", "slower"]
    assert list(records[0]).index("p99_max_ms") < list(records[0]).index("orders.p50_change")


def test_a_setting_without_effect_gets_no_verdict():
    unused = {"unused_settings": {"index": "no operation takes it"}}
    result = SweepResult(tuple(variant({"index": str(n)}, orders=n, **unused) for n in (1, 4)))
    assert not [text for text in views(result) if "slower" in text]


def test_the_page_has_one_p95_and_says_if_it_is_from_sending():
    old, new = (variant({"env.build": side}, target=5000, has_missed_target=True) for side in ("old", "new"))
    page = sweep_report(SweepResult((old, new)))
    assert re.findall(r"<t[hd][^>]*>(p95[^<]*)<", page) == ["p95 from sending"]
    alone = SweepResult((replace(old, values={}),))
    assert re.findall(r"<t[hd][^>]*>(p95[^<]*)<", sweep_report(alone)) == ["p95"]


def test_a_chart_rounds_a_rate_as_the_table_does():
    rates = 251_107.46, 100.46
    page = sweep_report(SweepResult(tuple(variant({"index": str(n)}, rate=rate) for n, rate in enumerate(rates))))
    chart = json.loads(re.search(r'id="values-rate".*?<script[^>]*>(.*?)</script>', page)[1])
    assert [f"{rate:,}" for rate in chart["panels"][0]["lines"][0]["y"]] == list(map(format_rate, rates))
