"""Sweeps on the memory driver: the plan, the folder and the user's command."""

import csv
import json
import re

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.cli.subcommands.sweep import sweep as command
from ycsbpy.config.config import load_config
from ycsbpy.errors import UsageError
from ycsbpy.experiment.data_plan import SweepDatasetPlanner
from ycsbpy.experiment.folder import lock_folder
from ycsbpy.experiment.library import sweep
from ycsbpy.experiment.plan import SweepOptions, SweepPlan
from ycsbpy.report.sweep.state import SweepState

SMALL = {"database": "memory", "recordcount": 20, "operationcount": 50, "quiet": True}


def test_variants_take_turns_and_only_missing_runs_are_repeated(tmp_path) -> None:
    seen = []

    def before(values):
        seen.append(values["threadcount"])
        if len(seen) == 2:
            raise ValueError("no such version")

    arguments = {"vary": {"threads": [1, 2]}, "repeat": 2, "out": tmp_path, "before": before, **SMALL}
    first = sweep("workloadc", **arguments)
    assert seen == ["1", "2", "2", "1"]
    assert str(first).startswith("✗ threadcount=2: Failed: before raised ValueError: no such version")
    assert (first.exit_code, first.table()[2][-1]) == (1, "1 failed")
    second = sweep("workloadc", resume=True, **arguments)
    assert (seen[4:], second.exit_code, len(second.points)) == (["2"], 0, 4)
    with pytest.raises(UsageError, match=r"other settings \(readproportion was 1 and is 0.5 now; updateprop"):
        sweep("workloada", resume=True, **arguments)
    with lock_folder(tmp_path), pytest.raises(UsageError, match="another sweep"):
        sweep("workloadc", **arguments)


@pytest.mark.parametrize(
    ("vary", "versions", "is_mixed"),
    [
        ({"threads": [1, 2]}, "1111", False),
        ({"threads": [1, 2]}, "1211", True),
        ({"threads": [1, 2]}, "1122", True),
        ({"env.build": ["a", "b"]}, "1122", False),
        ({"env.build": ["a", "b"]}, "1222", True),
    ],
)
def test_versions_of_a_server_are_not_mixed_in_silence(tmp_path, vary, versions, is_mixed):
    arguments = {"vary": vary, "repeat": 2, "out": tmp_path, "before": lambda _: None, **SMALL}
    sweep("workloadc", **arguments)
    for file, version in zip(sorted(tmp_path.glob("*.?.json")), versions, strict=True):
        report = json.loads(file.read_text())
        report["driver"]["server"] = f"Store {version}"
        file.write_text(json.dumps(report))
    problems = sweep("workloadc", resume=True, **arguments).problems
    warnings = [one.text for one in problems if one.kind == "unequal_runs"]
    assert [text.endswith("Store 1; Store 2") for text in warnings] == [True] * is_mixed


@pytest.mark.parametrize(
    ("change", "named"),
    [
        ({"fieldlength": 10}, "fieldlength was 50 and is 10 now"),
        ({"fieldlength": None}, "fieldlength was 50 and is 100 now"),
        ({"operationcount": None}, "operationcount was 50 and is 1000 now"),
        ({"label": "new"}, "label was threadcount=1 and is new now"),
        ({"vary": {"fieldcount": [1]}}, "--vary was threadcount and is fieldcount now"),
        ({"capacity": True, "slo": "p99<1s"}, "it was made without --capacity"),
    ],
)
def test_a_folder_of_other_settings_is_refused_with_their_names(tmp_path, change, named) -> None:
    arguments = {"vary": {"threads": [1]}, "fieldlength": 50, "out": tmp_path, **SMALL}
    sweep("workloadc", **arguments)
    with pytest.raises(UsageError, match=re.escape(f"is a result of other settings ({named}); ")):
        sweep("workloadc", resume=True, **arguments | change)


def test_the_page_says_what_was_measured_and_has_a_chart_before_the_table(tmp_path) -> None:
    sweep(suite=True, vary={"threads": [1, 2]}, out=tmp_path, **SMALL)
    page = (tmp_path / "sweep.html").read_text()
    assert "<title>Workloads A, B, C, D, E and F on memory, by threadcount</title>" in page
    assert page.index('class="curves"') < page.index("Best throughput for workload a") < page.index("<table")


