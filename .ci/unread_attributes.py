"""Finds attributes that the package assigns and nothing reads, as a renaming leaves them behind.

The type checker accepts ``self._old = None`` as a new attribute, so the attribute that was meant keeps its value.
Attributes are told apart only by their names, except that ``self.NAME`` counts only within one family of classes.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

_EXCEPTIONS = re.compile(r"_\w+_|_responding")
"""Python itself reads names such as ``__getattr__`` and ``_value_``. The other one only keeps a task alive."""
_READ_BY_USERS = "ycsbpy/testing/"
_LEAVES = {ast.Name, ast.Constant, ast.Load, ast.Store, ast.ImportFrom, ast.arg}


@dataclass(frozen=True, slots=True)
class Assignment:
    """An assignment to an attribute. ``owner`` is the class of ``self``, and empty for any other object."""

    file: str
    line: int
    name: str
    owner: str


class Uses:
    """Where the sources assign and read attributes."""

    def __init__(self) -> None:
        self.assignments: list[Assignment] = []
        self.readers: defaultdict[str, set[str]] = defaultdict(set)
        """For each name, the classes that read it from ``self``; an empty text stands for any other reader."""
        self.bases: defaultdict[str, set[str]] = defaultdict(set)
        self.declared: set[str] = set()
        """The attributes that our classes have. Any other one belongs to a library, which reads it."""

    def add(self, node: ast.AST, file: str, in_class: str = "") -> None:
        if isinstance(node, ast.ClassDef):
            in_class = node.name
            self.bases[in_class] |= {re.findall(r"\w+", ast.unparse(base).split("[")[0])[-1] for base in node.bases}
            self.declared |= {ast.unparse(line.target) for line in node.body if isinstance(line, ast.AnnAssign)}
        elif isinstance(node, ast.Attribute):
            owner = in_class if isinstance(node.value, ast.Name) and node.value.id == "self" else ""
            if isinstance(node.ctx, ast.Load):
                self.readers[node.attr].add(owner)
            elif isinstance(node.ctx, ast.Store):  # also +=, whose result may never be used
                self.assignments.append(Assignment(file, node.lineno, node.attr, owner))
                self.declared |= {node.attr} if owner else set()
        elif isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("getattr", "hasattr"):
            self.readers[getattr(node.args[1], "value", "")].add("")
        for child in ast.iter_child_nodes(node):
            if type(child) not in _LEAVES:
                self.add(child, file, in_class)

    def is_read(self, assignment: Assignment) -> bool:
        readers = self.readers[assignment.name]
        is_excepted = _EXCEPTIONS.fullmatch(assignment.name) or assignment.file.startswith(_READ_BY_USERS)
        if is_excepted or assignment.owner in readers:
            return True
        if not assignment.owner:
            return bool(readers) or not (assignment.name.startswith("_") or assignment.name in self.declared)
        return "" in readers or any(self._are_related(assignment.owner, reader) for reader in readers)

    def _are_related(self, one: str, other: str) -> bool:
        """Whether an object can be of both classes."""
        return any({one, other} <= self._ancestors(name, set()) for name in (one, other, *list(self.bases)))

    def _ancestors(self, name: str, found: set[str]) -> set[str]:
        found.add(name)
        for base in self.bases.get(name, set()) - found:
            self._ancestors(base, found)
        return found


def unread_attributes(modules: Mapping[str, ast.Module], other_readers: Iterable[str]) -> Iterator[str]:
    """The problems as ``file:line: what is wrong``. ``modules`` are those of the package, by their files.
    ``other_readers`` are texts in which each ``.NAME`` counts as a read, such as Cython sources."""
    uses = Uses()
    for file, tree in modules.items():
        uses.add(tree, file)
    for name in {name for text in other_readers for name in re.findall(r"\.(\w+)", text)}:
        uses.readers[name].add("")
    for assignment in uses.assignments:
        if not uses.is_read(assignment):
            yield f"{assignment.file}:{assignment.line}: {assignment.name} is assigned, and never read"
