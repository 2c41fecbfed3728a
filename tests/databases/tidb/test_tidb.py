"""The rules for TiDB that need no server. The answers have the form of a real TiDB 8.5."""

import asyncio
import re
from unittest import mock

import pytest

from ycsbpy.config import load_config
from ycsbpy.databases.mysql.table_design import parse_table_ddl_options
from ycsbpy.databases.sql.layout import TableLayout, TableName
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX, SqlStatementCategory, parse
from ycsbpy.databases.tidb import pre_split
from ycsbpy.databases.tidb.clustered_index import ClusteredIndexSetting
from ycsbpy.drivers.database_names import parse_database_name_or_url
from ycsbpy.drivers.registry import driver_class, driver_properties

errors = pytest.importorskip("asyncmy.errors")

from ycsbpy.databases.mysql.cancel import parse_session_identity  # noqa: E402
from ycsbpy.databases.mysql.connection import MysqlConnection  # noqa: E402
from ycsbpy.databases.tidb import cancel  # noqa: E402

OURS, OF_OTHER_NODE = 1189085188, 2097158
CLIENT, STRANGER = "127.0.0.1:33830", "127.0.0.1:40000"
TABLE = (
    "CREATE TABLE `t` (\n  `YCSB_KEY` varchar(64) NOT NULL,\n  PRIMARY KEY (`YCSB_KEY`) /*T![clustered_index] {} */\n"
    ") ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin{}"
)


@pytest.mark.parametrize(
    ("database", "options", "address"),
    [
        ("tidb://root@db1/test", [], "db1:4000"),
        ("tidb://root@db1:3306/test", [], "db1:3306"),
        ("tidb://root@db1/test", ["mysql.port=4001"], "db1:4001"),
        ("tidb://root@/test", ["tidb.instances=a,b:1"], "a:4000,b:1"),
        ("mysql://root@db1/test", [], "db1:3306"),
        ("tidb", [], "127.0.0.1:3306"),
    ],
)
def test_only_the_url_of_tidb_has_its_port(database, options, address):
    name, flags = parse_database_name_or_url(database)
    config = load_config(overrides=options, flags=flags, extra=driver_properties(name))
    assert driver_class(name).from_config(config).dialect.address == address


class Node:
    """The node that a new connection has reached. ``here`` and ``elsewhere`` are the clients of the sessions with our
    number, on it and on the other nodes."""

    def __init__(self, *, here=(), elsewhere=(), nodes="ca1e291d,0000aaaa", warnings=(), obeys=True, error=0):
        self.here, self.elsewhere, self.nodes, self.warnings = list(here), list(elsewhere), nodes, list(warnings)
        self.obeys, self.error, self.kills = obeys, error, 0

    async def execute_unprepared(self, sql):
        assert re.fullmatch(r"KILL TIDB CONNECTION \d+", sql)
        self.kills += 1
        if self.obeys:
            (self.here or self.elsewhere).clear()

    async def rows(self, sql):
        if "cluster_processlist" in sql and self.error:
            raise errors.OperationalError(self.error, "context canceled")
        if "cluster_processlist" in sql:
            return [[1] for client in self.here + self.elsewhere if client.encode().hex() in sql]
        if "processlist" in sql:
            return [[client] for client in self.here]
        return self.warnings if sql == "SHOW WARNINGS" else [[self.nodes]]


