"""Reads and writes the rows of a table with each server's own client, to compare them with go-ycsb's.

No package has go-ycsb, so ``tests/samples/go-ycsb-rows.json`` keeps rows that it has loaded. To record them again, set
``GO_YCSB_PROGRAM`` and run ``PYTHONPATH=tests/minicluster python tests/support/stored_rows.py``.
"""

import json
from functools import cache
from pathlib import Path

from go_ycsb import go_ycsb
from rawclient import RawClient
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, RedisStrings, output_of

from ycsbpy.minicluster import MiniCluster

RECORDING = Path(__file__).parents[1] / "samples" / "go-ycsb-rows.json"
RECORDS = 10
SHAPE = {"recordcount": RECORDS, "fieldcount": 2, "fieldlength": 40, "dataintegrity": "true"}
"""With ``dataintegrity``, the values follow from the keys."""
TABLE = "loaded_by_go_ycsb"


class Rows:
    """The rows of a table, by their keys without the table's name. Each row is text or other data of JSON."""

    def __init__(self, server, table):
        self.server, self.table = server, table

    def definition(self):
        """The statement that has created the table; empty if the database needs none."""
        return ""


class SqlRows(Rows):
    def definition(self):
        if self.server.database == "mysql":
            return self.server.sql(f"SHOW CREATE TABLE {self.table}").partition("\t")[2].replace("\\n", "")
        place = f"host=127.0.0.1 port={self.server.port} user=root dbname=postgres"
        dump = output_of("pg_dump", "--schema-only", "--no-owner", "--table", self.table, place)
        statements = " ".join(line for line in dump.splitlines() if not line.startswith(("--", "\\"))).split(";")
        return ";".join(" ".join(each.split()) for each in statements if self.table in each)

    def read(self):
        lines = self.server.sql(f"SELECT * FROM {self.table}").replace("|", "\t").splitlines()
        return {key: fields for key, *fields in (line.split("\t") for line in lines)}

    def write(self, rows):
        values = ", ".join(str((key, *fields)) for key, fields in rows.items())
        self.server.sql(f"INSERT INTO {self.table} VALUES {values}")


class RedisRows(Rows):
    def read(self):
        keys = self.server.cli("keys", f"{self.table}/*").split()
        return {key.removeprefix(f"{self.table}/"): self._value(key) for key in keys}

    def _value(self, key):
        if self.server.cli("type", key) == "string":
            return self.server.cli("get", key)
        words = self.server.cli("hgetall", key).splitlines()
        return dict(zip(words[::2], words[1::2], strict=True))

    def write(self, rows):
        for key, row in rows.items():
            if isinstance(row, str):
                self.server.cli("set", f"{self.table}/{key}", row)
            else:
                self.server.cli("hset", f"{self.table}/{key}", *(word for field in row.items() for word in field))


class EtcdRows(Rows):
    def read(self):
        lines = self.server.cli("get", "--prefix", f"{self.table}:").splitlines()
        return {key.removeprefix(f"{self.table}:"): row for key, row in zip(lines[::2], lines[1::2], strict=True)}

    def write(self, rows):
        for key, row in rows.items():
            self.server.cli("put", f"{self.table}:{key}", row)


class MongoRows(Rows):
    def read(self):
        import pymongo
        from bson import json_util

        with pymongo.MongoClient(self.server.address) as client:
            return {row.pop("_id"): json.loads(json_util.dumps(row)) for row in client.ycsb[self.table].find()}

    def write(self, rows):
        import pymongo
        from bson import json_util

        with pymongo.MongoClient(self.server.address) as client:
            documents = [{"_id": key, **json_util.loads(json.dumps(row))} for key, row in rows.items()]
            client.ycsb[self.table].insert_many(documents)


class TikvRows(Rows):
    """``server`` is a cluster with one Region. The rows are in hex."""

    def read(self):
        prefix = f"{self.table}:".encode()
        with RawClient(self.server.pd_address) as client:
            found = client.store("RawScan", client.context(prefix), start_key=prefix, limit=10 * RECORDS).kvs
        return {one.key.removeprefix(prefix).decode(): one.value.hex() for one in found if one.key.startswith(prefix)}

    def write(self, rows):
        with RawClient(self.server.pd_address) as client:
            for name, row in rows.items():
                key = f"{self.table}:{name}".encode()
                assert not client.store("RawPut", client.context(key), key=key, value=bytes.fromhex(row)).error


ROWS_ON = {
    MariaDB: SqlRows,
    PostgreSQL: SqlRows,
    Redis: RedisRows,
    RedisStrings: RedisRows,
    Etcd: EtcdRows,
    MongoDB: MongoRows,
}


def rows_on(server, table):
    return ROWS_ON[type(server)](server, table)


@cache
def recorded(name):
    """The ``definition`` and the ``rows`` of go-ycsb's table on a kind of server, or on ``tikv``."""
    return json.loads(RECORDING.read_text())[name]


def restore(server, table):
    """Create the table as go-ycsb has loaded it."""
    if definition := recorded(server.name)["definition"]:
        server.sql(definition.replace(TABLE, table))
    rows_on(server, table).write(recorded(server.name)["rows"])


def record():
    def loaded(database, properties, rows):
        given = {**properties, **SHAPE, "table": TABLE, "threadcount": 1}
        assert go_ycsb("load", database, "workloada", given)["INSERT"] == RECORDS
        return {"definition": rows.definition(), "rows": rows.read()}

    with MiniCluster(stores=1) as cluster:
        tables = {"tikv": loaded("tikv", {"tikv.pd": cluster.pd_address}, TikvRows(cluster, TABLE))}
    for kind in ROWS_ON:
        with kind() as server:
            tables[kind.name] = loaded(server.database, server.properties, rows_on(server, TABLE))
    RECORDING.write_text(json.dumps(tables, indent=1) + "\n")


if __name__ == "__main__":
    record()
