"""Inputs beyond the limits are refused with one line, before any work."""

import pytest
from click.testing import CliRunner
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from ycsbpy.cli.app import app
from ycsbpy.config import PROPERTY_TABLE, RunSettings, WorkloadSettings, load_config, memory_limit
from ycsbpy.errors import UsageError


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limits")
    with (folder / "sparse").open("wb") as file:
        file.truncate(2**32)
    (folder / "many").write_text("".join(f"p{number}=1\n" for number in range(60_000)))
    (folder / "doubling").write_text("label=${p0}\n" + "".join(f"p{n}=${{p{n + 1}}}${{p{n + 1}}}\n" for n in range(60)))
    return folder


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("load memory -P sparse", "the limit is 1 MiB"),
        ("replay sparse memory", "the limit is 65 MiB"),
        ("verify history sparse", "the limit is 1 MiB"),
        ("load memory -P many --lenient", "the limit is 10,000"),
        ("load memory -P doubling", "100 times"),
        ("load memory -P workloada -p fieldlength=100000000", "the limit is 67108864"),
        ("load memory -P workloada -p fieldlength=10000 -p batch.size=65536", "the limit is 268435456"),
        ("load memory -P workloada -p fieldlength=500000 --threads 500", "the records in flight would need"),
        ("run memory -P workloada --threads 1000000", "the most is 100000"),
        ("run memory -P workloada -p recordcount=1000000000000", "the limit here is 3.0 GiB"),
        ("trace -P workloadc --seed 1 --from 9999999999 --target 1 --arrivals poisson", "this rate is 8640000"),
        ("trace -P workloadd --seed 1 --from 1000000000000", "the limit is 100000000"),
    ],
)
def test_limits(folder, monkeypatch, line, message):
    monkeypatch.chdir(folder)
    monkeypatch.setattr(memory_limit, "memory_limit", lambda: 3 * 2**30)
    result = CliRunner().invoke(app, line.split())
    assert result.exit_code == 2, result.output
    [error] = result.output.splitlines()
    assert message in error


def test_explain_draws_fewer_records_if_they_are_large():
    result = CliRunner().invoke(app, ["explain", "memory", "-P", "workloadc", "-p", "fieldlength=1000000"])
    assert "(of 214 drawn)" in result.output


def test_many_warnings_are_counted():
    warnings = load_config(overrides=[f"p{number}=1" for number in range(5000)], lenient=True).warnings
    assert warnings[20:] == ("further warnings about properties: 4,980",)


PIECES = [
    "",
    "0",
    "1",
    "-1",
    "9" * 19,
    "e9999999",
    "inf",
    "s",
    "d",
    "%",
    ",",
    ":",
    "${",
    "}",
    "${label}",
    "\\",
    "\\u00",
    "é",
]
VALUES = st.lists(st.sampled_from(PIECES), max_size=3).map("".join)


@seed(1)
@settings(max_examples=200, deadline=None)
@given(values=st.dictionaries(st.sampled_from(sorted(PROPERTY_TABLE)), VALUES, min_size=1, max_size=2))
def test_any_property_file_is_read_or_refused_in_one_line(folder, values):
    (folder / "any").write_text("".join(f"{name}={text}\n" for name, text in values.items()))
    try:
        config = load_config(["workloada", str(folder / "any")])
        lines = RunSettings.from_config(config, "run").warnings + WorkloadSettings.from_config(config).warnings
    except UsageError as error:
        lines = (str(error),)
    assert all(line.isprintable() for line in lines)
