"""Problems have a kind and a cause, whatever their titles and texts say."""

import json
from dataclasses import asdict, replace

import pytest

from ycsbpy.docgen.problems import read_meanings
from ycsbpy.measure.dataclass_json import dataclass_from_json
from ycsbpy.measure.problems import Problem, ProblemCause, ProblemKind, has_problem, make_problem


@pytest.mark.parametrize("kind", ProblemKind)
def test_a_stored_title_gives_the_kind(kind):
    title = kind.replace("_", " ").capitalize().replace("python", "Python")  # of the releases that stored no kind
    assert dataclass_from_json(Problem, {"title": title, "text": "text"}) == replace(
        make_problem(kind, "text", is_warning=True), title=title
    )


def test_each_kind_has_its_own_title_and_a_sentence_of_meaning():
    assert len({kind.heading for kind in ProblemKind}) == len(ProblemKind.__members__)
    meanings = read_meanings()
    assert all(meanings[kind].endswith(".") and kind.name.lower() == kind for kind in ProblemKind)


def test_the_kind_and_the_cause_outlive_another_wording():
    problem = replace(make_problem(ProblemKind.TARGET_MISSED, "text", cause=ProblemCause.CONTENTION), title="Behind")
    stored = dataclass_from_json(Problem, json.loads(json.dumps(asdict(problem))))
    assert has_problem([stored], ProblemKind.TARGET_MISSED)
    assert stored.cause == ProblemCause.CONTENTION


def test_a_kind_of_a_later_version_is_kept():
    assert dataclass_from_json(Problem, {"title": "New", "text": "", "kind": "later", "cause": "too"}).kind == "later"


def test_a_problem_has_the_exit_code_of_its_kind_unless_its_case_has_another():
    assert make_problem(ProblemKind.WRITES_LOST, "text").exit_code == 3
    assert make_problem(ProblemKind.WRITES_LOST, "text", is_warning=True).exit_code == 0
    assert make_problem(ProblemKind.LOAD_INCOMPLETE, "text", 130).exit_code == 130
    assert make_problem(ProblemKind.TARGET_MISSED, "text").exit_code == 0
    assert dataclass_from_json(Problem, {"title": "Writes lost", "text": "", "exit_code": 1}).exit_code == 1
