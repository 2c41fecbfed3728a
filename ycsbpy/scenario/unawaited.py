"""Searches the source code for a ``db`` call that lacks ``await``. Recording each call's line at run time would be too
slow."""

import ast
import inspect
import linecache
from functools import lru_cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import CodeType

    from ycsbpy.scenario.definition import AsyncUserFunction

_DB_METHODS = (
    *("get", "get_many", "put", "put_many", "delete", "delete_many", "compare_and_swap", "scan"),
    *("sql", "command", "transaction"),
)
_FunctionNode = ast.FunctionDef | ast.AsyncFunctionDef


def find_missing_await_location(function: AsyncUserFunction) -> tuple[str, int] | None:
    """Return the file and line of the first unawaited ``db`` call in a function, or in its helpers in the same file."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return None if code is None else _find_unawaited_call(code)


@lru_cache(maxsize=64)
def _find_unawaited_call(code: CodeType) -> tuple[str, int] | None:
    linecache.checkcache(code.co_filename)
    try:
        tree = ast.parse("".join(linecache.getlines(code.co_filename)))
    except SyntaxError, ValueError:  # the file has changed
        return None
    defined = [node for node in ast.walk(tree) if isinstance(node, _FunctionNode)]
    reached = [node for node in defined if _first_line(node) == code.co_firstlineno]
    for definition in reached:  # the list grows during the loop
        if lines := list(_lines_without_await(definition)):
            return code.co_filename, min(lines)
        names = _referenced_names(definition)
        reached += [node for node in defined if node.name in names and node not in reached]
    return None


def _first_line(definition: _FunctionNode) -> int:
    return min([definition.lineno, *(decorator.lineno for decorator in definition.decorator_list)])


def _lines_without_await(definition: _FunctionNode) -> Iterator[int]:
    """Yield the line of each ``db`` call that is neither awaited nor returned, directly or through a variable."""
    receivers = {"db", *(argument.arg for argument in definition.args.args[:1])}
    passing: list[ast.AST] = [node for node in ast.walk(definition) if isinstance(node, ast.Await | ast.Return)]
    names = {name for node in passing for name in _referenced_names(node)} - receivers
    for node in ast.walk(definition):
        if isinstance(node, ast.Assign) and any(_referenced_names(target) & names for target in node.targets):
            passing.append(node.value)
        elif isinstance(node, ast.Call) and _consumes_coroutine(node.func, names):
            passing += node.args
    passed = {inner for node in passing for inner in ast.walk(node)}
    for node in ast.walk(definition):
        match node:
            case ast.Call(ast.Attribute(ast.Name(receiver), call)) if receiver in receivers and call in _DB_METHODS:
                if node not in passed:
                    yield node.lineno


def _consumes_coroutine(function: ast.expr, awaited: set[str]) -> bool:
    """Whether a coroutine that is passed to ``function`` will be run, and so needs no ``await`` of its own.

    This holds for ``create_task``, ``ensure_future`` and ``gather``. It also holds for ``x.append`` if ``x`` is in
    ``awaited``, the names of the variables that the code awaits.
    """
    makes_task = isinstance(function, ast.Attribute) and function.attr in ("create_task", "ensure_future", "gather")
    return makes_task or bool(_referenced_names(function) & awaited)


def _referenced_names(tree: ast.AST) -> set[str]:
    return {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
