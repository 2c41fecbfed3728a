"""Varied ``Workload`` classes, and what users do with them on an SQL database. Each function in ``CASES`` is a case."""

import itertools
import sqlite3
import threading

from class_sessions import Session, describe_row

import ycsbpy
from ycsbpy import Operation, OpKind, Phase

CASES = {}
KEY = "YCSB_KEY VARCHAR(64) PRIMARY KEY"
TEN = {f"field{number}": "v" for number in range(10)}


def case(function):
    CASES[function.__name__] = function
    return function


class Mine(ycsbpy.Workload):
    """Its load inserts ``loads``. Its run updates ``updates`` in record 1, and otherwise reads ``reads`` there."""

    def __init__(self, loads=None, updates=None, reads=None, declared=None):
        self.loads = loads or {"owner": "ann", "items": "book"}
        self.updates = updates
        self.reads = reads
        if declared is not None and hasattr(ycsbpy, "Fields"):
            self.fields = ycsbpy.Fields(*declared)

    def draw(self, phase, number):
        Session.current().note("draws", [phase.name, number])
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, self.new_key(number), values=self.new_values(number))
        if self.updates and number == 1:
            return Operation(number, OpKind.UPDATE, "k1", values=self.updates)
        return Operation(number, OpKind.READ, "k1", fields=self.reads)

    def new_key(self, number):
        return f"k{number}"

    def new_values(self, number):
        return self.loads


class Watching(Mine):
    def completed(self, phase, operation, result):
        if result.row is not None:
            Session.current().note("reads", describe_row(result.row))


def create_as_release_6b790a5e(session, fields):
    """Create and fill a table with that release's definition, which has no mark on servers, and no metadata."""
    key = {
        "sqlite": "`YCSB_KEY` VARCHAR(64) PRIMARY KEY",
        "pg": 'YCSB_KEY VARCHAR(64) COLLATE "C" PRIMARY KEY',
        "mysql": "YCSB_KEY VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PRIMARY KEY",
    }[session.database]
    table = "{t}"
    if session.database == "sqlite":
        table, fields = "`{t}`", [f"`{name.replace('field', 'FIELD')}`" for name in fields]
    columns = "".join(f", {name} VARCHAR(100)" for name in fields)
    values = ", 'v'" * len(fields)
    session.sql(f"CREATE TABLE {table} ({key}{columns}); INSERT INTO {{t}} VALUES ('k1'{values})")


# -- columns


@case
def own_fields(session):
    session.load(Mine())
    session.run(Watching(updates={"items": "pen"}))
    session.query("SELECT * FROM {t} WHERE YCSB_KEY = 'k1'")
    session.drop(Mine)


@case
def long_values(session):
    session.load(Mine({"field0": "x" * 300}))
    session.run(Mine({"field0": "x" * 300}, updates={"field0": "y" * 3000}))


@case
def a_field_that_only_the_run_writes(session):
    session.load(Mine(updates={"note": "new"}))
    session.run(Watching(updates={"note": "new"}))


@case
def a_run_adds_200_fields(session):
    workload = Mine(updates={f"c{number:03}": "x" * 50 for number in range(200)})
    session.load(workload)
    session.run(workload)


@case
def a_run_adds_100_fields_to_70(session):
    workload = Mine({f"a{n:02}": "x" * 50 for n in range(70)}, {f"c{n:02}": "x" * 50 for n in range(100)})
    session.load(workload)
    session.run(workload)


@case
def a_run_lengthens_70_fields(session):
    workload = Mine({f"a{n:02}": "x" for n in range(70)}, {f"a{n:02}": "x" * 120 for n in range(70)})
    session.load(workload)
    session.run(workload)


@case
def declared_fields(session):
    session.load(Mine(updates={"note": "new"}, declared=["owner", "items", "note"]))
    session.query("CREATE INDEX {t}_note ON {t} (note)")
    session.become_user("SELECT, UPDATE", sees_notes=True)
    session.run(Watching(updates={"note": "new"}, declared=["owner", "items", "note"]))


@case
def another_user_runs_and_writes_a_new_field(session):
    session.load(Mine(updates={"note": "new"}))
    session.become_user("SELECT, UPDATE", sees_notes=True)
    session.run(Mine(updates={"note": "new"}))


@case
def an_index_on_a_column_of_the_run(session):
    session.load(Mine(updates={"note": "new"}))
    session.query("CREATE INDEX {t}_note ON {t} (note)")
    session.run(Mine(updates={"note": "new"}))


