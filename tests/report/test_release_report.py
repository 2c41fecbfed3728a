"""What sweeps and comparisons publish, and which variants they refuse to rank."""

import csv
import math
import re
from dataclasses import replace
from itertools import product

import pytest
import reportkit
from comparekit import compared, run_of, server_changes

import ycsbpy
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.count_types import Accounting, ClientLoad
from ycsbpy.measure.problems import Problem, ProblemKind
from ycsbpy.report.document import Document, from_json, to_json
from ycsbpy.report.export.comparison_formats import comparison_json, format_comparison_text
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.report.sweep.server_comparison import server_comparison_table
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult, with_names_for_people
from ycsbpy.report.unused_settings import unused_settings
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS, CHECKSUM_PROPERTY
from ycsbpy.statistics.comparison import MetricWithUncertainty
from ycsbpy.wording import format_rate

OLD, NEW = "tidb://root@db1/test", "tidb://root@db2/test"
RUN = replace(reportkit.summary(6), target=None, problems=(), client_load=None, sql_scenario="oltp")
CALLS = {"READ": CallCounts(statements={"SELECT 1": StatementCounts(20 * RUN.accounting.ok, 0, 1, 1)})}
SMALL = {"database": "memory", "recordcount": 20, "operationcount": 50, "quiet": True}


def report(speed=1, settings=None, **changes):
    run = replace(RUN, **{"elapsed_ns": round(RUN.elapsed_ns / speed), "calls": CALLS} | changes)
    document = Document("run", "tidb", "", 0, settings or {}, settings or {}, {}, {"server": "TiDB 8.5"}, (run,))
    return NamedReport("run.json", document)


def variant(named, **values):
    return SweepVariant(values, (run_of(named),) * 3)


def records(result):
    return list(csv.DictReader(result.to_csv().splitlines()))


def test_throughputs_are_counted_as_in_sysbench_and_go_tpc():
    """Of 10 attempts, 6 commit, 1 rolls back on purpose, 2 are retried and 1 fails."""
    sent = {"BEGIN": (10, 0), "UPDATE": (10, 3), "COMMIT": (6, 0), "ROLLBACK": (4, 0)}
    statements = {text: StatementCounts(*counts) for text, counts in sent.items()}
    calls = {"new_order": CallCounts(transactions=8, statements=statements, expected={"rollback": 1})}
    ended = Accounting(planned=8, ok=7, failed=1)
    run = replace(RUN, elapsed_ns=10**9, calls=calls, accounting=ended, by_kind={"new_order": ended})
    assert (run.tps, run.qps, run.tpmc) == (7, 24, None)
    shard = replace(run, sql_scenario="tpcc")
    both = shard.merged(shard)
    assert (both.tps, both.qps, both.tpmc) == (14, 48, 840)


def test_an_earlier_report_has_no_qps_and_is_compared_without_it():
    data = to_json(report().document)
    (phase,) = data["phases"]
    assert phase["qps"] == pytest.approx(20 * phase["tps"])
    del phase["sql_scenario"]
    earlier = NamedReport("old.json", from_json(data))
    assert earlier.document.phases[-1].qps is None
    comparison = compared([earlier], [report()])
    assert [row.name for row in comparison.overall] == ["mean", "p95"]
    assert [row.name for row in comparison.rows if row.rank is None] == ["rate"]


def test_a_comparison_has_the_overall_figures_but_does_not_gate_them():
    comparison = compared([report()], [report(0.5)], "rate -5%")
    figures = {each["name"]: each for each in comparison_json(comparison)["overall"]}
    assert (figures["qps"]["new"], figures["qps"]["verdict"]) == (
        pytest.approx(report(0.5).document.phases[-1].qps),
        "slower",
    )
    assert (figures["mean"]["unit"], figures["mean"]["old"]) == ("ns", pytest.approx(1e6 * RUN.mean()))
    assert figures["p95"]["old"] == pytest.approx(1e6 * RUN.p95())
    assert [check.row.name for check in comparison.checks] == ["rate"]
    assert max(map(len, format_comparison_text(comparison))) <= 80


