"""Histories: recorded by a run, and checked for linearizability."""

from __future__ import annotations

import json
import math
import random
from itertools import permutations
from typing import TYPE_CHECKING

import psutil
import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError
from ycsbpy.history.calls import LoggedOperation, read_history
from ycsbpy.history.linearizable import find_violations

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from click.testing import Result


def write(value: str, began: float, ended: float, *, done: bool = True) -> LoggedOperation:
    return LoggedOperation("k", is_write=True, value=value, began_ns=began, ended_ns=ended, may_have_applied=done)


def read(value: str | None, began: float, ended: float) -> LoggedOperation:
    return LoggedOperation("k", is_write=False, value=value, began_ns=began, ended_ns=ended)


def reasons(*calls: LoggedOperation) -> list[str]:
    return [violation.reason for violation in find_violations(calls)[0]]


PLANTED = {
    "stale read": [write("a", 0, 1), write("b", 2, 3), read("a", 4, 5)],
    "lost write": [read("old", 0, 1), write("a", 2, 3), read("old", 4, 5)],
    "reordering": [write("a", 0, 9), write("b", 0, 9), read("a", 10, 11), read("b", 12, 13), read("a", 14, 15)],
    "read of the future": [read("a", 0, 1), write("a", 2, 3)],
    "failed write took effect": [write("a", 0, 1, done=False), read("a", 2, 3)],
    "value from nowhere": [read("old", 0, 1), read("other", 2, 3)],
}


@pytest.mark.parametrize("name", PLANTED)
def test_a_planted_violation_is_reported_with_the_calls_that_show_it(name: str) -> None:
    noise = [write(f"n{number}", 100 + number, 100.5 + number) for number in range(50)]
    (violation,), calls, records = find_violations([*PLANTED[name], *noise])
    assert violation.calls
    assert set(violation.calls) <= set(PLANTED[name])
    assert (calls, records) == (len(PLANTED[name]) + 50, 1)


def test_overlapping_calls_may_take_effect_in_any_order() -> None:
    assert not reasons(write("a", 0, 10), write("b", 0, 10), read("b", 1, 2), read("a", 3, 4))
    assert not reasons(read("old", 0, 5), write("a", 1, 2), read("a", 3, 4))


def test_a_write_without_an_answer_may_take_effect_later_or_never() -> None:
    assert not reasons(write("a", 0, math.inf), write("b", 1, 2), read("b", 3, 4), read("a", 5, 6))
    assert not reasons(write("a", 0, math.inf), write("b", 1, 2), read("b", 3, 4))
    assert reasons(write("a", 0, math.inf), write("b", 1, 2), read("a", 3, 4), read("b", 5, 6))


def test_equal_values_cannot_be_checked() -> None:
    with pytest.raises(UsageError):
        reasons(write("a", 0, 1), write("a", 2, 3))


def has_an_order(calls: Sequence[LoggedOperation]) -> bool:
    """Try all orders: the definition of linearizability."""
    for order in permutations(calls):
        if any(later.ended_ns < earlier.began_ns for at, earlier in enumerate(order) for later in order[at + 1 :]):
            continue
        value: str | None = "old"
        for call in order:
            if not call.is_write and call.value != value:
                break
            value = call.value
        else:
            return True
    return False


@st.composite
def small_histories(draw: st.DrawFn) -> list[LoggedOperation]:
    calls = []
    for number in range(draw(st.integers(1, 5))):
        began = draw(st.integers(0, 8))
        ended = began + draw(st.integers(1, 8))
        if draw(st.booleans()):
            calls.append(write(f"w{number}", began, ended))
        else:
            calls.append(read(draw(st.sampled_from(["old", "w0", "w1", "w2", "w3"])), began, ended))
    written = {call.value for call in calls if call.is_write}
    return [call for call in calls if call.is_write or call.value in written or call.value == "old"]


@given(small_histories())
def test_the_check_agrees_with_trying_all_orders(calls: list[LoggedOperation]) -> None:
    assert bool(reasons(*calls)) == (not has_an_order(calls))


def correct_history(random_: random.Random, calls: int, records: int) -> list[LoggedOperation]:
    """Simulate registers: each call takes effect at a random moment between its beginning and its end."""
    moments = sorted((random_.random() * calls, number) for number in range(calls))
    values = ["old"] * records
    history = []
    for moment, number in moments:
        record = random_.randrange(records)
        writes = random_.random() < 0.5
        if writes:
            values[record] = f"w{number}"
        began, ended = moment - random_.random() * 20, moment + random_.random() * 20
        history.append(LoggedOperation(f"k{record}", writes, values[record], began, ended))
    random_.shuffle(history)
    return history


