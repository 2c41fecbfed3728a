"""A scenario with tables of its own is refused on TiKV, with the databases that fit."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

DOCUMENTS = """import ycsbpy
s = ycsbpy.Scenario("s", tables=["post"])
@s.operation
async def view(db, draw):
    await db.command({"find": "post"})
"""


@pytest.mark.parametrize(
    ("file", "example"),
    [
        ("tpcb", "load postgres://USER@HOST/DATABASE -P tpcb"),
        ("leaderboard", "load redis://HOST -P leaderboard"),
        ("my posts.py", "run mongodb://HOST/DATABASE -P 'my posts.py'"),
    ],
)
def test_the_refusal_has_a_command_for_a_database_that_fits(file, example, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my posts.py").write_text(DOCUMENTS)
    result = CliRunner().invoke(app, ["run", "-P", file, "--dry-run"])
    assert result.exit_code == 2
    assert example in result.stderr
