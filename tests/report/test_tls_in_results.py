"""Results say whether TLS was on, and comparisons notice a difference."""

from dataclasses import replace

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.report.formatting.brief import brief_report_footer


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    path = tmp_path_factory.mktemp("tls") / "run.json"
    ycsbpy.run("workloadc", database="memory", recordcount=10, operationcount=200, save=path)
    document = ycsbpy.read_document(path)
    return lambda **facts: replace(document, driver={**document.driver, **facts})


@pytest.mark.parametrize(
    ("facts", "shown"),
    [
        ({"tls": "on", "address": "127.0.0.1:1"}, "on"),
        ({"tls": "off", "address": "db:1"}, "off"),
        ({"tls": "off", "address": "127.0.0.1:1"}, None),
        ({"address": "db:1"}, None),
    ],
)
def test_a_brief_result_names_tls_unless_it_is_off_on_this_machine(report, facts, shown):
    assert dict(brief_report_footer(report(**facts))).get("TLS") == shown


@pytest.mark.parametrize("command", ["compare", "report"])
@pytest.mark.parametrize(("old", "is_named"), [({"tls": "off"}, True), ({"tls": "on"}, False), ({}, False)])
def test_a_difference_in_tls_is_named_if_both_reports_know(report, command, old, is_named, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ycsbpy.write_document(report(**old), "old.json")
    ycsbpy.write_document(report(tls="on", build="new"), "new.json")
    result = CliRunner().invoke(app, [command, "old.json", "new.json"])
    assert (result.exit_code, "TLS was on" in result.output or "tls went" in result.output) == (0, is_named)
