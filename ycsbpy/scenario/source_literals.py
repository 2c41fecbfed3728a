"""Finds the SQL statements in a user's scenario script by reading its source code.

Running the code would be more exact, but could have side effects, such as starting a migration tool. The search
collects each function's literals. It also follows references to constants, to helper functions in the same folder, and
to SQL or JSON files.
"""

import ast
import hashlib
import inspect
import json
import re
from contextlib import suppress
from pathlib import Path
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import read_text
from ycsbpy.drivers.scenario_tables import FSTRING_FIELD_PLACEHOLDER
from ycsbpy.errors import UsageError
from ycsbpy.scenario.effective_code import find_statements_without_effect
from ycsbpy.scenario.script import source_file_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ycsbpy.scenario.definition import RegisteredFunction

_FILE_NAME_PATTERN = re.compile(r"[^\n\0]{1,250}\.(sql|ddl|json|lua)")
_MAX_SCHEMA_FILE_BYTES = 16 << 20
_DDL_OR_DML_PATTERN = re.compile(r"\b(create|alter|rename|insert|replace|update|delete)|\.sql\b", re.IGNORECASE)
_TOKEN_OR_COMMENT_PATTERN = re.compile(
    r"(?:--|#\s|\\(?:un)?restrict)[^\n]*|/\*(?![MT]?!).*?\*/|('[^']*'|\w+|\S)", re.DOTALL
)
"""Splits SQL into tokens (captured) and comments (not captured), so that a checksum of the SQL can ignore comments.

pg_dump's ``restrict`` lines count as comments, because they hold a random key. ``/*! … */`` does not, because MySQL
executes it.
"""


def collect_literals(steps: Iterable[RegisteredFunction], *, only_sent: bool = False) -> list[str]:
    """Return the literals in the source code of the given user functions, and the contents of the SQL files that they
    name, in source order. Functions without source code are skipped.

    ``only_sent`` leaves out the literals that cannot reach the database, such as those of a log message.
    """
    literals: list[str] = []
    for step in steps:
        collector = _LiteralCollector(Path(source_file_of(step.function)).parent, only_sent=only_sent)
        literals += collector.visit_value(step.function)
    return literals


def checksum_of_sql_in_functions(steps: Iterable[RegisteredFunction], *, only_sent: bool = True) -> str:
    """Return a checksum of the literals that make up the statements of scenario functions, to detect later edits.

    Comments, layout, messages and variable names do not affect the checksum. It is empty if there are no literals.
    """
    literals = collect_literals(steps, only_sent=only_sent)
    tokens = [token for text in literals for token in _TOKEN_OR_COMMENT_PATTERN.findall(text) if token]
    return hashlib.sha256(json.dumps(tokens).encode()).hexdigest()[:12] if tokens else ""


class _LiteralCollector:
    def __init__(self, folder: Path, *, only_sent: bool) -> None:
        self._folder, self._only_sent = folder, only_sent
        self._skipped: set[ast.stmt] = set()
        self._seen: set[int] = set()

    def visit_value(self, value: object) -> Iterator[str]:
        if isinstance(value, Path):
            yield from self._read_files(value)
        elif isinstance(value, str):
            yield value
            if _FILE_NAME_PATTERN.fullmatch(value):
                yield from self._read_files(Path(value))
        elif isinstance(value, int | bytes):
            yield repr(value)
        elif id(value) not in self._seen:
            self._seen.add(id(value))
            if isinstance(value, FunctionType):
                yield from self._visit_function(inspect.unwrap(value))
            elif isinstance(value, dict):
                yield from (text for pair in value.items() for item in pair for text in self.visit_value(item))
            elif isinstance(value, list | tuple):
                yield from (text for item in value for text in self.visit_value(item))

    def _read_files(self, path: Path) -> Iterator[str]:
        """Yield the contents of the SQL, JSON or Lua files that match ``path``, a file name or glob found in the user's
        script.

        If nothing matches, the direct subfolders are searched too, because the script may prepend a folder, as in
        ``folder / "schema.sql"``.
        """
        if not _FILE_NAME_PATTERN.fullmatch(path.name):
            return
        with suppress(OSError, ValueError):
            folder = (self._folder / path).parent
            for file in sorted(folder.glob(path.name)) or sorted(folder.glob(f"*/{path.name}")):
                if file.is_file():
                    with suppress(UsageError):
                        text = read_text(file, _MAX_SCHEMA_FILE_BYTES, decompress=False)
                        yield text.encode(errors="surrogateescape").decode(errors="replace")

    def _visit_function(self, function: FunctionType) -> Iterator[str]:
        file = Path(source_file_of(function))
        if self._folder not in (file.parent, file.parent.parent):
            return
        try:
            source = inspect.getsource(function)
            tree = ast.parse(f"if True:\n{source}" if source[0].isspace() else source)
            variables = {**function.__globals__, **inspect.getclosurevars(function).nonlocals}
        except OSError, SyntaxError, TypeError, ValueError:
            return
        for name in (*function.__code__.co_varnames, *function.__code__.co_cellvars):
            variables.pop(name, None)
        definitions = (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))
        if definition := next(definitions, None):
            if self._only_sent:
                self._skipped |= find_statements_without_effect(definition)
            for statement in definition.body:
                yield from self._visit_node(statement, variables)

    def _visit_node(self, node: ast.AST, variables: Mapping[str, object]) -> Iterator[str]:
        if node in self._skipped:
            return
        children: Iterable[ast.AST] = ast.iter_child_nodes(node)
        match node:
            case ast.Expr(value=ast.Constant()):  # a docstring
                return
            case ast.Constant(value=value):
                yield from self.visit_value(value)
            case ast.JoinedStr(values=parts):
                yield _evaluate_string(node, variables)
                children = [part.value for part in parts if isinstance(part, ast.FormattedValue)]
            case ast.BinOp(op=ast.Add()):
                yield _evaluate_string(node, variables)
            case ast.Name(id=name):
                yield from self._visit_variable(name, variables.get(name))
            case ast.Attribute(value=ast.Name(id=owner), attr=name) if isinstance(variables.get(owner), ModuleType):
                yield from self._visit_variable(name, vars(variables[owner]).get(name))
        for child in children:
            yield from self._visit_node(child, variables)

    def _visit_variable(self, name: str, value: object) -> list[str]:
        """Return the literals found by following a name in the user's script.

        Only upper-case constants, helper functions and variables that contain SQL are followed. Other variables give an
        empty list, because their values may change at run time.
        """
        texts = list(self.visit_value(value))
        if name.isupper() or callable(value) or any(map(_DDL_OR_DML_PATTERN.search, texts)):
            return texts
        return []


def _evaluate_string(node: ast.expr, variables: Mapping[str, object]) -> str:
    """Evaluate an f-string or a concatenation, with a placeholder for each part that is not constant."""
    match node:
        case ast.Constant(value=str(text)):
            return text
        case ast.Name(id=name) if isinstance(variables.get(name), str):
            return str(variables[name])
        case ast.FormattedValue(value=value):
            return _evaluate_string(value, variables)
        case ast.JoinedStr(values=parts):
            return "".join(_evaluate_string(part, variables) for part in parts)
        case ast.BinOp(left=left, op=ast.Add(), right=right):
            return _evaluate_string(left, variables) + _evaluate_string(right, variables)
    return FSTRING_FIELD_PLACEHOLDER
