"""A program can watch a run, stop it, and save its result afterwards."""

import dataclasses
import pickle
import threading
import time
from datetime import timedelta

import pytest

import ycsbpy
from ycsbpy.errors import RunError, UsageError


def run(**more):
    short_windows = {"measurement.interval": "100ms"}
    more = {"duration": timedelta(minutes=1), "properties": short_windows, **more}
    return ycsbpy.run("workloada", database="memory", recordcount=10, target=200, **more)


def callback_warnings(summary):
    return " ".join(problem.text for problem in summary.problems if problem.text.startswith("on_progress"))


@pytest.mark.parametrize("workers", [None, 2])
def test_a_callback_sees_the_time_line_and_stops_the_run_without_a_failure(workers, tmp_path):
    stop, seen = ycsbpy.StopSignal(), []

    def watch(progress):
        if progress.phase == "run":
            seen.append(progress)
            stop.request()
            stop.request()

    summary = run(on_progress=watch, stop=stop, workers=workers)
    first = summary.windows[0].glance()
    assert (seen[0].throughput, seen[0].p99_ms, seen[0].errors) == (first.rate, first.p99_ns / 1e6, 0)
    assert summary.stopped_by == "interrupt"
    summary.save(tmp_path / "run.json")
    assert ycsbpy.read_document(str(tmp_path / "run.json")).exit_code == 0


def test_a_stopped_load_is_incomplete():
    stop = ycsbpy.StopSignal()
    summary = ycsbpy.load(
        database="memory", recordcount=9999, target=99, stop=stop, on_progress=lambda _: stop.request()
    )
    assert [(one.kind, one.exit_code) for one in summary.problems if one.exit_code] == [("load_incomplete", 1)]


def test_a_callback_that_never_returns_holds_up_neither_clients_nor_result(monkeypatch):
    monkeypatch.setattr("ycsbpy.jobs.program_control._LAST_CALLS_TIMEOUT_S", 0.01)
    ended = threading.Event()
    summary = run(duration=None, operationcount=100, on_progress=lambda _: ended.wait())
    ended.set()
    assert summary.accounting.ok == 100
    assert "too slow" in callback_warnings(summary)


def test_a_callback_that_fails_or_computes_is_named(caplog):
    def fail(_):
        while time.thread_time() < 0.3:
            pass
        raise SystemExit(7)

    summary = run(duration=None, operationcount=100, on_progress=fail)
    assert summary.accounting.ok == 100
    assert "SystemExit(7)" in callback_warnings(summary)
    assert "CPU time" in callback_warnings(summary)
    assert len(caplog.records) == 1


def test_parameters_of_a_scenario_keep_their_names():
    scenario, seen = ycsbpy.Scenario("own"), []
    scenario.parameter("stop", 1)
    scenario.parameter("on_progress", "a")

    @scenario.operation
    async def write(db, draw, stop, on_progress):
        seen.append((stop, on_progress))
        await db.put("k", "v")

    ycsbpy.run(scenario, database="memory", operationcount=1, properties={"stop": 0, "on_progress": "b"})
    assert set(seen) == {(0, "b")}


@pytest.mark.parametrize("wrong", [{"stop": threading.Event()}, {"on_progress": 1}, {"on_progress": ycsbpy.run_async}])
def test_wrong_arguments(wrong):
    with pytest.raises(UsageError, match=f"^{next(iter(wrong))}: "):
        run(**wrong)


def test_a_summary_is_saved_like_the_report_of_its_run(tmp_path):
    summary = run(duration=None, operationcount=40, seed=1, warmup=timedelta(milliseconds=10), save=tmp_path / "a.json")
    assert summary.p99("read") == summary.p99("READ")
    pickle.loads(pickle.dumps(summary)).save(tmp_path / "b.json")
    assert (tmp_path / "b.json").read_text() == (tmp_path / "a.json").read_text()
    summary.save(tmp_path / "run.html")
    assert "<html" in (tmp_path / "run.html").read_text()
    with pytest.raises(RunError):
        summary.save(tmp_path / "missing" / "run.json")
    with pytest.raises(UsageError, match="no report"):
        dataclasses.replace(summary, clients=2).save(tmp_path / "c.json")
