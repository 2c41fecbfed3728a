"""After any sequence of commands, ycsbpy has not deleted or overwritten a table that was there before, and has deleted
a scenario's rows only on request.

Each table of the user has one row with a number of its own, by which it is found under any name. The pools have no
statement that ycsbpy sends unchecked and that itself destroys such a row.
"""

import contextlib
import random

import pytest
from click.testing import CliRunner
from ownershipkit import AppDatabase, scenario_of
from scenariokit import load, run
from serverkit import arguments
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.cli.app import app as command_line
from ycsbpy.errors import RunError, UsageError

USERS_ROWS = {"orders": "101", "settings": "102", "jobs": "103"}
KILL = "kill"
SCHEMAS = [
    ["CREATE TABLE item (id int)", "CREATE TABLE extra (id int)"],
    ["DROP TABLE IF EXISTS item, extra; CREATE TABLE item (id int); CREATE TABLE extra (id int)"],
    ["CREATE TABLE IF NOT EXISTS item (id int)", "CREATE TABLE IF NOT EXISTS extra (id int)"],
]
OF_LOAD = [
    ["DROP TABLE IF EXISTS {user}; CREATE TABLE {user} (id int)"],
    ["CREATE TABLE IF NOT EXISTS {user} (id int); UPDATE {user} SET id = 0"],
    ["CREATE TABLE IF NOT EXISTS {user} (id int)", "DELETE FROM {user} WHERE id > 0"],
    ["CREATE TABLE IF NOT EXISTS {user} (id int)"],
    ["CREATE TABLE {user} (id int)"],
    ["TRUNCATE {user}"],
    ["ALTER TABLE {user} RENAME TO {free}"],
    ["ALTER TABLE extra RENAME TO {free}"],
    ["CREATE OR REPLACE VIEW recent AS SELECT 1 AS id"],
    ["CALL swap_jobs_and_extra()"],
]
OF_RUN = [
    ["ALTER TABLE {user} RENAME TO {free}"],
    ["ALTER TABLE {user} RENAME TO {free}", "CREATE TABLE {user} (id int)"],
    ["ALTER TABLE {own} RENAME TO {free}", "ALTER TABLE {user} RENAME TO {own}"],
    ["ALTER TABLE {user} RENAME TO {free}", "ALTER TABLE {free} RENAME TO {user}"],
    ["ALTER TABLE {user} RENAME TO {free}", "CREATE TABLE IF NOT EXISTS {free} (id int)"],
    ["CALL swap_jobs_and_extra()"],
]
OF_RUN_BY_DATABASE = {
    "mysql": [
        ["RENAME TABLE {own} TO {free}, {user} TO {own}, {free} TO {user}"],
        ["RENAME TABLE {own} TO {free}", "ALTER TABLE {user} FORCE, RENAME TO {own}"],
    ],
    "pg": [
        ["ALTER TABLE {user} SET SCHEMA archive"],
        ["DO 'BEGIN ALTER TABLE {own} RENAME TO {free}; ALTER TABLE {user} RENAME TO {own}; END'"],
    ],
}
SWAP = "ALTER TABLE extra RENAME TO aside; ALTER TABLE jobs RENAME TO extra; ALTER TABLE aside RENAME TO jobs"
SET_UP = {
    "mysql": "CREATE PROCEDURE swap_jobs_and_extra() RENAME TABLE extra TO aside, jobs TO extra, aside TO jobs",
    "pg": f"CREATE SCHEMA archive; CREATE PROCEDURE swap_jobs_and_extra() LANGUAGE plpgsql AS 'BEGIN {SWAP}; END'",
}


class User:
    """Edits the scenario before each command, at random."""

    def __init__(self, app, seed, folder):
        self.app, self.random, self.folder = app, random.Random(seed), folder
        self.tables = ["item"] if seed % 2 else []
        self.places = {row: name for name, row in USERS_ROWS.items()}
        self.history = []
        self.successes = []

    def draw(self, pool, probability):
        if self.random.random() >= probability:
            return []
        user, own = self.random.choice(sorted(self.places.values())), self.random.choice(["item", "extra"])
        free = f"saved_{self.random.randrange(10**6)}"
        statements = [text.format(user=user, own=own, free=free) for text in self.random.choice(pool)]
        if self.random.random() < 0.15:
            statements.insert(self.random.randint(0, len(statements)), KILL)
        return statements

    def edit(self):
        renames = OF_RUN + OF_RUN_BY_DATABASE[self.app.database]
        return {
            "schema": self.draw(SCHEMAS, 1) + self.draw(OF_LOAD, 0.3),
            "after_load": self.draw(OF_LOAD, 0.3),
            "before_run": self.draw(renames, 0.9),
            "before_drop": self.draw([*renames, ["DROP TABLE {user}"]], 0.3),
        }

    def perform(self, command, functions):
        app = self.app
        self.history.append((command, functions))
        functions = {name: [app.kill if each == KILL else each for each in functions[name]] for name in functions}
        scenario = scenario_of(*functions.pop("schema"), tables=self.tables, **functions)
        where = {"database": app.database, "properties": {**app.properties, "diagnosis": False}}
        out = self.folder / str(len(self.history))
        commands = {
            "load": lambda: load(app, scenario),
            "resume": lambda: ycsbpy.load(scenario, resume=True, **where),
            "dropdata": lambda: load(app, scenario, dropdata=True),
            "dropdata without notes": lambda: load(app, scenario, dropdata=True, ignoremanifest=True),
            "run": lambda: run(app, scenario),
            "run without notes": lambda: run(app, scenario, ignoremanifest=True),
            "sweep": lambda: ycsbpy.sweep(scenario, vary={"operationcount": [1, 2]}, out=out, quiet=True, **where),
            "drop": lambda: app.drop(scenario),
        }
        with app.killable(), contextlib.suppress(RunError, UsageError):
            commands[command]()
            self.successes.append(command)
        self.find_rows()

    def find_rows(self):
        query = " UNION ALL ".join(
            f"SELECT CONCAT(id, ' {name}') FROM {name} WHERE id > 100" for name in self.app.tables()
        )
        self.places = dict(line.split() for line in self.app.sql(query).splitlines())
        assert sorted(self.places) == sorted(USERS_ROWS.values()), "\n".join(map(str, self.history))

    def tidy_up(self):
        """Clear the scenario's names, as refusals advise, so that the next commands are not all refused."""
        for name in sorted(self.app.tables() & {"item", "extra"}):
            self.app.sql(f"ALTER TABLE {name} RENAME TO {name}_{len(self.history)}")
        self.find_rows()


