"""Generates the page about the Python interface from signatures and docstrings."""

from __future__ import annotations

import ast
from copy import deepcopy
from importlib import import_module
from typing import TYPE_CHECKING

from ycsbpy.docgen.named_types import definition_of, names_in, tree_of
from ycsbpy.measure import count_types

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

__all__ = ["page"]

HEAD = """# Python

The public classes and functions. This page is generated from their docstrings by `python -m ycsbpy.docgen.reference`.
Examples are in [the library](library.md) and in the folder `examples/`.
"""
OTHERS = """## Other types

The signatures above name these too. Use the values that you get, but do not import or create the types: where they are
defined, and what else they have, can change.
"""
SECTIONS = (
    ("Load and run", ("ycsbpy.api", "ycsbpy.runner.stop")),
    (
        "Compare and sweep",
        (
            "ycsbpy.commands.compare_reports:compare", "ycsbpy.report.compare_documents:Comparison",
            "ycsbpy.experiment.library:sweep", "ycsbpy.report.sweep_result:SweepResult",
        ),
    ),
    (
        "Scenarios",
        (
            "ycsbpy.scenario.definition:Scenario",
            "ycsbpy.scenario.db:Db",
            "ycsbpy._native.workload:Draw",
            "ycsbpy.scenario.expected:Rollback",
            "ycsbpy.databases.sql.statements.scripts:split_sql",
        ),
    ),
    (
        "What was measured",
        (
            "ycsbpy.measure.summary", *(f"ycsbpy.measure.count_types:{name}" for name in count_types.__all__),
            "ycsbpy.measure.windows", "ycsbpy._native.recording:CoarseCounts",
            "ycsbpy.measure.overview:Glance", "ycsbpy.measure.objectives:Verdict", "ycsbpy.measure.recovery:Recovery",
            "ycsbpy.measure.problems", "ycsbpy.measure.call_counts", "ycsbpy.measure.diagnosis",
        ),
    ),
    ("Operations", ("ycsbpy.ops", "ycsbpy._native.workload:Operation")),
    ("Workloads", ("ycsbpy.workload.compose", "ycsbpy.workload.base", "ycsbpy.workload.core")),
    (
        "Drivers",
        (
            "ycsbpy.drivers.base", "ycsbpy.drivers.catalog", "ycsbpy.drivers.data_limits", "ycsbpy.drivers.memory",
            "ycsbpy.testing.faulty",
        ),
    ),
    ("Reports", ("ycsbpy.report.document",)),
    (
        "Clusters",
        (
            "ycsbpy.cluster.playground", "ycsbpy.cluster.topology", "ycsbpy.observe.snapshot", "ycsbpy.observe.health",
            "ycsbpy.observe.verification", "ycsbpy.commands.walk",
        ),
    ),
    ("Configuration", ("ycsbpy.config.config", "ycsbpy.config.property_class:Property")),
    ("Errors", ("ycsbpy.errors",)),
)  # fmt: skip
"""Titles and modules. ``module:name`` includes only one name."""
WIDTH = 100

Function = ast.FunctionDef | ast.AsyncFunctionDef


def page() -> str:
    """The page, as Markdown."""
    parts, shown = [HEAD], list[tuple[str, ast.ClassDef | Function]]()
    for title, modules in SECTIONS:
        parts.append(f"## {title}\n")
        for module in modules:
            parts += _module(module, shown)
    return "\n".join([*parts, OTHERS, *_other_types(shown)])


def _module(name: str, shown: list[tuple[str, ast.ClassDef | Function]]) -> Iterator[str]:
    name, _, only = name.partition(":")
    module, tree = import_module(name), tree_of(name)
    if not only:
        yield f"`{name}`: {ast.get_docstring(tree)}\n"
    for node in tree.body:
        if isinstance(node, ast.ClassDef | Function) and node.name in ([only] if only else module.__all__):
            shown.append((name, node))
            yield f"### {node.name}\n"
            if isinstance(node, ast.ClassDef):
                yield from _class(_with_native_base(deepcopy(node), getattr(module, node.name), shown))
            else:
                yield from _function(node)


