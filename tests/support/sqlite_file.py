"""A SQLite file that tests take for a server."""

import sqlite3
from contextlib import closing
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path


@dataclass
class SQLite:
    file: Path
    name = database = "sqlite"

    @property
    def properties(self):
        return {"sqlite.db": str(self.file)}

    def sql(self, statement):
        with closing(sqlite3.connect(self.file, isolation_level=None)) as connection:
            return "\n".join("|".join(map(str, row)) for row in connection.execute(statement))
