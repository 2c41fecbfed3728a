"""The manual explains what the program can say."""

import re
from pathlib import Path

import ycsbpy
from ycsbpy.measure.problems import Kind, make_problem

DOCS = Path(__file__).parents[2] / "docs"


def test_each_problem_that_the_code_spells_out_is_in_the_manual():
    code = "".join(file.read_text() for file in Path(ycsbpy.__file__).parent.rglob("*.py"))
    manual = "".join(page.read_text() for page in DOCS.glob("*.md"))
    titles = set(re.findall(r'\bProblem\(\s*"([^"]+)"', code))
    titles |= {make_problem(kind, "").title for kind in Kind}
    assert {title for title in titles if title not in manual} == set()