def test_correct_histories_are_accepted_and_one_changed_answer_is_not() -> None:
    random_ = random.Random(7)
    for _ in range(1000):
        assert not find_violations(correct_history(random_, 100, 3))[0]
    history = correct_history(random_, 5000, 3)
    last_read = max((call for call in history if not call.is_write), key=lambda call: call.began_ns)
    first_write = min(
        (call for call in history if call.is_write and call.key == last_read.key), key=lambda c: c.ended_ns
    )
    history[history.index(last_read)] = last_read._replace(value=first_write.value)
    assert len(find_violations(history)[0]) == 1


def test_a_run_records_its_history(tmp_path: Path) -> None:
    file = tmp_path / "run.history"
    flags = ["-P", "workloada", "-p", "recordcount=5", "-p", "operationcount=2000", "--threads", "8", "--seed", "3"]
    result = CliRunner().invoke(app, ["run", "memory", *flags, "--history", str(file)])
    assert result.exit_code == 0, result.output
    assert len(file.read_text().splitlines()) == 2001  # the last one says that the history is complete
    result = CliRunner().invoke(app, ["verify", "history", str(file)])
    assert result.exit_code == 0, result.output
    assert "all 2,000 responses for 5 records\n" in result.stdout

    lines = file.read_text().splitlines(keepends=True)
    reads = [number for number, line in enumerate(lines) if '"read"' in line]
    lines[reads[-1]] = lines[reads[-1]].replace('"value": "', '"value": "0')
    file.write_text("".join(lines))
    result = CliRunner().invoke(app, ["verify", "history", str(file)])
    assert result.exit_code == 3, result.output


def test_the_history_of_a_killed_run_lacks_writes_that_were_read(tmp_path: Path) -> None:
    def call(kind: str, value: str, began: int) -> str:
        line = {"kind": kind, "key": "k", "value": value, "began_ns": began, "ended_ns": began + 5, "outcome": "ok"}
        return json.dumps(line) + "\n"

    def verified(*lines: str) -> Result:
        file.write_text("".join(lines) + '{"kind": "wri')  # as after kill -9
        return CliRunner().invoke(app, ["verify", "history", str(file)])

    file = tmp_path / "run.history"
    known = [call("read", "initial", 0), call("write", "a", 10), call("read", "a", 20)]
    result = verified(*known, call("read", "not recorded", 30))
    assert result.exit_code == 0, result.output
    assert "all 2 responses for 1 record; the run did not end normally" in result.stdout
    assert verified(*known, call("write", "b", 30), call("read", "a", 40)).exit_code == 3


@pytest.mark.parametrize("text", ["{}\n", "no history\n", "[]\n", ""])
def test_other_files_are_refused(tmp_path: Path, text: str) -> None:
    file = tmp_path / "other"
    file.write_text(text)
    result = CliRunner().invoke(app, ["verify", "history", str(file)])
    assert result.exit_code == 2, result.output
    assert str(file) in result.stderr


def test_a_refused_file_is_closed_while_the_caller_holds_the_error(tmp_path: Path) -> None:
    file = tmp_path / "other"
    file.write_text("no history\n")
    with pytest.raises(UsageError) as held:
        read_history(file)
    assert "not a call of a history" in str(held.value)
    assert str(file) not in [opened.path for opened in psutil.Process().open_files()]


def test_two_histories_in_one_file_are_refused(tmp_path: Path) -> None:
    line = '{"kind": "write", "key": "k", "value": "a", "began_ns": 1, "ended_ns": 2, "outcome": "ok"}\n'
    file = tmp_path / "two"
    file.write_text(f'{line}{{"kind": "end"}}\n' * 2)
    result = CliRunner().invoke(app, ["verify", "history", str(file)])
    assert result.exit_code == 2, result.output
    assert f"{file}:3: the history ends before this line" in result.stderr


def test_a_history_needs_all_writes(tmp_path: Path) -> None:
    flags = ["-P", "workloada", "--seed", "1", "--history", str(tmp_path / "run.history")]
    result = CliRunner().invoke(app, ["run", "memory", *flags, "--shard", "0/2"])
    assert result.exit_code == 2, result.output
    assert "each shard has only its own" in result.stderr


@pytest.mark.parametrize(
    "property_", ["scanproportion=0.1", "deleteproportion=0.1", "writeallfields=false", "batch.size=5", "fieldlength=2"]
)
def test_a_history_needs_whole_records_with_unique_values(tmp_path: Path, property_: str) -> None:
    flags = ["-P", "workloada", "-p", property_, "--history", str(tmp_path / "run.history")]
    result = CliRunner().invoke(app, ["run", "memory", *flags])
    assert result.exit_code == 2, result.output
    assert property_.partition("=")[0] in result.stderr
