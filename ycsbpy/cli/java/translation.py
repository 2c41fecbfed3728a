"""Collects what the properties of a Java binding mean for ycsbpy: its own properties, warnings and refusals."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config import Placed
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import ConfigFileLocation
from ycsbpy.config.settings import PROPORTION_PROPERTIES
from ycsbpy.config.values import Kind, parse_value
from ycsbpy.drivers.catalog import UNMEASURED_S
from ycsbpy.errors import PropertyError
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.config.values import Value

_SECONDS_PER_DAY = 24 * 3600


@dataclass
class Translation:
    """The translation of one command line.

    - ``config``: the configuration without Java's properties.
    - ``given``: Java's properties that the user has set, by their names in Java's spelling.
    - ``written``: finds a property on the command line or in a ``-P`` file.
    """

    command: str
    config: Config
    given: Mapping[str, Placed]
    written: Callable[[str], Placed | None]
    is_link: bool
    values: dict[str, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    refusals: list[str] = field(default_factory=list)

    def text(self, name: str) -> str:
        """Return one of Java's properties without the white space around it; empty if it is not set."""
        return self.given.get(name, "").strip()

    def integer(self, name: str, default: int) -> int:
        value = self._parse(name, Kind.INT)
        return value if isinstance(value, int) else default

    def boolean(self, name: str, *, default: bool) -> bool:
        value = self._parse(name, Kind.BOOL)
        return value if isinstance(value, bool) else default

    def _parse(self, name: str, kind: Kind) -> Value | None:
        if not self.text(name):
            return None
        try:
            return parse_value(kind, self.text(name))
        except ValueError as error:
            raise self.error(name, str(error)) from None

    def error(self, name: str, reason: str) -> PropertyError:
        return PropertyError(name, reason, self.given[name].place)

    def assign(self, ours: str, text: str, source: str) -> None:
        """Set ycsbpy's property from Java's property ``source``, unless the user has set it too.

        If both are set, the command line overrides a file. Otherwise, ycsbpy's spelling wins.
        """
        place, own = self.given[source].place, self.written(ours)
        if own is None or (isinstance(own.place, ConfigFileLocation) and not isinstance(place, ConfigFileLocation)):
            origin = f"{source} in {place}" if isinstance(place, ConfigFileLocation) else f"{place} {source}"
            self.values[ours] = Placed(text, origin)
        elif own != text:
            self.warnings.append(f"{place}: {source}: is overridden by {ours} ({own.place})")

    def ignore(self, name: str, reason: str) -> None:
        """Warn that one of Java's properties has no effect, if it is set."""
        if name in self.given:
            self.warnings.append(no_effect_warning(name, reason, where=self.given[name].place))

    def refuse(self, setting: str, reason: str, advice: str) -> None:
        """Refuse a setting that would change the work of this command. ``advice`` says how to go on."""
        self.refusals.append(f"{setting}: {reason}, so {advice}")

    def timeout(self, milliseconds: int, setting: str) -> str:
        """Return one of Java's timeouts as a duration. Scripts write a huge one to turn it off."""
        if milliseconds <= 1000 * UNMEASURED_S:
            return f"{milliseconds}ms"
        days = f"{UNMEASURED_S / _SECONDS_PER_DAY:g}"
        self.warnings.append(f"{setting}: is lowered to {days} days, the longest timeout")
        return f"{days}d"

    def batch_inserts(self, name: str) -> None:
        """Translate the size of a batch. Java batches only inserts, but ``batch.size`` applies to all operations."""
        size = self.integer(name, 1)
        if size <= 1:
            return
        if self.command == "load":
            self.assign("batch.size", str(size), name)
        elif self.command == "run" and self.config.number("insertproportion") > 0:
            self.ignore(name, "a run sends each insert by itself, whereas Java YCSB batches them")
        else:
            self.ignore(name, "it batches only inserts")

    @property
    def is_measured(self) -> bool:
        """Whether the command has results to compare with Java's."""
        return self.command in ("load", "run")

    @property
    def may_write_records(self) -> bool:
        """False only if the command is known to insert, update and delete no single record."""
        config = self.config
        if self.command != "run":
            return self.command in ("load", "shell")
        if isinstance(config, ConfigWithWorkload) or config.text("workload") != "core":
            return True
        writes = set(PROPORTION_PROPERTIES) - {"readproportion", "scanproportion"}
        return any(map(config.number, writes)) or config.boolean("check.writes")
