"""Histories that editors have saved, and damaged ones."""

import gzip
import io
import json

import pytest
from hypothesis import assume, given, seed, settings
from hypothesis import strategies as st

from ycsbpy.errors import UsageError
from ycsbpy.history.calls import LoggedOperation, read_history, write_call
from ycsbpy.ops import Outcome

CALL = {"kind": "read", "key": "a", "value": "1", "began_ns": 1, "ended_ns": 2, "outcome": "ok"}


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    return tmp_path_factory.mktemp("histories") / "history"


@pytest.mark.parametrize("end", ['{"kind": "end"}', '{"kind":"end"}\r\n\r\n', ' {"Kind": "END"}\n'])
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_the_way_of_saving_changes_nothing(file, end, encoding):
    file.write_bytes(gzip.compress(f"\n{json.dumps(CALL | {'kind': 'Read'})}\r\n\n{end}".encode(encoding)))
    assert read_history(file) == ([LoggedOperation("a", False, "1", 1, 2)], True)


def test_a_newer_version_is_refused(file):
    write_call(written := io.StringIO(), "read", b"a", "1", 1, 2, Outcome.OK)
    assert json.loads(written.getvalue()) == CALL | {"version": 1}
    file.write_text(json.dumps(CALL | {"version": 2}))
    with pytest.raises(UsageError, match="history:1: this history has version 2"):
        read_history(file)


@seed(1)
@settings(max_examples=60, deadline=None)
@given(
    name=st.sampled_from(sorted(CALL)),
    wrong=st.sampled_from(["true", "{}", "NaN", "1e999", "9" * 400])
    | st.integers(1, 9999).map(lambda n: "[" * n + "]" * n),
)
def test_wrong_members_are_refused_with_their_line(file, name, wrong):
    assume(not (name in ("key", "value") and wrong.isdigit()))  # any whole number may stand for a text
    file.write_text("\n" + json.dumps(CALL | {name: "?"}).replace('"?"', wrong) + "\n")
    with pytest.raises(UsageError, match=r"history:2: not a call of a history: .*; expected"):
        read_history(file)


def test_a_missing_outcome_is_named(file):
    file.write_text(json.dumps(CALL | {"outcome": None}))
    with pytest.raises(UsageError, match='"outcome" is null; expected one of ok, not_found, failed, unknown'):
        read_history(file)
