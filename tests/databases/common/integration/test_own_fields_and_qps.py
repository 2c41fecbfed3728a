"""On SQL servers, a ``Workload`` class gets its own columns, and a scenario's interval lines have QPS."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.cli.app import app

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
    lines = re.findall(r"(\d+) ops/s.* (\d+) QPS", result.stderr.replace(",", ""))
    assert lines
    assert sum(int(qps) for _, qps in lines) == pytest.approx(3 * sum(int(tps) for tps, _ in lines), rel=0.25)
