"""What scenarios and inserts of releases have left in the database servers is run, resumed, verified and dropped."""

import json
import re
import subprocess
import zlib
from contextlib import ExitStack, suppress
from urllib.parse import urlsplit

import pytest
from click.testing import CliRunner
from ownershipkit import AppDatabase
from processes import until
from releases import RELEASES, give_tpcb_new_parameters, unpacked
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, ProgramError, Redis
from slow_proxy import Proxy

from ycsbpy import read_document
from ycsbpy.cli.app import app

TIMESTAMP = r"\d{4}-\d\d-\d\d \d\d:[\d:.]+"

on_sql = pytest.mark.parametrize("kind", [PostgreSQL, MariaDB], ids=lambda kind: kind.name)


class RestoredDatabase(AppDatabase):
    """A database with the dump of a release."""

    @property
    def address(self):
        return " ".join([self.database, *(f"-p {name}={value}" for name, value in self.properties.items())])

    def restore(self, dump):
        """A restore gives the objects new numbers, so their identities in the notes are replaced."""
        self.sql(re.sub("' {80,}'", "''", dump))  # the server pads them again, and a command line is limited
        for text in self.sql("SELECT note FROM ycsbpy_notes WHERE name IN ('created', 'kept')").splitlines():
            note = json.loads(text)
            for table, identity in note.get("tables", {}).items():
                note["tables"][table] = self.identity_now("table", table, identity)
            for each in note.get("objects", ()):
                each["identity"] = self.identity_now(each["kind"], each["name"], each["identity"])
            self.sql(f"UPDATE ycsbpy_notes SET note = '{json.dumps(note)}' WHERE note = '{text}'")

    def identity_now(self, kind, name, identity):
        if self.server.database == "pg":
            catalog = "regproc" if kind == "function" else "regclass"
            return re.sub(r"^\d+", self.sql(f"SELECT '{name}'::{catalog}::oid"), identity)
        number_and_time = self.sql(
            "SELECT CONCAT('/', table_id, '/', UNIX_TIMESTAMP(create_time)) FROM information_schema.tables "
            "JOIN information_schema.innodb_sys_tables ON name = CONCAT(table_schema, '/', table_name) "
            f"WHERE table_schema = '{self.name}' AND table_name = '{name}'"
        )
        return re.sub(r"/\d+/\d+$", number_and_time, identity)

    def row_digests(self):
        """A digest of each table's rows, without their timestamps."""
        rows = {name: re.sub(TIMESTAMP, "", self.sql(f"SELECT * FROM {name}")) for name in self.tables()}
        return {
            name: zlib.crc32(repr(sorted(map(str.split, text.splitlines()))).encode()) for name, text in rows.items()
        }

    def index_names(self):
        if self.is_mysql:
            return self.sql(
                "SELECT index_name FROM information_schema.statistics WHERE table_schema = DATABASE()"
            ).split()
        return self.sql("SELECT indexname FROM pg_indexes").split()

    def assert_is_empty(self):
        schema = "public" if self.server.database == "pg" else self.name
        tables = self.sql(f"SELECT table_name FROM information_schema.tables WHERE table_schema = '{schema}'")
        assert tables.split() in ([], ["ycsbpy_notes"])
        assert not self.sql("SELECT * FROM ycsbpy_notes")


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return unpacked("5c4d0ef7", "servers", tmp_path_factory.mktemp("released"))


@pytest.fixture(scope="module")
def later_files(tmp_path_factory):
    return unpacked("8416b153", "servers", tmp_path_factory.mktemp("released"))


@pytest.fixture
def files_0_6(tmp_path):
    return unpacked("c8ebf5db", "servers", tmp_path)


@pytest.fixture
def files_0_7(tmp_path):
    return unpacked("dd26457a", "servers", tmp_path)


@pytest.fixture
def restored(shared_servers, kind, files, monkeypatch):
    """A function that restores a dump, and returns its database. Some stored data need that to have its old name."""
    monkeypatch.setattr("ycsbpy.tables.heartbeat.HEARTBEAT_TIMEOUT_S", 0.5)  # the wait for a killed command
    server = shared_servers.of(kind)

    def restore(name, folder=files, database_name=""):
        database = cleanup.enter_context(RestoredDatabase(server, database_name))
        database.restore((folder / f"{server.name}.{name}.dump").read_text())
        return database

    with ExitStack() as cleanup:
        yield restore


