"""Version checks for the data that ycsbpy stores. ``docs/reference/formats.md`` lists all formats."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class VersionedFormat:
    """A stored JSON format and its newest version. ``version_key`` is the JSON key that holds the version.

    Increase the version only if an older reader would misinterpret the data. Readers ignore unknown keys.
    """

    name: str
    version: int = 1
    version_key: str = "version"

    @property
    def version_field(self) -> dict[str, int]:
        """The version field that a writer adds to its JSON object."""
        return {self.version_key: self.version}

    def check_version(self, data: Mapping[str, object], where: str) -> int:
        """Return the format version of ``data``, which is 1 if the field is absent. ``where`` prefixes error messages.

        Raises ``NotSupportedError`` for a newer version, and ``UsageError`` for an invalid one.
        """
        version = data.get(self.version_key, 1)
        if isinstance(version, float) and version.is_integer():
            version = int(version)
        if type(version) is not int or version < 1:
            raise UsageError(
                f'{where}: "{self.version_key}" of this {self.name} is {version!r:.40}, not a number from 1'
            )
        if version > self.version:
            raise NotSupportedError(
                f"{where}: this {self.name} has version {version!s:.20}, but ycsbpy {__version__} reads only up to "
                f"version {self.version}; use a newer ycsbpy"
            )
        return version
