"""Many runs as one result."""

import math
from dataclasses import replace
from datetime import UTC, datetime

import pytest
import reportkit
from comparekit import compared, run_of

from ycsbpy.comparison.run import Run
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.count_types import ClientLoad, LoadGenerator
from ycsbpy.measure.diagnosis import Diagnosis, Finding
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.report.document import Document
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.page.run_report import render_run_report
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.report.sweep.variants import group_runs_by_settings
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.statistics.comparison import MetricWithUncertainty


def point(rate, p99=5e6, label="", day=1, **settings):
    figures = {
        name: MetricWithUncertainty(math.log(value), 0.01)
        for name, value in (("rate", rate), ("p50", 1e6), ("p99", p99))
    }
    return Run("run.json", None, figures, label, day * 86_400, {"command": "run", **settings})


def result(*points):
    return SweepResult(group_runs_by_settings(points), is_sweep=False)


def test_the_best_variant_must_beat_all_others() -> None:
    few, more, most = point(100, threadcount="8"), point(150, threadcount="32"), point(153, threadcount="128")
    assert result(few, more).verdicts == ["Best throughput: threadcount=32 (+50% against threadcount=8)"]
    close = result(most, few, more)
    assert close.verdicts == ["Best throughput: too close to call (threadcount=128, threadcount=32)"]
    assert [row[0] for row in close.table()] == ["threadcount", "8", "32", "128"]
    missed = result(few, more, replace(most, failure=Problem("Objective missed", "p99", 5)))
    assert ([each.name for each in missed.best], missed.exit_code) == (["threadcount=32"], 5)


def test_each_workload_has_its_best_variant() -> None:
    runs = [point(rate, workload=name, threadcount=str(rate)) for name in ("b", "workloadc") for rate in (100, 150)]
    assert [line.partition(":")[0] for line in result(*runs).verdicts] == [
        "Best throughput for workload b",
        "Best throughput for workloadc",
    ]


def test_at_one_target_the_latency_decides() -> None:
    runs = [replace(point(100, p99, label), target=100) for p99, label in ((8e6, "old"), (4e6, "new"))]
    assert result(*runs, *runs).verdicts == ["Best p99: new (-50% against old)"]


def test_settings_that_change_together_are_one_variable() -> None:
    runs = [point(100, readproportion=a, updateproportion=b, keyprefix="x" * 90 + a) for a, b in ("01", "10")]
    assert len(result(*runs).variants[0].values) == 1
    assert max(map(len, str(result(*(point(1e6, table=name * 90) for name in "ab"))).splitlines())) <= 80


def test_the_rows_for_pandas_have_numbers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.measure.notebook.to_data_frame", lambda rows, _: rows)
    rows = result(point(100, threadcount="8"), point(150, threadcount="32")).to_pandas()
    assert [(row["threadcount"], row["rate"]) for row in rows] == [(8, 100), (32, 150)]


def test_the_frame_has_numbers() -> None:
    pytest.importorskip("pandas")
    runs = result(point(100, threadcount="8"), point(100, threadcount="8"), point(150, threadcount="32"))
    assert runs.to_pandas()[["threadcount", "rate", "p99_ms"]].to_numpy().tolist() == [[8, 100, 5], [32, 150, 5]]
    assert len(runs.to_pandas(runs=True)) == 3


@pytest.mark.parametrize(
    ("seconds", "is_short", "limit"),
    [(3, False, "This client"), (0.002, True, "too short to tell"), (0.002, False, "too short to tell")],
)
def test_a_busy_client_is_no_limit_of_a_short_run(seconds, is_short, limit) -> None:
    busy = ClientLoad(1, 0.6, 0.4)
    run = replace(
        reportkit.summary(3),
        target=None,
        problems=(),
        elapsed_ns=round(seconds * 1e9),
        client_load=busy,
        load_generators=(LoadGenerator("0/2", "host1", 1000.0, 1.0, busy),),
        diagnosis=Diagnosis(1000.0, (), (), (), None, is_short=is_short),
    )
    assert run_of(NamedReport("run.json", Document("run", "tikv", "", 0, {}, {}, {}, {}, (run,)))).limit == limit
    blaming = [title for title, text in phase_details(run) if "which limited" in text]
    assert blaming == (["Client", "Shard"] if limit == "This client" else [])


