"""Generates the pages of the API reference from signatures and docstrings."""

import ast
import pkgutil
from functools import cache
from importlib import import_module
from pathlib import Path
from textwrap import indent
from typing import TYPE_CHECKING, Any

from ycsbpy.docgen.api_pages import API_PAGES

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.docgen.api_pages import ApiPage, PublicName

_INDEX_HEADER = """# Python API

This reference lists the public functions and classes by task. Most programs need only [`load`](api/run.md#load),
[`run`](api/run.md#run), and the [`Summary`](api/results.md#summary) that both return. For examples, see
[the library guide](../guide/library.md) and the folder `examples/`.

A name that is not listed here is internal, even if it appears in a signature.
[Upgrading](upgrading.md) says what we keep working.

`python -m ycsbpy.docgen.reference` generates these pages from the docstrings.

| Page | Contents |
| --- | --- |
"""
_MAX_SIGNATURE_WIDTH = 76

Function = ast.FunctionDef | ast.AsyncFunctionDef


def render_api_reference_pages() -> dict[str, str]:
    """Return the Markdown of the index and of each page, by path within ``docs/reference/``."""
    rows = (f"| [{page.title}](api/{page.file}) | {page.summary} |\n" for page in API_PAGES)
    pages = {f"api/{page.file}": "\n".join(_format_page(page)) for page in API_PAGES}
    return {"api.md": _INDEX_HEADER + "".join(rows), **pages}


def _format_page(page: ApiPage) -> Iterator[str]:
    yield f"# {page.title}\n"
    yield f"{page.summary}\n"
    rows = (f"| [`{entry.name}`](#{entry.name.lower()}) | {entry.use} |\n" for entry in page.names)
    yield "| Name | Use |\n| --- | --- |\n" + "".join(rows)
    if page.introduction:
        yield f"{ast.get_docstring(parse_module(page.introduction))}\n"
    for entry in page.names:
        yield f"## {entry.name}\n"
        yield f"`from {entry.module} import {entry.name}`\n"
        value = pkgutil.resolve_name(f"{entry.module}:{entry.name}")
        node = _find_definition(value)
        yield from _format_class(entry, value) if isinstance(node, ast.ClassDef) else _format_function(node)


@cache
def parse_module(module: str) -> ast.Module:
    """Parse the source of a module, or the stub of a compiled module."""
    file = Path(str(import_module(module).__file__))
    stub = file.with_name(f"{file.name.partition('.')[0]}.pyi")
    return ast.parse((stub if stub.exists() else file).read_text(encoding="utf-8"))


def _find_definition(value: Any) -> ast.ClassDef | Function:
    nodes = {one.name: one for one in parse_module(value.__module__).body if isinstance(one, ast.ClassDef | Function)}
    return nodes[value.__name__]


def _format_function(node: Function) -> Iterator[str]:
    yield f"```python\n{_format_signature(node)}\n```\n"
    yield f"{ast.get_docstring(node) or ''}\n"


def _format_class(entry: PublicName, cls: type) -> Iterator[str]:
    body, bases = _members_and_bases(cls)
    methods: dict[str, Function] = {}
    for node in body:
        if not isinstance(node, Function) or _has_decorator(node, "property", "cached_property", "overload"):
            continue
        if node.name not in methods or ast.get_docstring(node):  # an override may rely on the inherited docstring
            methods[node.name] = node
    if not entry.is_received:
        signature = f"class {entry.name}({', '.join(bases)})" if bases else f"class {entry.name}"
        if "__init__" in methods:
            signature += ":\n" + indent(_format_signature(methods["__init__"]), "    ")
        yield f"```python\n{signature}\n```\n"
    yield f"{ast.get_docstring(_find_definition(cls)) or ''}\n"
    if attributes := list(_format_attributes(body, with_defaults=not entry.is_received)):
        yield "\n".join(["**Attributes**\n", *attributes]) + "\n"
    base = cls.__mro__[1]
    for name, method in methods.items():
        is_constructor = name == "from_json" or (entry.is_received and _has_decorator(method, "classmethod"))
        is_plain_override = _is_listed(base) and hasattr(base, name) and not ast.get_docstring(method)
        if not (name.startswith(("_", "test_")) or is_constructor or is_plain_override):
            yield f"### {entry.name}.{name}\n"
            yield from _format_function(method)


def _members_and_bases(cls: type) -> tuple[list[ast.stmt], list[str]]:
    """Return the body of a class and its bases. An internal base is left out, and its members come first."""
    node = _find_definition(cls)
    assert isinstance(node, ast.ClassDef)
    base = cls.__mro__[1]
    if not base.__module__.startswith("ycsbpy.") or _is_listed(base):
        return node.body, [ast.unparse(one) for one in node.bases]
    inherited, bases = _members_and_bases(base)
    own = node.body[1:] if ast.get_docstring(node) else node.body  # it would pass for that of the last attribute
    return [*inherited, *own], bases


def _is_listed(cls: type) -> bool:
    return any(entry.name == cls.__name__ for page in API_PAGES for entry in page.names)


def _has_decorator(node: Function, *names: str) -> bool:
    return any(ast.unparse(decorator) in names for decorator in node.decorator_list)


def _format_attributes(body: Sequence[ast.stmt], *, with_defaults: bool) -> Iterator[str]:
    """Yield a list item for each public field, property and member of an enumeration, with its docstring."""
    for node, following in zip(body, [*body[1:], None], strict=True):
        text = None
        if isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant):
            text = str(following.value.value)
        if isinstance(node, ast.AnnAssign):
            signature = f"{ast.unparse(node.target)}: {ast.unparse(node.annotation)}"
            if with_defaults and node.value is not None:
                signature += f" = {ast.unparse(node.value)}"
        elif isinstance(node, ast.Assign) and ast.unparse(node.targets[0]).isupper():
            signature = ast.unparse(node.targets[0])
        elif isinstance(node, Function) and _has_decorator(node, "property", "cached_property"):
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
