"""The cost of a run is what real servers have counted for its statements, and only for those."""

import json
import re
import shlex
from pathlib import Path

import planted_costs
import pytest
from click.testing import CliRunner
from planted_costs import BY_MAIL, CUSTOMER, PURCHASE, CountingMySQL, CountingPostgreSQL
from servers import MariaDB, MongoDB, PostgreSQL

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.measure.cost import OTHERS_TRAFFIC

pytestmark = pytest.mark.long

GUIDE = Path(__file__).parents[4] / "docs/guide/cost.md"
RECORDS = 2000


@pytest.fixture(scope="module")
def own_servers(request):
    """Servers that no other test uses, because their counters would show it."""
    running = {}

    def of(kind):
        if kind not in running:
            running[kind] = kind().__enter__()
            request.addfinalizer(running[kind].__exit__)
        return running[kind]

    return of


def where(server):
    return {"database": server.database, "properties": {**server.properties, "threadcount": 2}}


def measure(server, workload, plant=id, operations=400, **more):
    table = {"table": more["table"]} if "table" in more else {}
    ycsbpy.load(workload, **where(server), **table, recordcount=RECORDS, dropdata=True)
    plant(server)
    return ycsbpy.run(workload, **where(server), recordcount=RECORDS, operationcount=operations, **more)


@pytest.mark.parametrize("kind", [CountingPostgreSQL, CountingMySQL, MariaDB, MongoDB], ids=lambda kind: kind.name)
def test_a_lost_index_fails_the_gate_that_an_equal_build_passes(own_servers, kind):
    server = own_servers(kind)
    shop = planted_costs.mongodb_shop() if kind is MongoDB else planted_costs.sql_shop()

    def lose_index(server):
        if kind is MongoDB:
            return planted_costs.lose_mongodb_index(server)
        return server.sql("DROP INDEX by_mail" + ("" if kind is CountingPostgreSQL else " ON customer"))

    mix = {"seed": 1, "weight.buy": 50, "weight.log_in": 50}
    old, equal, new = (measure(server, shop, plant, **mix) for plant in (id, id, lose_index))
    assert ycsbpy.compare(old, equal, fail_on="cost.rows +10%").exit_code == 0
    result = ycsbpy.compare(old, new, fail_on="cost +50%")
    assert [problem.kind for problem in result.problems] == ["costs_more"]
    # Each of these operations now examines all records instead of one.
    added_rows = new.cost.operation.counts["rows"] - old.cost.operation.counts["rows"]
    assert added_rows == pytest.approx(new.by_kind["log_in"].done * RECORDS / 400, rel=0.05)
    if kind in (CountingPostgreSQL, CountingMySQL):
        assert BY_MAIL in (change.statement for change in result.cost.changes)
    if kind is CountingMySQL:
        assert [run.cost.statements[BY_MAIL].counts for run in (old, new)] == [{"rows": 1}, {"rows": RECORDS}]


@pytest.mark.parametrize("kind", [CountingPostgreSQL, CountingMySQL], ids=lambda kind: kind.name)
def test_the_server_identifies_each_form_of_a_statement(own_servers, kind, tmp_path):
    server, shop = own_servers(kind), planted_costs.sql_shop()
    in_list = "SELECT name FROM customer WHERE id IN ($1) AND spent > $2"
    twins = [f"SELECT name FROM customer WHERE id = {number}" for number in (1, 2)]

    @shop.operation(weight=100)
    async def forms(db, draw):
        await db.sql(in_list, list(range(1 + draw.uniform(4))), 1.5)
        mails = ", ".join(str(draw.uniform(9)) for _ in range(1 + draw.uniform(4)))
        await db.sql_as("literal", f"SELECT id FROM customer WHERE mail IN ({mails}) AND name <> 'hunter2'")
        for text in twins:
            await db.sql(text)
        if draw.number == 1:
            server.sql("SELECT spent AS of_another_program FROM customer")

    summary = measure(server, shop, save=tmp_path / "run.json")
    statements = summary.cost.statements
    assert [text for text, cost in statements.items() if cost.doubt or not cost.counts] == []
    sent = summary.by_kind["forms"].done
    assert {in_list: sent, "literal": sent}.items() <= {text: cost.calls for text, cost in statements.items()}.items()
    assert sum(statements[text].calls for text in (CUSTOMER, *twins) if text in statements) == (
        2 * sent + summary.by_kind["history"].done
    )
    assert not re.search("hunter2|of_another_program", (tmp_path / "run.json").read_text())


