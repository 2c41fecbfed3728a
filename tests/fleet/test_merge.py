"""Documents of shards, merged into one."""

from __future__ import annotations

import functools
import json
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
from click.testing import CliRunner
from hypothesis import given, settings
from hypothesis import strategies as st
from phasekit import SECOND

import ycsbpy
from ycsbpy._native.recording import LatencyCounts
from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import UsageError
from ycsbpy.fleet.merge import validate_and_merge_reports
from ycsbpy.fleet.merge_concurrent import merge_concurrent_reports
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.job import Job
from ycsbpy.measure.count_types import Accounting, ClientLoad, Series
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.server_info import RegionCounts
from ycsbpy.report.document import Document, from_json, to_json, write_document
from ycsbpy.report.formatting.details import format_report_footer

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

VALUES: dict[str, Any] = {
    "recordcount": 50, "operationcount": 100, "fieldcount": 1, "fieldlength": 3, "seed": 5, "threadcount": 3,
}  # fmt: skip


@functools.cache
def documents(count: int = 3, **changes: Any) -> dict[str, Document]:
    """The documents of all shards of a run, after their way through JSON."""
    driver = MemoryDriver(MemoryTables(["field0"]))
    ycsbpy.load(driver=driver, **VALUES)
    made = {}
    for index in range(count):
        config = make_config({**VALUES, "target": 100_000, **changes, "shard": f"{index}/{count}"})
        document = run_job(Job.from_config("run", "memory", config, driver=driver))
        made[f"{index}.json"] = from_json(json.loads(json.dumps(to_json(document))))
    start_ns = made["0.json"].phases[0].started_wall_ns
    return {name: changed(document, started_wall_ns=start_ns) for name, document in made.items()}


def changed(document: Document, **changes: Any) -> Document:
    return replace(document, phases=(replace(document.phases[0], **changes),))


def test_independent_runs_are_merged_by_the_wall_clock() -> None:
    def lasting_four_seconds(document: Document, start_s: int, **changes: Any) -> Document:
        whole = functools.reduce(lambda one, other: one.until(other), document.phases[0].windows)
        windows = [replace(whole, start_ns=at * SECOND, end_ns=(at + 1) * SECOND) for at in range(4)]
        return changed(document, started_wall_ns=start_s * SECOND, elapsed_ns=4 * SECOND, windows=windows, **changes)

    one, other = documents(2).values()
    early = lasting_four_seconds(one, 0)
    late = lasting_four_seconds(other, 3, problems=(make_problem(ProblemKind.OBJECTIVE_MISSED, "slow", 5),))
    merged = merge_concurrent_reports({"late": replace(late, seed=11), "early": replace(early, seed=22)})
    assert dict(format_report_footer(merged))["Seed"].endswith("11 (late), 22 (early)")
    assert [window.glance().count for window in merged.phases[0].windows] == [50, 50, 50, 100, 50, 50, 50]
    assert (merged.phases[0].seconds, merged.exit_code, merged.headlines[0].text) == (7, 5, "late: slow")
    assert merged.phases[0].target == pytest.approx(100_000 * 4 / 7)
    assert "1.0 s from 00:00:03 UTC, at 100 ops/s" in merged.warnings[0]
    for wrong, reason in ((lasting_four_seconds(other, 5), "1.0 s before"), (early, "same run"), (merged, "same run")):
        with pytest.raises(UsageError, match=reason):
            merge_concurrent_reports({"early": early, "wrong": wrong})


def test_stores_that_one_shard_saw_join_are_measured_for_all_shards():
    parts = dict(documents())
    joined = Impact("stores", "store 4 joined", parts["0.json"].phases[0].started_wall_ns, replicas={4: (0, 9)})
    parts["0.json"] = changed(parts["0.json"], impacts=(joined,), region_counts=(RegionCounts(0, {4: 9}, {4: 3}),))
    phase = validate_and_merge_reports(parts).phases[0]
    [impact] = [one for one in phase.impacts if one.kind == "stores"]
    assert (impact.replicas, len(phase.region_counts)) == ({4: (0, 9)}, 1)
    assert impact.during is not None


