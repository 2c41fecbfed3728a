"""The versions of what ycsbpy stores. ``docs/formats.md`` lists all formats."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["Format"]


@dataclass(frozen=True, slots=True)
class Format:
    """A kind of stored data, and its newest version. ``key`` is the member of a JSON object that has the version.

    Raise the version only if an older reader would misunderstand the data. Readers ignore members that they do not
    know.
    """

    name: str
    version: int = 1
    key: str = "version"

    @property
    def marker(self) -> dict[str, int]:
        """What a writer adds to its object."""
        return {self.key: self.version}

    def version_of(self, data: Mapping[str, object], where: str) -> int:
        """Return the version of the data from the place ``where``; without a marker it is 1. Raises
        ``NotSupportedError`` for a newer version, and ``UsageError`` if the marker is no version."""
        version = data.get(self.key, 1)
        if isinstance(version, float) and version.is_integer():
            version = int(version)
        if type(version) is not int or version < 1:
            raise UsageError(f'{where}: "{self.key}" of this {self.name} is {version!r:.40}, not a number from 1')
        if version > self.version:
            raise NotSupportedError(
                f"{where}: this {self.name} has version {version!s:.20}, but ycsbpy {__version__} reads only up to "
                f"version {self.version}; use a newer ycsbpy"
            )
        return version
