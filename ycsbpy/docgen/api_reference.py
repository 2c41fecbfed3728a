"""Generates the pages of the API reference from signatures and docstrings."""

from __future__ import annotations

import ast
import re
from copy import deepcopy
from importlib import import_module
from typing import TYPE_CHECKING

import ycsbpy
from ycsbpy.docgen.api_pages import COMPATIBILITY_PAGE, MAIN_REFERENCE_PAGES, ApiPage
from ycsbpy.docgen.named_types import find_definition, names_in_annotation, parse_module

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

__all__ = ["render_api_reference_pages"]

_INDEX_HEADER = """# Python API

This reference lists the public functions and classes by task. Most programs need only [`load`](api/run.md#load),
[`run`](api/run.md#run), and the [`Summary`](api/results.md#summary) that both return. For examples, see
[the library guide](../guide/library.md) and the folder `examples/`.

`python -m ycsbpy.docgen.reference` generates these pages from the docstrings.

| Page | Contents |
| --- | --- |
"""
_OTHER_TYPES_PAGE = ApiPage(
    "other-types.md",
    "Other types",
    "These types appear in signatures. Use the values that you get, but do not import or create the types, because "
    "their modules and their other members can change.",
    (),
)
_MAX_SIGNATURE_WIDTH = 76

Function = ast.FunctionDef | ast.AsyncFunctionDef


def render_api_reference_pages() -> dict[str, str]:
    """Return the Markdown of the index and of each page, by path within ``docs/reference/``."""
    documented = list[tuple[str, ast.ClassDef | Function]]()
    sections = {page: list(_page_sections(page, documented)) for page in (*MAIN_REFERENCE_PAGES, COMPATIBILITY_PAGE)}
    sections[_OTHER_TYPES_PAGE] = _document_referenced_types(documented)
    texts = {"api.md": _INDEX_HEADER}
    for page in (*MAIN_REFERENCE_PAGES, _OTHER_TYPES_PAGE, COMPATIBILITY_PAGE):
        texts["api.md"] += f"| [{page.title}](api/{page.file}) | {page.summary} |\n"
        texts[f"api/{page.file}"] = "\n".join([f"# {page.title}\n", f"{page.summary}\n", *sections[page]])
    return texts


def _page_sections(page: ApiPage, documented: list[tuple[str, ast.ClassDef | Function]]) -> Iterator[str]:
    """Yield the Markdown blocks of a page, and add its definitions to ``documented``."""
    introduced = set()
    for source in page.names_to_document:
        module, _, selected = source.partition(":")
        tree = parse_module(module)
        if module in page.names_to_document and module == _public_import_path(module) and module not in introduced:
            introduced.add(module)
            yield f"---\n\n`{module}`: {ast.get_docstring(tree)}\n"
        nodes = {node.name: node for node in tree.body if isinstance(node, ast.ClassDef | Function)}
        remaining = _exports_not_listed_in_toc(module)
        for name in selected.split(",") if selected else [name for name in nodes if name in remaining]:
            node, value = nodes[name], getattr(import_module(module), name)
            documented.append((module, node))
            yield f"## {name}\n"
            if getattr(ycsbpy, name, None) is value:
                yield f"`from ycsbpy import {name}`\n"
            elif path := _public_import_path(module):
                yield f"`from {path} import {name}`\n"
            if isinstance(node, ast.ClassDef):
                yield from _format_class(_add_members_of_private_base(deepcopy(node), value, documented))
            else:
                yield from _format_function(node)


def _public_import_path(module: str) -> str | None:
    """Return the public import path of a module's names, or ``None`` if the module is internal."""
    if module == "ycsbpy.config.values":
        return "ycsbpy.config"
    if module == "ycsbpy.measure.count_types":
        return "ycsbpy.measure.summary"
    return module if any(module in page.names_to_document for page in MAIN_REFERENCE_PAGES) else None


def _exports_not_listed_in_toc(module: str) -> set[str]:
    """Return the names in a module's ``__all__`` that are not listed individually in the API reference's table of
    contents."""
    sources = [
        source.partition(":")
        for page in (*MAIN_REFERENCE_PAGES, COMPATIBILITY_PAGE)
        for source in page.names_to_document
    ]
    selected = {name for path, _, names in sources if path == module for name in names.split(",")}
    return set(getattr(import_module(module), "__all__", ())) - selected


def _document_referenced_types(documented: list[tuple[str, ast.ClassDef | Function]]) -> list[str]:
    """Return a section for each undocumented type that a documented signature or field refers to, recursively."""
    known = {(module, node.name) for module, node in documented}
    wanted = [
        (module, name) for module, node in documented for one in _annotations(node) for name in names_in_annotation(one)
    ]
    texts = []
    while wanted:
        module, name = wanted.pop()
        found = find_definition(module, name)
        if found is None or (found.module, name) in known:
            continue
        known.add((found.module, name))
        if isinstance(found.node, ast.ClassDef):
            node = deepcopy(found.node)
            node.body = [one for one in node.body if not isinstance(one, Function)]
            node.bases = []
            lines, named = list(_format_class(node))[1:], list(_annotations(node))
        else:
            value = found.node.value
            assert value is not None
            if isinstance(value, ast.Call):  # a TypeVar
                continue
            text = value.value if isinstance(value, ast.Constant) else ast.unparse(value)
            lines, named = [f"`{text!s}`\n"], [value]
        wanted += [(found.module, each) for one in named for each in names_in_annotation(one)]
        texts.append("\n".join([f"## {name}\n", *lines]))
    return sorted(texts)


