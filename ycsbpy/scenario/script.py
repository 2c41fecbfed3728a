"""Loads a scenario or a ``Workload`` class from its Python file.

It reads that file like any other text file, although Python refuses UTF-16.
"""

import inspect
import io
import linecache
import threading
import tokenize
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from hashlib import blake2b
from importlib.util import decode_source
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, NamedTuple, cast

from ycsbpy.config.builtin_workloads import OLTP_TEST_BY_SYSBENCH_NAME, builtin_scenario_paths
from ycsbpy.config.input_files import MIB, is_utf8, read_text
from ycsbpy.config.user_code import format_error_with_location, hint_if_not_utf8
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.garbage import restore_gc_for_user_code
from ycsbpy.scenario.definition import Scenario
from ycsbpy.scenario.module_isolation import ScenarioModules
from ycsbpy.wording import format_command
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import AsyncUserFunction

_MAX_FILE_SIZE = 16 * MIB


@dataclass(frozen=True, slots=True)
class ScenarioSourceFile:
    """The path and source code of a scenario's file, in a form that can be sent to workers."""

    path: str
    source: bytes
    modules_checksum: str = ""
    """The checksum of the modules that the script imports from its folder."""

    @classmethod
    def read(cls, name: str) -> ScenarioSourceFile:
        """Read a scenario file or a built-in scenario, and execute it unless an identical version is cached. Raises
        ``UsageError``."""
        builtin_paths = builtin_scenario_paths()
        try:
            path = (
                builtin_paths.get("oltp" if name in OLTP_TEST_BY_SYSBENCH_NAME else name)
                or Path(name).expanduser().absolute()
            )
            path.stat()
        except (OSError, RuntimeError, ValueError) as error:
            hint = f"; for the built-in scenario, write {Path(name).stem}" if Path(name).stem in builtin_paths else ""
            raise UsageError(f"{printable(name)}: {getattr(error, 'strerror', None) or error}{hint}") from None
        source = _read_python_source(path, printable(name))
        with _script_cache_lock:
            loaded = _loaded_scripts.get((str(path), source))
            if loaded is None or loaded.modules.have_files_changed():
                loaded = _loaded_scripts[str(path), source] = _execute_script(str(path), source)
            _register_source_lines(str(path), source)  # another version may have run since
        return cls(str(path), source, loaded.modules.checksum)

    @property
    def checksum(self) -> str:
        return blake2b(b"\n".join(self.source.splitlines()) + self.modules_checksum.encode(), digest_size=4).hexdigest()

    @property
    def paths(self) -> tuple[str, ...]:
        return (self.path,)

    def load(self) -> Scenario | type[Workload]:
        """Return the scenario or the ``Workload`` class that the script defines, and make its local modules importable.

        As with an import, the script is executed only once. Raises ``UsageError``.
        """
        with _script_cache_lock:
            loaded = _loaded_scripts.get((self.path, self.source))
            if loaded is None or loaded.modules.checksum != self.modules_checksum:
                # A worker can live longer than a command.
                loaded = _loaded_scripts[self.path, self.source] = _execute_script(self.path, self.source)
            if loaded.modules.checksum != self.modules_checksum:
                name = printable(self.path)
                raise UsageError(f"{name}: the modules beside it have changed since the command started")
            loaded.modules.make_importable()
            return loaded.definition

    def load_fresh_copy(self) -> Scenario:
        """Execute the script again and return an independent copy of its scenario, with separate globals and modules.
        Raises ``UsageError``."""
        with _script_cache_lock:
            try:
                return cast("Scenario", _execute_script(self.path, self.source).definition)
            finally:
                load_scenario(self)


class _LoadedScript(NamedTuple):
    definition: Scenario | type[Workload]
    modules: ScenarioModules


_loaded_scripts: dict[tuple[str, bytes], _LoadedScript] = {}
_script_cache_lock = threading.RLock()
_is_executing_script = ContextVar("is_loading", default=False)
"""Whether the top-level code of a scenario's file is currently executing."""


def raise_if_importing_user_script() -> None:
    """Raise ``UsageError`` if a scenario file tries to start a benchmark from its top-level code while ycsbpy is
    importing it. That would import the file recursively, or deadlock."""
    if _is_executing_script.get():
        raise UsageError(
            'this line starts a scenario whenever ycsbpy reads the file; put it under if __name__ == "__main__":'
        )


