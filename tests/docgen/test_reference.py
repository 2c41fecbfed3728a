"""The reference pages contain every command and every public name."""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path

import ycsbpy
from ycsbpy.cli.app import COMMANDS
from ycsbpy.docgen import api_reference
from ycsbpy.docgen.api_pages import MAIN_REFERENCE_PAGES
from ycsbpy.docgen.reference import render_cli_reference

WRITTEN = Path(__file__).parents[2] / "docs/reference/cli.md"


def headings(text: str) -> list[str]:
    return [line for line in text.splitlines() if line.startswith("## ")]


def test_the_page_in_the_checkout_has_every_command() -> None:
    """The line breaks depend on click's version, so they are compared only for a known version."""
    assert headings(WRITTEN.read_text()) == headings(render_cli_reference())
    assert {f"## ycsbpy {name}" for name in COMMANDS} <= set(headings(render_cli_reference()))
    assert "## ycsbpy playground scale-out" in headings(render_cli_reference())


def test_the_python_page_has_what_the_package_exports() -> None:
    """The page can be read without building the site."""
    text = "".join(api_reference.render_api_reference_pages()[f"api/{page.file}"] for page in MAIN_REFERENCE_PAGES)
    here = {name for name in ycsbpy.__all__ if f"## {name}\n" in text}
    assert set(ycsbpy.__all__) - here == {"__version__"}
    assert all(f"## {name}\n" in text for name in ("Glance", "Recovery"))  # parts of a Summary
    assert "`met: bool`" in text  # whether an objective is met
    assert ":::" not in text


def test_the_python_page_defines_the_types_that_it_names() -> None:
    """Results and aliases of signatures, and the types of their fields."""
    others = api_reference.render_api_reference_pages()["api/other-types.md"]
    assert all(f"## {name}\n" in others for name in ("Dropped", "Files", "Verification", "CapacityPoint"))
    assert "## Summary\n" not in others


def test_each_documented_import_works_and_appears_once() -> None:
    imports = re.findall(
        r"(?m)^`from (\S+) import (\w+)`$", "".join(api_reference.render_api_reference_pages().values())
    )
    assert len(imports) == len(set(imports)) > 100
    assert [name for module, name in imports if name not in import_module(module).__all__] == []
