"""Percentile files have HdrHistogram's numbers and the formats of other tools."""

from __future__ import annotations

import io
import random
import re
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.errors import RunError
from ycsbpy.measure.count_types import Series
from ycsbpy.measure.histogram import to_hdr
from ycsbpy.report.export.percentile_files import format_go_ycsb_percentiles, format_hgrm, write_percentile_files

if TYPE_CHECKING:
    from collections.abc import Sequence

SAMPLE = Path(__file__).parents[1] / "samples" / "go-ycsb-percentiles-export.txt"


def counted(values: Sequence[int]) -> LatencyCounts:
    counts = LatencyCounts()
    for value in values:
        counts.record(value)
    return counts


def lognormal(size: int = 5000) -> LatencyCounts:
    generator = random.Random(3)
    return counted([int(generator.lognormvariate(13, 1)) for _ in range(size)])


def table(text: str) -> list[list[float]]:
    """The numbers between the heading and the last lines."""
    return [[float(one) for one in line.split()] for line in text.splitlines() if re.match(r" +[\d.]+ ", line)]


def samples() -> dict[str, str]:
    """Files written by go-ycsb, by operation."""
    parts = re.split(r"^--- file out/pfx-(\w+)-percentiles\.txt.*\n", SAMPLE.read_text(), flags=re.MULTILINE)
    return {name: text.split("\n...")[0] for name, text in zip(parts[1::2], parts[2::2], strict=True)}


def test_hgrm_is_what_the_package_writes() -> None:
    """There are two differences, where the package is wrong: the unit of the standard deviation, and the largest
    value."""
    counts = lognormal()
    theirs = io.BytesIO()
    to_hdr(counts).output_percentile_distribution(theirs, 1_000_000)
    other = theirs.getvalue().decode().splitlines()
    ours = format_hgrm(counts).splitlines()
    assert len(ours) == len(other)
    assert ours[:2] == other[:2]
    assert ours[-1] == other[-1]
    highest = counts.max_ns / 1e6
    for mine, line in zip(ours[2:-3], other[2:-3], strict=True):
        assert mine == line or (float(line.split()[0]) > highest and mine[12:] == line[12:])


def test_percentiles_of_hgrm_are_those_of_the_histogram() -> None:
    counts = lognormal()
    lines = table(format_hgrm(counts))
    assert lines[-1][1] == 1
    assert len(lines) > 50
    for value, share, total, *_ in lines:
        rank = 100 * total / counts.total  # of the last sample that has this value
        assert value == pytest.approx(min(counts.value_at_percentile(rank), counts.max_ns) / 1e6, abs=0.0005)
        assert total >= share * counts.total - 1e-6


@pytest.mark.parametrize("operation", ["READ", "UPDATE", "TOTAL"])
def test_go_ycsbs_file_field_by_field(operation: str) -> None:
    """From the values that its file tells of we write the same file, but for what nanoseconds add to a value."""
    sample = samples()[operation]
    values: list[int] = []
    for value, _, total, _ in table(sample):
        values += [int(value) * 1000] * (int(total) - len(values))
    ours = format_go_ycsb_percentiles(counted(values))
    assert ours.splitlines()[:2] == sample.splitlines()[:2]
    mine, theirs = table(ours), table(sample)
    assert [line[1:] for line in mine] == [line[1:] for line in theirs]
    assert [line[0] for line in mine] == pytest.approx([line[0] for line in theirs], rel=1e-3)
    pattern = re.compile(r"-?[\d.]+")
    shapes = [[pattern.sub("0", line) for line in text.splitlines() if line[:1] == "#"] for text in (ours, sample)]
    assert [re.sub(" +", " ", line) for line in shapes[0]] == [re.sub(" +", " ", line) for line in shapes[1]]
    widths = [{len(line) for line in text.splitlines() if re.match(r" +[\d.]+ ", line)} for text in (ours, sample)]
    assert widths[0] == widths[1]


def test_a_file_for_each_series(tmp_path: Path) -> None:
    series = {"READ": Series(counted([1]), counted([2])), "TOTAL": Series(counted([1]))}
    written = write_percentile_files(series, f"{tmp_path}/x-", ".hgrm", format_hgrm)
    assert [name for name, _ in written] == ["READ", "Intended-READ", "TOTAL"]
    assert {Path(path).name for _, path in written} == {"x-READ.hgrm", "x-Intended-READ.hgrm", "x-TOTAL.hgrm"}
    assert (tmp_path / "x-TOTAL.hgrm").read_text() == format_hgrm(counted([1]))


def test_one_that_cannot_be_written(tmp_path: Path) -> None:
    with pytest.raises(RunError, match="cannot be written: No such file"):
        write_percentile_files({"READ": Series(counted([1]))}, f"{tmp_path}/none/", ".hgrm", format_hgrm)


def test_nothing_at_all() -> None:
    assert table(format_hgrm(LatencyCounts())) == []
    assert "Total count    =            0" in format_go_ycsb_percentiles(LatencyCounts())
