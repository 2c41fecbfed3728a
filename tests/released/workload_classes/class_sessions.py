"""Runs the jobs of one case on a table, and notes what a user would see. It works with each recorded release."""

import itertools
import json
import os
import re
import sqlite3
import subprocess
from collections import Counter
from contextlib import closing
from pathlib import Path

import ycsbpy

PLACE = "YCSBPY_TEST_CLASS_SESSION"
"""The environment variable through which a class finds its session, also in a worker."""


def shorten(value):
    text = value.decode() if isinstance(value, bytes) else str(value)
    return text if len(text) < 20 else f"{text[:3]}… ({len(text)})"


def describe_row(row):
    """A row as text. Of many fields, only the number and the last are shown."""
    fields = [f"{name}={shorten(value)}" for name, value in sorted(row.items())]
    return " ".join(fields if len(fields) < 5 else [f"({len(fields)} fields)", fields[-1]])


def describe_draws(calls):
    """The calls of ``draw`` as ranges, such as ``LOAD 0-2``. A number that is drawn again is listed again."""
    left, ranges = Counter(map(tuple, calls)), []
    while left:
        for (phase, _), run in itertools.groupby(enumerate(sorted(left)), lambda at: (at[1][0], at[1][1] - at[0])):
            numbers = [number for _, (_, number) in run]
            ranges.append(f"{phase} {numbers[0]}-{numbers[-1]}")
        left -= Counter(left.keys())
    return ", ".join(ranges)


class Session:
    def __init__(self, database, properties, table, folder):
        self.database = database
        self.properties = properties
        self.table = table
        self.folder = Path(folder)
        self.results = []
        self.draws = []
        self.messages = []
        self._login = {}

    @classmethod
    def current(cls):
        return cls(*json.loads(os.environ[PLACE]))

    def play(self, case):
        """Run a case. Return its steps' results, the table's columns and rows, and the calls of ``draw``."""
        os.environ[PLACE] = json.dumps([self.database, self.properties, self.table, str(self.folder)])
        try:
            case(self)
        finally:
            del os.environ[PLACE]
        return {"results": self.results, **self._describe_table(), "draws": self.draws}

    def note(self, log, entry):
        with (self.folder / log).open("a") as file:
            file.write(json.dumps(entry) + "\n")

    def _take_notes(self, log):
        file = self.folder / log
        lines = file.read_text().splitlines() if file.exists() else []
        file.unlink(missing_ok=True)
        return [json.loads(line) for line in lines]

    # -- the user's own connection

    def sql(self, statements):
        """Run statements, in which ``{t}`` is the table. Return the last one's rows as dictionaries without NULLs."""
        names, rows = self._fetch(statements)
        return [
            {name: value for name, value in zip(names, row, strict=True) if value not in (None, "NULL")} for row in rows
        ]

    def _fetch(self, statements):
        statements = statements.replace("{t}", self.table)
        if self.database == "sqlite":
            with closing(sqlite3.connect(self.properties["sqlite.db"], isolation_level=None)) as connection:
                cursor = [connection.execute(statement) for statement in statements.split(";")][-1]
                names, rows = [name for name, *_ in cursor.description or ()], cursor.fetchall()
        else:
            port = self.properties[f"{self.database}.port"]
            command = f"mariadb --no-defaults -h127.0.0.1 -P{port} -uroot --skip-ssl --batch test -e".split()
            if self.database == "pg":
                command = f"psql -XqA -h127.0.0.1 -p{port} -Uroot -Pfooter=off -Pnull=NULL postgres".split()
                command += ["-F\t", "-c"]
            output = subprocess.run([*command, statements], capture_output=True, text=True, check=True).stdout
            names, *rows = [line.split("\t") for line in output.splitlines()] or [[]]
        return [name.lower() for name in names], rows

    def count(self):
        return int(self.sql("SELECT count(*) AS n FROM {t}")[0]["n"])

    def query(self, statement):
        """Run a statement as a step of the case."""
        try:
            self.results.append(" | ".join(["sql", *map(describe_row, self.sql(statement))]))
        except (sqlite3.Error, subprocess.CalledProcessError):
            self.results.append("sql failed")

    def _describe_table(self):
        try:
            (_, *columns), _ = self._fetch("SELECT * FROM {t} LIMIT 1")
            rows = self.sql("SELECT * FROM {t} ORDER BY YCSB_KEY")
        except (sqlite3.Error, subprocess.CalledProcessError):
            return {"columns": "", "rows": "no table of records"}
        except ValueError:  # MariaDB's client shows no names without rows
            columns, rows = [], []
        shown = [f"{shorten(row.pop('ycsb_key'))}: {describe_row(row)}" for row in rows]
        return {
            "columns": " ".join(sorted(columns)) if len(columns) < 5 else f"({len(columns)})",
            "rows": shown if len(shown) < 9 else [shown[0], f"({len(shown)} rows)", shown[-1]],
        }

    def become_user(self, privileges, *, sees_notes):
        """Run the later jobs as a user with these privileges on the table. SQLite has no users."""
        if self.database != "sqlite":
            user = f"u{self.table[-20:]}"
            self.sql(f"CREATE USER {user}; GRANT {privileges} ON {{t}} TO {user}")
            if sees_notes:
                self.sql(f"GRANT SELECT, INSERT, UPDATE ON ycsbpy_notes TO {user}")
            self._login = {f"{self.database}.user": user}

    def become_creator(self):
        """Run the later jobs as a user with just the privileges that the manual lists for a first load."""
        if self.database != "sqlite":
            user = f"u{self.table[-20:]}"
            privileges = "CREATE ON SCHEMA public" if self.database == "pg" else "SELECT, INSERT, CREATE ON test.*"
            self.sql(f"CREATE USER {user}; GRANT {privileges} TO {user}")
            self._login = {f"{self.database}.user": user}

    # -- ycsbpy's commands

    def load(self, workload, **arguments):
        self._step("load", ycsbpy.load, workload, **{"threads": 1, **arguments})

    def run(self, workload, **arguments):
        self._step("run", ycsbpy.run, workload, **{"threads": 1, "operationcount": 3, **arguments})

    def verify(self, workload):
        self._step("verify", ycsbpy.verify_data, workload)

    def drop(self, workload):
        self._step("drop", ycsbpy.drop, workload)

    def _step(self, name, command, workload, **arguments):
        where = {"database": self.database, "properties": self.properties | self._login, "table": self.table}
        try:
            result = command(workload, **{"recordcount": 3, **where, **arguments})
        except Exception as error:  # noqa: BLE001  it may be the class's own
            self.messages.append(str(error))
            outcome = f"failed with {type(error).__name__}"
        else:
            self.messages.append(str(getattr(result, "problems", result)))
            outcome = "ok"
            if hasattr(result, "accounting") and result.accounting.ok < result.accounting.planned:
                outcome = f"failed after {result.accounting.ok} ok"
        self.results.append(" | ".join([f"{name} {outcome}", *dict.fromkeys(self._take_notes("reads"))]))
        self.draws.append(describe_draws(self._take_notes("draws")))


def has_succeeded(result):
    return not any(re.match(r"\w+ failed", step) for step in result["results"])