def measured(rate, name="threadcount", value=8, driver=None, environment=None, **changes):
    """A report of a run whose rate is this multiple of the usual one."""
    run = reportkit.summary(6)
    fields = {"target": None, "problems": (), "client_load": None, "elapsed_ns": round(run.elapsed_ns / rate)}
    run = replace(run, **fields | changes)
    settings = {name: str(value), "recordcount": "77"}
    document = Document("run", "x", "", 0, settings, settings, {}, driver or {}, (run,), environment=environment or {})
    return NamedReport(f"{value}.json", document)


def swept(*reports):
    return SweepResult(group_runs_by_settings([run_of(each) for each in reports]))


def words(text):
    return " ".join(str(text).split())


BUSY = ClientLoad(1, 0.7, 0.3)
LIMITS = [
    {"client_load": BUSY},
    {"problems": (Problem("Delayed by Python", "its thread was busy"),)},
    {"load_generators": (LoadGenerator("0/2", "host1", 1000.0, 1.0, BUSY),)},
]


@pytest.mark.parametrize("limit", LIMITS)
def test_no_variant_wins_against_one_that_the_client_has_limited(limit) -> None:
    both = swept(measured(0.1, value=8, **limit), measured(1, value=32, **limit))
    assert both.best == []
    assert both.verdicts == ["No best throughput: the client limited all variants, so each throughput is a lower bound"]
    assert [(row[3], row[-1]) for row in both.table()[1:]] == [("or more", "This client")] * 2
    assert f">{both.verdicts[0]}</h1>" in sweep_report(both)

    loser = swept(measured(0.1, value=8, **limit), measured(1, value=32))
    assert loser.best == []
    assert loser.verdicts[0].endswith("1 of 2 variants, whose throughput is a lower bound (threadcount=8)")

    winner = swept(measured(0.1, value=8), measured(1, value=32, **limit))
    assert [each.name for each in winner.best] == ["threadcount=32"]
    assert "threadcount=32; the client limited it, so its throughput is a lower bound" in winner.verdicts[0]


def test_a_comparison_names_a_run_that_the_client_has_limited() -> None:
    warnings = compared([measured(1, value=8)], [measured(1, value=9, client_load=BUSY)]).warnings
    assert any(text.startswith("the client limited 9.json:") for text in warnings)


def test_a_comparison_warns_if_the_same_clients_had_other_engine_threads() -> None:
    def warnings(**changes):
        old = {"engine": "native", "clients": 16, "client_load": ClientLoad(1, 0.1, 0.0)}
        new = {**old, "client_load": ClientLoad(16, 0.1, 0.0), **changes}
        comparison = compared([measured(1, value=8, **old)], [measured(1, value=9, **new)])
        return [text for text in comparison.warnings if "engine threads" in text]

    assert warnings() == ["the runs had 1 and 16 engine threads (native.threads), so a change may be the client's"]
    assert not warnings(client_load=ClientLoad(1, 0.2, 0.0))
    assert not warnings(client_load=None)
    assert not warnings(clients=256)
    assert not warnings(engine="python")


def test_a_comparison_says_if_the_number_of_load_generators_differs() -> None:
    two = measured(1, load_generators=(LoadGenerator("0/2", "host1", 1000.0, 0.1),) * 2)
    assert "the runs had 1 and 2 processes" in str(compared([measured(1)], [two]).warnings)
    assert "processes" not in str(compared([two], [two]).warnings)