def command(address, words, exit_code=0):
    done = CliRunner().invoke(app, f"{words} {address}".split(), catch_exceptions=False)
    assert done.exit_code == exit_code, done.output
    return " ".join(done.output.split())


def run_verify_and_drop(address, model, verdict):
    assert "all successful" in command(address, f"run -P {model} -p operationcount=5 --threads 1")
    assert verdict in command(address, f"verify data -P {model}")
    command(address, f"drop -P {model} --yes")


@on_sql
@pytest.mark.parametrize(("model", "verdict"), [("tpcb", "agree with 20 payments"), ("oltp", "all 40 rows")])
@pytest.mark.each_value_once
def test_a_loaded_model(restored, files, model, verdict):
    database = restored(model)
    assert "an earlier load" in command(database.address, f"load -P {model}", 2)
    baseline = files / f"{database.server.name}.{model}.json"
    assert "p99" in command(database.address, f"run -P {model} -p operationcount=5 --baseline {baseline}")
    run_verify_and_drop(database.address, model, verdict)
    database.assert_is_empty()


@on_sql
def test_a_killed_load_of_tpcb_writes_no_row_twice(restored):
    database = restored("tpcb-half")
    assert "unfinished" in command(database.address, "run -P tpcb -p operationcount=5", 1)
    command(database.address, "load -P tpcb --resume")
    assert database.sql("SELECT aid FROM tpcb_accounts ORDER BY aid").split() == [str(n) for n in range(1, 41)]
    assert [database.sql(f"SELECT COUNT(*) FROM tpcb_{name}") for name in ("branches", "tellers")] == ["1", "10"]
    run_verify_and_drop(database.address, "tpcb", "agree with 5 payments")
    database.assert_is_empty()


@on_sql
def test_a_killed_load_of_oltp_gets_the_rows_that_the_release_would_write(restored, files):
    database = restored("oltp-half")
    command(database.address, "load -P oltp --resume")
    rows = database.sql("SELECT id, k, c, pad FROM oltp_rows ORDER BY id")
    assert rows == (files / f"{database.server.name}.oltp-resumed.rows").read_text()
    indexes = "SHOW INDEX FROM oltp_rows" if database.server.database == "mysql" else "SELECT * FROM pg_indexes"
    assert "oltp_rows_k" in database.sql(indexes)
    run_verify_and_drop(database.address, "oltp", "all 40 rows")
    database.assert_is_empty()


@on_sql
@pytest.mark.parametrize(
    ("model", "verdict"), [("tpcb", "agree with 15 payments"), ("oltp", "all 40 rows"), ("tpcc", "hold")]
)
@pytest.mark.each_value_once
def test_a_model_of_the_later_release(restored, later_files, model, verdict):
    database = restored(model, later_files)
    run_verify_and_drop(database.address, model, verdict)
    database.assert_is_empty()


@pytest.mark.parametrize("kind", [PostgreSQL])
def test_a_table_has_the_default_of_a_parameter_that_its_model_gains(restored, later_files, tmp_path, monkeypatch):
    database, run = restored("tpcb", later_files), "run -P tpcb -p operationcount=5"
    give_tpcb_new_parameters(monkeypatch, tmp_path)
    assert "warning" not in command(database.address, run)
    assert "was loaded with 0" in command(database.address, f"{run} -p padding=5", 2)
    command(database.address, "load -P tpcb -p dropdata=true -p recordcount=40 -p padding=5")
    assert "was loaded with 5" in command(database.address, f"{run} -p padding=0", 2)
    command(database.address, f"{run} --json {tmp_path}/run.json")
    assert json.loads((tmp_path / "run.json").read_text())["everything"]["padding"] == "5"


@pytest.mark.parametrize("kind", [PostgreSQL])
def test_a_killed_load_is_resumed_by_a_model_with_a_new_parameter(restored, tmp_path, monkeypatch):
    database = restored("tpcb-half")
    give_tpcb_new_parameters(monkeypatch, tmp_path)
    assert "warning" not in command(database.address, "load -P tpcb --resume")
    run_verify_and_drop(database.address, "tpcb", "agree with 5 payments")