@case
def a_user_who_may_only_create_tables_loads(session):
    session.become_creator()
    session.load(Mine())


@case
def a_user_who_may_only_create_tables_loads_a_shard(session):
    session.become_creator()
    session.load(Mine(), shard="0/2", threads=2, seed=1)


@case
def a_run_creates_the_table(session):
    class Appends(Mine):
        def draw(self, phase, number):
            Session.current().note("draws", [phase.name, number])
            return Operation(number, OpKind.INSERT, f"k{number}", values=self.loads)

    session.run(Appends())


@case
def workers(session):
    session.load(Mine(updates={"note": "new"}), workers=2, threads=2)
    session.load(Mine(updates={"note": "new"}), workers=2, threads=2, dropdata=True)
    session.run(Mine(updates={"note": "new"}), workers=2, threads=2)


@case
def shards(session):
    for index in range(2):
        session.load(Mine({"owner": "x" * 200}), shard=f"{index}/2", threads=2, seed=1)


@case
def batches(session):
    class Batches(Mine):
        batches = True

        def draw_as(self, kind, phase, number):
            return self.draw(phase, number)

    session.load(Batches(), recordcount=5, **{"batch.size": 2})


# -- when and where draw is called


class Continuing(Mine):
    first = None

    def new_key(self, number):
        if self.first is None:
            self.first = Session.current().count()
        return f"k{self.first + number}"


@case
def keys_continue_after_the_rows_of_a_new_table(session):
    session.load(Continuing({"field0": "v"}))
    session.load(Continuing({"field0": "v"}))


@case
def keys_continue_after_the_rows_with_dropdata(session):
    session.load(Mine())
    session.load(Continuing(), dropdata=True)


@case
def each_key_continues_after_the_rows(session):
    class Counts(Mine):
        def new_key(self, number):
            return f"k{Session.current().count()}"

    session.load(Counts({"field0": "v"}))


@case
def keys_come_from_a_counter(session):
    class Counter(Mine):
        numbers = itertools.count()

        def new_key(self, number):
            return f"k{next(self.numbers)}"

    session.load(Counter())


@case
def draw_opens_a_connection_of_its_thread(session):
    class Connects(Mine):
        connection = None

        def new_values(self, number):
            self.connection = self.connection or sqlite3.connect(":memory:")
            return {"field0": self.connection.execute("SELECT 'v'").fetchone()[0]}

    session.load(Connects(), recordcount=1100)


@case
def draw_keeps_a_thread_local_counter(session):
    class Local(Mine):
        local = threading.local()

        def new_key(self, number):
            self.local.count = getattr(self.local, "count", 0) + 1
            return f"k{self.local.count:04}"

    session.load(Local({"field0": "v"}), recordcount=1100)


@case
def draw_writes_a_row_and_an_index_into_a_new_table(session):
    class Prepares(Mine):
        def new_key(self, number):
            if number == 0 and not Session.current().count():
                Session.current().sql("CREATE INDEX {t}_i ON {t} (field1); INSERT INTO {t} (YCSB_KEY) VALUES ('own')")
            return super().new_key(number)

    session.load(Prepares({"field0": "v"}))


# -- dropdata


@case
def dropdata_for_another_class(session):
    session.load(Mine())
    session.load(Mine({"city": "x" * 200}), dropdata=True)


@case
def dropdata_on_the_users_table(session):
    session.sql(f"CREATE TABLE {{t}} ({KEY}, owner VARCHAR(100), items VARCHAR(100), note VARCHAR(100))")
    session.load(Mine(updates={"note": "new"}))
    session.load(Mine(updates={"note": "new"}), dropdata=True)
    session.query("SELECT count(note) AS notes FROM {t}")
    session.run(Mine(updates={"note": "new"}))


@case
def dropdata_on_the_users_table_with_an_index(session):
    session.sql(f"CREATE TABLE {{t}} ({KEY}, owner VARCHAR(20), items VARCHAR(20), note VARCHAR(20))")
    session.sql("CREATE INDEX {t}_note ON {t} (note); INSERT INTO {t} VALUES ('old', 'a', 'b', 'c')")
    session.load(Mine(updates={"note": "new"}), dropdata=True)
    session.run(Mine(updates={"note": "new"}))


