"""The command ``ycsbpy properties``: lists and describes properties."""

import json
import shutil
import sys
import textwrap
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.completion import completers
from ycsbpy.cli.terminal.columns import format_columns
from ycsbpy.config.properties import PROPERTIES, find_property
from ycsbpy.config.property_docs import describe_allowed_values, format_ycsb_compatibility, unsupported_values
from ycsbpy.errors import UsageError, did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.config.property_class import Property

MAX_LINE_WIDTH = 100


@click.command()
@click.argument("name", required=False, shell_complete=completers.complete_property_names)
@click.option("--search", metavar="TEXT", help="Show properties with this text in their name or meaning.")
@click.option("--json", "as_json", is_flag=True, help="Print as JSON.")
def properties(name: str | None, search: str | None, as_json: bool) -> None:
    """List all properties, describe one, or search for a text.

    The name of a database lists the properties of its driver.

    \b
    ycsbpy properties
    ycsbpy properties requestdistribution
    ycsbpy properties --search scan
    ycsbpy properties mysql
    """
    if name and search:
        raise UsageError("properties: use either a name or --search, not both")
    driver_entries = _driver_properties(name) if name and find_property(name) is None else {}
    if name and (not driver_entries or "." in name.rpartition(":")[2]):
        entry = find_property(name) or driver_entries.get(name)
        if entry is None:
            known = [*driver_entries, *(entry.name for entry in PROPERTIES)]
            raise UsageError(f'unknown property "{name}"{did_you_mean(name, known)}')
        click.echo(json.dumps(_property_to_json(entry), indent=2) if as_json else "\n".join(_format_details(entry)))
        return
    entries = [
        entry for entry in driver_entries.values() or PROPERTIES if search is None or _matches_search(entry, search)
    ]
    if not entries:
        raise UsageError(f'no property has "{search}" in its name or meaning')
    if as_json:
        click.echo(json.dumps([_property_to_json(entry) for entry in entries], indent=2))
    elif sys.stdout.isatty():
        click.echo("\n".join(format_property_list(entries, min(MAX_LINE_WIDTH, shutil.get_terminal_size().columns))))
    else:
        rows = [
            (entry.name, _format_default(entry), format_ycsb_compatibility(entry), _first_sentence(entry))
            for entry in entries
        ]
        click.echo("\n".join(format_columns(("Property", "Default", "Known to", "Meaning"), rows)))


def _driver_properties(name: str) -> dict[str, Property]:
    from ycsbpy.drivers.registry import DATABASE_TIKV, driver_class, driver_names
    from ycsbpy.drivers.user_drivers import is_class_name

    if not is_class_name(name):
        name = name.partition(".")[0]
        if name == DATABASE_TIKV or name not in driver_names():
            return {}
    return {entry.name: entry for entry in driver_class(name).properties}


def format_property_list(entries: Iterable[Property], width: int) -> list[str]:
    """Format the properties for a terminal: name and default on one line, the meaning below."""
    lines = []
    for entry in entries:
        lines.append(f"{entry.name}={'' if entry.default is None else entry.default}")
        lines += textwrap.wrap(_first_sentence(entry), width, initial_indent="    ", subsequent_indent="    ")
    return lines


def _matches_search(entry: Property, text: str) -> bool:
    return text.lower() in f"{entry.name} {entry.meaning} {entry.ignored}".lower()


def _format_default(entry: Property) -> str:
    return "(unset)" if entry.default is None else entry.default or '""'


def _first_sentence(entry: Property) -> str:
    text = f"no effect here: {entry.ignored}" if entry.ignored else entry.meaning
    return text.partition(". ")[0].rstrip(".")


def _format_details(entry: Property) -> list[str]:
    details = [
        ("values", describe_allowed_values(entry)),
        ("default", f"unset: {entry.unset}" if entry.default is None else _format_default(entry)),
        ("why", entry.differs),
        ("flag", entry.flag),
        ("known to", format_ycsb_compatibility(entry)),
        ("not yet", ", ".join(unsupported_values(entry))),
        ("refused", " ".join(refusal.sentence for refusal in entry.refused)),
        ("no effect", entry.ignored),
        ("example", f"{entry.name}={entry.example}" if entry.example else ""),
    ]
    width = min(MAX_LINE_WIDTH, shutil.get_terminal_size().columns) if sys.stdout.isatty() else MAX_LINE_WIDTH
    lines = [entry.name, *textwrap.wrap(entry.meaning, width)]
    for title, text in details:
        if text:
            lines += textwrap.wrap(text, width, initial_indent=f"  {title:<10}", subsequent_indent=" " * 12)
    return lines


def _property_to_json(entry: Property) -> dict[str, Any]:
    return {
        "name": entry.name,
        "section": entry.section.value,
        "values": describe_allowed_values(entry),
        "choices": list(entry.choices),
        "default": entry.default,
        "meaning": entry.meaning,
        "known_to": [tool.value for tool in entry.tools],
        "flag": entry.flag,
        "not_in_this_version": unsupported_values(entry),
        "ignored": entry.ignored,
    }