@on_sql
@pytest.mark.in_ci_with(kind=[MariaDB])
def test_a_complete_load_in_steps_runs_and_is_replaced(restored, later_files):
    database, shop = restored("shop", later_files), later_files / "shop.py"
    assert "an earlier load" in command(database.address, f"load -P {shop}", 2)
    assert "warning" not in command(database.address, f"run -P {shop} -p operationcount=5")
    command(database.address, f"load -P {shop} -p dropdata=true -p price=2")
    run_verify_and_drop(database.address, shop, "8 customers have paid 80")
    database.assert_is_empty()


@on_sql
def test_a_complete_load_in_steps_is_dropped(restored, later_files):
    database = restored("shop", later_files)
    run_verify_and_drop(database.address, later_files / "shop.py", "8 customers have paid 360")
    database.assert_is_empty()


@on_sql
@pytest.mark.parametrize("name", ["shop-half", "shop-unindexed"])
@pytest.mark.each_value_once
def test_a_killed_load_in_steps_is_resumed(restored, later_files, name):
    database, shop = restored(name, later_files), later_files / "shop.py"
    assert "--resume" in command(database.address, f"run -P {shop} -p operationcount=5", 1)
    command(database.address, f"load -P {shop} --resume")
    with pytest.raises(ProgramError, match="foreign key"):
        database.sql("INSERT INTO purchase VALUES (99, 99, 1)")
    run_verify_and_drop(database.address, shop, "8 customers have paid 360")
    database.assert_is_empty()


@on_sql
@pytest.mark.parametrize(("model", "verdict"), [("oltp", "all 40 rows"), ("tpcc", "hold")])
@pytest.mark.each_value_once
def test_a_model_of_0_6(restored, files_0_6, model, verdict):
    database = restored(model, files_0_6)
    baseline = files_0_6 / f"{database.server.name}.{model}.json"
    assert "p99" in command(database.address, f"run -P {model} -p operationcount=5 --threads 1 --baseline {baseline}")
    run_verify_and_drop(database.address, model, verdict)
    database.assert_is_empty()


@on_sql
def test_a_load_that_0_6_has_left_in_its_second_table_is_resumed(restored, files_0_6):
    database = restored("oltp-half", files_0_6)
    command(database.address, "load -P oltp --resume")
    rows = database.sql("SELECT id, k, c, pad FROM oltp_rows2 ORDER BY id")
    assert rows == (files_0_6 / f"{database.server.name}.oltp-resumed.rows").read_text()
    run_verify_and_drop(database.address, "oltp", "all 40 rows")
    database.assert_is_empty()


def proxy_on(port, server):
    """A proxy on a fixed port. Binding the port is the lock, so this waits while another test or test run has it."""
    proxies = []

    def bind():
        with suppress(OSError):
            proxies.append(Proxy(server.port, own_port=port))
        return proxies

    assert until(lambda: proxies or bind(), 120), f"port {port} stays in use"
    return proxies[0]


def continue_sweep(database, folder):
    """The address is among the settings of a sweep, so a proxy listens on the port that the release had."""
    first = (folder / "threadcount=1.1.json").read_bytes()
    _, url, *flags = json.loads(first)["environment"]["arguments"]
    with proxy_on(urlsplit(url).port, database.server):
        output = command(url, f"sweep {' '.join(flags[: flags.index('--out')])} --resume --out {folder}")
    assert (folder / "threadcount=1.1.json").read_bytes() == first
    return output


@on_sql
@pytest.mark.in_ci_with(kind=[PostgreSQL])
def test_a_killed_sweep_of_0_6_is_continued_and_drops_its_tables(restored, files_0_6):
    database = restored("oltp-sweep", files_0_6, "released_oltp_sweep")
    folder = files_0_6 / f"{database.server.name}.oltp.sweep"
    continue_sweep(database, folder)
    assert read_document(str(folder / "threadcount=2.1.json")).phases[0].accounting.ok == 10
    database.assert_is_empty()


