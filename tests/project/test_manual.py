"""The manual explains what the program can say."""

import ast
import re
from pathlib import Path

import pytest

import ycsbpy
from ycsbpy.docgen import features, problems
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
    page = (DOCS / "reference/problems.md").read_text()
    assert page == problems.render_problems_page()
    assert [kind for kind in ProblemKind if page.count(f">`{kind}` |") != 1] == []


@pytest.mark.skipif(not BENCHMARKS.exists(), reason="needs a checkout")
def test_one_script_runs_each_benchmark_with_published_figures():
    figures = (DOCS.parent / "bench" / "README.md").read_text().split("## Hardware and method")[1]
    named = set(re.findall(r"bench_\w+\.py", figures))
    assert named
    assert named <= set(re.findall(r"^[^#\n]* bench (\S+)", BENCHMARKS.read_text(), re.MULTILINE))


def test_the_table_of_features_agrees_with_the_databases():
    header, _, *rows = (line.split(" | ") for line in features.render_features_page().splitlines() if "|" in line)
    sqlite, redis = header.index("SQLite |"), header.index("Redis")
    assert [row[0] for row in rows if row[sqlite] != "no |"] == ["| Scans, as in workload E"]
    assert [row[redis] for row in rows[:6]] == ["no", "yes", "yes", "no", "yes", "no"]


def anchors_of(page):
    """The anchors of a page's headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.skipif(not BENCHMARKS.exists(), reason="needs a checkout")
def test_links_into_the_manual_and_pages_in_messages_exist():
    """The build of the site checks the links inside the manual."""
    root = DOCS.parent
    files = list(root.glob("*.md"))
    for folder in ("ycsbpy", "ext", "bench", "examples", "workloads"):
        files += [*(root / folder).rglob("*.md"), *(root / folder).rglob("*.py")]
    links = {link for file in files for link in re.findall(r"\bdocs/([\w/-]+\.md)(?:#([\w-]+))?", file.read_text())}
    assert len(links) > 50
    assert [page for page, _ in links if not (DOCS / page).is_file()] == []
    assert [(page, anchor) for page, anchor in links if anchor and anchor not in anchors_of(DOCS / page)] == []
