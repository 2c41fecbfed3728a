"""``--suite`` skips and names the workload that a database cannot run."""

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError

SMALL = {"recordcount": 5, "operationcount": 5, "quiet": True}


class NoScans(ycsbpy.SyncDriver):
    keeps_data = False

    def read(self, *_):
        return ycsbpy.Result(ycsbpy.Outcome.OK, {"field0": b"x"})

    insert = update = delete = read


def plan(flags):
    return CliRunner().invoke(app, f"sweep --dry-run -p recordcount=5 {flags}")


@pytest.mark.parametrize("databases", [["memory", NoScans], [NoScans, "memory"]])
def test_only_the_database_without_scans_skips_them(tmp_path, databases):
    result = ycsbpy.sweep(suite=True, vary={"database": databases}, out=tmp_path, **SMALL)
    with_scans = [each.values["database"] for each in result.variants if each.values["workload"] == "e"]
    assert (result.exit_code, len(result.points), with_scans) == (0, 11, ["memory"])
    [skipped] = [problem for problem in result.problems if problem.kind == "skipped"]
    assert "NoScans" in skipped.text
    reopened = CliRunner().invoke(app, ["report", str(tmp_path)]).output
    for text in (str(result), reopened, result.to_markdown(), (tmp_path / "sweep.html").read_text()):
        assert text.count("workload E needs scans") == 1


@pytest.mark.parametrize(
    ("flags", "variants"),
    [
        ("redis --suite", 5),
        ("--suite --vary database=pg,redis --vary threads=1,2", 22),
        ("redis --suite --vary redis.addr=a:1,b:1 --fail-on rate-5%", 10),
    ],
)
def test_the_plan_names_what_is_skipped(flags, variants):
    output = plan(flags).output
    assert (f"{variants} variants" in output, output.count("which redis cannot")) == (True, 1)


@pytest.mark.parametrize("flags", ["--suite --vary database=pg,redis --fail-on rate-5%", "redis --vary workload=a,e"])
def test_neither_one_side_of_a_gate_nor_a_named_workload_is_skipped(flags):
    refusal = plan(flags)
    assert (refusal.exit_code, "scans" in refusal.output) == (2, True)


def test_other_refusals_still_end_a_suite():
    with pytest.raises(UsageError, match="batches"):
        ycsbpy.sweep(suite=True, database=NoScans, properties={"batch.size": 5}, **SMALL)