def _annotations(node: ast.stmt) -> Iterator[ast.expr | None]:
    """Yield the type annotations of a function, or the bases and the public members' annotations of a class."""
    if isinstance(node, ast.ClassDef):
        yield from node.bases
        for member in node.body:
            yield from _annotations(member)
    elif isinstance(node, Function) and not node.name.startswith("_"):
        yield node.returns
        yield from (one.annotation for one in ast.walk(node.args) if isinstance(one, ast.arg))
    elif isinstance(node, ast.AnnAssign) and not ast.unparse(node.target).startswith("_"):
        yield node.annotation


def _add_members_of_private_base(
    node: ast.ClassDef, cls: type, documented: list[tuple[str, ast.ClassDef | Function]]
) -> ast.ClassDef:
    """Copy the members of a private or Cython base class into a class's syntax tree, for the API reference.

    The base class has no section of its own. It is still appended to ``documented``, the list of definitions that are
    later searched for parameter and return types to document.
    """
    base = cls.__mro__[1]
    if base.__module__.startswith("ycsbpy._native.") or base.__name__.startswith("_"):
        classes = {one.name: one for one in parse_module(base.__module__).body if isinstance(one, ast.ClassDef)}
        definition = classes[base.__name__]
        node.body[1:1] = definition.body[1:] if ast.get_docstring(definition) else definition.body
        node.bases = definition.bases
        documented.append((base.__module__, definition))
    return node


def _format_function(node: Function) -> Iterator[str]:
    yield f"```python\n{_format_signature(node)}\n```\n"
    yield f"{ast.get_docstring(node) or ''}\n"


def _format_class(node: ast.ClassDef) -> Iterator[str]:
    bases = f"({', '.join(map(ast.unparse, node.bases))})" if node.bases else ""
    yield f"```python\nclass {node.name}{bases}\n```\n"
    yield f"{ast.get_docstring(node) or ''}\n"
    if attributes := list(_format_attributes(node.body)):
        yield "\n".join(["**Attributes**\n", *attributes]) + "\n"
    for member in node.body:
        if (
            isinstance(member, Function)
            and member.name[0] != "_"
            and not _has_decorator(member, "property", "overload")
        ):
            yield f"### {node.name}.{member.name}\n"
            yield from _format_function(member)


def _has_decorator(node: Function, *names: str) -> bool:
    return any(ast.unparse(decorator) in names for decorator in node.decorator_list)


def _format_attributes(body: Iterable[ast.stmt]) -> Iterator[str]:
    """Yield a list item for each public field and property, with its docstring."""
    nodes = [*body]
    for index, node in enumerate(nodes):
        text: str | None = None
        if isinstance(node, ast.AnnAssign):
            following = nodes[index + 1] if index + 1 < len(nodes) else None
            if isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant):
                text = str(following.value.value)
            signature = _without_work_declaration(ast.unparse(node))
        elif isinstance(node, Function) and _has_decorator(node, "property"):
            text = ast.get_docstring(node)
            signature = f"{node.name}: {ast.unparse(node.returns) if node.returns else None}"
        else:
            continue
        if not signature.startswith("_"):
            yield f"- `{' '.join(signature.split())}`" + (f": {' '.join(text.split())}" if text else "")


def _format_signature(node: Function) -> str:
    """Format a signature on one line, or with one parameter per line if it is too long."""
    kind = "async def" if isinstance(node, ast.AsyncFunctionDef) else "def"
    returns = f" -> {ast.unparse(node.returns)}" if node.returns else ""
    arguments = ast.unparse(node.args)
    line = f"{kind} {node.name}({arguments}){returns}"
    if len(line) <= _MAX_SIGNATURE_WIDTH:
        return line
    return f"{kind} {node.name}(\n    {_one_parameter_per_line(arguments)},\n){returns}"


def _one_parameter_per_line(arguments: str) -> str:
    depth, text = 0, ""
    for character in arguments:
        depth += {"[": 1, "(": 1, "]": -1, ")": -1}.get(character, 0)
        text += ",\n   " if character == "," and not depth else character
    return text


def _without_work_declaration(field: str) -> str:
    """Show a counter's default value, instead of the internal declaration of whether it describes work."""
    field = re.sub(r"make_counter_field\(work=\w+\)", "0", field)
    return re.sub(r"make_counter_field\(work=\w+, ", "field(", field)
