"""A damaged report is refused in one line by all commands that read reports."""

import base64
import json
import zlib
from functools import reduce
from operator import getitem

import pytest
import reportkit
from click.testing import CliRunner
from hypothesis import given, seed
from hypothesis import strategies as st
from releases import RELEASED, RELEASES

from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.report.document import read_document, to_json

GONE = object()
VALUES = [GONE, None, True, 0, -1, 0.5, 1e-320, 1e308, 2**62, 10**23, "", "x", "\x1b[2J\ud800", [], [[]], {}, {"a": 1}]


@pytest.fixture(scope="module")
def reports():
    old, shard = (json.loads((RELEASED / release / "report.json").read_text()) for release in RELEASES[:2])
    shard["config"]["shard"] = "0/1"
    shard["everything"] = {name: shard["everything"][name] for name in ("target", "slo", "allowerrors", "giveupafter")}
    old["everything"] = shard["everything"]
    full = to_json(reportkit.document(66))
    del full["phases"][0]["windows"][1:-2]
    search = {**shard, "command": "capacity", "capacity": to_json_value(reportkit.capacity())}
    return [json.dumps(data) for data in (old, shard, full, search)]


def places(value, place=()):
    for key, part in value.items() if isinstance(value, dict) else enumerate(value[:4]):
        yield (*place, key)
        if isinstance(part, dict | list):
            yield from places(part, (*place, key))


def damaged(text, place, value):
    data = json.loads(text)
    owner = reduce(getitem, place[:-1], data)
    if value is GONE:
        del owner[place[-1]]
    else:
        owner[place[-1]] = value
    return json.dumps(data)


def answers(path):
    for arguments in (["report"], ["compare", str(RELEASED / "aa55b3b" / "report.json")], ["merge"]):
        done = CliRunner().invoke(app, [*arguments, str(path)], catch_exceptions=False, color=True)
        assert "\x1b[2J" not in done.output
        assert done.exit_code != 2 or done.output.count("\n") == 1
        yield done


@seed(1)
@given(st.data())
def test_any_value_anywhere(reports, tmp_path_factory, data):
    text = reports[data.draw(st.integers(0, len(reports) - 1))]
    place, value = data.draw(st.sampled_from(list(places(json.loads(text))))), data.draw(st.sampled_from(VALUES))
    path = tmp_path_factory.getbasetemp() / "damaged.json"
    path.write_text(damaged(text, place, value))
    assert len(list(answers(path))) == 3


@pytest.mark.parametrize(
    ("place", "value", "reason"),
    [
        (("phases", 0, "elapsed_ns"), "1", "phases.0.elapsed_ns is a text, but must be a whole number"),
        (("phases", 0, "elapsed_ns"), -1, "phases.0.elapsed_ns has an impossible value"),
        (("phases", 0, "target"), float("inf"), "phases.0.target is infinite or too large"),
        (("phases", 0, "clients"), GONE, "phases.0.clients is missing"),
        (("config",), [], "config is a list, but must be an object"),
        (("capacity",), to_json_value(reportkit.capacity()) | {"rate": -1}, "capacity has an impossible value"),
        (("phases",), [{}] * 17, "the limit is 16"),
    ],
)
def test_the_message_names_the_field(reports, tmp_path, place, value, reason):
    (tmp_path / "r.json").write_text(damaged(reports[1], place, value))
    assert [(done.exit_code, reason in done.output) for done in answers(tmp_path / "r.json")] == [(2, True)] * 3


@pytest.mark.parametrize(
    ("size", "reason"), [(100_000, "nested too deeply"), (2**30, "not a text"), (2**32, "too large")]
)
def test_deep_and_sparse_files(tmp_path, size, reason):
    with (tmp_path / "r.json").open("w") as file:
        file.write("[" * 100_000)
        file.truncate(size)
    assert [(done.exit_code, reason in done.output) for done in answers(tmp_path / "r.json")] == [(2, True)] * 3


def test_a_histogram_that_inflates_without_end(reports, tmp_path):
    packed = base64.b64encode(bytes(8) + zlib.compress(bytes(10**6))).decode()
    (tmp_path / "r.json").write_text(
        damaged(reports[1], ("phases", 0, "series", "READ", "service", "histogram"), packed)
    )
    with pytest.raises(UsageError, match=r"READ\.service is damaged"):
        read_document(str(tmp_path / "r.json"))
