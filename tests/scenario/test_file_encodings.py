"""Scenarios, workload classes and their SQL files, in the encodings that editors save."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError
from ycsbpy.scenario.script import ScenarioSourceFile
from ycsbpy.scenario.source_literals import collect_literals

SCENARIO = """# Größe
import ycsbpy
s = ycsbpy.Scenario("s")

@s.operation
async def read(db, draw):  # für später
    await db.sql("VALUE # no comment")
"""
WORKLOAD = """import ycsbpy
class Mine(ycsbpy.Workload):  # Größe
    label = "größe"
"""


@pytest.fixture
def load(tmp_path):
    def load(text, encoding):
        (tmp_path / "s.py").write_bytes(text.encode(encoding))
        return ScenarioSourceFile.read(str(tmp_path / "s.py")).load()

    return load


def literals_of(scenario):
    return collect_literals(scenario.operations.values())


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_way_of_saving_changes_nothing(load, tmp_path, encoding):
    assert load(WORKLOAD.replace("\n", "\r\n"), encoding).label == "größe"
    (tmp_path / "a.sql").write_bytes("DROP TABLE größe\r\n".encode(encoding))
    scenario = load(SCENARIO.replace("VALUE # no comment", "a.sql"), encoding)
    assert literals_of(scenario) == ["a.sql", "DROP TABLE größe\n"]


def test_a_comment_may_have_any_encoding(load):
    assert literals_of(load(SCENARIO, "latin-1")) == ["VALUE # no comment"]


def test_a_value_in_another_encoding_needs_a_declaration(load):
    text = SCENARIO.replace("no comment", "größe")
    with pytest.raises(UsageError, match=r"s\.py:7: .*save the file as UTF-8"):
        load(text, "latin-1")
    assert literals_of(load(f"# coding: latin-1\n{text}", "latin-1")) == ["VALUE # größe"]


def test_the_source_lines_are_those_of_the_version_that_was_read_last(load):
    for value in "aba":
        assert literals_of(load(SCENARIO.replace("VALUE", value), "utf-8")) == [f"{value} # no comment"]


@pytest.mark.parametrize("encoding", ["utf-16", "latin-1"])
@pytest.mark.parametrize(
    "arguments",
    ["memory -P s.py", "memory -P workloada -p workload=saved_module:Mine", "saved_module:Mine -P workloada"],
)
def test_a_module_that_python_cannot_import_gets_advice(tmp_path, monkeypatch, encoding, arguments):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "saved_module.py").write_bytes(WORKLOAD.encode(encoding))
    (tmp_path / "s.py").write_text("import saved_module")
    done = CliRunner().invoke(app, ["run", *arguments.split()], catch_exceptions=False)
    assert (done.exit_code, "as UTF-8" in done.output) == (2, True), done.output
