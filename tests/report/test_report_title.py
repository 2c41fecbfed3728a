"""The title of a page says what was measured."""

import re
from dataclasses import replace

import pytest

import ycsbpy
from ycsbpy.comparison.run import ReportTitle
from ycsbpy.report.document import read_document
from ycsbpy.report.formatting.report_title import describe_subject, format_report_title

SMALL = {"database": "memory", "recordcount": 10, "operationcount": 50, "threads": 2, "seed": 1}


class Lookups(ycsbpy.Workload):
    table = "usertable"

    def draw(self, phase, number):
        kind = ycsbpy.OpKind.INSERT if phase is ycsbpy.Phase.LOAD else ycsbpy.OpKind.READ
        return ycsbpy.Operation(number, kind, b"key", values={"field0": b"x"})


def title(page):
    return re.search(r"<title>(.*?) · ", page.read_text())[1]


@pytest.mark.parametrize(
    ("command", "files", "more", "expected"),
    [
        (ycsbpy.load, "workloada", {}, "A load"),
        (ycsbpy.run, "workloadf", {}, "Workload F"),
        (ycsbpy.run, "workloada", {"readproportion": 0.7, "updateproportion": 0.3}, "READ and UPDATE"),
        (ycsbpy.run, "workloada", {"workload": Lookups()}, "Workload Lookups"),
    ],
)
def test_the_title_names_the_work(tmp_path, command, files, more, expected) -> None:
    command(files, save=tmp_path / "page.html", **SMALL, **more)
    assert title(tmp_path / "page.html") == f"{expected} on memory, 2 clients"


def test_a_replay_is_not_named_after_its_property_file(tmp_path) -> None:
    (tmp_path / "trace.csv").write_text("key,op,size\na,set,10\n")
    ycsbpy.replay(tmp_path / "trace.csv", "workloada", save=tmp_path / "page.html", **SMALL)
    assert title(tmp_path / "page.html") == "A trace on memory, 2 clients"


def test_an_older_replay_is_known_by_its_command_line(tmp_path) -> None:
    ycsbpy.run("workloada", save=tmp_path / "run.json", **SMALL)
    document = replace(read_document(str(tmp_path / "run.json")), environment={"arguments": ["replay", "a.trace"]})
    assert describe_subject(document).work == "a trace"


def test_several_subjects_are_listed() -> None:
    first = ReportTitle("workload A", "TiKV", "8 clients", "A")
    second = ReportTitle("workload B", "Redis 8.0", "8 clients", "B")
    assert format_report_title([first, second]) == "Workloads A and B on TiKV and Redis 8.0, 8 clients"
    assert format_report_title([first, first._replace(clients="1 client")]) == "Workload A on TiKV"
    assert format_report_title(first._replace(work=f"scenario {number}") for number in range(7)).startswith(
        "7 workloads on"
    )
