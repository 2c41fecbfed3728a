"""The shipped models with SQL, and the manual's example: their checks hold, and notice damage."""

import re
import shlex
from collections import Counter
from pathlib import Path

import pytest
from click.testing import CliRunner
from manual import join_lines
from mysql_family import MySQL
from pgbouncer import PgBouncer
from processes import until
from scenariokit import answer_of, load, run
from serverkit import invoke, started
from servers import MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy import Scenario, split_sql
from ycsbpy.cli.app import app
from ycsbpy.errors import RunError

MANUAL = Path(__file__).parents[4] / "docs/guide/scenarios.md"
DAMAGE = {
    "tpcb": "UPDATE tpcb_tellers SET tbalance = tbalance + 1 WHERE tid = 1",
    "oltp": "DELETE FROM oltp_rows WHERE id = 7",
}
READS, WRITES = (
    {"BEGIN": 1, "SELECT": 14, "COMMIT": 1},
    {"BEGIN": 1, "UPDATE": 2, "DELETE": 1, "INSERT": 1, "COMMIT": 1},
)
STATEMENTS = {
    "oltp": {
        "point_select": {"SELECT": 1},
        "read_only": READS,
        "write_only": WRITES,
        "update_index": {"UPDATE": 1},
        "update_non_index": {"UPDATE": 1},
        "read_write": READS | WRITES,
        "insert": {"INSERT": 1},
        "delete": {"DELETE": 1},
        "select_random_points": {"SELECT": 1},
        "select_random_ranges": {"SELECT": 1},
    },
    "tpcb": {
        "select_only": {"SELECT": 1},
        "simple_update": {"BEGIN": 1, "UPDATE": 1, "SELECT": 1, "INSERT": 1, "COMMIT": 1},
    },
}
"""What sysbench 1.0 and pgbench send for one event, by the servers' logs."""


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("model", DAMAGE)
@pytest.mark.each_value_once
def test_a_model_keeps_its_check_under_contention(server, model):
    invoke(server, f"load -P {model}", recordcount=30, dropdata=True)
    output = invoke(server, f"run -P {model} --threads 4", operationcount=40).output
    assert "acknowledged before a sync" in output
    assert "batch.size" not in output
    assert "holds" in invoke(server, f"verify data -P {model}").output
    answer_of(server, lambda db: db.sql(DAMAGE[model]))
    assert "does not hold" in invoke(server, f"verify data -P {model}", 3).output
    invoke(server, f"drop --yes -P {model}")


@on(MariaDB, PostgreSQL)
def test_the_books_of_tpcb_are_checked_after_simple_updates_and_payments(server):
    load(server, "tpcb", recordcount=30, dropdata=True)
    for test in ("simple_update", "tpcb_like"):
        run(server, "tpcb", test=test, operationcount=10, seed=1)
    assert "agree with 20 payments" in invoke(server, "verify data -P tpcb").output
    server.sql("UPDATE tpcb_tellers SET tbalance = 0; UPDATE tpcb_branches SET bbalance = 0")
    invoke(server, "verify data -P tpcb", 3, test="simple_update")
    invoke(server, "drop --yes -P tpcb")


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("model", STATEMENTS)
@pytest.mark.each_value_once
def test_each_test_sends_the_statements_of_its_original(server, model):
    load(server, model, recordcount=30, dropdata=True)
    for test, expected in STATEMENTS[model].items():
        [(name, calls)] = run(server, model, test=test).calls.items()
        sent = Counter()
        for text, statement in calls.statements.items():
            sent[text.split()[0]] += statement.count
        assert (name, sent) == (test, expected)
    invoke(server, f"drop --yes -P {model}")


@on(MariaDB, PostgreSQL)
@pytest.mark.in_ci_with(server=[PostgreSQL])
@pytest.mark.release
def test_the_tables_of_oltp_follow_its_parameter(server):
    def tables():
        sql = "SELECT table_name FROM information_schema.tables WHERE table_name LIKE 'oltp%' ORDER BY 1"
        return [name for (name,) in answer_of(server, lambda db: db.sql(sql))]

    invoke(server, "load -P oltp", recordcount=10, tables=3, dropdata=True)
    assert "all 30 rows" in invoke(server, "run -P oltp --check", operationcount=10).output
    invoke(server, "load -P oltp", recordcount=10, tables=2, dropdata=True)
    assert tables() == ["oltp_rows", "oltp_rows2"]
    invoke(server, "drop --yes -P oltp")
    assert tables() == []


@on(PostgreSQL)
@pytest.mark.parametrize("model", DAMAGE)
@pytest.mark.release
def test_the_released_models_are_loaded_in_shards(server, model):
    invoke(server, f"drop --yes -P {model}")
    for shard in ("0/2", "1/2"):
        invoke(server, f"load -P {model} --shard {shard} --seed 1", recordcount=30, **{"batch.size": 4})
    invoke(server, f"verify data -P {model}")
    invoke(server, f"drop --yes -P {model}")


TPCC_DAMAGE = {  # the conditions that each statement breaks; $1 is 1 for the damage, and -1 for its repair
    "UPDATE tpcc_warehouse SET w_ytd = w_ytd + $1": {1, 8},
    "UPDATE tpcc_district SET d_next_o_id = d_next_o_id + $1": {2},
    "UPDATE tpcc_new_order SET no_o_id = no_o_id + $1 * 1000 WHERE no_o_id % 1000 = 10": {2, 3, 5},
    "UPDATE tpcc_orders SET o_ol_cnt = o_ol_cnt + $1": {4, 6},
    "UPDATE tpcc_orders SET o_carrier_id = NULLIF($1, 1) WHERE o_id = 1": {5, 7},
    "UPDATE tpcc_history SET h_amount = h_amount + $1": {8, 9, 10},
    "UPDATE tpcc_customer SET c_delivery_cnt = c_delivery_cnt + $1, c_ytd_payment = c_ytd_payment + $1": {11, 12},
}


