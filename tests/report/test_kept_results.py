"""Earlier files stay until their successors are complete, and results survive a full disk."""

import re
from pathlib import Path

import pytest
import reportkit
from click.testing import CliRunner

from ycsbpy import Series, make_config, read_document
from ycsbpy.cli.app import app
from ycsbpy.config import Latency, OutputSettings
from ycsbpy.errors import RunError
from ycsbpy.report.export.measurement_writers import open_measurement_writers
from ycsbpy.report.files import write_whole

FILES = {"measurement.hlog": "h", "history": "c", "measurement.raw.output_file": "r", "exportfile": "e"}


def contents(folder):
    return {path.name: path.read_text() for path in folder.iterdir()}


@pytest.mark.parametrize("name", ["file", "link"])
def test_a_file_is_replaced_whole_and_keeps_its_mode(tmp_path, name):
    (tmp_path / "file").write_text("earlier")
    (tmp_path / "file").chmod(0o640)
    (tmp_path / "link").symlink_to("file")

    def parts():
        yield "half"
        raise OSError(28, "No space left on device")

    with pytest.raises(RunError, match="No space"):
        write_whole(str(tmp_path / name), parts(), private=False)
    assert contents(tmp_path) == {"file": "earlier", "link": "earlier"}
    write_whole(str(tmp_path / name), ["new"], private=False)
    assert contents(tmp_path) == {"file": "new", "link": "new"}
    assert (tmp_path / "file").stat().st_mode & 0o777 == 0o640


def test_a_file_that_is_open_as_an_output_is_not_replaced(tmp_path):
    with (tmp_path / "out").open("w+") as file:
        write_whole(f"/dev/fd/{file.fileno()}", ["new"], private=False)
        assert file.read() == "new"


@pytest.mark.parametrize("ends", [True, False])
def test_the_files_of_a_phase_replace_earlier_ones_at_its_end(tmp_path, monkeypatch, ends):
    monkeypatch.chdir(tmp_path)
    earlier = dict.fromkeys([*FILES.values(), "READ.hdr"], "earlier")
    for name in earlier:
        Path(name).write_text("earlier")
    config = make_config({**FILES, "measurementtype": "hdrhistogram+raw", "hdrhistogram.fileoutput": True})
    summary = reportkit.summary(1)
    with open_measurement_writers(OutputSettings.from_config(config), Latency.OP) as files:
        for sink in files.sinks.histogram_sinks:
            sink.add_window_latencies(0, 10**9, {"READ": Series(summary.series["READ"].service)}, {})
        assert contents(tmp_path).items() >= earlier.items()
        if ends:
            assert files.finish(summary).problems == []
    assert {name: text != "earlier" for name, text in contents(tmp_path).items()} == dict.fromkeys(earlier, ends)


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs a device that is always full")
def test_a_full_disk(tmp_path, monkeypatch, cluster):
    monkeypatch.chdir(tmp_path)
    for name in ("r.json", "r.html", "r.acks"):
        Path(name).symlink_to("/dev/full")
    table = ["--pd", cluster.endpoints[0], "--table", "fulldisk", "-p", "recordcount=9", "-p", "dataintegrity=strict"]
    done = CliRunner().invoke(app, ["load", *table, "--json", "r.json", "--report", "r.html", "--log", "r.acks"])
    assert done.exit_code == 1
    log, page, report = sorted(set(re.findall(r"saved as (\S+)", done.output)), key=lambda path: Path(path).name)
    assert read_document(report).phases[0].accounting.ok == 9
    assert "INSERT" in Path(page).read_text()
    assert CliRunner().invoke(app, ["verify", "data", *table, "--log", log]).exit_code == 0
