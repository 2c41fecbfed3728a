"""The manual explains what the program can say."""

import ast
from pathlib import Path

import ycsbpy
from ycsbpy.measure.problems import Kind, make_problem

DOCS = Path(__file__).parents[2] / "docs"


def test_each_problem_has_a_declared_kind():
    """Without one, its kind would change with the wording of its title."""
    for file in Path(ycsbpy.__file__).parent.rglob("*.py"):
        text = file.read_text()
        calls = [node for node in ast.walk(ast.parse(text if "Problem(" in text else "")) if isinstance(node, ast.Call)]
        for call in (call for call in calls if getattr(call.func, "id", "") == "Problem"):
            has_kind = len(call.args) > 3 or "kind" in (keyword.arg for keyword in call.keywords)
            assert has_kind, f"{file}:{call.lineno}: use make_problem"


def test_each_kind_of_problem_is_in_the_manual():
    manual = "".join(page.read_text() for page in DOCS.glob("*.md"))
    titles = {make_problem(kind, "").title for kind in Kind}
    assert {title for title in titles if title not in manual} == set()
