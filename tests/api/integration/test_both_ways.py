"""The command line and the library do the same jobs, and write the same documents."""

import json

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app


def facts(path):
    """All of a document that does not depend on time."""
    document = ycsbpy.read_document(path)
    phases = [(phase.phase, phase.clients, phase.accounting, phase.by_kind) for phase in document.phases]
    failures = [problem for problem in document.headlines if problem.exit_code]
    return document.command, document.seed, document.everything, document.cluster, document.driver, phases, failures


def command(properties, line):
    flags = [f"-p{name}={value}" for name, value in properties.items()]
    result = CliRunner().invoke(app, [*line.split(), *flags])
    assert result.exit_code == 0, result.output
    return result.stdout


@pytest.mark.parametrize("kind", ["raw", "txn"])
def test_the_same_jobs_give_the_same_documents(cluster_for, kind, tmp_path, monkeypatch):
    cluster = cluster_for(kind)
    monkeypatch.chdir(tmp_path)
    table = {"tikv.pd": cluster.pd_address, "tikv.type": kind, "table": f"both{kind}", "seed": 7, "threadcount": 8}
    (tmp_path / "trace").write_text(command({"recordcount": 50}, "trace -P workloadc"))

    command(table, "load -P workloada -p recordcount=50 -p fieldcount=2 -p insertcount=20 --json load.1")
    command(table, "load -P workloada -p insertcount=50 --resume --json resume.1")
    command(table, "run -P workloadc -p operationcount=60 --json run.1")
    command(table, "replay trace --json replay.1")
    verified = command(table, "verify data --json verify.1")
    dropped = command(table, "drop --yes")

    ycsbpy.load("workloada", properties=table, recordcount=50, fieldcount=2, insertcount=20, save="load.2")
    assert ycsbpy.load("workloada", properties=table, insertcount=50, resume=True, save="resume.2").records == 30
    ycsbpy.run("workloadc", properties=table, operationcount=60, save="run.2", baseline="run.1", junit="run.xml")
    ycsbpy.replay("trace", properties=table, save="replay.2")
    assert verified == f"data: {ycsbpy.verify_data(properties=table, save='verify.2')}\n"
    assert dropped == f"{ycsbpy.drop(properties=table)}\n"

    for job in ("load", "resume", "run", "replay", "verify"):
        assert facts(f"{job}.1") == facts(f"{job}.2")
    assert ycsbpy.read_document("run.2").config["recordcount"] == "50"
    assert "<testsuite" in (tmp_path / "run.xml").read_text()
    command({}, "compare run.1 run.2 --json compare.1")
    ycsbpy.compare("run.1", "run.2", json_file="compare.2")
    assert json.loads((tmp_path / "compare.1").read_text()) == json.loads((tmp_path / "compare.2").read_text())


@pytest.mark.release
def test_both_find_the_same_capacity(cluster, tmp_path):
    table = {"tikv.pd": cluster.pd_address, "table": "bothrates", "seed": 7, "slo": "p50<900ms"}
    ycsbpy.load(properties=table, recordcount=50)
    command(table, f"capacity -P workloadc --minutes 0.5 --max-rate 100 --json {tmp_path / 'report'}")
    theirs = ycsbpy.read_document(str(tmp_path / "report"))
    ours = ycsbpy.capacity("workloadc", properties=table, minutes=0.5, max_rate=100)
    assert (ours.everything, ours.capacity.limit) == (theirs.everything, theirs.capacity.limit)
    assert ours.config["recordcount"] == "50"
    assert ours.capacity.rate == pytest.approx(100, rel=0.2)
