"""Finds the definitions of the types that appear in signatures, for the API reference."""

from __future__ import annotations

import ast
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["TypeDefinition", "find_definition", "names_in_annotation", "parse_module"]


class TypeDefinition(NamedTuple):
    """A class or an alias, and the module that defines it."""

    module: str
    node: ast.ClassDef | ast.Assign | ast.AnnAssign


@cache
def parse_module(module: str) -> ast.Module:
    """Parse the source of a module, or the stub of a compiled module."""
    file = Path(str(import_module(module).__file__))
    stub = file.with_name(f"{file.name.partition('.')[0]}.pyi")
    return ast.parse((stub if stub.exists() else file).read_text(encoding="utf-8"))


def names_in_annotation(annotation: ast.expr | None) -> Iterator[str]:
    """Yield the names in a type annotation, which may be a quoted string."""
    for node in ast.walk(annotation) if annotation is not None else ():
        if isinstance(node, ast.Name):
            yield node.id
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and node is annotation:
            yield from names_in_annotation(ast.parse(node.value, mode="eval").body)


def find_definition(module: str, name: str) -> TypeDefinition | None:
    """Follow a module's imports to the definition of a name. Return ``None`` if ycsbpy does not define the name."""
    for node in _flatten_if_blocks(parse_module(module).body):
        if isinstance(node, ast.ClassDef) and node.name == name:
            return TypeDefinition(module, node)
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == name:
            return TypeDefinition(module, node)
        if isinstance(node, ast.AnnAssign) and ast.unparse(node.target) == name:
            return TypeDefinition(module, node)
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("ycsbpy"):
            for alias in node.names:
                if (alias.asname or alias.name) == name:
                    return find_definition(str(node.module), alias.name)
    return None


def _flatten_if_blocks(body: list[ast.stmt]) -> Iterator[ast.stmt]:
    for node in body:
        yield from _flatten_if_blocks(node.body) if isinstance(node, ast.If) else [node]