@on_sql
@pytest.mark.in_ci_with(kind=[MariaDB])
def test_a_killed_sweep_of_a_model_that_now_sends_other_work_is_continued_with_a_warning(restored, files_0_6):
    database = restored("tpcc-sweep", files_0_6, "released_tpcc_sweep")
    folder = files_0_6 / f"{database.server.name}.tpcc.sweep"
    assert "tpcc sent other statements" in continue_sweep(database, folder)
    assert read_document(str(folder / "threadcount=2.1.json")).phases[0].qps
    database.assert_is_empty()


@on_sql
def test_the_objects_that_0_6_has_listed_are_dropped(restored, files_0_6):
    database = restored("depot", files_0_6, "released_depot")
    run_verify_and_drop(database.address, files_0_6 / "depot.py", "30 pieces")
    database.assert_is_empty()
    database.sql("CREATE SEQUENCE ticket; CREATE FUNCTION doubled(n int) RETURNS int RETURN n")  # the names are free


@on_sql
def test_a_table_of_the_user_that_0_6_has_listed_stays(restored, files_0_6, monkeypatch):
    monkeypatch.setenv("DEPOT_RENAMES", "1")
    database = restored("depot-renamed", files_0_6, "released_depot")
    assert "orders_saved" in command(database.address, f"drop -P {files_0_6 / 'depot.py'} --yes")
    assert database.sql("SELECT COUNT(*) FROM orders_saved") == "2"


@on_sql
@pytest.mark.parametrize(("model", "verdict"), [("oltp", "all 40 rows"), ("tpcb", "20 payments"), ("tpcc", "hold")])
@pytest.mark.parametrize("release", RELEASES[RELEASES.index("dd26457a") :])
@pytest.mark.each_value_once
def test_a_model_since_0_7(restored, tmp_path, release, model, verdict):
    database = restored(model, unpacked(release, "servers", tmp_path))
    assert "dropdata" in command(database.address, f"load -P {model}", 2)
    baseline = tmp_path / f"{database.server.name}.{model}.json"
    assert "p99" in command(database.address, f"run -P {model} -p operationcount=5 --threads 1 --baseline {baseline}")
    run_verify_and_drop(database.address, model, verdict)
    database.assert_is_empty()


@on_sql
@pytest.mark.parametrize(
    ("release", "name"),
    [("dd26457a", name) for name in ("oltp-half", "oltp-gap", "oltp-unindexed", "tpcb-half")]
    + [("dd26457a", name) for name in ("tpcc-stock", "tpcc-orders", "tpcc-unindexed")]
    + [("81683839", name) for name in ("oltp-stripes", "oltp-workers", "tpcc-stripes", "tpcb-ranges")]
    + [("9e89d579", name) for name in ("oltp-sent", "tpcc-sent")],
)
@pytest.mark.each_value_once
def test_a_killed_load_gets_the_rows_that_the_release_would_write(restored, tmp_path, release, name):
    database, model = restored(name, unpacked(release, "servers", tmp_path)), name.partition("-")[0]
    verdict, indexes = {
        "oltp": ("rows", {"oltp_rows_k", "oltp_rows2_k"}),
        "tpcb": ("5 payments", set()),
        "tpcc": ("hold", {"tpcc_customer_names", "tpcc_history_payers"}),
    }[model]
    assert "--resume" in command(database.address, f"run -P {model} -p operationcount=5", 1)
    command(database.address, f"load -P {model} --resume" + " --workers 2" * name.endswith("workers"))
    assert database.row_digests() == json.loads((tmp_path / f"{database.server.name}.resumed.json").read_text())[name]
    assert indexes <= set(database.index_names())
    run_verify_and_drop(database.address, model, verdict)
    database.assert_is_empty()


@on_sql
@pytest.mark.in_ci_with(kind=[MariaDB])
def test_a_killed_load_of_0_7_is_dropped_with_its_batch_log(restored, files_0_7):
    database = restored("oltp-gap", files_0_7)
    command(database.address, "drop -P oltp --yes")
    database.assert_is_empty()


@on_sql
@pytest.mark.in_ci_with(kind=[MariaDB])
def test_a_killed_sweep_of_0_7_is_continued_and_drops_its_tables(restored, files_0_7):
    database = restored("oltp-sweep", files_0_7, "released_sweep")
    folder = files_0_7 / f"{database.server.name}.oltp.sweep"
    continue_sweep(database, folder)
    assert read_document(str(folder / "threadcount=2.1.json")).phases[0].accounting.ok == 10
    database.assert_is_empty()


