"""Problems have a kind and a cause, whatever their titles and texts say."""

import json
from dataclasses import asdict, replace

import pytest

from ycsbpy.measure.known_fields import made_of
from ycsbpy.measure.problems import Cause, Kind, Problem, has_problem, make_problem


@pytest.mark.parametrize("kind", Kind)
def test_a_stored_title_gives_the_kind(kind):
    title = kind.replace("_", " ").capitalize().replace("python", "Python")  # of the releases that stored no kind
    assert made_of(Problem, {"title": title, "text": "text"}) == replace(make_problem(kind, "text"), title=title)


def test_each_kind_has_its_own_title_and_a_sentence_of_meaning():
    assert len({kind.heading for kind in Kind}) == len(Kind.__members__)
    assert all(kind.meaning.endswith(".") and kind.name.lower() == kind for kind in Kind)


def test_the_kind_and_the_cause_outlive_another_wording():
    problem = replace(make_problem(Kind.TARGET_MISSED, "text", cause=Cause.CONTENTION), title="Behind")
    stored = made_of(Problem, json.loads(json.dumps(asdict(problem))))
    assert has_problem([stored], Kind.TARGET_MISSED)
    assert stored.cause == Cause.CONTENTION


def test_a_kind_of_a_later_version_is_kept():
    assert made_of(Problem, {"title": "New", "text": "", "kind": "later", "cause": "too"}).kind == "later"