def test_the_whole_is_that_of_one_load_generator() -> None:
    parts = documents()
    merged = validate_and_merge_reports(dict(reversed(parts.items())))
    phase = merged.phases[0]
    assert phase.accounting == Accounting(planned=100, ok=100)
    assert (phase.clients, phase.target, "shard" in merged.config) == (3, 100_000, False)
    assert [generator.shard for generator in phase.load_generators] == ["0/3", "1/3", "2/3"]
    assert [shape["shard"] for shape in to_json(merged)["phases"][0]["load_generators"]] == ["0/3", "1/3", "2/3"]
    assert from_json(json.loads(json.dumps(to_json(merged)))).phases[0].load_generators == phase.load_generators


@pytest.mark.parametrize(("delayed", "text"), [(3, "0.json"), (2, "shard 0/3, 1/3: 0.json")])
def test_one_warning_stands_for_all_shards_that_python_has_delayed(delayed, text):
    parts = {
        name: changed(
            document, problems=(make_problem(ProblemKind.DELAYED_BY_PYTHON, name),) if index < delayed else ()
        )
        for index, (name, document) in enumerate(documents().items())
    }
    problems = validate_and_merge_reports(parts).phases[0].problems
    assert [problem.text for problem in problems if problem.kind == ProblemKind.DELAYED_BY_PYTHON] == [text]


samples = st.lists(st.integers(1, 10**11), min_size=1, max_size=30)


def recorded(values: list[int]) -> LatencyCounts:
    counts = LatencyCounts()
    for value in values:
        counts.record(value)
    return counts