@pytest.mark.parametrize(("runs", "said"), [(1, "with one run"), (2, "with two runs"), (3, "")])
def test_an_interval_says_that_it_rests_on_an_assumption(runs, said) -> None:
    few, many = measured(0.1, value=8), measured(1, value=32)
    sweep = swept(*[few] * runs, *[many] * 3)
    comparison = "\n".join(compared([few] * runs, [many] * 3).notes)
    for text in (words(sweep), sweep_report(sweep), comparison):
        assert (f"{said}, the intervals rest" in text) == bool(said)


@pytest.mark.parametrize(
    ("values", "note"),
    [
        (("8", "32", "128"), "size=128 is the largest"),
        (("8", "128", "32"), ""),
        (("512MB", "64MB", "2GB"), "size=2GB is the largest"),
        (("128", "32", "8"), "size=8 is the smallest"),
        (("128", "32", "1"), ""),
        (("30s", "2h", "5m"), ""),
        (("a", "b", "c"), ""),
    ],
)
def test_a_best_value_at_an_end_is_said(values, note) -> None:
    runs = [point(rate, size=value) for rate, value in zip((100, 200, 400), values, strict=True)]
    assert [text.partition(" value")[0] for text in result(*runs * 3).notes] == ([note] if note else [])


def test_different_tests_may_take_different_paths() -> None:
    native = measured(1, "readproportion", 1, engine="native")
    python = measured(1, "readproportion", 0, engine="python")
    assert "different_paths" not in [problem.kind for problem in swept(native, python).problems]


def test_different_paths_are_named() -> None:
    native = measured(1, value=8, engine="native")
    python = measured(1, value=9, engine="python", why_python="the login is rare")
    earlier = measured(1, value=7, driver={"server": "Redis 7"})
    text = "threadcount=9 ran in Python (because the login is rare); threadcount=8 ran in the native engine"
    assert f"Different paths: {text}" in words(swept(native, python))
    assert text in sweep_report(swept(native, python))
    assert "9.json ran in Python (because the login" in words(compared([native], [python]).warnings)
    assert "7.json ran in Python (because an earlier" in words(compared([earlier], [native]).warnings)
    assert "paths" not in words(swept(earlier, python)) + words(swept(native, measured(1, value=6)))


def test_the_page_says_what_was_run() -> None:
    around = {"hostname": "<box>", "cpus": 4, "versions": {"ycsbpy": "9.9"}, "arguments": ["sweep", "--vary", "a=1 2"]}
    reports = [measured(1, value=name, driver={"server": f"{name} 7.1"}, environment=around) for name in ("One", "Two")]
    section = sweep_report(swept(*reports)).partition("What was run")[2]
    date = f"{datetime.fromtimestamp(run_of(reports[0]).started_s, UTC):%Y-%m-%d %H:%M} UTC"
    for text in (date, "One 7.1", "Two 7.1", "&lt;box&gt;, 4 CPUs", "ycsbpy 9.9", "sweep --vary", "recordcount=77"):
        assert section.count(text) == 1


def test_the_hit_ratio_and_the_megabytes_of_a_scenario_are_shown() -> None:
    calls = {"get": CallCounts(keys_found=9999, keys_absent=1, bytes_read=75_000_000, bytes_written=9_000_000)}
    report = measured(1, calls=calls, elapsed_ns=6 * 10**9)
    text = "hit ratio 99.9%, 12.5 MB/s read, 1.5 MB/s written"
    assert ("Data", f"get: {text}") in phase_details(report.document.phases[-1])
    assert all(
        cell in render_run_report(report.document) for cell in (">hit ratio<", ">99.9%<", ">MB/s read<", ">12.5<")
    )
    sweep = swept(report, report, measured(1, value=9))
    assert f"threadcount=8: {text}" in words(sweep)
    assert sweep_report(sweep).count(text) == 1
    assert ",0.9999,12.5,1.5" in sweep.to_csv()