@case
def dropdata_on_the_users_table_that_lacks_a_column(session):
    session.sql(f"CREATE TABLE {{t}} ({KEY}, owner VARCHAR(20)); CREATE INDEX {{t}}_owner ON {{t}} (owner)")
    session.load(Mine(), dropdata=True)


@case
def dropdata_on_a_table_with_a_view(session):
    session.load(Mine(updates={"note": "new"}))
    session.run(Mine(updates={"note": "new"}))
    session.query("CREATE VIEW {t}_view AS SELECT owner, note FROM {t}")
    session.load(Mine(updates={"note": "new"}), dropdata=True)
    session.query("SELECT count(owner) AS owners FROM {t}_view")


@case
def dropdata_on_an_old_table_with_a_view(session):
    create_as_release_6b790a5e(session, ["owner", "items", "note"])
    session.sql("CREATE VIEW {t}_view AS SELECT owner, note FROM {t}")
    session.load(Mine(updates={"note": "new"}), dropdata=True)
    session.query("SELECT count(owner) AS owners FROM {t}_view")


@case
def dropdata_after_a_load_without_metadata(session):
    session.load(Mine(updates={"note": "new"}), ignoremanifest=True)
    session.run(Mine(updates={"note": "new"}))
    session.load(Mine(updates={"note": "new"}), dropdata=True)
    session.drop(Mine)


@case
def dropdata_spares_a_column_that_the_user_has_added(session):
    session.load(Mine())
    session.sql("ALTER TABLE {t} ADD COLUMN email VARCHAR(50); UPDATE {t} SET email = 'mine'")
    session.load(Mine(), dropdata=True)


@case
def dropdata_spares_a_table_of_an_application(session):
    session.sql("CREATE TABLE {t} (id VARCHAR(9) PRIMARY KEY, owner VARCHAR(9)); INSERT INTO {t} VALUES ('1', 'ann')")
    session.load(Mine(), dropdata=True)
    session.query("SELECT * FROM {t}")


# -- reads


@case
def an_old_table_with_ten_fields_and_one_more(session):
    create_as_release_6b790a5e(session, [*TEN, "tenant"])
    session.run(Watching(TEN | {"tenant": "v"}, updates={"field0": "new"}))


@case
def a_user_without_the_metadata_reads_whole_rows(session):
    session.load(Mine(TEN | {"tenant": "v"}))
    session.become_user("SELECT", sees_notes=False)
    session.run(Watching(TEN | {"tenant": "v"}))


@case
def capitals_in_the_names_of_an_old_table(session):
    create_as_release_6b790a5e(session, ["ID", "customFIELD", "my_field"])
    session.run(Watching({"ID": "v", "customFIELD": "v", "my_field": "v"}))


@case
def capitals_in_names(session):
    values = {"ID": "v", "customFIELD": "v", "subfield": "v", "itemList": "v"}
    session.load(Mine(values))
    session.run(Watching(values))


@case
def a_read_names_the_key(session):
    session.load(Mine(reads=["YCSB_KEY", "owner"]))
    session.run(Mine(reads=["YCSB_KEY", "owner"]))
    session.run(Watching(reads=["YCSB_KEY", "owner"]))


@case
def a_read_names_a_field_that_no_run_has_written_yet(session):
    session.load(Mine(updates={"note": "new"}))
    session.run(Mine(updates={"note": "new"}, reads=["note"]), operationcount=1)
    session.run(Watching(updates={"note": "new"}, reads=["owner", "note"]))


@case
def a_read_names_a_misspelt_field(session):
    session.load(Mine())
    session.run(Mine(reads=["ownr"]))
    session.run(Watching(reads=["owner", "ownr"]))
    session.query("SELECT count(ownr) FROM {t}")


class Checking(Mine):
    checks_table = True

    async def check_table(self, driver, say):
        result = driver.read(self.table, b"k1", None)
        if not isinstance(result, ycsbpy.Result):
            result = await result
        if result.row is None:
            raise ycsbpy.errors.DataIntegrityError(result.error)
        Session.current().note("reads", describe_row(result.row))
        return "fine"


class DeclaredChecking(Checking):
    def __init__(self):
        super().__init__(declared=["owner", "items"])


@case
def verify_data(session):
    session.load(Checking)
    session.verify(Checking)


@case
def verify_data_with_declared_fields(session):
    session.load(DeclaredChecking)
    session.verify(DeclaredChecking)
