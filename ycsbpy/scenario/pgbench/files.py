"""Reads the files of pgbench's scripts, in a form that can be sent to workers."""

import linecache
import os
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self

from ycsbpy.config.builtin_workloads import is_pgbench_script
from ycsbpy.config.input_files import MIB, read_text
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.scenario.pgbench.commands import parse_script
from ycsbpy.scenario.pgbench.operations import Script, make_scenario
from ycsbpy.scenario.script import ScenarioSourceFile

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Property
    from ycsbpy.scenario.definition import Scenario

_MAX_FILE_SIZE = MIB
_MAX_WEIGHT_DIGITS = 10
_DIALECT_BY_DRIVER_PROPERTY = {"pg.prepare": "pg", "mysql.prepare": "mysql"}


class _File(NamedTuple):
    path: str
    text: str
    weight: int


@dataclass(frozen=True, slots=True)
class PgbenchFiles(ScenarioSourceFile):
    """The source of a scenario that consists of pgbench's scripts. Its ``path`` is that of the first."""

    files: tuple[_File, ...] = ()
    dialect: str = ""

    @classmethod
    def read_all(cls, names: Sequence[str], driver_properties: Sequence[Property]) -> Self:
        """Read files with names such as ``audit.sql@3``. Raises ``UsageError``.

        No driver exists yet, so its properties tell which SQL it takes.
        """
        files = tuple(map(_read_file, names))
        source = "\0".join(file.text for file in files).encode(errors="surrogateescape")
        dialects = (_DIALECT_BY_DRIVER_PROPERTY.get(entry.name) for entry in driver_properties)
        return cls(files[0].path, source, files=files, dialect=next(filter(None, dialects), ""))

    @property
    def paths(self) -> tuple[str, ...]:
        return tuple(file.path for file in self.files)

    def load(self) -> Scenario:
        return _load(self.files, self.dialect)

    def load_fresh_copy(self) -> Scenario:
        return self.load()  # it keeps no state


def _read_file(argument: str) -> _File:
    name, _, weight = argument.rpartition("@")
    if not name or not is_pgbench_script(name) or is_pgbench_script(weight):
        name, weight = argument, "1"
    if not weight.isdecimal() or len(weight) > _MAX_WEIGHT_DIGITS:
        raise UsageError(f"{printable(argument)}: the weight after @ must be a whole number, 0 or more")
    path = os.path.abspath(os.path.expanduser(name))  # noqa: PTH100, PTH111  these raise nothing
    text = read_text(path, _MAX_FILE_SIZE, printable(name), decompress=False)
    linecache.cache[path] = len(text), None, text.split("\n"), path  # for errors, because it cannot decode UTF-16
    return _File(path, text, int(weight))


@lru_cache(maxsize=16)
def _load(files: tuple[_File, ...], dialect: str) -> Scenario:
    is_mysql = dialect == "mysql"
    scripts = [
        Script(path, weight, parse_script(text, Path(path).name, is_mysql=is_mysql)) for path, text, weight in files
    ]
    return make_scenario(scripts, dialect)
