"""The reference pages contain every command and every public name."""

from __future__ import annotations

from pathlib import Path

import ycsbpy
from ycsbpy.cli.app import COMMANDS
from ycsbpy.docgen import api_reference
from ycsbpy.docgen.reference import page

WRITTEN = Path(__file__).parents[2] / "docs" / "cli.md"


def headings(text: str) -> list[str]:
    return [line for line in text.splitlines() if line.startswith("## ")]


def test_the_page_in_the_checkout_has_every_command() -> None:
    """The line breaks depend on click's version, so they are compared only for a known version."""
    assert headings(WRITTEN.read_text()) == headings(page())
    assert {f"## ycsbpy {name}" for name in COMMANDS} <= set(headings(page()))
    assert "## ycsbpy playground scale-out" in headings(page())


def test_the_python_page_has_what_the_package_exports() -> None:
    """The page can be read without building the site."""
    text = api_reference.page()
    here = {name for name in ycsbpy.__all__ if f"### {name}\n" in text}
    assert set(ycsbpy.__all__) - here == {"__version__"}
    assert all(f"### {name}\n" in text for name in ("Glance", "Recovery"))  # parts of a Summary
    assert "`met: bool`" in text  # whether an objective is met
    assert ":::" not in (WRITTEN.parent / "api.md").read_text()


def test_the_python_page_defines_the_types_that_it_names() -> None:
    """Results and aliases of signatures, and the types of their fields."""
    others = api_reference.page().partition("## Other types")[2]
    assert all(f"### {name}\n" in others for name in ("Dropped", "Files", "Verification", "CapacityPoint"))
    assert "### Summary\n" not in others
