"""On SQL servers, a ``Workload`` class gets its own columns, and a scenario's interval lines have QPS."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError

pytestmark = pytest.mark.long
EXAMPLE = Path(__file__).parents[4] / "examples/own_workload.py"


@on(MariaDB, PostgreSQL)
def test_the_example_has_its_own_columns(server, table):
    where = {"database": server.database, "properties": server.properties, "table": table}
    assert ycsbpy.load(EXAMPLE, recordcount=20, **where).accounting.ok == 20
    assert server.sql(f"SELECT sum(length(cart)) FROM {table}").strip() == "800"
    for engine in ("native", "python"):
        assert ycsbpy.run(EXAMPLE, recordcount=20, operationcount=50, engine=engine, **where).accounting.ok == 50
    assert ycsbpy.load(EXAMPLE, recordcount=20, dropdata=True, workers=2, **where).accounting.ok == 20
    ycsbpy.drop(EXAMPLE, **where)
    assert not server.sql(f"SELECT 1 FROM information_schema.tables WHERE table_name = '{table}'").strip()


@on(PostgreSQL)
@pytest.mark.parametrize("workers", [1, 2])
def test_interval_lines_have_qps(server, table, tmp_path, workers):
    script = tmp_path / "three.py"
    script.write_text(
        "import ycsbpy\ns = ycsbpy.Scenario('three')\n@s.operation\nasync def three(db, draw):\n"
        "    for _ in range(3): await db.sql('SELECT 1')\n"
    )
    properties = [f"-p{name}={value}" for name, value in server.properties.items()]
    flags = f"--table {table} --duration 3.5 --interval 1 --target 100 --workers {workers}".split()
    result = CliRunner().invoke(app, ["run", server.database, "-P", str(script), *properties, *flags])
    lines = re.findall(r"([\d.]+) ops/s.* ([\d.]+) QPS", result.stderr.replace(",", ""))
    assert lines
    assert sum(float(qps) for _, qps in lines) == pytest.approx(3 * sum(float(tps) for tps, _ in lines), rel=0.25)


class Accents(ycsbpy.Workload):
    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, f"k{number}", values={"field0": "é" * 80})


@on(MariaDB, PostgreSQL)
def test_values_that_fit_an_existing_table_are_written(server, table):
    where = {"database": server.database, "properties": server.properties, "table": table, "recordcount": 5}
    ycsbpy.load("workloada", **where)
    assert ycsbpy.load(Accents, **where).accounting.ok == 5
    assert ycsbpy.run(Accents, operationcount=5, **where).accounting.ok == 5
    ycsbpy.load("workloada", fieldlength=79, dropdata=True, **where)
    declared = Accents()
    declared.fields = ycsbpy.Fields("field0", length=80)
    assert "widened the column field0" in str(ycsbpy.run(declared, operationcount=5, **where).problems)
    server.sql(f"DROP TABLE {table}; CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, field0 VARCHAR(79))")
    with pytest.raises(UsageError, match="values have up to 80"):
        ycsbpy.run(declared, operationcount=5, **where)


class Reads(ycsbpy.Workload):
    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.READ, b"session%012d" % 0)


class ReadsAndUpdates(Reads):
    def draw(self, phase, number):
        if number % 2:
            return ycsbpy.Operation(number, ycsbpy.OpKind.UPDATE, b"session%012d" % 0, values={"cart": "new"})
        return super().draw(phase, number)


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("base", [Reads, ReadsAndUpdates])
def test_a_class_reads_all_columns_of_a_table_that_another_has_loaded(server, table, base):
    class Checked(base):
        seen = set()  # noqa: RUF012

        def completed(self, phase, operation, result):
            self.seen.update(result.row or ())

    where = {"database": server.database, "properties": server.properties, "table": table, "recordcount": 5}
    ycsbpy.load(EXAMPLE, **where)
    for workload, engine in ((base, "native"), (Checked, "python")):
        assert ycsbpy.run(workload, operationcount=6, engine=engine, **where).accounting.ok == 6
    assert Checked.seen == {"user", "cart"}


@on(MariaDB, PostgreSQL)
def test_declared_fields_become_the_columns(server, table):
    class Declared(Accents):
        fields = ycsbpy.Fields("field0", "note", length=90)

    where = {"database": server.database, "properties": server.properties, "table": table, "recordcount": 5}
    assert ycsbpy.load(Declared, fieldlength=1, workers=2, **where).accounting.ok == 5
    columns = f"SELECT sum(character_maximum_length) FROM information_schema.columns WHERE table_name = '{table}'"
    assert server.sql(columns).strip() == str(64 + 2 * 90)
    assert ycsbpy.drop(Declared, **where).is_whole
