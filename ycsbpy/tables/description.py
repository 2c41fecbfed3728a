"""Describes a loaded table in the database itself, so that later commands need no properties for it.

A load writes one small record into a table of its own, outside the key range of the loaded table. It contains the
properties that determine the keys and the rows. Later commands use them (``existing_table``).
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.config import Rank
from ycsbpy.config.masking import MASK
from ycsbpy.config.settings import PROPORTIONS
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError
from ycsbpy.formats import Format
from ycsbpy.ops import Outcome
from ycsbpy.version import __version__
from ycsbpy.workload.registry import CLOSED_ECONOMY, CORE_NAMES, ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver
    from ycsbpy.ops import Result, Row

__all__ = [
    "NOTES",
    "Description",
    "answered",
    "completed",
    "description_of",
    "is_explicit",
    "read_stored",
    "text_of",
    "write_stored",
]

NOTES = "ycsbpy.tables"
"""The table that has the description of each loaded table, and the progress of its loads."""

FORMAT = Format("table description", key="format")

_PROPERTIES = (
    "profile",
    "recordcount",
    "fieldcount",
    "fieldlength",
    "fieldlengthdistribution",
    "fieldnameprefix",
    "keyprefix",
    "zeropadding",
    "insertorder",
    "dataintegrity",
)
"""The properties that determine which records a table has, and what they contain."""

_OF_LOAD = ("minfieldlength", "fieldlengthhistogram", "value.compressibility", "tikv.ttl")
"""A run may change these, but a load that is continued may not."""

_KEY_LENGTHS = {"minkeylength": "0", "maxkeylength": "0", "keylengthdistribution": "uniform"}
"""These are stored only if they have other values."""

_BUILT_IN = ("", "core", CLOSED_ECONOMY)


def description_of(config: Config) -> dict[str, str]:
    """The properties that determine which records a table has, and what they contain."""
    everything = config.everything()
    lengths = [name for name, usual in _KEY_LENGTHS.items() if everything[name] != usual]
    return {name: everything[name] for name in (*_PROPERTIES, *lengths, *_parameters(config))}


def _parameters(config: Config) -> list[str]:
    """The parameters of a scenario's load, without secrets."""
    names = config.table_properties() if isinstance(config, ConfigWithWorkload) else ()
    return [name for name in sorted(names) if MASK not in config.everything()[name]]


@dataclass(frozen=True, slots=True)
class Description:
    """What a load has stored. ``all_records`` includes those that earlier, larger loads have left. Earlier releases
    stored neither ``workload`` nor ``of_load``."""

    properties: Mapping[str, str]
    all_records: int
    seed: int | None
    workload: str
    of_load: Mapping[str, str]

    @classmethod
    def of(cls, config: Config, seed: int | None = None) -> Description:
        """Describe the load with this configuration."""
        everything, workload = config.everything(), config.text("workload")
        of_load = {name: everything[name] for name in _OF_LOAD}
        workload = "core" if workload in CORE_NAMES else workload
        return cls(description_of(config), config.integer("recordcount"), seed, workload, of_load)

    @classmethod
    def parse(cls, text: str, table: str) -> Description | None:
        """``None`` if the text is no description. Raises ``NotSupportedError`` if it has a newer version."""
        try:
            stored = json.loads(text)
            FORMAT.version_of(stored, f"table {printable(table)}")
            return cls(
                {name: str(stored[name]) for name in _PROPERTIES}
                | {name: str(value) for name, value in stored.get("more", {}).items()},
                max(int(stored.get("allrecords", 0)), int(str(stored["recordcount"]))),
                int(stored["seed"]) if "seed" in stored else None,
                str(stored.get("workload", "")),
                {name: str(stored[name]) for name in _OF_LOAD if name in stored},
            )
        except (AttributeError, KeyError, TypeError, ValueError, OverflowError, RecursionError):
            return None

    def text(self) -> str:
        """The form in which it is stored."""
        facts = {"allrecords": self.all_records, "seed": self.seed, "workload": self.workload, "version": __version__}
        more = dict(self.properties)
        usual = {name: more.pop(name) for name in _PROPERTIES}
        return json.dumps({**FORMAT.marker, **usual, "more": more, **self.of_load, **facts})

    @property
    def is_scenario(self) -> bool:
        """Whether the table has any keys and values, instead of rows."""
        return self.workload.startswith("scenario ")

    @property
    def shape(self) -> dict[str, str]:
        """What the records look like, however many there are."""
        return {**self.properties, "recordcount": ""}

    def applies_to(self, config: Config) -> bool:
        """Whether the workload of a command uses the records of this load."""
        workload = Description.of(config).workload
        return workload == self.workload or (workload in _BUILT_IN and self.workload in _BUILT_IN)

    def taken(self, config: Config, values: Mapping[str, str], advice: str) -> Config:
        """Return the configuration with stored values. Raises ``PropertyError`` if the user has set other ones."""
        table, wanted = printable(config.text("table")), config.everything()
        known = {*_PROPERTIES, *_KEY_LENGTHS, *_OF_LOAD, *_parameters(config)}  # a cluster must not set other ones
        usual = {name: value for name, value in _KEY_LENGTHS.items() if name not in self.properties}
        for name, stored in {**usual, **values}.items():
            if name not in known:
                continue
            if not is_explicit(config, name):
                where = f"the description of the table {table}"
                config = config if wanted[name] == stored else config.with_value(name, stored, where)
            elif wanted[name] != stored:
                _contradicts(config, name, f"was loaded with {printable(stored)}; {advice}")
        return config


