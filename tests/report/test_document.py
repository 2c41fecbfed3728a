from __future__ import annotations

import json
import os
from dataclasses import replace
from typing import TYPE_CHECKING
from unittest.mock import ANY

import pytest
import reportkit
from hypothesis import given
from strategies import summaries, windows

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.errors import RunError, UsageError
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import Window, WindowLog, WindowSeries
from ycsbpy.report.document import Document, environment, from_json, read_document, to_json, write_document
from ycsbpy.report.files import check_writable, write_whole

if TYPE_CHECKING:
    from pathlib import Path


def document(*phases: Summary) -> Document:
    return Document(
        command="run",
        database="memory",
        profile="ycsb",
        seed=2**62 + 1,
        config={"recordcount": "1000"},
        everything={"recordcount": "1000", "table": "usertable"},
        cluster={"kind": "none"},
        driver={"name": "memory"},
        phases=phases,
        warnings=("one",),
        environment=environment(),
        written_at="2026-01-01T00:00:00+00:00",
    )


def shape(summary: Summary) -> object:
    series = {
        name: [
            (bytes(memoryview(counts)), counts.sum_ns, counts.min_ns, counts.max_ns)
            for counts in (one.service, one.response)
            if counts is not None
        ]
        for name, one in summary.series.items()
    }
    return replace(summary, series={}), series


@given(summaries(), windows())
def test_json_and_back(summary: Summary, windows: tuple[Window, ...]) -> None:
    verdicts = tuple(Objective.parse(text).judge(summary) for text in ("READ.p99.9<2.1ms", "errors<1%", "rate>=99%"))
    made = document(replace(summary, windows=windows, objectives=verdicts))
    back = from_json(json.loads(json.dumps(to_json(made))))
    assert replace(back, phases=()) == replace(made, phases=())
    assert [shape(phase) for phase in back.phases] == [shape(phase) for phase in made.phases]


def test_the_file_is_written_whole_and_read_back(tmp_path: Path) -> None:
    path = tmp_path / "report.json"
    write_document(document(), str(path))
    assert [one.name for one in tmp_path.iterdir()] == ["report.json"]
    assert read_document(str(path)) == document()


def test_each_window_is_a_line_of_the_file(tmp_path: Path) -> None:
    log = WindowLog(Window(second, second + 1, {"READ": WindowSeries(CoarseCounts())}) for second in range(3))
    summary = Summary("run", 0, 1, 0, 1, None, Accounting(), {}, {})
    phases = (replace(summary, windows=log), summary, replace(summary, windows=log[:1]))
    path = tmp_path / "report.json"
    write_document(document(*phases), str(path))
    assert read_document(str(path)) == document(*(replace(phase, windows=tuple(phase.windows)) for phase in phases))
    assert json.loads(path.read_text()) == to_json(document(*phases)) | {"environment": ANY}
    assert len([line for line in path.read_text().splitlines() if '{"READ":["AAAA"]},{}]' in line]) == 4


def test_windows_that_are_read_are_in_memory_only_if_the_disk_is_full(monkeypatch: pytest.MonkeyPatch) -> None:
    windows = tuple(Window(second, second + 1) for second in range(3))
    data = to_json(document(Summary("run", 0, 1, 0, 1, None, Accounting(), {}, {}, windows=windows)))
    assert isinstance(from_json(data).phases[0].windows, WindowLog)

    def full(_log: WindowLog, _window: Window) -> None:
        _log.problem = "No space left on device"

    monkeypatch.setattr(WindowLog, "append", full)
    assert from_json(data).phases[0].windows == windows


def test_a_folder_that_is_not_there(tmp_path: Path) -> None:
    with pytest.raises(RunError, match=r"cannot be written: No such file"):
        write_document(document(), str(tmp_path / "no" / "report.json"))
    assert list(tmp_path.iterdir()) == []


def test_a_link_stays(tmp_path: Path) -> None:
    """Otherwise ``--json /dev/stdout`` or ``--json /dev/null`` would replace it by a file."""
    link = tmp_path / "link.json"
    link.symlink_to(tmp_path / "report.json")
    check_writable(str(link))
    write_document(document(), str(link))
    assert link.is_symlink()
    assert read_document(str(tmp_path / "report.json")) == document()


def test_a_link_to_a_new_file_keeps_secrets_private(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "new")
    write_whole(str(tmp_path / "link"), ["text"], private=True)
    assert (tmp_path / "new").stat().st_mode & 0o777 == 0o600


def test_a_text_with_bytes_that_are_not_utf_8_is_written(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "linked")
    for name in ("page", "link"):
        write_whole(str(tmp_path / name), [os.fsdecode(b"-P dir\xe9/workload")], private=False)
        assert (tmp_path / name).read_text() == "-P dir?/workload"


def test_a_name_that_cannot_be_used(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="cannot be written: File name too long"):
        check_writable(str(tmp_path / ("x" * 300)))


@pytest.mark.parametrize(
    "text", ["", "[]", "{}", '{"tool": "ycsbpy", "schema": 99}', '{"tool": "ycsbpy", "schema": 1}']
)
def test_an_invalid_report_is_refused_in_one_line(tmp_path: Path, text: str) -> None:
    path = tmp_path / "other.json"
    path.write_text(text)
    with pytest.raises(UsageError) as caught:
        read_document(str(path))
    assert "\n" not in str(caught.value)
    assert "other.json" in str(caught.value)


def test_fields_of_later_versions_are_ignored() -> None:
    report = replace(reportkit.document(), capacity=reportkit.capacity())
    data = json.loads(json.dumps(to_json(report)))
    phase, capacity = data["phases"][0], data["capacity"]
    parts = [phase["accounting"], *phase["by_kind"].values(), phase["errors"][0], phase["attempts"], phase["recovery"]]
    for part in (data, *data["events"], phase, *phase["problems"], *parts, capacity, *capacity["points"]):
        part["of_a_later_version"] = 1
    assert to_json(from_json(data)) == to_json(report)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_report_that_an_editor_has_saved(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "run.json"
    path.write_text(json.dumps(to_json(document())), encoding=encoding)
    assert read_document(str(path)).command == "run"


def test_a_report_that_is_not_there(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="cannot be read"):
        read_document(str(tmp_path / "none.json"))


def test_the_file_has_the_figures_of_each_stage(tmp_path):
    phase = replace(reportkit.summary(4), targets=((0.0, 100.0), (2.0, 100.0), (4.0, 200.0)))
    write_document(document(phase), str(tmp_path / "r.json"))
    assert len(json.loads((tmp_path / "r.json").read_text())["phases"][0]["stages"]) == 2
