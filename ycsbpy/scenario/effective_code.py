"""Tells the code of a scenario's function that shapes its database calls from the rest, such as its log messages."""

import ast
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

_HARMLESS_CALLS = frozenset(("print", "sleep", "debug", "info", "warning", "warn", "error", "log"))


def find_statements_without_effect(function: ast.FunctionDef | ast.AsyncFunctionDef) -> set[ast.stmt]:
    """Return the Python statements that influence neither what a function awaits nor what it returns.

    The search begins with those that await or return. It adds the blocks around them, and whatever may change a
    variable that they use, until it finds no more.
    """
    left = {node for statement in function.body for node in ast.walk(statement) if isinstance(node, ast.stmt)}
    effective: set[ast.stmt] = set()
    variables = {node.arg for node in ast.walk(function.args) if isinstance(node, ast.arg)}
    while found := {statement for statement in left if _has_effect(statement, effective, variables)}:
        effective |= found
        left -= found
        variables |= {node.id for each in found for node in _own_nodes(each) if isinstance(node, ast.Name)}
    return left


def _has_effect(statement: ast.stmt, effective: set[ast.stmt], variables: set[str]) -> bool:
    match statement:
        case ast.Return() | ast.Break() | ast.Continue():
            return True
        case ast.Expr(value=(ast.Call() as call) | ast.Await(value=ast.Call() as call)):
            if ast.unparse(call.func).rpartition(".")[2] in _HARMLESS_CALLS:
                return _awaits(call)
    if _awaits(statement) or not effective.isdisjoint(ast.walk(statement)):
        return True
    return not variables.isdisjoint(_changed_variables(statement))


def _awaits(node: ast.AST) -> bool:
    return any(isinstance(part, ast.Await | ast.Yield | ast.YieldFrom) for part in _own_nodes(node))


def _changed_variables(statement: ast.stmt) -> Iterator[str]:
    """Yield the variables that a statement assigns to, or all that it names if it only makes a call."""
    for node in _own_nodes(statement):
        if isinstance(statement, ast.Expr) or isinstance(getattr(node, "ctx", None), ast.Store | ast.Del):
            yield from (name.id for name in ast.walk(node) if isinstance(name, ast.Name))


def _own_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the parts of a statement, without the statements in its blocks."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.stmt):
            yield child
            yield from _own_nodes(child)
