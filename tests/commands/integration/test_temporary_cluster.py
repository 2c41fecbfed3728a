"""A command that lacks its cluster gets no temporary one if the result could pass for that of a real database."""

import shlex

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.databases.tikv.playground import locate
from ycsbpy.errors import NoClusterError

SMALL = "-P workloadc -p recordcount=5 -p operationcount=5"
SWEEP = f"sweep {SMALL} --vary threads=1,2"


class StartedError(BaseException):
    pass


@pytest.fixture(autouse=True)
def _no_cluster(monkeypatch, tmp_path):
    def start():
        raise StartedError

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("ycsbpy.minicluster.MiniCluster", start)
    ycsbpy.run("workloadc", database="memory", recordcount=5, operationcount=5, save="old.json")


@pytest.mark.parametrize(
    ("program", "line", "advice"),
    [
        ("ycsbpy", "run -P workloada -p pg.host=db1", "write pg after the command"),
        ("ycsbpy", f"load {SMALL} -p redis.addr=db1:6379", "write redis after"),
        ("ycsbpy", f"run {SMALL} -p cassandra.cluster=db1", "write its name after"),
        ("ycsbpy", f"run {SMALL} --lenient -p db.url=jdbc:mysql://db1/test", "write its name after"),
        ("ycsbpy", f"capacity {SMALL} --slo p99<1s -p etcd.endpoints=db1:2379", "write etcd after"),
        ("ycsbpy", "shell -c 'read k' -p sqlite.db=file", "write sqlite after"),
        ("ycsbpy", f"{SWEEP} -p mongodb.url=mongodb://db1", "write mongodb after"),
        ("go-ycsb", f"load tikv {SMALL}", "--pd"),
        ("go-ycsb", f"run tikv {SMALL}", "--pd"),
        ("go-ycsb", "shell tikv -c 'read k'", "--pd"),
        ("ycsb", f"run tikv {SMALL}", "--pd"),
        ("ycsbpy", f"load {SMALL} --slo p99<1s", "--pd"),
        ("ycsbpy", f"run {SMALL} --slo p99<1s --workers 2", "--pd"),
        ("ycsbpy", f"run {SMALL} --baseline old.json --fail-on 'rate -10%'", "--pd"),
        ("ycsbpy", f"{SWEEP} --slo p99<1s", "--pd"),
        ("ycsbpy", f"sweep {SMALL} --vary env.build=a,b --before true --fail-on 'rate -10%'", "--pd"),
    ],
)
def test_no_cluster_is_started(program, line, advice):
    result = CliRunner().invoke(app, shlex.split(line), prog_name=program)
    assert result.exit_code == 4, result.output
    assert advice in result.stderr.splitlines()[-1]


@pytest.mark.parametrize(
    "arguments",
    [{"slo": "p99<1s"}, {"properties": {"pg.host": "db1"}}, {"baseline": "old.json", "fail_on": "rate -10%"}],
    ids=str,
)
def test_the_library_agrees(arguments):
    with pytest.raises(NoClusterError):
        ycsbpy.run("workloadc", **arguments)


@pytest.mark.parametrize(
    ("program", "line", "exit_code"),
    [("ycsbpy", "-p pg.host=db1", 4), ("ycsbpy", "-P all.properties", 4), ("go-ycsb", "-p pg.host=db1", 0)],
)
def test_a_cluster_that_was_only_found_does_not_replace_a_given_address(
    cluster, monkeypatch, tmp_path, program, line, exit_code
):
    found = locate.LocatedCluster(locate.ClusterSource.PLAYGROUND, (cluster.pd_address,), "using the playground")
    monkeypatch.setitem(locate.find_tikv_cluster.__kwdefaults__, "playground", lambda: found)
    (tmp_path / "all.properties").write_text("pg.host=db1\n")
    words = f"load tikv {SMALL} -p table={tmp_path.name} {line}".split()
    result = CliRunner().invoke(app, words, prog_name=program)
    assert result.exit_code == exit_code, result.output


@pytest.mark.parametrize(
    "line",
    [
        f"load {SMALL}",
        f"run {SMALL} -p redis.datatype=hash -p profile=go-ycsb",
        f"run {SMALL} --baseline old.json",
        f"capacity {SMALL} --slo p99<1s",
        SWEEP,
    ],
)
def test_a_trial_still_gets_one(line):
    with pytest.raises(StartedError):
        CliRunner().invoke(app, shlex.split(line))
