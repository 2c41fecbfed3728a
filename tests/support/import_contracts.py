"""Contracts of import-linter that also see imports by a string. ``pyproject.toml`` uses them.

Such a string is ``module:attribute``, or the name of a module in a file that imports or runs modules by name. Write
these names in full, because a name that is joined from parts is not seen.
"""

from __future__ import annotations

import ast
import re
from functools import cache
from pathlib import Path

from importlinter.contracts.acyclic_siblings import AcyclicSiblingsContract
from importlinter.contracts.forbidden import ForbiddenContract
from importlinter.contracts.layers import LayersContract
from importlinter.contracts.protected import ProtectedContract

PROJECT = Path(__file__).parents[2]
_MODULE = re.compile(r"(ycsbpy(?:\.\w+)+)(:[\w.]+)?")
_BY_NAME = re.compile(r'import_module|resolve_name|"-m"')


@cache
def _named_modules() -> list[dict]:
    """The arguments of ``add_import`` for each string that looks like the name of a module."""
    imports = []
    for path in (PROJECT / "ycsbpy").rglob("*.py"):
        importer = ".".join(path.relative_to(PROJECT).with_suffix("").parts).removesuffix(".__init__")
        source = path.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(source)):
            named = _MODULE.fullmatch(str(node.value)) if isinstance(node, ast.Constant) else None
            if named and (named[2] or _BY_NAME.search(source)):
                place = {"line_number": node.lineno, "line_contents": named[0]}
                imports.append({"importer": importer, "imported": named[1], **place})
    return imports


class _WithStrings:
    def check(self, graph, *arguments, **options):
        modules = graph.modules
        for each in _named_modules():
            if {each["importer"], each["imported"]} <= modules and each["importer"] != each["imported"]:
                graph.add_import(**each)
        return super().check(graph, *arguments, **options)


class Layers(_WithStrings, LayersContract):
    pass


class AcyclicSiblings(_WithStrings, AcyclicSiblingsContract):
    pass


class Forbidden(_WithStrings, ForbiddenContract):
    pass


class Protected(_WithStrings, ProtectedContract):
    pass