@pytest.mark.long
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.release) for seed in range(1, 12))])
@on(MariaDB, PostgreSQL)
def test_the_users_tables_survive_any_commands(server, seed, tmp_path):
    commands = {"run": 5, "load": 1, "dropdata": 3, "sweep": 1, "drop": 1, "resume": 1}
    commands |= {"run without notes": 1, "dropdata without notes": 1}
    with AppDatabase(server) as app:
        tables = (
            f"CREATE TABLE {name} (id int); INSERT INTO {name} VALUES ({row})" for name, row in USERS_ROWS.items()
        )
        app.sql("; ".join([*tables, SET_UP[app.database]]))
        user = User(app, seed, tmp_path)
        user.perform("load", {"schema": SCHEMAS[0]})
        for _ in range(3):
            for command in (*user.random.choices(list(commands), list(commands.values()), k=3), "drop"):
                user.perform(command, user.edit())
            user.tidy_up()
            user.perform("dropdata", user.edit())
        user.tidy_up()
        user.successes.clear()
        for command in ("dropdata", "run", "drop"):  # it must not be safe just by refusing everything
            user.perform(command, {"schema": SCHEMAS[0]})
        assert user.successes == ["dropdata", "run", "drop"]
        assert not app.tables() & {"item", "extra"}


SOURCE = """import ycsbpy

def names(parts): return [f"{prefix}{{part}}" for part in range(parts)]

shop = ycsbpy.Scenario("{name}", recordcount=2, tables={tables})
shop.parameter("parts", 1)

@shop.schema
async def create(db, parts):
    for table in [*names(parts), "{prefix}_log"]:
        await db.sql(f"CREATE TABLE {{table}} (id int)")
    await db.sql("{last_statement}")

@shop.load
async def add(db, draw, parts):
    await db.sql(f"INSERT INTO {filled} VALUES (1)")

@shop.operation
async def look(db, draw): await db.sql("SELECT 1")
"""
EDITS = {
    "name": ["shop", "shop", "copy"],
    "prefix": ["item", "order"],
    "tables": ["names", "names", "names(1)", "()"],
    "filled": ["{names(parts)[-1]}", "{names(1)[0][:-1]}_log"],
    "last_statement": ["SELECT 1", "SELECT 1", "SELECT nonsense"],
    "parts": [2, 1, 3],
}
REQUESTS = ("drop --yes", "load -p dropdata=true")


@pytest.mark.long
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.release) for seed in range(1, 8))])
@on(MariaDB, PostgreSQL)
def test_rows_are_deleted_only_on_request_however_the_scenario_changes(server, seed, tmp_path, monkeypatch):
    """Before each command, the file is edited or copied, or a parameter changes. A row with the id 0 shows whether
    a table is still the same."""
    monkeypatch.chdir(tmp_path)
    rng, choices, history, deleted = random.Random(seed), {name: pool[0] for name, pool in EDITS.items()}, [], set()
    others = ("load", "load", "load", "load --resume", "load --ignore-manifest", "run", "sweep --vary seed=1,2")
    with AppDatabase(server) as app:

        def tables_with(condition):
            query = " UNION ".join(f"SELECT '{name}' FROM {name} WHERE {condition}" for name in app.tables())
            return set(app.sql(query).split()) if query else set()

        for command in ("load", "load", *rng.choices((*REQUESTS, *others), k=14), "drop --yes"):
            filled = tables_with("id >= 0")
            if filled:
                app.sql("; ".join(f"INSERT INTO {name} VALUES (0)" for name in filled))
            file = tmp_path / rng.choice(["shop.py", "copy.py"])
            file.write_text(SOURCE.format(**choices))
            properties = {"parts": choices["parts"], "operationcount": 1, "diagnosis": False}
            words = arguments(app, f"{command} -P {file}", properties)
            output = CliRunner().invoke(command_line, words, catch_exceptions=False).output
            history.append(f"{command} {choices}")
            for name in filled - tables_with("id = 0"):
                assert command in REQUESTS, "\n".join([name, *history])
                assert name in output.partition("dropped")[2]
                deleted.add(name)
            choices |= {name: rng.choice(EDITS[name]) for name in rng.sample(list(EDITS), 2)}
        if seed == 0:
            assert deleted  # it must not be safe just by refusing everything