def test_values_stay_text(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    values = ["=1+1", "$(touch made) ../<img src=x>", "8.10"]
    sweep("workloadc", vary={"env.v": values}, before='printf "%s\\n" "$SWEEP_V" >> seen', out="out", **SMALL)
    assert (tmp_path / "seen").read_text().splitlines() == values
    assert {file.name for file in tmp_path.iterdir()} == {"seen", "out"}
    rows = csv.DictReader((tmp_path / "out/sweep.csv").read_text("utf-8-sig").splitlines())
    assert [row["env.v"] for row in rows] == ["'=1+1", values[1], "'8.10"]
    assert "<img" not in (tmp_path / "out/sweep.html").read_text()


def test_a_command_that_hangs_fails_its_run() -> None:
    result = sweep("workloadc", vary={"threadcount": 1}, before="tail -f /dev/null", before_timeout=0.1, **SMALL)
    assert "--before did not end" in result.problems[0].text


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ({"vary": {"threadcount": [1, "many"]}}, "threadcount"),
        ({"vary": {"thredcount": [1]}}, "did you mean"),
        ({"vary": {"threadcount": [1, 1]}}, "the same settings"),
        ({"vary": {"threadcount": "1,,2"}}, "write NAME=VALUE"),
        ({"vary": {"workload": ["a", "nowhere"]}}, "no such file"),
        ({"vary": {"env.version": [1]}}, "--before"),
        ({"vary": {"seed": range(2000)}}, "at most 1,000"),
        ({"suite": True, "files": "workloada"}, "would override"),
        ({"suite": True, "slo": "READ.p99<1s"}, "with workload=e, READ.p99"),
        ({"suite": True, "capacity": True}, "needs a limit"),
        ({}, "needs --vary"),
    ],
)
def test_invalid_variants_are_refused_before_the_first_run(tmp_path, arguments, reason) -> None:
    with pytest.raises(UsageError, match=re.escape(reason)):
        sweep(out=tmp_path, **arguments, **SMALL)
    assert not list(tmp_path.iterdir())


def test_a_refusal_of_all_variants_names_none(tmp_path) -> None:
    with pytest.raises(UsageError, match=r"^--interleave "):
        sweep(out=tmp_path, vary={"threads": [1, 2]}, interleave=True, **SMALL)


def test_the_plan_has_the_duration() -> None:
    arguments = ["--suite", "--vary", "threads=8,32", "--duration", "1m", "--repeat", "3", "--dry-run"]
    assert "36 runs to do: about 36 min" in CliRunner().invoke(command, arguments).output


@pytest.mark.parametrize("joined", [False, True])
def test_the_page_has_the_command_without_secrets(tmp_path, monkeypatch, joined) -> None:
    flags = {"--before": "true hunter2", "--vary": "env.password=hunter3,hunter4", "--out": str(tmp_path)}
    arguments = ["memory", "-P", "workloadc", "-precordcount=20", "-poperationcount=50"]
    for flag, value in flags.items():
        arguments += [f"{flag}={value}"] if joined else [flag, value]
    monkeypatch.setattr("sys.argv", ["ycsbpy", "sweep", *arguments])
    assert CliRunner().invoke(command, arguments).exit_code == 0
    assert "<code>ycsbpy sweep memory -P workloadc " in (tmp_path / "sweep.html").read_text()
    assert [path.name for path in tmp_path.iterdir() if "hunter" in path.read_text()] == []


def test_the_databases_take_turns_before_other_values_change() -> None:
    def configure(_database, files, flags, _tolerates):
        return load_config(files, flags=flags)

    plan = SweepPlan.build(
        ["workloadc"], [("database", ["memory", "tikv"]), ("threads", [1, 2])], configure, SweepOptions("memory")
    )
    assert [" ".join(run.case.varied_settings.values()) for run in plan.runs] == [
        "memory 1",
        "tikv 1",
        "tikv 2",
        "memory 2",
    ]


@pytest.mark.parametrize("databases", ["mysql://u:hunter2@a/x mysql://u:hunter2@b/x", "redis pg etcd"])
def test_several_databases_get_the_flag_that_compares_them(databases) -> None:
    result = CliRunner().invoke(app, f"sweep {databases} -P workloada --dry-run")
    assert (result.exit_code, "--vary database=" in result.output, "hunter2" in result.output) == (2, True, False)


@pytest.mark.parametrize(
    ("flags", "line"),
    [
        ("-P tpcb --vary mysql.port=1,2 --vary threads=1,2", "12 loads of 9 records; --reload never needs only 2"),
        ("-P tpcb --vary threads=1,2 --reload never", "1 load of 9 records"),
        ("-P oltp --vary test=insert,read_only", "4 loads of 9 records; --reload never needs only 1"),
        ("-P oltp --vary tables=1,2", "3 loads of 9 records, 3 loads of 18 records"),
        ("-P oltp --vary mysql.session.tidb_txn_mode=optimistic,pessimistic", "1 load of 9 records"),
        ("-P oltp --vary mysql.session.default_storage_engine=InnoDB,Aria", "4 loads of 9 records"),
        ("-P workloada --vary tidb.cluster_index=true,false", "2 loads of 9 records"),
    ],
)
def test_the_plan_has_the_loads(flags, line) -> None:
    assert (
        line in CliRunner().invoke(command, f"mysql {flags} -p recordcount=9 --repeat 3 --dry-run").output.splitlines()
    )


def test_tables_on_tikv_have_the_keys_that_0_7_stored() -> None:
    """With another key, a resumed sweep would drop its table and load it again."""

    def configure(_database, files, flags, _tolerates):
        return load_config(files, flags=flags)

    plan = SweepPlan.build(["workloadc"], [("recordcount", [10, 20])], configure, SweepOptions("tikv"))
    assert list(SweepDatasetPlanner(plan, SweepState(1)).table_key.values()) == ["26e68248", "96bfd98a"]