def is_explicit(config: Config, name: str) -> bool:
    """Whether the user has chosen a value. Those of the shipped workloads are only examples."""
    return config.was_set(name) and not config.is_example(name)


def completed(config: Config, text: str) -> Config:
    """Complete the configuration by a stored description. Raises ``PropertyError`` if the user has set a value that
    contradicts it; only ``recordcount`` may be smaller."""
    table, advice = printable(config.text("table")), "--ignore-manifest keeps your value"
    description = Description.parse(text, table)
    if description is None and text.startswith('{"'):  # null stores have a row for every key
        reason = f"this version cannot read the description of the table {table}"
        return config.with_warning(f"{reason}, so set recordcount as for the load")
    if description is None or not description.applies_to(config):
        return config
    values = dict(description.properties)
    if is_explicit(config, "recordcount"):
        wanted, stored = config.integer("recordcount"), int(values.pop("recordcount"))
        if wanted > description.all_records:
            config = _with_misses(config, description.all_records, advice)
        if wanted < stored and config.rank("recordcount") < Rank.OPTION:
            part = f"only the first {wanted:,} of {stored:,} records of the table {table} are used"
            config = config.with_warning(f"{part} ({config.origin('recordcount')}: recordcount)")
    if config.as_go_ycsb and values["dataintegrity"] == "false":  # its scripts may write other sizes than they loaded
        for name in ("fieldlength", "fieldlengthdistribution"):
            if is_explicit(config, name) and (loaded := values.pop(name)) != config.everything()[name]:
                config = config.with_warning(f"the table {table} was loaded with {name}={printable(loaded)}")
    return description.taken(config, values, advice)


def _with_misses(config: Config, records: int, advice: str) -> Config:
    """go-ycsb's scripts get misses by a ``recordcount`` above that of the load. For others, that is a mistake."""
    wanted = config.integer("recordcount")
    values = {"recordcount": str(records), "absentreadfraction": f"{1 - records / wanted:.6g}"}
    flags = " ".join(f"-p {name}={text}" for name, text in values.items())
    is_plain = not any(config.value(name) for name in (*PROPORTIONS[1:], "insertstart", "insertcount"))
    if not (config.as_go_ycsb and is_plain):
        _contradicts(config, "recordcount", f"has {records} records; {advice}; for reads that miss, write {flags}")
    for name, text in values.items():
        config = config.with_value(name, text, config.origin("recordcount"))
    return config.with_warning(f"the table has only {records:,} of {wanted:,} records, so reads miss as with {flags}")


def _contradicts(config: Config, name: str, fact: str) -> NoReturn:
    raise config.error(name, f"is {config.everything()[name]}, but the table {printable(config.text('table'))} {fact}")


def answered(result: Result) -> Result:
    """Return the result of a read. Raises ``ClusterError`` if it failed: that must not look like a missing record."""
    if result.outcome in (Outcome.OK, Outcome.NOT_FOUND):
        return result
    reason = ": ".join(filter(None, (result.error, result.detail)))
    raise ClusterError(f"what load has stored about the table cannot be read: {reason} (--ignore-manifest skips it)")


def text_of(row: Row | None) -> str:
    """The text in a record of ``NOTES``."""
    return next(iter((row or {}).values()), b"").decode(errors="replace")


async def read_stored(driver: Driver, name: str) -> str:
    """Read a text from ``NOTES``; empty if it does not exist. Raises ``ClusterError`` if the read fails."""
    return text_of(answered(await driver.read(NOTES, name.encode(), None)).row)


async def write_stored(driver: Driver, config: Config, name: str, text: str) -> None:
    """Write a text into ``NOTES``. If the database cannot store it, the load will report the error."""
    await driver.insert(NOTES, name.encode(), {f"{config.text('fieldnameprefix')}0": text.encode()})
