"""``ycsbpy shell`` reads the keys of a scenario on each database that has the key-value API."""

import json

import pytest
from click.testing import CliRunner
from serverkit import flags
from servers import Etcd, MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy.cli.app import app

SHOP = """
import ycsbpy

shop = ycsbpy.Scenario("shop", recordcount=5)

@shop.load
async def add_item(db, draw):
    await db.put(b"item/%d" % draw.number, b"\\xff" if draw.number == 3 else b"stock %d" % draw.number)

@shop.operation(transaction={})
async def view(db, draw):
    await db.get(b"item/0")
"""
READS = "read item/1\nread item/2 value\nread item/9\nscan item/2 2\n"


def invoke(*words, lines=""):
    return CliRunner().invoke(app, words, input=lines, catch_exceptions=False)


def check_shell(folder, place, table, *, transactions=False):
    script = folder / "shop.py"
    script.write_text(SHOP.format(transactions))
    with_script = ["-P", str(script), "--table", table]
    assert invoke("load", *place, *with_script).exit_code == 0
    kind = ["-p", "tikv.type=txn"] if transactions else []
    for more, first_line in ((with_script, ""), (["--table", table, *kind], ""), (kind, f"table {table}\n")):
        done = invoke("shell", *place, *more, "--json", lines=first_line + READS)
        assert (done.exit_code, done.stderr) == (0, "")
        first, second, missing, scan = map(json.loads, done.stdout.splitlines()[-4:])
        assert (first["row"], second["row"]) == ({"value": "stock 1"}, {"value": "stock 2"})
        assert missing["outcome"] == "not_found"
        assert scan["records"] == [
            {"key": "item/2", "row": {"value": "stock 2"}},
            {"key": "item/3", "row": {"value": {"base64": "/w=="}}},
        ]
    done = invoke("shell", *place, *with_script, lines="insert item/1 field0=a\nread item/1 field0\nread item/1\n")
    assert (done.exit_code, len(done.stderr.splitlines())) == (2, 2)
    assert "value  stock 1" in done.stdout


@on(Etcd, PostgreSQL, MariaDB)
def test_on_a_server(server, table, tmp_path):
    check_shell(tmp_path, [server.database, *flags(server.properties)], table)


@pytest.mark.real
@pytest.mark.parametrize("kind", ["raw", "txn"])
def test_on_tikv(tikv_clusters, kind, tmp_path):
    with tikv_clusters.shared(kind) as cluster:
        check_shell(tmp_path, ["--pd", cluster.pd_address], "shell_shop", transactions=kind == "txn")


@on(PostgreSQL)
def test_reading_creates_no_table(server, table, tmp_path):
    (tmp_path / "shop.py").write_text(SHOP.format(False))
    place = [server.database, *flags(server.properties), "--table", table]
    assert invoke("shell", *place, "-P", str(tmp_path / "shop.py"), lines=READS).exit_code == 0
    assert table not in server.sql("SELECT tablename FROM pg_tables")
