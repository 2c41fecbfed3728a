"""Says which work each shipped model sends, so that its file can change without breaking what users have stored.

Sweeps and comparisons recognise a user's scenario by the checksum of its file. A shipped model declares its checksum
here instead, and keeps it as long as a run with the same settings sends the same work. So a model may get faster code,
and new parameters and operations whose defaults change nothing. ``test_model_identity.py`` records each model's work.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.shipped_workloads import shipped_models

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.script import Script

__all__ = ["CHECKSUM", "IDENTITIES", "Identity", "identity_of", "model_with_checksum"]

CHECKSUM = "scenario.checksum"
"""The property by which a result says what has been run."""


class Identity(NamedTuple):
    """What releases have stored about a model."""

    checksum: str
    """Choose a new one if the work changes. Until 0.5.0, it was that of the file."""
    table_parameters: tuple[str, ...] = ()
    """The parameters that the descriptions of its tables have always had. Never add one: a table that was loaded
    before a parameter existed counts as loaded with its default, or with its value in ``earlier_values``."""
    checksum_in_0_4: str = ""
    """If the file of version 0.4.0 was another one, with the same work."""
    earlier_values: tuple[tuple[str, str], ...] = ()
    """New parameters whose defaults change the load, each with the value that loads as earlier releases did."""
    checksum_in_0_6: str = ""
    """If version 0.6.0 sent other statements. Its sweeps continue, with a warning."""


IDENTITIES = {
    "economy": Identity("4d80243a", ("balance",)),
    "filesystem": Identity("621efdea", ("directories",)),
    "indexed": Identity("151839fe"),
    "leaderboard": Identity("2b402e60"),
    "oltp": Identity(
        "e0d34c9f",
        ("tables",),
        checksum_in_0_4="8fcf0ee2",
        earlier_values=(
            ("auto_inc", "false"),
            ("index_first", "true"),
            ("parallel_tables", "false"),
            ("rows_in_turn", "1000"),
        ),
    ),
    "sessions": Identity("afee23d9", ("lifetime", "size")),
    "tpcb": Identity("8f6f8ff2", checksum_in_0_4="c1bbaeab", earlier_values=(("index_first", "true"),)),
    "tpcc": Identity("c3a9e517", ("customers", "items", "warehouses"), checksum_in_0_6="7451d53a"),
}


def identity_of(source: Script | Scenario) -> Identity | None:
    """The identity of a shipped model; ``None`` for any other scenario, also for a copy of a model's file."""
    path = Path(getattr(source, "path", ""))
    if path.stem in IDENTITIES and shipped_models().get(path.stem) == path:
        return IDENTITIES[path.stem]
    return None


def model_with_checksum(checksum: str) -> str | None:
    """The name of the shipped model that sends the same work as a result with this checksum."""
    names = (name for name, each in IDENTITIES.items() if checksum in (each.checksum, each.checksum_in_0_4))
    return next(names, None) if checksum else None