@on_sql
def test_a_table_that_a_run_of_0_7_has_emptied_is_not_taken_for_lost(restored, files_0_7):
    database, run = restored("jobs", files_0_7), f"run -P {files_0_7 / 'jobs.py'} -p operationcount=1"
    command(database.address, run)
    database.sql("DELETE FROM ycsbpy_notes WHERE name = 'emptied'")
    command(database.address, run, 1)


@on_sql
def test_a_table_that_0_7_has_noted_as_kept_stays(restored, files_0_7):
    database = restored("audit", files_0_7, "released_audit")
    assert "job_copy, which before_run" in command(database.address, f"drop -P {files_0_7 / 'audit.py'} --yes")
    assert database.tables() == {"job_copy"}
    assert database.sql("SELECT COUNT(*) FROM job_copy") == "10"


@on_sql
@pytest.mark.in_ci_with(kind=[PostgreSQL])
def test_only_the_note_sent_shows_that_an_index_is_of_the_killed_load(restored, tmp_path):
    database = restored("oltp-sent", unpacked("9e89d579", "servers", tmp_path))
    database.sql("DELETE FROM ycsbpy_notes WHERE name = 'sent'")
    assert "oltp_rows_k" in command(database.address, "load -P oltp --resume", 1)


@on_sql
@pytest.mark.in_ci_with(kind=[MariaDB])
def test_a_table_with_the_columns_of_a_workload(restored, tmp_path):
    database, carts = restored("carts", unpacked("9e89d579", "servers", tmp_path)), f"-P {tmp_path}/carts.py"
    assert "all successful" in command(database.address, f"run {carts} -p recordcount=20 -p operationcount=20")
    assert database.sql("SELECT owner FROM carts WHERE items = 'book5'") == "user15"
    command(database.address, f"drop {carts} --yes")
    assert not database.tables()


@on_sql
def test_the_keys_of_a_scenario_in_sql(restored):
    database = restored("economy")
    run_verify_and_drop(database.address, "economy", "1,400")
    database.assert_is_empty()


@on_sql
def test_only_the_acknowledged_inserts_of_a_killed_run_must_exist(restored):
    database = restored("inserts")
    verify = "verify data --table inserts -p recordcount=36"
    assert "33 of 33 records" in command(database.address, verify)
    database.sql("DELETE FROM inserts WHERE ycsb_key = 'user24'")
    command(database.address, verify, 3)


def test_the_keys_of_a_scenario_in_etcd(files):
    with Etcd() as server:
        for key, value in json.loads((files / "etcd.economy.dump").read_text()).items():
            server.cli("put", key, value)
        run_verify_and_drop(f"etcd -p etcd.endpoints={server.url}", "economy", "1,400")
        assert not server.cli("get", "", "--prefix")


def test_the_prefixes_of_a_scenario_in_redis(files):
    with Redis() as server:
        dump = (files / "redis.leaderboard.dump").read_bytes()
        subprocess.run(["redis-cli", "-p", str(server.port)], input=dump, capture_output=True, check=True)
        run_verify_and_drop(f"redis -p redis.addr={server.address}", "leaderboard", "20 players")
        assert server.cli("dbsize") == "0"


def test_the_collections_of_a_scenario_in_mongodb(shared_servers, files):
    server = shared_servers.of(MongoDB)
    import pymongo
    from bson import Binary, json_util

    collections = json_util.loads((files / "mongodb.wallets.dump").read_text())
    [created] = [note["text"] for note in collections["ycsbpy.tables"] if note["_id"]["name"] == "created"]
    identity = Binary(bytes.fromhex(json.loads(created)["tables"]["wallet"]), 4)
    with pymongo.MongoClient(server.address) as client:
        create = {"op": "c", "ns": "released.$cmd", "ui": identity, "o": {"create": "wallet"}}
        client.admin.command("applyOps", [create])  # with the UUID that the note has
        for name, documents in collections.items():
            client.released[name].insert_many(documents)
        address = f"mongodb -p mongodb.url=mongodb://{server.address} -p mongodb.db=released"
        run_verify_and_drop(address, files / "wallets.py", "no_coin_is_lost")
        assert "wallet" not in client.released.list_collection_names()
        client.drop_database("released")