def test_new_is_compared_with_old_for_each_test_and_thread_count():
    variants = []
    for database, test, threads in product((OLD, NEW), ("point_select", "read_write"), ("50", "200")):
        speed = int(threads) / 50 * (0.5 if (database, test) == (NEW, "read_write") else 1)
        settings = {"weight.read_write": str(int(test == "read_write")), "threadcount": threads}
        variants.append(variant(report(speed, settings), database=database, test=test, threadcount=threads))
    result = SweepResult(tuple(variants))
    rows = records(result)
    assert [row["baseline"] for row in rows] == [""] * 4 + [OLD] * 4
    assert [float(row["rate_change"]) for row in rows[4:]] == [0, 0, -0.5, -0.5]
    assert [row["rate_verdict"] for row in rows[4:]] == ["no difference"] * 2 + ["slower"] * 2
    assert float(rows[-1]["rate_change_low"]) < -0.5 < float(rows[-1]["rate_change_high"])
    columns = list(rows[0])
    assert columns[columns.index("problem") + 1 :][:4] == ["tps", "qps", "mean_ms", "p95_ms"]
    assert result.best == [variants[3]]
    assert max(map(len, str(result).splitlines())) <= 80
    for text in (str(result), sweep_report(result)):
        assert all(part in text for part in ("db2 (new) against db1 (old)", "-50%", "within ±"))
        assert "no difference" not in text
    assert str(result).count(format_rate(variants[2].figures["rate"].value / 2)) == 1
    assert "QPS" in sweep_report(result)


def scaled(point, **factors):
    """The point with these multiples of its figures."""
    figures = {name: MetricWithUncertainty(math.log(1e6 * factor), 0.001) for name, factor in factors.items()}
    return replace(point, figures={**point.figures, **figures})


def one_row(old, new):
    return SweepResult((SweepVariant({"database": OLD}, (old,) * 3), SweepVariant({"database": NEW}, (new,) * 3)))


@pytest.mark.parametrize(("figure", "verdicts"), [("rate", ["slower", "faster"]), ("p95", ["faster", "slower"])])
def test_more_throughput_is_faster_and_more_latency_is_slower(figure, verdicts):
    old, *new = (scaled(run_of(report()), **{figure: factor}) for factor in (1, 0.5, 2))
    assert [records(one_row(old, each))[1][f"{figure}_verdict"] for each in new] == verdicts


def test_a_sweep_of_one_row_and_a_comparison_have_the_same_interval():
    old, new = ([report(speed) for speed in speeds] for speeds in ((1, 1.02, 0.99), (0.95, 0.96, 0.93)))
    variants = [SweepVariant({"database": url}, tuple(map(run_of, runs))) for url, runs in ((OLD, old), (NEW, new))]
    assert server_changes(variants)[0].metric_change == compared(old, new).rows[0].change


def test_tpcc_is_compared_by_tpmc_and_its_csv_by_the_rate():
    result = one_row(*(scaled(run_of(report()), tpmc=factor, rate=factor / 27) for factor in (1, 0.5)))
    _, tpmc, p95, *_ = server_comparison_table(server_changes(result.variants))
    assert ([*tpmc[:4], tpmc[-1]], p95[0]) == (["tpmC (unofficial)", "1,000,000", "500,000", "-50%", "slower"], "p95")
    assert [name for name in records(result)[1] if name.endswith("_verdict")][:2] == ["rate_verdict", "p95_verdict"]
    assert result.best == [result.variants[0]]


def test_the_longest_test_name_fits_into_its_row():
    values = product((OLD, NEW), ("select_random_points", "insert"), ("50", "1000"))
    limited = report(100, client_load=ClientLoad(1, 1, 0), elapsed_ns=RUN.elapsed_ns)
    result = SweepResult(tuple(variant(limited, database=db, test=test, threads=count) for db, test, count in values))
    rows = [line for line in str(result).splitlines() if line.lstrip().startswith("select_random_points,")]
    assert [(len(row) <= 80, row.split()[-1]) for row in rows] == [(True, "client-limited")] * 4


