"""The rule of ``make check`` about attributes that are assigned and never read."""

import ast
import importlib
from pathlib import Path

import pytest

TOOLS = Path(__file__).parents[2] / ".ci"
BASE = """
class Database:
    def __init__(self): self._driver = self.name = None
    def driver(self): return self._driver
"""

pytestmark = pytest.mark.skipif(not TOOLS.is_dir(), reason="needs a checkout")


@pytest.mark.parametrize(
    ("source", "unread"),
    [
        ("class Tikv(Database):\n def forget(self): self._driver = None", []),
        ("class Tikv(Database):\n def forget(self): self._made = None", ["_made"]),
        ("class Other:\n def forget(self): self._driver = None", ["_driver"]),
        ("def forget(database): database._made = None", ["_made"]),
        ("class Scans:\n def add(self): self.count += 1", ["count"]),
        ("class Scans:\n count: int\ndef reset(scans): scans.count = 0", ["count"]),
        ("def trust(context): context.check_hostname = False", []),
        ("class A:\n def set(self): self.x = 1\nclass B:\n def get(self): self.x\nclass C(A, B): pass", []),
    ],
)
def test_what_is_found(source, unread, monkeypatch):
    monkeypatch.syspath_prepend(TOOLS)
    modules = {"base.py": ast.parse(BASE), "new.py": ast.parse(source)}
    problems = importlib.import_module("unread_attributes").unread_attributes(modules, ["print(database.name)"])
    assert [problem.split()[1] for problem in problems] == unread