def test_pages_are_those_of_explain_and_nothing_is_reset_or_executed(own_servers):
    server = own_servers(CountingPostgreSQL)
    calls = "SELECT sum(calls) FROM pg_stat_statements WHERE query = 'SELECT pi()'"
    server.sql("SELECT pi()")
    pages = []

    def explain(server):
        server.sql("DROP INDEX IF EXISTS by_mail")
        plan = server.sql("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT id FROM customer WHERE mail = 1")
        pages.append(json.loads(plan)[0]["Plan"]["Shared Hit Blocks"])

    summary = measure(server, planted_costs.sql_shop(), explain)
    explain(server)
    before, after = pages  # the updates let the table grow
    assert before - 1 <= summary.cost.statements[BY_MAIL].counts["pages"] <= after + 1
    assert int(server.sql("SELECT count(*) FROM purchase")) == 5 * RECORDS + summary.cost.statements[PURCHASE].calls
    assert server.sql(calls) == "1"


@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize("kind", [CountingPostgreSQL, CountingMySQL], ids=lambda kind: kind.name)
def test_ycsbs_statements_have_the_names_of_their_operations(own_servers, kind, engine):
    summary = measure(own_servers(kind), "workloadf", operations=300, engine=engine)
    calls = {name: cost.calls for name, cost in summary.cost.statements.items() if not cost.doubt}
    assert calls == {"READ": 300, "UPDATE": summary.by_kind["READ_MODIFY_WRITE"].done}


@pytest.mark.parametrize("kind", [CountingPostgreSQL, MariaDB], ids=lambda kind: kind.name)
def test_others_traffic_makes_the_gate_inconclusive(own_servers, kind):
    server, shop = own_servers(kind), planted_costs.sql_shop()
    is_shared = []

    @shop.operation(weight=100)
    async def look(db, draw):
        await db.sql("SELECT name FROM customer WHERE mail = 7")
        if is_shared and is_shared.pop():
            server.sql("SELECT name FROM customer WHERE mail = 7;" * 2000)

    old = measure(server, shop)
    is_shared.append(True)
    result = ycsbpy.compare(old, measure(server, shop), fail_on="cost +1000%")
    assert (result.exit_code, OTHERS_TRAFFIC in result.problems[0].text) == (6, True)


def test_without_the_extension_the_result_names_it(shared_servers, table):
    summary = measure(shared_servers.of(PostgreSQL), "workloadc", operations=100, table=table)
    assert (summary.cost.statements, "pg_stat_statements" in summary.cost.hint) == ({}, True)


def test_the_guide_leads_from_a_migration_to_its_statement(own_servers, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    server = own_servers(CountingPostgreSQL)
    block = re.search(r"```sh\n(.*?)```", GUIDE.read_text(), re.DOTALL)[1]
    exit_codes = []
    for line in block.replace("\\\n", "").replace("bench@db1/test", f"root@{server.address}/postgres").splitlines():
        program, *words = shlex.split(line.replace("=5000", "=300").replace("-P tpcb", "-P tpcb -p recordcount=1000"))
        if program == "psql":
            server.sql(words[-1])
        else:
            done = CliRunner().invoke(app, words)
            exit_codes.append(done.exit_code)
    assert exit_codes == [0, 0, 0, 5]
    assert "UPDATE tpcb_tellers" in done.stderr.splitlines()[-1] + done.stdout