def load_scenario(script: ScenarioSourceFile) -> Scenario:
    """Return the scenario of a script that is known to define one."""
    return cast("Scenario", script.load())


def _execute_script(file: str, source: bytes) -> _LoadedScript:
    """Execute a scenario's file as a new module that can import from its folder. Raises ``UsageError`` on failure."""
    path = Path(file)
    module, modules = ModuleType(f"scenario_{ScenarioSourceFile(file, source).checksum}"), ScenarioModules(path.parent)
    module.__file__ = file
    restore_gc_for_user_code()
    loading = _is_executing_script.set(True)
    try:
        code = compile(source, file, "exec", dont_inherit=True, optimize=0)  # checks need assert
        _register_source_lines(file, source)
        with modules.isolate_imports(module):
            exec(code, vars(module))  # noqa: S102  the user has named this file
    except SyntaxError as error:
        where = f"{Path(error.filename or path).name}:{error.lineno or 1}"
        raise UsageError(f"{where}: {type(error).__name__}: {error.msg}{hint_if_not_utf8(error)}") from None
    except (Exception, SystemExit) as error:
        raise UsageError(format_error_with_location(error, file)) from error
    finally:
        _is_executing_script.reset(loading)
    return _LoadedScript(_find_definition(module, path), modules)


def _find_definition(module: ModuleType, path: Path) -> Scenario | type[Workload]:
    """Return a script's only scenario, or else its only ``Workload`` class that is not the base of another."""
    values = vars(module).values()
    scenarios = {value for value in values if isinstance(value, Scenario)}
    if len(scenarios) == 1:
        return scenarios.pop()
    classes = {one for one in values if isinstance(one, type) and one.__module__ == module.__name__}
    workloads = {one for one in classes if issubclass(one, Workload) and classes.isdisjoint(one.__subclasses__())}
    if scenarios or not workloads:
        advice = 'write one, as NAME = ycsbpy.Scenario("NAME")'
        if classes and not scenarios:
            driver = format_command(f"{path.stem}:CLASS")
            advice += f", or a subclass of ycsbpy.Workload; for a driver, write {driver} as the database"
        raise UsageError(f"{path.name}: has {len(scenarios)} scenarios; {advice}")
    if len(workloads) > 1:
        flag = format_command("-p", f"workload={path.stem}:CLASS")
        raise UsageError(f"{path.name}: has {len(workloads)} workloads; write only {flag}")
    return workloads.pop()


def source_file_of(function: AsyncUserFunction) -> str:
    """Return the path of the file that defines a function; empty if there is none."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return code.co_filename if code else ""


def source_location_of(function: AsyncUserFunction) -> str:
    """Return where a function is defined, such as ``files.py:12``."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return f"{Path(code.co_filename).name}:{code.co_firstlineno}" if code else repr(function)


def _read_python_source(path: Path, display_name: str) -> bytes:
    """Return the source code in a form that ``compile`` accepts. Raises ``UsageError``.

    Bytes that are not UTF-8 are replaced in comments. Elsewhere they stay, and Python refuses them unless the file
    declares its encoding.
    """
    text = read_text(path, _MAX_FILE_SIZE, display_name, decompress=False)
    return (text if is_utf8(text) else _with_valid_comments(text)).encode(errors="surrogateescape")


def _register_source_lines(file: str, source: bytes) -> None:
    """Give a file's source code to ``inspect`` and to tracebacks, which may be unable to decode the file itself."""
    lines = io.StringIO(decode_source(source)).readlines()
    linecache.cache[file] = len(source), None, lines, file


def _with_valid_comments(text: str) -> str:
    lines = text.split("\n")
    valid = text.encode(errors="replace").decode()  # each character keeps its position
    with suppress(SyntaxError, tokenize.TokenError):  # the compiler has the better message
        for token in tokenize.generate_tokens(io.StringIO(valid).readline):
            if token.type == tokenize.COMMENT:
                number, column = token.start
                lines[number - 1] = lines[number - 1][:column] + token.string
    return "\n".join(lines)