def test_a_report_without_a_proven_change_says_what_it_could_have_found():
    def figures(spread, change=0):
        notes = two_servers(([-spread, 0, spread], [change - spread, change, change + spread])).notes
        return [int(number) for note in notes for number in re.findall(r"\d+", note)]

    (drop, goal, repetitions), (larger_drop, _, more_repetitions) = figures(0.03), figures(0.1)
    assert 5 == goal < drop < larger_drop
    assert 3 < repetitions < more_repetitions
    assert figures(0.03, change=1) == []
    paced = run_of(report(target=RUN.throughput))
    assert "rise in p95" in one_row(paced, paced).notes[0]


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        ({"client_load": ClientLoad(1, 1, 0)}, "client-limited"),
        ({"problems": (Problem("Operations failed", "all", 1),)}, "failed"),
        ({"settings": {"recordcount": "2"}}, "different work"),
    ],
)
def test_a_server_is_not_called_slower_in_an_unfair_comparison(changes, verdict):
    old, new = report(1, {"recordcount": "1"}), report(0.5, **changes)
    result = SweepResult((variant(old, database=OLD), variant(new, database=NEW)))
    assert (records(result)[1]["rate_verdict"], result.best) == (verdict, [])


@pytest.mark.parametrize(("old", "new", "is_fair"), [(0, 66, False), (66, 0, False), (66, 66, True), (0, 1, True)])
def test_runs_that_miss_more_rows_do_different_work(old, new, is_fair):
    old, new = (
        report(speed, calls={"READ": replace(CALLS["READ"], calls=100, events={"missing rows": missing})})
        for speed, missing in ((1, old), (0.5, new))
    )
    result = one_row(run_of(old), run_of(new))
    assert records(result)[1]["rate_verdict"] == ("slower" if is_fair else "different work")
    assert bool(result.best) == is_fair != ("different work" in str(compared([old], [new]).warnings))


@pytest.mark.parametrize(
    ("urls", "names"),
    [
        (("u:***@h:4000/a", "u:***@h:4001/a"), ["h:4000", "h:4001"]),
        (("[::1]/old", "[::1]/new"), ["old", "new"]),
        (("a@h", "b@h"), ["database=tidb://a@h", "database=tidb://b@h"]),
    ],
)
def test_servers_of_one_version_are_named_by_their_urls(urls, names):
    result = SweepResult(tuple(variant(report(), database=f"tidb://{url}") for url in urls))
    assert [each.name for each in with_names_for_people(result).variants] == names


@pytest.mark.parametrize("name", ["threadcount", "recordcount", "fieldlength", "workload", "weight.buy"])
def test_tests_and_data_sizes_are_not_ranked(name):
    result = SweepResult(tuple(variant(report(speed, {name: str(speed)}), file=str(speed)) for speed in (1, 2)))
    assert bool(result.best) == (name == "threadcount")


def shop():
    scenario = ycsbpy.Scenario("shop")
    for name in ("rows", "used", "idle"):
        scenario.parameter(name, 1)

    @scenario.load(count=lambda rows: rows)
    async def fill(db, draw):
        await db.put(b"k", b"v")

    @scenario.operation
    async def look(db, draw, used):
        await db.get(b"k")

    @scenario.operation(weight=0)
    async def never(db, draw, idle):
        await db.get(b"k")

    return scenario