@pytest.mark.parametrize(
    ("node", "more", "kills", "has_ended"),
    [
        pytest.param({"here": [CLIENT]}, {"process": "9a2b"}, 1, True, id="its own node"),
        pytest.param({"here": [CLIENT], "obeys": False}, {"process": "9a2b"}, 1, False, id="it goes on"),
        pytest.param({"elsewhere": [CLIENT]}, {}, 1, True, id="another node"),
        pytest.param({}, {}, 0, True, id="it has ended"),
        pytest.param({"warnings": [["Warning", 1105, "no response"]]}, {}, 0, False, id="a silent node"),
        pytest.param({"error": 1105}, {}, 0, False, id="a dead node"),
        pytest.param({"here": [STRANGER], "nodes": "0000bbbb"}, {}, 0, False, id="another cluster"),
        pytest.param({"nodes": "0000bbbb"}, {"host": "db1"}, 0, True, id="a restart"),
        pytest.param({"elsewhere": [CLIENT]}, {"ours": 7, "reached": 5}, 0, False, id="no global kill"),
        pytest.param({"here": [STRANGER], "elsewhere": [CLIENT]}, {}, 0, False, id="one number twice"),
        pytest.param({"here": ["localhost"]}, {"client": "localhost"}, 0, False, id="a Unix socket"),
    ],
)
def test_a_session_is_killed_only_where_it_is_seen(node, more, kills, has_ended, monkeypatch):
    facts = {"ours": OURS, "reached": OF_OTHER_NODE, "process": "8001", "host": "localhost", "client": CLIENT} | more
    session = parse_session_identity(
        "{ours} 9a2b 4000 {host}\n{client}\nca1e291d,fca1bd55".format(**facts), facts["ours"]
    )
    reached = parse_session_identity("{reached} {process} 4000 {host}".format(**facts), facts["reached"])
    monkeypatch.setattr(cancel, "query_text_rows", Node.rows)
    monkeypatch.setattr(cancel, "KILL_POLL_DELAYS_S", (0, 0))
    node = Node(**node)
    ended = asyncio.run(cancel.TidbStatementToCancel("TiDB", session, None).end_session(node, session, reached))
    assert (node.kills, ended) == (kills, has_ended)


def test_a_commit_that_fails_leaves_no_transaction_open():
    library = mock.Mock(server_status=1, query=mock.AsyncMock(side_effect=[errors.OperationalError(9007, ""), None]))
    library._transport.is_closing.return_value = False
    with pytest.raises(errors.OperationalError, match="9007"):
        asyncio.run(MysqlConnection(library, "db1", 4000, 2**20).end_transaction("COMMIT"))
    assert [call.args[0] for call in library.query.call_args_list] == ["COMMIT", "ROLLBACK"]


@pytest.mark.parametrize(
    ("text", "reads"),
    [("ADMIN CHECK TABLE t", True), ("admin checksum table t", True), ("ADMIN RECOVER INDEX t i", False)],
)
def test_a_check_may_inspect_a_table(text, reads):
    assert (parse(text, MYSQL_SYNTAX).effect is SqlStatementCategory.READS) == reads


def design(kind, options=""):
    definition = TABLE.format(kind, options)
    return ClusteredIndexSetting(wants_clustered=True, is_set_by_user=False).add_clustered_key_info(
        parse_table_ddl_options(definition, "InnoDB"), definition
    )


@pytest.mark.parametrize(
    ("wants_clustered", "server_clusters", "kind", "warns"),
    [
        (False, True, "CLUSTERED", True),
        (False, True, None, True),
        (False, False, None, False),
        (False, True, "NONCLUSTERED", False),
        (True, True, "NONCLUSTERED", True),
        (True, False, None, False),
    ],
)
def test_a_kind_of_key_that_the_table_lacks_is_named(wants_clustered, server_clusters, kind, warns):
    choice = ClusteredIndexSetting(wants_clustered, is_set_by_user=True, is_clustered_by_default=server_clusters)
    assert bool(choice.warning_if_setting_not_applied(kind and design(kind))) == warns


@pytest.mark.parametrize(
    ("kind", "options", "splits"),
    [
        ("CLUSTERED", "", ["BY (x'61')"]),
        ("NONCLUSTERED", "", ["INDEX `PRIMARY` BY (x'61')", "BY (50)"]),
        ("NONCLUSTERED", " /*T! SHARD_ROW_ID_BITS=4 */", ["INDEX `PRIMARY` BY (x'61')", f"BY ({2**62})"]),
    ],
)
def test_each_part_of_a_table_is_split(kind, options, splits):
    assert (
        pre_split._build_split_clauses(TableLayout(TableName("t"), ddl_options=design(kind, options)), [b"a"], 100)
        == splits
    )
