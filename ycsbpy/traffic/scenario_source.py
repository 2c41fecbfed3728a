"""Writes the Python file of an imported scenario.

Text from a log gets into it in only two ways: as a string literal, and as a name of ASCII letters, digits and ``_``.
"""

import keyword
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.traffic.shapes import Role, Shape

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

_HEADER = '''\
"""The traffic of a log, from ycsbpy import. Each weight is the number of recorded transactions of that shape.

You can change weights, remove operations or statements, and add your own. The statements here are only shapes: the
server gets their recorded texts and values, which are in the file below. Protect that file like the log.
"""

from pathlib import Path

import ycsbpy

app = ycsbpy.Scenario({name})
app.parameter("writes", False, "Also send the statements that write or lock. Use this only on a copy of the data.")
recorded = ycsbpy.Recording(Path(__file__).with_name({values_file}))
'''
_READ_ONLY_HOOK = """

@app.on_connect
async def configure(db, writes):
    if not writes:
        await recorded.make_read_only(db)
"""
_TABLE_PATTERN = re.compile(r"\b(?:from|into|update|call) +(?:[^ .(]+\.)?([^ ,(]+)", re.IGNORECASE)
_LINE_CHARS = 120


@dataclass(frozen=True, slots=True)
class ImportedOperation:
    """An operation of an imported scenario.

    - ``count``: the number of recorded transactions, which is its weight.
    - ``statements``: the shapes of its distinct statements.
    - ``reads``, ``writes``: whether it has a plain read, and a statement that needs ``-p writes=true``.
    """

    name: str
    count: int
    statements: tuple[str, ...]
    reads: bool
    writes: bool


def main_shape(shapes: Sequence[Shape]) -> Shape:
    """Return the statement that best describes a transaction: its first change, or else its first query."""
    plain = [shape for shape in shapes if shape.role in (Role.READ, Role.WRITE)]
    return min(plain, key=lambda shape: shape.role is Role.READ or shape.template.lower().startswith("select"))


def name_operation(shapes: Sequence[Shape], taken: Collection[str]) -> str:
    """Make up a name such as ``select_orders``, or ``txn_insert_orders`` for a transaction."""
    text = main_shape(shapes).template
    table = _TABLE_PATTERN.search(text)
    words = ["txn" if len(shapes) > 1 else "", text.lstrip("( ").partition(" ")[0], table[1] if table else ""]
    name = stem = to_identifier("_".join(words))
    number = 1
    while name in taken or keyword.iskeyword(name):
        number += 1
        name = f"{stem}_{number}"
    return name


def to_identifier(text: str) -> str:
    return "_".join(re.findall("[a-z0-9]+", text.lower()))[:36]


def format_scenario(
    name: str, values_file: str, dialect: str, operations: Sequence[ImportedOperation]
) -> Iterator[str]:
    """Yield the parts of the scenario's file."""
    yield _HEADER.format(name=_literal(name), values_file=_literal(values_file))
    if dialect != "redis":
        yield _READ_ONLY_HOOK
    for operation in operations:
        weight = operation.count if operation.reads else f"lambda writes: {operation.count} if writes else 0"
        expect = ", expect=recorded.EXPECTED" if operation.writes and dialect != "redis" else ""
        yield f"\n\n@app.operation(weight={weight}{expect})\n"
        yield f"async def {operation.name}(db, draw{', writes' if operation.writes else ''}):\n"
        yield _format_call(operation)


def _format_call(operation: ImportedOperation) -> str:
    first = f"db, draw, {_literal(operation.name)}"
    last = ["writes=writes"] if operation.writes else []
    line = f"    await recorded.send({', '.join([first, *map(_literal, operation.statements), *last])})\n"
    if len(line) <= _LINE_CHARS:
        return line
    pieces = (re.findall(r".{1,100}(?: |\Z)|.{100}", shape, re.DOTALL) for shape in operation.statements)
    arguments = [first, *("\n        ".join(map(_literal, each)) for each in pieces), *last]
    return "    await recorded.send(\n" + "".join(f"        {argument},\n" for argument in arguments) + "    )\n"


def _literal(text: str) -> str:
    return repr(text) if '"' in text or "'" in text else f'"{repr(text)[1:-1]}"'