@pytest.mark.parametrize(
    ("workload", "name", "values", "has_effect"),
    [
        (shop(), "requestdistribution", "uniform,zipfian", False),
        (shop(), "idle", "1,2", False),
        (shop(), "used", "1,2", True),
        ((), "zipfian.exponent", "0.5,0.99", False),
        ("workloada", "zipfian.exponent", "0.5,0.99", True),
        ("workloada", "hotspotopnfraction", "0.5,0.9", False),
        ("workloada", "maxscanlength", "1,9", False),
        ("workloada", "catchup", "burst,none", False),
        ("workloada", "label", "a,b", False),
    ],
)
def test_a_setting_without_effect_has_no_winner(workload, name, values, has_effect, tmp_path):
    result = ycsbpy.sweep(workload, vary={name: values}, out=tmp_path, **SMALL)
    assert (ProblemKind.SAME_WORK in {problem.kind for problem in result.problems}) != has_effect
    files = [(tmp_path / file).read_text() for file in ("sweep.html", "sweep.csv")]
    for text in (*result.verdicts, str(result), *files):
        assert (f"{name} has no effect" in text) != has_effect


def test_a_parameter_of_the_load_is_a_data_size():
    result = ycsbpy.sweep(shop(), vary={"rows": [1, 2], "threads": [1, 2]}, **SMALL)
    assert [text.partition(":")[0].split()[-1] for text in result.verdicts] == ["rows=1", "rows=2"]


def test_an_earlier_report_names_unused_settings_in_a_warning():
    warnings = ("the scenario does not use fieldcount, fieldlength", "mongodb.url: its user has no effect here")
    assert list(unused_settings(replace(report().document, warnings=warnings))) == ["fieldcount", "fieldlength"]


def test_runs_with_the_earlier_statements_of_a_model_are_not_ranked():
    tpcc = BUILTIN_SCENARIO_VERSIONS["tpcc"]
    old, new = (
        report(1, {CHECKSUM_PROPERTY: tpcc.legacy_script_checksum_v0_6}, sql_scenario=""),
        report(2, {CHECKSUM_PROPERTY: tpcc.script_checksum}),
    )
    mixed = SweepVariant({"database": OLD}, (run_of(old), run_of(new)))
    result = SweepResult((mixed, variant(new, database=NEW)))
    first, second = records(result)
    assert (result.best, first["qps"], second["rate_verdict"]) == ([], "", "different work")
    assert first["warning"] in compared([old], [new]).warnings
    assert (result.problems[0].kind, result.problems[0].text) == (ProblemKind.UNEQUAL_RUNS, first["warning"])


def test_a_sweep_warns_of_tables_that_an_earlier_release_has_loaded():
    old = {CHECKSUM_PROPERTY: BUILTIN_SCENARIO_VERSIONS["oltp"].script_checksum}
    runs = variant(report(1, old), database=OLD), variant(report(1, old | {"index_first": "false"}), database=NEW)
    (problem,) = SweepResult(runs).problems
    assert (problem.kind, problem.text.split()[-1]) == (ProblemKind.UNEQUAL_RUNS, "index_first")


def two_servers(*tests):
    """A sweep in which each test has the logarithms of the old rates and of the new rates."""
    point, variants = run_of(report()), []
    for number, sides in enumerate(tests):
        for database, logarithms in zip((OLD, NEW), sides, strict=True):
            points = (
                replace(point, figures={**point.figures, "rate": MetricWithUncertainty(each, 0.01)})
                for each in logarithms
            )
            variants.append(SweepVariant({"database": database, "workload": str(number)}, tuple(points)))
    return SweepResult(tuple(variants))


def test_the_best_variants_are_those_that_the_table_calls_faster():
    result = two_servers(*(([0], [0.05 * step]) for step in range(10)))
    faster = [row["rate_verdict"] == "faster" for row in records(result)]
    assert 0 < sum(faster) < 9
    assert [each in result.best for each in result.variants] == faster


@pytest.mark.parametrize(("noise", "verdict"), [(0.01, "faster"), (0.4, "inconclusive")])
def test_two_runs_that_agree_prove_little_if_the_other_tests_are_noisy(noise, verdict):
    result = two_servers(([0, 0.01], [0.15, 0.16]), ([0, noise], [noise, 0]))
    assert (records(result)[1]["rate_verdict"], bool(result.best)) == (verdict, verdict == "faster")
