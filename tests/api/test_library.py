"""The library's functions return all problems of a run, and can save its complete result."""

from __future__ import annotations

import asyncio
import copy
import itertools
import pickle
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
import reportkit

import ycsbpy
from ycsbpy import api
from ycsbpy.errors import PropertyError, UsageError

if TYPE_CHECKING:
    from pathlib import Path


def run(**more: Any) -> ycsbpy.Summary:
    driver = ycsbpy.MemoryDriver()
    ycsbpy.load("workloada", driver=driver, recordcount=100)
    return ycsbpy.run("workloada", driver=driver, recordcount=100, operationcount=500, seed=7, **more)


def test_a_run_is_saved_as_a_document_or_as_a_page(tmp_path: Path) -> None:
    document, page = tmp_path / "run.json", tmp_path / "run.html"
    summary = run(save=document)
    assert ycsbpy.read_document(str(document)).phases[0].accounting == summary.accounting
    run(save=str(page))
    text = page.read_text()
    assert "All 500 operations got a response" in text
    assert "<dt>Command</dt>" not in text  # it would show the arguments of this program


def test_a_file_that_cannot_be_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(ycsbpy.errors.UsageError, match="cannot be written: No such file"):
        run(save=tmp_path / "missing" / "run.json")
    monkeypatch.setattr("ycsbpy.jobs.finalize.check_writable", lambda path: None)
    assert [problem.title for problem in run(save=tmp_path).problems] == ["File not written"]


def test_unusual_values_of_a_driver_do_not_discard_a_run(tmp_path: Path) -> None:
    class Unusual(ycsbpy.MemoryDriver):
        answers: Any = itertools.cycle(
            [
                None,
                ycsbpy.Result(ycsbpy.Outcome.FAILED, error=111, detail=OSError("refused")),  # type: ignore[arg-type]
                ycsbpy.Result(ycsbpy.Outcome.FAILED, error="timeout"),
            ]
        )

        async def read(self, *_: object) -> Any:
            return next(self.answers)

        def describe(self) -> Any:
            return {"path": tmp_path}

    file = str(tmp_path / "run.json")
    summary = ycsbpy.run("workloadc", driver=Unusual(), recordcount=20, operationcount=30, save=file)
    assert {(one.error, one.count) for one in summary.errors} == {
        ("raised_TypeError", 10),
        ("111", 10),
        ("timeout", 10),
    }
    document = ycsbpy.read_document(file)
    assert document.driver["path"] == str(tmp_path)
    assert document.phases[0].errors == summary.errors


def test_summaries_and_errors_can_be_returned_from_another_process() -> None:
    summary = run(target=50_000)
    for copied in (pickle.loads(pickle.dumps(summary)), copy.deepcopy(summary)):
        assert (copied.p99(), copied.errors, copied.windows) == (summary.p99(), summary.errors, summary.windows)
        assert bytes(copied.series["TOTAL"].latencies()) == bytes(summary.series["TOTAL"].latencies())
    with pytest.raises(PropertyError) as raised:
        run(threadcount="many")
    error = pickle.loads(pickle.dumps(raised.value))
    assert (str(error), error.name, error.where) == (str(raised.value), "threadcount", "argument")


def test_files_can_be_paths(tmp_path: Path) -> None:
    file = tmp_path / "my.properties"
    file.write_text("operationcount=30\nrecordcount=20\n")
    for files in (file, [file]):
        assert ycsbpy.run(files, driver=ycsbpy.MemoryDriver()).accounting.planned == 30


@pytest.mark.parametrize("wrong", ["memory", ycsbpy.MemoryDriver, object()])
def test_only_objects_are_drivers_and_workloads(wrong: Any) -> None:
    with pytest.raises(UsageError, match=r"driver: pass an open driver, not .*; to name one"):
        ycsbpy.run("workloadc", driver=wrong)
    advice = "pass a driver as database=" if isinstance(wrong, type) else "pass a Workload object, not .*; to name one"
    with pytest.raises(UsageError, match=advice):
        ycsbpy.run("workloadc", workload=wrong)


def test_a_workload_may_be_empty() -> None:
    class Empty(ycsbpy.Workload):
        def __len__(self) -> int:
            return 0

        def draw(self, phase: ycsbpy.Phase, number: int) -> ycsbpy.Operation:
            return ycsbpy.Operation(number, ycsbpy.OpKind.DELETE, b"key")

    summary = ycsbpy.run(workload=Empty(), driver=ycsbpy.MemoryDriver(), recordcount=1, operationcount=1)
    assert set(summary.by_kind) == {"DELETE"}


def test_a_run_on_an_event_loop_can_be_stopped_and_keeps_its_results() -> None:
    stop = ycsbpy.StopSignal()

    class Stopping(ycsbpy.MemoryDriver):
        async def read(self, *_: object) -> ycsbpy.Result:
            stop.request()
            return ycsbpy.Result(ycsbpy.Outcome.OK, row={})

    summary = asyncio.run(ycsbpy.run_async("workloadc", driver=Stopping(), operationcount=1000, stop=stop))
    assert (summary.accounting.ok, summary.stopped_by) == (1, "interrupt")


def test_a_misspelt_name_is_an_error_for_type_checkers_too() -> None:
    with pytest.raises(AttributeError, match="has no attribute 'run_asnyc'"):
        ycsbpy.run_asnyc()  # type: ignore[attr-defined]


def test_the_summary_has_what_the_command_would_say() -> None:
    document = replace(reportkit.document(), warnings=("the table is small",), cluster={"kind": "embedded"})
    problems = api._last_phase_summary(document).problems
    assert [problem.title for problem in problems] == ["Store unreachable", "Not a benchmark", "Warning"]
    assert str(problems[-1]) == "Warning: the table is small"