@on(MariaDB, MySQL, PostgreSQL)
@pytest.mark.in_ci_with(server=[MariaDB, PostgreSQL])
def test_tpcc_keeps_its_conditions_and_notices_each_broken_one(server):
    invoke(server, "load -P tpcc --threads 2", warehouses=2, items=50, customers=10, dropdata=True)
    for damage, conditions in TPCC_DAMAGE.items():
        answer_of(server, lambda db, damage=damage: db.sql(damage, 1))
        output = invoke(server, "verify data -P tpcc", 3).output
        assert set(map(int, re.findall(r"condition (\d+) fails", output))) == conditions
        answer_of(server, lambda db, damage=damage: db.sql(damage, -1))
    invoke(server, "run -P tpcc --threads 4 --check --seed 1", operationcount=200, diagnosis=False)
    [(deliveries,)] = answer_of(server, lambda db: db.sql("SELECT SUM(c_delivery_cnt) FROM tpcc_customer"))
    assert deliveries > 0
    server.sql("UPDATE tpcc_warehouse SET w_ytd = 0 WHERE w_id = 2; DELETE FROM tpcc_stock WHERE s_w_id = 2")
    invoke(server, "run -P tpcc --check", warehouses=1, operationcount=10, diagnosis=False)
    server.sql("UPDATE tpcc_warehouse SET w_ytd = 0")
    assert "condition 1 fails for 1 row" in invoke(server, "verify data -P tpcc", 3, warehouses=1).output
    invoke(server, "drop --yes -P tpcc")


def use_tpcb(server):
    invoke(server, "load -P tpcb --threads 4", recordcount=30, dropdata=True)
    invoke(server, "run -P tpcb --threads 8", operationcount=40, diagnosis=False)
    assert "agree with 40 payments" in invoke(server, "verify data -P tpcb").output
    invoke(server, "drop --yes -P tpcb")


@on(PgBouncer)
def test_statements_go_through_a_pooler(server):
    use_tpcb(server)


@on(MariaDB, PostgreSQL, fixture="secured")
@pytest.mark.release
def test_statements_go_through_tls(secured):
    use_tpcb(secured)


@pytest.mark.parametrize("kind", [MariaDB, PostgreSQL], ids=lambda kind: kind.name)
@pytest.mark.in_ci_with(kind=[MariaDB])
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


@on(PostgreSQL, MariaDB)
def test_each_rejected_statement_of_one_line_is_named(server):
    statements = split_sql("SELECT 1; -- it's one;\nSELECT nme;\nSELECT\n  ';';\nSELEC 4;\n-- end\n", "postgres")
    scenario = Scenario("queries")

    @scenario.operation
    async def query(db, draw):
        await db.sql(statements[draw.number % len(statements)])

    summary = run(server, scenario, operationcount=8)
    failures = {text: counts.failed for text, counts in summary.calls["query"].statements.items()}
    assert failures == {"SELECT 1": 0, "SELECT nme": 2, "SELECT ';'": 0, "SELEC 4": 2}
    assert [text for text in failures if f"statement: {text}" in summary.problems[0].text] == ["SELECT nme", "SELEC 4"]


@on(MariaDB)
def test_a_load_that_inserts_zero_into_an_auto_increment_key_says_what_works(server, table):
    scenario = Scenario(table, recordcount=5, tables=[table])
    scenario.parameter("first", 0, "The first id.")

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int AUTO_INCREMENT PRIMARY KEY)")

    @scenario.load
    async def add(db, draw, first):
        await db.sql(f"INSERT INTO {table} VALUES ($1)", draw.number + first)

    with pytest.raises(RunError, match=r"draw.number \+ 1"):  # all batches fail
        load(server, scenario, dropdata=True, **{"batch.size": 5})
    summary = load(server, scenario, dropdata=True, **{"batch.size": 1})  # only one fails
    assert "draw.number + 1" in summary.problems[0].text
    assert load(server, scenario, first=1, dropdata=True).records == 5


@on(PostgreSQL)
@pytest.mark.release
def test_the_lesson_of_the_manual(server, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lesson = join_lines(MANUAL.read_text())
    instead = {
        "10_000": "30",
        "bench@db1/test": f"root@{server.address}/postgres",
        "--threads 8 --duration 30s": "--threads 2 -p operationcount=50",
        "ycsbpy capacity": "ycsbpy capacity --help",  # checks the flags; the page's search on TiKV is run
    }
    for written, smaller in instead.items():
        lesson = lesson.replace(written, smaller)
    script, said = Path("store.py"), ""
    script.touch()
    for language, block in re.findall(r"```(python|sh)\n(.*?)```", lesson, re.DOTALL):
        if language == "python":
            script.write_text(script.read_text() + block)
            continue
        for line in block.splitlines():
            result = CliRunner().invoke(app, shlex.split(line)[1:], catch_exceptions=False)
            assert result.exit_code == 0, result.output
            said += result.output
    assert "books_agree holds" in said
    ((number, statement),) = re.findall(r"\(store.py:(\d+)\):\n +(.*)", lesson)
    assert statement in script.read_text().splitlines()[int(number) - 1]