@settings(max_examples=40)
@given(st.lists(samples, min_size=3, max_size=3), st.permutations(range(3)))
def test_percentiles_are_those_of_all_samples_together(parts: list[list[int]], order: list[int]) -> None:
    """Each is within the precision of a histogram, a thousandth, and the order of the documents does not matter."""
    named = {
        name: changed(document, series={"READ": Series(recorded(values)), "TOTAL": Series(recorded(values))})
        for (name, document), values in zip(documents().items(), parts, strict=True)
    }
    merged = validate_and_merge_reports({f"{index}.json": named[f"{index}.json"] for index in order}).phases[0]
    together = sorted(value for values in parts for value in values)
    assert bytes(memoryview(merged.series["READ"].service)) == bytes(memoryview(recorded(together)))
    for rank in (1, 50, 99, 100):
        exact = together[max(1, (len(together) * rank + 50) // 100) - 1]  # rounded like in HdrHistogram
        assert merged.percentile(rank, "READ") * 1e6 == pytest.approx(exact, rel=0.001)


def test_documents_that_do_not_belong_together() -> None:
    parts = documents()
    whole = replace(parts["0.json"], config={})
    for given_documents, problem in [
        ({"a": whole}, "a: is a complete run, not a shard"),
        ({name: parts[name] for name in ("0.json", "2.json")}, "shard 1/3 missing"),
        ({**parts, "again": parts["1.json"]}, "again: is shard 1/3, like 1.json"),
        (
            {**parts, "2.json": replace(parts["2.json"], seed=6)},
            "2.json: does not belong to 0.json: seed is 6 instead of 5",
        ),
        ({**parts, "2.json": documents(recordcount=40)["2.json"]}, "recordcount is 40 instead of 50"),
        ({**parts, "2.json": documents(4)["2.json"]}, "number of shards is 4 instead of 3"),
    ]:
        with pytest.raises(UsageError, match=problem):
            validate_and_merge_reports(given_documents)


def test_problems_are_those_of_the_whole() -> None:
    parts = dict(documents())
    failing = {"READ": Accounting(34, 31, 0, 3)}
    for name in ("0.json", "1.json"):
        parts[name] = changed(parts[name], accounting=failing["READ"], by_kind=failing)
    headline = validate_and_merge_reports(parts).headlines[0]
    assert headline.text.startswith("6 of ")
    assert validate_and_merge_reports(parts).exit_code == 1


@pytest.mark.parametrize("code", [0, 1])
def test_the_shards_know_whether_all_records_must_exist(code: int) -> None:
    """They do not have to in a replayed trace, for example."""
    missing = Accounting(34, 20, not_found=14)
    problems = (Problem("Records not found", "14 of 34", 1),) * code
    parts = {
        name: changed(document, accounting=missing, by_kind={"READ": missing}, problems=problems)
        for name, document in documents().items()
    }
    assert validate_and_merge_reports(parts).exit_code == code


@pytest.mark.parametrize(("reason", "code"), [("interrupt", 130), ("no progress", 1)])
def test_a_shard_that_ended_early_is_a_problem_of_the_whole(reason: str, code: int) -> None:
    """The other shards ended at their time limit, as planned."""
    for early in documents():
        parts = {
            name: changed(document, stopped_by=reason if name == early else "time limit")
            for name, document in documents().items()
        }
        merged = validate_and_merge_reports(parts)
        assert (merged.phases[0].stopped_by, merged.exit_code) == (reason, code)
        assert any(f"Ended early: shard {early[0]}/3;" in str(problem) for problem in merged.headlines)


@pytest.mark.parametrize(("busy", "is_limit"), [(0.4, False), (0.95, True)])
def test_the_busiest_load_generator_decides_whether_cpu_time_was_the_limit(busy: float, *, is_limit: bool) -> None:
    parts = {
        name: changed(document, elapsed_ns=SECOND, client_load=ClientLoad(1, busy if name == "1.json" else 0.4, 0))
        for name, document in documents().items()
    }
    assert validate_and_merge_reports(parts).phases[0].client_bottleneck == "cpu" * is_limit


def test_objectives_are_those_of_the_whole() -> None:
    """No shard alone reaches the rate."""
    merged = validate_and_merge_reports(documents(slo="rate>=1"))
    assert [(str(verdict.objective), verdict.met) for verdict in merged.phases[0].objectives] == [("rate >= 1", True)]
    assert documents(slo="rate>=1")["0.json"].phases[0].objectives == ()


@pytest.mark.parametrize(
    ("starts_s", "start_at", "is_refused"),
    [
        ((0, 0.2, 0.4), "", True),
        ((0, 0, 60), "", True),
        ((0, 0, 60), "1800000000", True),
        ((0, 0.05, 0.09), "", False),
        ((0, 0.2, 0.4), "1800000000", False),
    ],
)
def test_shards_that_never_ran_together_are_refused(starts_s, start_at, is_refused, tmp_path) -> None:
    for start_s, (name, document) in zip(starts_s, documents().items(), strict=True):
        moved = changed(document, started_wall_ns=int(start_s * SECOND), elapsed_ns=SECOND // 10)
        write_document(replace(moved, everything={**moved.everything, "startat": start_at}), str(tmp_path / name))
    result = CliRunner().invoke(app, ["merge", *map(str, tmp_path.iterdir()), "-o", str(tmp_path / "all")])
    assert (result.exit_code, (tmp_path / "all").exists()) == ((2, False) if is_refused else (0, True))
    assert ("with the same --start-at" in result.stderr) == is_refused


def test_shards_that_began_apart_are_no_faster() -> None:
    parts = dict(documents())
    for index, (name, document) in enumerate(parts.items()):
        parts[name] = changed(document, started_wall_ns=index * 10 * SECOND, elapsed_ns=25 * SECOND)
    merged = validate_and_merge_reports(parts)
    windows = merged.phases[0].windows
    assert sum(series.count for window in windows for series in window.series.values()) == 100
    assert windows[-1].start_ns >= 20 * SECOND
    assert merged.phases[0].seconds == 45
    assert any("up to 20.0 s apart" in problem.text for problem in merged.headlines)


@given(st.permutations(range(3)))
def test_merging_summaries_is_associative(order: list[int]) -> None:
    one, two, three = (documents()[f"{index}.json"].phases[0] for index in order)

    def figures(summary: Summary) -> object:
        series = {name: bytes(memoryview(part.service)) for name, part in summary.series.items()}
        return summary.accounting, summary.clients, summary.elapsed_ns, series

    assert (
        figures(one.merged(two).merged(three))
        == figures(one.merged(two.merged(three)))
        == figures(three.merged(one).merged(two))
    )


def test_the_command(tmp_path: Any) -> None:
    files = []
    for name, document in documents().items():
        files.append(str(tmp_path / name))
        write_document(document, files[-1])
    result = CliRunner().invoke(app, ["merge", *files, "-o", str(tmp_path / "all.json")])
    assert (result.exit_code, "100 in" in result.output, "3 on " in result.output) == (0, True, True), result.output
    assert json.loads((tmp_path / "all.json").read_text())["phases"][0]["accounting"]["ok"] == 100
    result = CliRunner().invoke(app, ["merge", *files[:2]])
    assert (result.exit_code, result.output) == (2, "ycsbpy: shard 2/3 missing\n")
