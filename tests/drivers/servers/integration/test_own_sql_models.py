"""The shipped models with SQL, and the manual's example: their checks hold, and notice damage."""

import re
import shlex
from pathlib import Path

import pytest
from click.testing import CliRunner
from pgbouncer import PgBouncer
from processes import until
from scenariokit import answer_of
from serverkit import invoke, started
from servers import MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy.cli.app import app

MANUAL = Path(__file__).parents[4] / "docs" / "own-statements.md"
DAMAGE = {
    "tpcb": "UPDATE tpcb_tellers SET tbalance = tbalance + 1 WHERE tid = 1",
    "oltp": "DELETE FROM oltp_rows WHERE id = 7",
}


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("model", DAMAGE)
def test_a_model_keeps_its_check_under_contention(server, model):
    invoke(server, f"load -P {model}", recordcount=30, dropdata=True)
    assert "acknowledged before a sync" in invoke(server, f"run -P {model} --threads 4", operationcount=40).output
    assert "holds" in invoke(server, f"verify data -P {model}").output
    answer_of(server, lambda db: db.sql(DAMAGE[model]))
    assert "does not hold" in invoke(server, f"verify data -P {model}", 3).output
    invoke(server, f"drop --yes -P {model}")


def use_tpcb(server):
    invoke(server, "load -P tpcb --threads 4", recordcount=30, dropdata=True)
    invoke(server, "run -P tpcb --threads 8", operationcount=40, diagnosis=False)
    assert "agree with 40 payments" in invoke(server, "verify data -P tpcb").output
    invoke(server, "drop --yes -P tpcb")


@on(PgBouncer)
def test_statements_go_through_a_pooler(server):
    use_tpcb(server)


@on(MariaDB, PostgreSQL, fixture="secured")
def test_statements_go_through_tls(secured):
    use_tpcb(secured)


@pytest.mark.parametrize("kind", [MariaDB, PostgreSQL], ids=lambda kind: kind.name)
def test_a_killed_server_leaves_the_books_in_order(kind):
    with kind() as server:
        invoke(server, "load -P tpcb", recordcount=100)

        def payments():
            return answer_of(server, lambda db: db.sql("SELECT COUNT(*) FROM tpcb_history"))[0][0]

        with started(server, "run -P tpcb --threads 4 --target 200 --duration 10m", giveupafter=0) as running:
            until(payments)
            with server.killed():
                pass
            before = payments()
            until(lambda: payments() > before)
            running.terminate()
            output = running.communicate()[0]
        assert "connection_lost" in output
        assert "holds" in invoke(server, "verify data -P tpcb").output


@on(PostgreSQL)
def test_the_example_of_the_manual(server, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    text = MANUAL.read_text()
    Path("bank.py").write_text(re.findall(r"```python\n(.*?)```", text, re.DOTALL)[0].replace("100_000", "300"))
    commands = re.findall(r"```sh\n(.*?)```", text, re.DOTALL)[0]
    commands = commands.replace("bench@db1/test", f"root@{server.address}/postgres").replace(
        "--threads 32", "--threads 2"
    )
    for line in commands.replace("--duration 1m", "-p operationcount=50").splitlines():
        result = CliRunner().invoke(app, shlex.split(line)[1:], catch_exceptions=False)
        assert result.exit_code == 0, result.output
    assert "SELECT balance FROM account WHERE id = $1" in Path("bank.html").read_text()