def _other_types(shown: list[tuple[str, ast.ClassDef | Function]]) -> list[str]:
    """The types that the page names without having shown them, and those that their fields name."""
    known = {(module, node.name) for module, node in shown}
    wanted = [(module, name) for module, node in shown for one in _annotations(node) for name in names_in(one)]
    texts = []
    while wanted:
        module, name = wanted.pop()
        found = definition_of(module, name)
        if found is None or (found.module, name) in known:
            continue
        known.add((found.module, name))
        if isinstance(found.node, ast.ClassDef):
            node = deepcopy(found.node)
            node.body = [one for one in node.body if not isinstance(one, Function)]
            node.bases = []
            lines, named = list(_class(node))[1:], list(_annotations(node))
        else:
            value = found.node.value
            assert value is not None
            if isinstance(value, ast.Call):  # a TypeVar
                continue
            text = value.value if isinstance(value, ast.Constant) else ast.unparse(value)
            lines, named = [f"`{text!s}`\n"], [value]
        wanted += [(found.module, each) for one in named for each in names_in(one)]
        texts.append("\n".join([f"### {name}\n", *lines]))
    return sorted(texts)


def _annotations(node: ast.stmt) -> Iterator[ast.expr | None]:
    """Those of a function, or of the public members and the bases of a class."""
    if isinstance(node, ast.ClassDef):
        yield from node.bases
        for member in node.body:
            yield from _annotations(member)
    elif isinstance(node, Function) and not node.name.startswith("_"):
        yield node.returns
        yield from (one.annotation for one in ast.walk(node.args) if isinstance(one, ast.arg))
    elif isinstance(node, ast.AnnAssign) and not ast.unparse(node.target).startswith("_"):
        yield node.annotation


def _with_native_base(node: ast.ClassDef, cls: type, shown: list[tuple[str, ast.ClassDef | Function]]) -> ast.ClassDef:
    """Give a class the methods of its compiled base class, which is itself no part of the interface.

    The base class is added to ``shown``, so that the page explains the types that those methods name."""
    base = cls.__mro__[1]
    if base.__module__.startswith("ycsbpy._native."):
        classes = {one.name: one for one in tree_of(base.__module__).body if isinstance(one, ast.ClassDef)}
        node.body[1:1] = classes[base.__name__].body[1:]  # behind the docstring
        node.bases = []
        shown.append((base.__module__, classes[base.__name__]))
    return node


def _function(node: Function) -> Iterator[str]:
    yield f"```python\n{_signature(node)}\n```\n"
    yield f"{ast.get_docstring(node) or ''}\n"


def _class(node: ast.ClassDef) -> Iterator[str]:
    bases = f"({', '.join(map(ast.unparse, node.bases))})" if node.bases else ""
    yield f"`class {node.name}{bases}`\n"
    yield f"{ast.get_docstring(node) or ''}\n"
    members = list(_members(node.body))
    if members:
        yield "\n".join(members) + "\n"


def _members(body: Iterable[ast.stmt]) -> Iterator[str]:
    """List the fields, properties and methods with their docstrings."""
    nodes = [*body]
    for place, node in enumerate(nodes):
        text: str | None = None
        if isinstance(node, ast.AnnAssign):
            following = nodes[place + 1] if place + 1 < len(nodes) else None
            if isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant):
                text = str(following.value.value)
            shown = ast.unparse(node)
        elif isinstance(node, Function):
            text = ast.get_docstring(node)
            is_property = any(ast.unparse(decorator) == "property" for decorator in node.decorator_list)
            returns = ast.unparse(node.returns) if node.returns else "None"
            shown = f"{node.name}: {returns}" if is_property else _signature(node).replace("\n", " ")
        else:
            continue
        if not shown.removeprefix("async ").removeprefix("def ").startswith("_"):
            yield f"- `{' '.join(shown.split())}`" + (f": {' '.join(text.split())}" if text else "")


def _signature(node: Function) -> str:
    """The signature on one line, or with one parameter per line if it is too long."""
    kind = "async def" if isinstance(node, ast.AsyncFunctionDef) else "def"
    returns = f" -> {ast.unparse(node.returns)}" if node.returns else ""
    arguments = ast.unparse(node.args)
    line = f"{kind} {node.name}({arguments}){returns}"
    if len(line) <= WIDTH:
        return line
    return f"{kind} {node.name}(\n    {_one_a_line(arguments)},\n){returns}"


def _one_a_line(arguments: str) -> str:
    depth, text = 0, ""
    for character in arguments:
        depth += {"[": 1, "(": 1, "]": -1, ")": -1}.get(character, 0)
        text += ",\n   " if character == "," and not depth else character
    return text
