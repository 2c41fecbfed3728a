"""Rules for the project's sources that no other tool checks: paths, exports, stubs, unread attributes, messages.
Run by ``.ci/check``."""

from __future__ import annotations

import ast
import importlib
import pkgutil
import re
import sys
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from message_rules import broken_message_rules
from unread_attributes import unread_attributes
from workload_rules import broken_workload_rules

if TYPE_CHECKING:
    from collections.abc import Iterator

PROJECT = Path(__file__).parents[1]
ROOT = PROJECT / "ycsbpy"
GENERATED = re.compile(r"_pb2(_grpc)?\.pyi?$|/bindings/[a-z_]+\.cpp$")


def main() -> int:
    """Print every broken rule as ``file:line: what is wrong``."""
    sys.path.insert(0, str(PROJECT))
    problems: list[str] = []
    modules: dict[str, ast.Module] = {}
    for path in tracked("*.py", "*.pyi", "*.pyx", "*.pxd", "*.hpp", "*.cpp", "*.md"):
        text = path.read_text()
        rules = [of_any_file(text)]
        if path.suffix == ".py":
            if path.is_relative_to(ROOT):
                name = path.relative_to(PROJECT).as_posix()
                tree = modules[name] = ast.parse(text)
                rules += [
                    of_modules(tree),
                    of_closures(tree),
                    broken_message_rules(name, tree),
                    broken_workload_rules(name, tree),
                ]
            if path.is_relative_to(PROJECT / "tests"):
                rules.append(of_tests(path, text))
        problems += [f"{path.relative_to(PROJECT)}:{line}: {problem}" for rule in rules for line, problem in rule]
    problems += unread_attributes(modules, (path.read_text() for path in tracked("*.pyx", "*.pxi")))
    problems += [*exports(), *stubs(), *test_names()]
    print("\n".join(problems) or "no broken rules")
    return 1 if problems else 0


def tracked(*patterns: str) -> list[Path]:
    """The files of these patterns, without generated ones."""
    folders = [PROJECT / name for name in ("ycsbpy", "ext", "tests", "bench", "examples", "docs")]
    found = [path for folder in folders for pattern in patterns for path in folder.rglob(pattern)]
    return sorted([*(path for path in found if not GENERATED.search(path.as_posix())), *PROJECT.glob("*.md")])


def of_any_file(text: str) -> Iterator[tuple[int, str]]:
    for number, line in enumerate(text.splitlines(), 1):
        if re.search(r"/(?:home|root|Users)/\w", line):
            yield number, "a path of one machine"


def of_tests(path: Path, text: str) -> Iterator[tuple[int, str]]:
    """Outside the integration tests time is injected."""
    if "integration" in path.parts or path.name == "processes.py":  # which waits for real processes
        return
    for number, line in enumerate(text.splitlines(), 1):
        if re.search(r"\b(time|asyncio)\.sleep\((?!0\))", line):
            yield number, "a test that sleeps"


def test_names() -> Iterator[str]:
    """pytest cannot collect two test files of the same name."""
    names = Counter(path.name for path in (PROJECT / "tests").rglob("test_*.py"))
    yield from (f"tests: there are {count} files named {name}" for name, count in names.items() if count > 1)


def of_modules(tree: ast.Module) -> Iterator[tuple[int, str]]:
    if not ast.get_docstring(tree):
        yield 1, "no docstring"


def of_closures(tree: ast.Module) -> Iterator[tuple[int, str]]:
    """cloudpickle evaluates the annotations of an inner function, so these must be strings, or name imported types."""
    if any(isinstance(node, ast.ImportFrom) and node.module == "__future__" for node in tree.body):
        return
    guards = [node for node in tree.body if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"]
    absent = {node.asname or node.name for guard in guards for node in ast.walk(guard) if isinstance(node, ast.alias)}
    for inner in {inner for outer in functions_in(tree) for inner in functions_in(outer)}:
        signature = [inner.args, inner.returns] if inner.returns else [inner.args]
        names = {node.id for part in signature for node in ast.walk(part) if isinstance(node, ast.Name)}
        if names & absent:
            yield inner.lineno, "this function cannot be pickled without `from __future__ import annotations`"


def functions_in(parent: ast.AST) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    for node in ast.walk(parent):
        if node is not parent and isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node


def exports() -> Iterator[str]:
    """Only packages and public modules have ``__all__``. What it names is there, once and in order: constants, classes,
    functions."""
    pages = importlib.import_module("ycsbpy.docgen.api_pages").API_PAGES
    public = {name.module for page in pages for name in page.names} | {"ycsbpy.api", "ycsbpy.ops"}
    for _, name, is_package in pkgutil.walk_packages([str(ROOT)], "ycsbpy."):
        if name.endswith(("_pb2", "__main__")):
            continue
        try:
            module = importlib.import_module(name)
        except ImportError as error:
            if "ycsbpy" in str(error):
                yield f"{name}: {error}"
            continue  # it needs a package that is not installed
        names = list(getattr(module, "__all__", ()))
        if names and not is_package and name not in public:
            yield f"{name}: an internal module has __all__"
        if names != sorted(set(names), key=lambda one: (not one.isupper(), not one[0].isupper(), one)):
            yield f"{name}: __all__ is not sorted"
        yield from (f"{name}: __all__ has {one}, which is not there" for one in names if not hasattr(module, one))


def stubs() -> Iterator[str]:
    """The stubs of the compiled modules name what these have."""
    for stub in sorted((ROOT / "_native").glob("*.pyi")):
        if stub.stem == "__init__":
            continue
        try:
            module = importlib.import_module(f"ycsbpy._native.{stub.stem}")
        except ImportError:
            continue  # it is not built on this system
        declared, members = declarations(ast.parse(stub.read_text()))
        compiled = {name for name in vars(module) if not name.startswith("_") and name != "cython"}
        if compiled != {name for name in declared if not name.startswith("_")}:
            yield f"{stub.relative_to(PROJECT)}: differs from the module in {sorted(compiled ^ declared)}"
        for owner, names in members.items():
            there = {name for name in vars(getattr(module, owner)) if not name.startswith("_")}
            if there != names:
                yield f"{stub.relative_to(PROJECT)}: {owner} differs in {sorted(there ^ names)}"


def declarations(tree: ast.Module) -> tuple[set[str], dict[str, set[str]]]:
    """The names that a stub declares, and the public members of its classes."""

    def names(body: list[ast.stmt]) -> set[str]:
        found = {node.name for node in body if isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef)}
        annotated = [node.target for node in body if isinstance(node, ast.AnnAssign)]
        return found | {target.id for target in annotated if isinstance(target, ast.Name)}

    classes = [node for node in tree.body if isinstance(node, ast.ClassDef)]
    return names(tree.body), {
        node.name: {name for name in names(node.body) if not name.startswith("_")} for node in classes
    }


if __name__ == "__main__":
    sys.exit(main())
