"""Finds and runs the file of a scenario, and says where in it an exception was raised."""

from __future__ import annotations

import inspect
import sys
import traceback
from dataclasses import dataclass
from functools import lru_cache
from hashlib import blake2b
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

from ycsbpy.config.masking import safe_data
from ycsbpy.config.shipped_workloads import shipped_models
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError, YcsbpyError
from ycsbpy.scenario.definition import Scenario

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import Function

__all__ = ["Script", "file_of", "is_script", "located", "place_of", "scenario_in"]

_MOST_BYTES = 16 << 20


def is_script(name: str) -> bool:
    """Whether this names a Python file or a shipped model, and not a file of properties."""
    return name.lower().endswith(".py") or (name in shipped_models() and not Path(name).is_file())


@dataclass(frozen=True, slots=True)
class Script:
    """A file with its content, so that it can be sent to workers."""

    path: str
    source: bytes

    @classmethod
    def read(cls, name: str) -> Script:
        """Read a file or a shipped model. Raises ``UsageError``."""
        models = shipped_models()
        try:
            path = models.get(name) or Path(name).expanduser().absolute()
            with path.open("rb") as file:
                source = file.read(_MOST_BYTES + 1)
        except (OSError, RuntimeError, ValueError) as error:
            hint = f"; for the shipped model, write {Path(name).stem}" * (Path(name).stem in models)
            raise UsageError(f"{printable(name)}: {getattr(error, 'strerror', None) or error}{hint}") from None
        if len(source) > _MOST_BYTES:
            raise UsageError(f"{printable(name)}: a scenario can have at most {_MOST_BYTES >> 20} MiB")
        return cls(str(path), source)

    @property
    def checksum(self) -> str:
        return blake2b(b"\n".join(self.source.splitlines()), digest_size=4).hexdigest()

    def run(self) -> Scenario:
        """Run the file as a new module, which can import those beside it. Raises ``UsageError`` if that fails."""
        path = Path(self.path)
        module = ModuleType(f"scenario_{self.checksum}")
        module.__file__ = self.path
        sys.modules.setdefault(module.__name__, module)  # dataclasses look there
        sys.path.append(str(path.parent))
        try:
            code = compile(self.source, self.path, "exec", dont_inherit=True, optimize=0)  # checks need assert
            exec(code, vars(module))  # noqa: S102  the user has named this file
        except SyntaxError as error:
            where = f"{Path(error.filename or path).name}:{error.lineno or 1}"
            raise UsageError(f"{where}: {type(error).__name__}: {error.msg}") from None
        except (Exception, SystemExit) as error:
            raise UsageError(located(error, self.path)) from error
        finally:
            sys.path.remove(str(path.parent))
        found = {value for value in vars(module).values() if isinstance(value, Scenario)}
        if len(found) != 1:
            raise UsageError(f'{path.name}: has {len(found)} scenarios; write one, as NAME = ycsbpy.Scenario("NAME")')
        return found.pop()


scenario_in = lru_cache(maxsize=16)(Script.run)
"""The scenario of a script. Like an import, this runs it only once."""


def file_of(function: Function) -> str:
    """The file in which a function is defined; empty if it has none."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return code.co_filename if code else ""


def place_of(function: Function) -> str:
    """``files.py:12``: where a function is defined."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return f"{Path(code.co_filename).name}:{code.co_firstlineno}" if code else repr(function)


def located(error: BaseException, file: str) -> str:
    """An exception in one line, after the last line of ``file`` that led to it."""
    lines = [line for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_code.co_filename == file]
    where = Path(file).name + (f":{lines[-1]}" if lines else "")
    text = " ".join(safe_data(str(error)).split())
    kind = "" if text and isinstance(error, YcsbpyError | AssertionError) else type(error).__name__
    return printable(": ".join(filter(None, (where, kind, text))), 400)
