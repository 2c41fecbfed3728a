"""The description of a table has no secrets, so a command that needs one asks for it instead of taking another."""

import json

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import load_config, masking
from ycsbpy.errors import PropertyError
from ycsbpy.minicluster import MiniCluster
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.tables.metadata.manifest import Manifest, fill_config_from_dataset_manifest

SCENARIO = """
import ycsbpy

s = ycsbpy.Scenario("tokens", recordcount=20)
s.parameter("api_token", "usual")

@s.load
async def fill(db, draw, api_token):
    await db.put(b"k%d" % draw.number, api_token.encode())

@s.operation()
async def read(db, draw):
    await db.get(b"k0")

@s.check()
async def values(db):
    return "lengths " + str({len(value) for _, value in await db.scan(limit=100)})
"""
UNFINISHED = "load --target 5 --duration 0.5s"


@pytest.fixture(scope="module")
def cluster():
    with MiniCluster(stores=1) as running:
        yield running


@pytest.fixture
def command(cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "s.py").write_text(SCENARIO)

    def run(words, exit_code=0):
        done = CliRunner().invoke(app, f"{words} s.py --pd {cluster.pd_address} --table {tmp_path.name}")
        assert done.exit_code == exit_code, done.output
        assert "hunter" not in done.output
        return done.output

    return run


def test_resume_asks_for_the_value(command):
    command(f"{UNFINISHED} -p api_token=hunter2", 1)
    assert "secret value of api_token; pass it again" in command("load --resume", 2)
    assert "another value of api_token" in command("load --resume -p api_token=hunter22", 2)
    command("load --resume -p api_token=hunter2")
    assert "lengths {7}" in command("verify data -p api_token=hunter2")
    assert "another value of api_token" in command("run -p operationcount=1")
    assert "another value" not in command("run -p operationcount=1 -p api_token=hunter2")


@pytest.mark.release
def test_a_default_is_taken_again_unless_it_has_changed(command, tmp_path):
    command(UNFINISHED, 1)
    (tmp_path / "s.py").write_text(SCENARIO.replace("usual", "hunter3"))
    assert "secret value of api_token; pass it again" in command("load --resume", 2)
    (tmp_path / "s.py").write_text(SCENARIO)
    command("load --resume")
    assert "lengths {5}" in command("verify data")


def test_a_secret_that_has_expired_can_be_replaced(command):
    command(f"{UNFINISHED} -p api_token=hunter2", 1)
    command("load --resume -p api_token=hunter3 --force")


@pytest.mark.parametrize("given", ["", "-p signing_key=oldpass"])
def test_a_value_that_an_earlier_release_has_stored_as_no_secret_is_still_used(command, tmp_path, given):
    (tmp_path / "s.py").write_text(SCENARIO.replace("api_token", "signing_key"))
    with pytest.MonkeyPatch.context() as release:
        release.setattr(masking, "_is_name_of_secret", lambda *_, **__: False)
        command(f"{UNFINISHED} -p signing_key=oldpass", 1)
    assert "oldpass" not in command("load --resume -p signing_key=hunter2", 2)
    assert "oldpass" not in command(f"load --resume {given}")
    assert "lengths {7}" in command(f"verify data {given}")
    assert "warning" not in command(f"run -p operationcount=1 {given}")


def test_an_earlier_release_has_not_stored_whether_it_took_the_default(command):
    stored = json.loads(Manifest.from_config(load_config_with_scenario(["s.py"]), seed=1).serialize())
    del stored["secrets"]
    description = Manifest.parse(json.dumps(stored), "t")
    assert description.secret_params_missing_from_config(load_config_with_scenario(["s.py"])) == ["api_token"]
    assert (
        description.secret_params_missing_from_config(load_config_with_scenario(["s.py"], ["api_token=hunter2"])) == []
    )


def test_a_masked_property_is_not_taken_for_its_value(monkeypatch):
    monkeypatch.setenv("KEY_SECRET", "hunter2")
    loaded = load_config(overrides=["keyprefix=${KEY_SECRET}", "recordcount=5"])
    text = Manifest.from_config(loaded, seed=1).serialize()
    assert "hunter" not in text
    assert fill_config_from_dataset_manifest(loaded, text).text("keyprefix") == "hunter2"
    with pytest.raises(PropertyError, match="pass the value again"):
        fill_config_from_dataset_manifest(load_config(), text)
