"""The manual explains what the program can say."""

import ast
import re
from pathlib import Path

import pytest

import ycsbpy
from ycsbpy.docgen import problems
from ycsbpy.measure.problems import ProblemKind

DOCS = Path(__file__).parents[2] / "docs"
BENCHMARKS = DOCS.parent / ".ci" / "benchmarks"


def test_each_problem_has_a_declared_kind():
    """Without one, its kind would change with the wording of its title."""
    for file in Path(ycsbpy.__file__).parent.rglob("*.py"):
        text = file.read_text()
        calls = [node for node in ast.walk(ast.parse(text if "Problem(" in text else "")) if isinstance(node, ast.Call)]
        for call in (call for call in calls if getattr(call.func, "id", "") == "Problem"):
            has_kind = len(call.args) > 3 or "kind" in (keyword.arg for keyword in call.keywords)
            assert has_kind, f"{file}:{call.lineno}: use make_problem"


def test_the_reference_has_each_kind_of_problem():
    page = (DOCS / "problems.md").read_text()
    assert page == problems.render_problems_page()
    assert [kind for kind in ProblemKind if page.count(f">`{kind}` |") != 1] == []


@pytest.mark.skipif(not BENCHMARKS.exists(), reason="needs a checkout")
def test_one_script_runs_each_benchmark_with_published_figures():
    internals = (DOCS.parent / "bench" / "README.md").read_text().split("## The same work as sysbench")[1]
    named = set(re.findall(r"bench_\w+\.py", (DOCS / "performance.md").read_text() + internals))
    assert named
    assert named <= set(re.findall(r"^[^#\n]* bench (\S+)", BENCHMARKS.read_text(), re.MULTILINE))
