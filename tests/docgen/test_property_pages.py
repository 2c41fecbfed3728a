"""The workload template and the page of properties are up to date, and the template is a valid file."""

from __future__ import annotations

import pkgutil
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config import PROPERTIES, load_config
from ycsbpy.docgen.properties import RENDERERS_BY_OUTPUT_PATH, main, properties_page, render_default_properties_file
from ycsbpy.drivers.server_names import SERVER_DRIVERS

if TYPE_CHECKING:
    import pytest

PROJECT = Path(__file__).parents[2]


def test_the_files_in_the_checkout_are_what_the_table_says(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--check", "--root", str(PROJECT)]) == 0, capsys.readouterr().err


def test_check_finds_a_difference_and_writing_mends_it(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--check", "--root", str(tmp_path)]) == 1
    assert main(["--root", str(tmp_path)]) == 0
    assert main(["--check", "--root", str(tmp_path)]) == 0
    for name in RENDERERS_BY_OUTPUT_PATH:
        path = tmp_path / name
        path.write_text(path.read_text() + "#\n")
        capsys.readouterr()
        assert main(["--check", "--root", str(tmp_path)]) == 1
        assert capsys.readouterr().err.startswith(f"{name} is out of date")
        main(["--root", str(tmp_path)])


def test_the_template_is_all_defaults(tmp_path: Path) -> None:
    path = tmp_path / "workload_template"
    path.write_text(render_default_properties_file())
    config = load_config([str(path)])
    assert config.warnings == ()
    assert config.non_default() == {}
    written = {name for name in config.settings if config.was_set(name)}
    changing_retries = {"giveupafter", "core_workload_insertion_retry_limit", "core_workload_insertion_retry_interval"}
    assert written == {entry.name for entry in PROPERTIES if entry.default and not entry.ignored} - changing_retries


def test_every_alternative_in_the_template_works(tmp_path: Path) -> None:
    """Each commented line is valid if it is enabled."""
    offered = [
        line[1:] for line in render_default_properties_file().splitlines() if line[:1] == "#" and line[1:2].isalpha()
    ]
    assert len(offered) > 20
    names = set()
    for line in offered:
        (tmp_path / "one").write_text(line + "\n")
        config = load_config([str(tmp_path / "one")])
        names.add(line.partition("=")[0])
        assert config.warnings == ()
    assert {"requestdistribution", "tikv.pd", "insertcount", "seed"} <= names


def test_every_property_is_on_the_page_and_in_the_template() -> None:
    page, template = properties_page(), render_default_properties_file()
    for entry in PROPERTIES:
        assert f"| `{entry.name}` |" in page
        assert entry.name in template


def test_the_properties_of_each_database_are_on_the_page() -> None:
    page = properties_page()
    for server in SERVER_DRIVERS.values():
        for entry in pkgutil.resolve_name(server.driver).properties:
            assert page.count(f"\n| `{entry.name}` |") == 1


def test_the_template_is_easy_to_read() -> None:
    assert max(len(line) for line in render_default_properties_file().splitlines()) <= 110
