"""Keeps what differs between the kinds of workloads in ``WorkloadAdapter`` and its subclasses.

Other code must not test a workload's class, and no code may hide a member behind the prefix ``_ycsbpy_``.
``jobs/`` does not ask for TiKV or a scenario either.
"""

from __future__ import annotations

import ast
import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

_KINDS = re.compile(
    r"\b((BankTransfer|Core|Replay|Scenario)Workload|ScenarioDataLoader|(Records|Scenario|Trace)Adapter)\b"
)
_MAY_TEST_CLASSES = (
    *(f"ycsbpy/tables/lifecycle/{name}.py" for name in ("factory", "records", "scenario")),
    "ycsbpy/workload/core.py",  # its own class, for the layers below the adapters
)
_MAY_ASK_FOR_SCENARIO = ("ycsbpy/databases/", "ycsbpy/drivers/database.py")
_UNKNOWN_TO_JOBS = ("needs_tikv", "is_from_scenario", "DataLoadingConfig")
_HIDDEN_PREFIX = "_ycsbpy_"
_HIDDEN_MEMBERS = {"_ycsbpy_given_table"}
"""The exception, which is stored in a user's object so that it passes to copies and to workers."""


def broken_workload_rules(path: str, tree: ast.Module) -> Iterator[tuple[int, str]]:
    """Yield the line and the description of each broken rule. An ``assert`` only states a type, so it may test one."""
    nodes = [node for node in ast.walk(tree) if isinstance(node, ast.expr | ast.stmt)]
    asserted = {node.test for node in nodes if isinstance(node, ast.Assert)}
    for node in nodes:
        if path not in _MAY_TEST_CLASSES and node not in asserted and _tests_kind(node):
            yield node.lineno, "a test of a workload's class; add a member to WorkloadAdapter"
        name = _name_of(node)
        if name == "is_scenario" and not path.startswith(_MAY_ASK_FOR_SCENARIO):
            yield node.lineno, "only a database's checks ask is_scenario; add a member to WorkloadAdapter"
        if name in _UNKNOWN_TO_JOBS and path.startswith("ycsbpy/jobs/"):
            yield node.lineno, f"a job does not ask for {name}; leave that to its database, its adapter or tables/"
        if name.startswith(_HIDDEN_PREFIX) and name not in _HIDDEN_MEMBERS:
            yield node.lineno, f"{name} is a hidden member; add one to WorkloadAdapter or Database"


def _tests_kind(node: ast.AST) -> bool:
    match node:
        case ast.Call(func=ast.Name(id="isinstance" | "issubclass"), args=[_, classes]):
            return bool(_KINDS.search(ast.unparse(classes)))
        case ast.Compare(left=ast.Call(func=ast.Name(id="type")) | ast.Attribute(attr="__class__")):
            return bool(_KINDS.search(ast.unparse(node)))
        case ast.Match(cases=cases):
            return any(_KINDS.search(ast.unparse(case.pattern)) for case in cases)
    return False


def _name_of(node: ast.AST) -> str:
    """Return the name that a node defines or uses, also through ``getattr``."""
    match node:
        case ast.Attribute(attr=name) | ast.Name(id=name) | ast.Constant(value=str(name)):
            return name
        case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            return name
    return ""