@pytest.mark.parametrize(
    ("statement", "key_calls", "has_keys"),
    [
        ("SELECT 1", [], False),
        ("find post by _id", [], False),
        ("OBJECT FREQ", [], True),
        ("SELECT 1", ["db.get"], True),
    ],
)
def test_only_keys_have_a_hit_ratio_and_few_megabytes_are_left_out(statement, key_calls, has_keys) -> None:
    sent = StatementCounts(4, 0, 4000, 1000)
    counts = CallCounts(
        keys_found=3,
        keys_absent=1,
        bytes_read=900,
        statements={statement: sent},
        key_calls=dict.fromkeys(key_calls, sent),
    )
    report = measured(1, calls={"get": counts})
    assert dict(phase_details(report.document.phases[-1])).get("Data") == ("get: hit ratio 75.0%" if has_keys else None)
    page = render_run_report(report.document)
    assert (">keys found<" in page) == (">hit ratio<" in page) == (">rows returned<" not in page) == has_keys
    assert "MB/s" not in page


def on_server(rate, database, server, setup):
    diagnosis = Diagnosis(rate, setup=setup, gap="" if setup else "<anything>")
    return measured(rate, "database", database, {"server": server}, diagnosis=diagnosis)


def test_a_sweep_says_what_a_write_costs_on_each_server() -> None:
    found = swept(
        on_server(1, "pg", "PostgreSQL 15", DatabaseSetup(True, 2, 3, {"fsync": "on"}, {"cache": "1 GiB"})),
        on_server(3, "redis", "Redis <8>", DatabaseSetup(False, 1, settings={"cache": "2 GiB"})),
        on_server(2, "mysql", "TiDB 8", None),
    )
    assert [str(problem) for problem in found.problems] == [
        (
            "Unequal durability: a write is acknowledged after a sync, on 2 of 3 replicas (database=pg); "
            "before a sync, on "
            "one server (database=redis); it is not known when (database=mysql)"
        ),
        "Unequal servers: the servers differ in cache (1 GiB, 2 GiB)",
    ]
    assert "acknowledged after a sync, on 2 of 3 replicas (fsync=on)" in found.to_csv()
    page = sweep_report(found)
    for text in (
        "Redis &lt;8&gt;, which does not wait for syncs (",
        "fsync=on, cache=1 GiB",
        "not known",
        "Not measured: &lt;anything&gt;",
    ):
        assert text in page


def test_the_terminal_names_servers_as_the_page_does() -> None:
    found = swept(on_server(1, "postgres://a/x", "PostgreSQL 15", None), on_server(3, "redis://b", "Redis 8", None))
    assert "Best throughput: Redis 8" in str(found)
    assert "://" not in str(found)
    assert "postgres://a/x" in found.to_csv()
    alike = swept(on_server(1, "redis://a", "Redis 8", None), on_server(3, "redis://b", "Redis 8", None))
    assert "Best throughput: b (" in str(alike)


def test_servers_that_are_alike_are_not_named() -> None:
    setups = (
        DatabaseSetup(True, 1, 1, {"fsync": "on"}),
        DatabaseSetup(True, 1, 0, {"appendfsync": "always"}),
    )
    assert not swept(*(on_server(1, f"db{at}", "any", setup) for at, setup in enumerate(setups))).problems


@pytest.mark.parametrize(
    ("first", "second", "server", "warns"),
    [
        (DatabaseSetup(True, 1), None, "any", True),
        (DatabaseSetup(True, 1), DatabaseSetup(None, 1), "any", True),
        (None, None, "another", True),
        (None, None, "any", False),
    ],
)
def test_unknown_durability_is_named(first, second, server, warns) -> None:
    found = swept(on_server(1, "a", "any", first), on_server(1, "b", server, second))
    assert [problem.kind for problem in found.problems] == ["unequal_writes"] * warns


def test_a_busy_machine_is_named_before_the_figures() -> None:
    busy = Diagnosis(1, (Finding("other_programs", "Busy machine", "it is full", "Stop them"),))
    (problem,) = swept(measured(1, value=8, diagnosis=busy), measured(2, value=32)).problems
    assert str(problem).startswith("Busy machine: threadcount=8: ")
