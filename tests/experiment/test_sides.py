"""Which setting gives a sweep's sides."""

import csv
import json
import shlex

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError
from ycsbpy.report.sweep.comparability import check_gate_sees_all_servers, choose_side_setting

SMALL = {"database": "memory", "recordcount": 5, "operationcount": 5, "before": lambda _: None, "quiet": True}
BUILD_FIRST = {"env.build": "old,new", "env.aof": "no,yes"}
COMPARED_BUILDS = [("old", "new")] * 2


def formats(result, folder):
    texts = {"text": " ".join(str(result).split()), "markdown": result.to_markdown().replace("\\", "")}
    return texts | {name: (folder / name).read_text() for name in ("sweep.html", "gate.xml")}


def csv_column(folder, name):
    return [row.get(name) for row in csv.DictReader((folder / "sweep.csv").read_text().splitlines())]


@pytest.mark.parametrize(
    ("names", "side"),
    [
        ("env.build env.aof", "env.build"),
        ("threadcount env.build env.aof", "env.build"),
        ("env.build database", "env.build"),
        ("redis.addr database env.aof", "redis.addr"),
        ("database env.aof go-ycsb", "go-ycsb"),
        ("threadcount fieldcount", ""),
    ],
)
@pytest.mark.parametrize("is_interleaved", [False, True])
def test_the_first_setting_that_can_select_a_server_gives_the_sides(names, side, is_interleaved):
    values = [{"env.fixed": "x"} | dict.fromkeys(names.split(), text) for text in "ab"]
    assert choose_side_setting(values, is_interleaved=is_interleaved) == side


def test_the_gate_compares_the_first_setting_and_each_format_names_it(tmp_path):
    result = ycsbpy.sweep("workloadc", vary=BUILD_FIRST, out=tmp_path, junit_file=tmp_path / "gate.xml", **SMALL)
    assert [one.labels for one in result.comparisons] == COMPARED_BUILDS
    assert json.loads((tmp_path / "sweep.json").read_text())["side_setting"] == "env.build"
    assert [name for name, text in formats(result, tmp_path).items() if "env.build: new against old" not in text] == []
    assert set(csv_column(tmp_path, "side_setting")) == {"env.build"}
    blocks = [[ycsbpy.read_document(one.points[0].file).environment["sweep_block"]] for one in result.variants]
    assert (blocks[0], blocks[1]) == (blocks[2], blocks[3])


def test_the_gate_fails_for_a_slower_build_beside_another_varied_setting():
    installed = {}

    class Store(ycsbpy.SyncDriver):
        keeps_data = False

        def read(self, *_):
            sum(range(500_000 if installed["env.build"] == "new" else 0))
            return ycsbpy.Result(ycsbpy.Outcome.OK, {"field0": b""})

        insert = update = delete = read

    settings = SMALL | {"database": Store, "before": installed.update, "operationcount": 60}
    result = ycsbpy.sweep("workloadc", vary=BUILD_FIRST, fail_on="rate -10%", repeat=1, **settings)
    assert result.exit_code == 5


@pytest.mark.parametrize(
    ("names", "side", "advice"),
    [
        ("env.cache database", "env.cache", "put --vary database first"),
        ("database redis.addr", "database", "put --vary redis.addr first"),
        ("database go-ycsb", "go-ycsb", "do not vary go-ycsb"),
        ("database env.cache", "env.cache", "do not vary env.cache"),
    ],
)
def test_a_gate_refuses_a_varied_server_that_gives_no_sides(names, side, advice):
    values = [{"tikv.pd": "fixed"} | dict.fromkeys(names.split(), text) for text in "ab"]
    with pytest.raises(UsageError, match=advice):
        check_gate_sees_all_servers(values, side)
    check_gate_sees_all_servers([dict.fromkeys(["database", "env.cache", "threadcount"], x) for x in "ab"], "database")


def test_a_database_that_only_adds_rows_is_refused_only_with_a_gate(tmp_path):
    vary = {"env.cache": "small,big", "database": ["memory", "sqlite"]}
    given = SMALL | {"sqlite.db": tmp_path / "db", "vary": vary, "out": tmp_path / "out"}
    with pytest.raises(UsageError, match=r"put --vary database first.*a sweep for each database"):
        ycsbpy.sweep("workloadc", fail_on="rate -99%", **given)
    assert not list(tmp_path.iterdir())
    result = ycsbpy.sweep("workloadc", **given)
    assert [one.labels for one in result.comparisons] == [("small", "big")] * 2


def test_the_result_names_the_setting_as_the_user_wrote_it(tmp_path):
    vary = {"database": ["memory", "sqlite"], "env.aof": "no,yes"}
    result = ycsbpy.sweep("workloadc", vary=vary, properties={"sqlite.db": tmp_path / "db"}, **SMALL)
    assert "comparing by database:" in str(result)


@pytest.mark.parametrize(
    ("flags", "sides", "is_in_turns", "warns"),
    [
        ("--vary env.build=old,new --vary env.aof=no,yes", "env.build: new against old", False, False),
        ("--vary env.build=old,new --vary env.aof=no,yes --interleave", "env.build: new against old", True, False),
        ("--vary env.build=a,b,c --vary env.aof=no,yes --interleave", "env.aof: yes against no", True, True),
        ("--vary threads=1,2 --interleave", "threadcount: 2 against 1", True, False),
    ],
)
def test_the_plan_names_the_sides(flags, sides, is_in_turns, warns):
    words = f"sweep sqlite -P workloadc -p 'sqlite.db=${{SWEEP_DATA}}/db' --before true --dry-run {flags}"
    plan = CliRunner().invoke(app, shlex.split(words)).output
    assert (sides in plan, "in turns" in plan, "warning" in plan) == (True, is_in_turns, warns)


def test_a_folder_that_has_not_stored_its_sides_keeps_the_old_rule(tmp_path, capsys):
    ycsbpy.sweep("workloadc", vary=BUILD_FIRST, out=tmp_path, **SMALL)
    state = json.loads((tmp_path / "sweep.json").read_text())
    del state["side_setting"]
    (tmp_path / "sweep.json").write_text(json.dumps(state))
    assert "env.aof=yes" in CliRunner().invoke(app, ["report", str(tmp_path)]).output.partition("against")[0]
    for repeat in (2, 3):
        result = ycsbpy.sweep(
            "workloadc", vary=BUILD_FIRST, out=tmp_path, repeat=repeat, **SMALL | {"quiet": False, "resume": True}
        )
        assert [one.labels for one in result.comparisons] == [("no", "yes")] * 2
        assert "keeps the sides of env.aof" in capsys.readouterr().err
