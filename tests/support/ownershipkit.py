"""An application's database, and scenarios that send given statements to it."""

import contextlib
import uuid

from servers import output_of

import ycsbpy


class Killed(Exception):  # noqa: N818  stands for a signal
    pass


class AppDatabase:
    """A new database on a shared SQL server. The other kits take it for a server."""

    def __init__(self, server, name=""):
        self.server, self.database, self.name = server, server.database, name or f"app_{uuid.uuid4().hex[:12]}"
        self.is_mysql = self.database == "mysql"
        self.properties = {**server.properties, f"{self.database}.db": self.name}
        self._was_killed = False

    def __enter__(self):
        self.server.sql(f"CREATE DATABASE {self.name}")
        return self

    def __exit__(self, *_):
        self.server.sql(f"DROP DATABASE {self.name}" + " (FORCE)" * (not self.is_mysql))

    def sql(self, statements):
        if self.is_mysql:
            return self.server.sql(f"USE {self.name}; {statements}")
        place = f"host=127.0.0.1 port={self.server.port} user=root dbname={self.name} sslmode=disable"
        return output_of("psql", place, "--no-psqlrc", "--quiet", "--no-align", "-t", "-c", statements).strip()

    def tables(self):
        """The names of all tables and views but the notes. Those of other schemas are qualified."""
        query = "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE table_schema IN "
        names = self.sql(f"{query} ('{self.name}', 'public', 'archive') AND table_name NOT LIKE 'ycsbpy%'").split()
        return {name.removeprefix("public.").removeprefix(f"{self.name}.") for name in names}

    def drop(self, scenario):
        return ycsbpy.drop(scenario, database=self.database, properties=self.properties)

    def kill(self):
        """Among the statements of a scenario, within ``killable``: end the command as ``kill -9`` would."""
        if not self._was_killed:
            self.sql("CREATE TABLE ycsbpy_saved AS SELECT * FROM ycsbpy_notes WHERE name NOT LIKE 'user-%'")
            self._was_killed = True
        raise Killed

    @contextlib.contextmanager
    def killable(self):
        """Take back all that a command has noted after ``kill``. Its heartbeat goes too, so nobody waits for it."""
        try:
            yield
        finally:
            if self._was_killed:
                restore = "INSERT INTO ycsbpy_notes SELECT * FROM ycsbpy_saved; DROP TABLE ycsbpy_saved"
                self.sql(f"DELETE FROM ycsbpy_notes; {restore}")
                self._was_killed = False


def scenario_of(*schema, tables=(), operation="SELECT 1", record="SELECT 1", **functions):
    """``functions`` has the statements of ``after_load``, ``before_run`` and ``before_drop``. A statement is SQL, a
    command or pipeline, or a function to call. Without a ``schema``, the scenario has no load."""
    scenario = ycsbpy.Scenario("app", tables=list(tables), **({"recordcount": 2} if schema else {}))

    def sending(statements):
        async def send(db):
            for statement in statements:
                if callable(statement):
                    statement()
                else:
                    await (db.sql if isinstance(statement, str) else db.command)(statement)

        return send

    async def add(db, draw):
        await sending([record])(db)

    async def work(db, draw):
        await sending([operation])(db)

    scenario.operation(work)
    if schema:
        scenario.schema(sending(schema))
        scenario.load(add)
    for name, statements in functions.items():
        (scenario.before_run(writes=True) if name == "before_run" else getattr(scenario, name))(sending(statements))
    return scenario
