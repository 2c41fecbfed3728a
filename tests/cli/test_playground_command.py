"""The output and the error messages of the playground's commands."""

from __future__ import annotations

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.cli.subcommands.playground import format_process_table
from ycsbpy.databases.tikv.playground.topology import Display, Role, Row, Topology


def test_display() -> None:
    rows = (
        Row("pd-0", Role.PD, 84518, 63.46, address="h:1"),
        Row(
            "tikv-0", Role.TIKV, 9, 1.0, ended="signal 9", address="h:2", store_id=4, state="Down", regions=3, leaders=0
        ),
    )
    shown = Display(Topology("t", "tiup"), rows)
    assert format_process_table(shown, verbose=False) == [
        "Pid    Role  Uptime",
        "---    ----  ------",
        "84518  pd    1m3.5s",
        "9      tikv  signal 9",
    ]
    assert format_process_table(shown, verbose=True)[-1].split() == [
        "9", "tikv", "signal", "9", "tikv-0", "4", "h:2", "Down", "3", "0",
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("arguments", "status", "text"),
    [
        (["playground", "start"], 2, '"ycsbpy playground" starts a cluster'),
        (["playground", "display"], 4, "no playground is running"),
        (["playground", "scale-in"], 2, "choose a store"),
        (["playground", "stop", "-T", "a/b"], 2, "a tag has"),
        (["playground", "--kv", "0"], 2, "0 is not in the range"),
        (["playground", "--pd.port", "99999"], 2, "is not in the range"),
        (["clean"], 2, "give the tags of the playgrounds to clean, or --all"),
        (["clean", "x", "--all"], 2, "give the tags of the playgrounds to clean, or --all"),
        (["clean", "nobody"], 4, "no playground named nobody"),
        (["playground", "v7.1.0", "--backend", "none"], 2, 'unknown backend "none"'),
    ],
)
def test_what_is_refused(
    arguments: list[str], status: int, text: str, tmp_path: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    result = CliRunner().invoke(app, arguments)
    assert (result.exit_code, text in result.output) == (status, True), result.output
    assert "Traceback" not in result.output
