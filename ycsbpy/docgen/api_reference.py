"""Generates the page about the Python interface from signatures and docstrings."""

from __future__ import annotations

import ast
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

__all__ = ["page"]

HEAD = """# Python

The public classes and functions. This page is generated from their docstrings by `python -m ycsbpy.docgen.reference`.
Examples are in [the library](library.md) and in the folder `examples/`.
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
    ("Scenarios", ("ycsbpy.scenario.definition:Scenario", "ycsbpy.scenario.db:Db", "ycsbpy._native.workload:Draw")),
    (
        "What was measured",
        (
            "ycsbpy.measure.summary", "ycsbpy.measure.windows", "ycsbpy._native.recording:CoarseCounts",
            "ycsbpy.measure.overview:Glance", "ycsbpy.measure.objectives:Verdict", "ycsbpy.measure.recovery:Recovery",
            "ycsbpy.measure.problems", "ycsbpy.measure.call_counts", "ycsbpy.measure.diagnosis",
        ),
    ),
    ("Operations", ("ycsbpy.ops", "ycsbpy._native.workload:Operation")),
    ("Workloads", ("ycsbpy.workload.compose", "ycsbpy.workload.base", "ycsbpy.workload.core")),
    ("Drivers", ("ycsbpy.drivers.base", "ycsbpy.drivers.memory", "ycsbpy.testing.faulty")),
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
    parts = [HEAD]
    for title, modules in SECTIONS:
        parts.append(f"## {title}\n")
        for module in modules:
            parts += _module(module)
    return "\n".join(parts)


def _module(name: str) -> Iterator[str]:
    name, _, only = name.partition(":")
    module, tree = import_module(name), _tree(name)
    if not only:
        yield f"`{name}`: {ast.get_docstring(tree)}\n"
    for node in tree.body:
        if isinstance(node, ast.ClassDef | Function) and node.name in ([only] if only else module.__all__):
            yield f"### {node.name}\n"
            if isinstance(node, ast.ClassDef):
                yield from _class(_with_native_base(node, getattr(module, node.name)))
            else:
                yield from _function(node)


def _tree(name: str) -> ast.Module:
    file = Path(str(import_module(name).__file__))
    stub = file.with_name(f"{file.name.partition('.')[0]}.pyi")  # compiled modules have a stub file
    return ast.parse((stub if stub.exists() else file).read_text(encoding="utf-8"))


def _with_native_base(node: ast.ClassDef, cls: type) -> ast.ClassDef:
    """A compiled base class is no part of the interface, but its methods are."""
    base = cls.__mro__[1]
    if base.__module__.startswith("ycsbpy._native."):
        classes = {one.name: one for one in _tree(base.__module__).body if isinstance(one, ast.ClassDef)}
        node.body[1:1] = classes[base.__name__].body[1:]  # behind the docstring
        node.bases = []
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
