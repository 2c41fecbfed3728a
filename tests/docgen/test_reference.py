"""The reference pages contain every command and every public name."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

from ycsbpy.cli.app import COMMANDS
from ycsbpy.docgen import api_reference
from ycsbpy.docgen.api_pages import API_PAGES
from ycsbpy.docgen.reference import render_cli_reference

WRITTEN = Path(__file__).parents[2] / "docs/reference/cli.md"


def headings(text: str) -> list[str]:
    return [line for line in text.splitlines() if line.startswith("## ")]


def test_the_page_in_the_checkout_has_every_command() -> None:
    """The line breaks depend on click's version, so they are compared only for a known version."""
    assert headings(WRITTEN.read_text()) == headings(render_cli_reference())
    assert {f"## ycsbpy {name}" for name in COMMANDS} <= set(headings(render_cli_reference()))
    assert "## ycsbpy playground scale-out" in headings(render_cli_reference())


NAMES = [entry for page in API_PAGES for entry in page.names]


def section(page, name):
    return api_reference.render_api_reference_pages()[f"api/{page}.md"].split(f"\n## {name}\n")[1].split("\n## ")[0]


def test_the_api_is_small_and_each_name_is_exported_once():
    assert len(NAMES) == len({getattr(import_module(entry.module), entry.name) for entry in NAMES}) <= 129
    assert [entry.path for entry in NAMES if entry.name not in import_module(entry.module).__all__] == []


@pytest.mark.parametrize("module", ["ycsbpy", "ycsbpy.results"])
def test_the_api_has_what_a_module_for_users_exports(module):
    exported = set(import_module(module).__all__) - {"__version__"}
    assert {entry.name for entry in NAMES if entry.module == module} == exported


def test_a_received_type_has_attributes_but_no_constructor():
    glance = section("metrics", "Glance")
    assert "- `p95_ns: int`" in glance
    assert ("class Glance" in glance, "Glance.of" in glance) == (False, False)
    assert "def __init__(" in section("testing", "ScriptedDriver")


def test_a_class_has_the_members_of_its_internal_base():
    assert "- `has_server: " in section("drivers", "Driver")
    assert "### SyncDriver.from_config" in section("drivers", "SyncDriver")
