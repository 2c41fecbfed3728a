"""Combines a scenario script's separate inserts into multi-document ``insert`` commands, to load data faster."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from bson import encode
from bson.errors import BSONError
from bson.raw_bson import RawBSONDocument

if TYPE_CHECKING:
    from bson import CodecOptions

    from ycsbpy.databases.mongodb.scenario_commands import Command

_MAX_BUFFERED_BYTES, _MAX_BUFFERED_DOCUMENTS = 8 * 2**20, 50_000
"""The limits for buffered inserts: half of MongoDB's limits for one command."""


@dataclass(frozen=True, slots=True)
class MergedInsert:
    """Several of a scenario's inserts into one collection, combined into one ``insert`` command.

    All of them come from the same line of the scenario's source code, so that an error can be reported with that line.
    """

    first_command: Command
    source_location: tuple[str, int]
    documents: list[RawBSONDocument] = field(default_factory=list)

    @property
    def command(self) -> Command:
        return self.first_command._replace(document={**self.first_command.document, "documents": self.documents})


class InsertBuffer:
    """A buffer of inserts that will be sent together.

    Each document is encoded as BSON when it is added, so the caller may safely modify the original afterwards.
    """

    def __init__(self, codec: CodecOptions[Any]) -> None:
        self._codec = codec
        self._inserts: dict[object, MergedInsert] = {}
        self._bytes = self._count = 0

    def add(self, command: Command, source_location: tuple[str, int]) -> bool:
        """Buffer an insert, and return whether it was accepted.

        Other commands, invalid inserts, inserts with options, and inserts that would overflow the buffer are declined.
        """
        if command.name != "insert" or command.document.keys() != {"insert", "documents"}:
            return False
        collection, documents = command.document["insert"], command.document["documents"]
        if not (isinstance(collection, str) and isinstance(documents, list) and documents):
            return False
        try:
            encoded = [encode(one, codec_options=self._codec) for one in documents if isinstance(one, Mapping)]
        except BSONError, OverflowError, TypeError, ValueError:
            return False
        size, count = self._bytes + sum(map(len, encoded)), self._count + len(encoded)
        if len(encoded) < len(documents) or size > _MAX_BUFFERED_BYTES or count > _MAX_BUFFERED_DOCUMENTS:
            return False
        self._bytes, self._count = size, count
        insert = self._inserts.setdefault(
            (command.database, collection, source_location), MergedInsert(command, source_location)
        )
        insert.documents.extend(RawBSONDocument(one) for one in encoded)
        return True

    def take_all(self) -> list[MergedInsert]:
        inserts, self._inserts = list(self._inserts.values()), {}
        self._bytes = self._count = 0
        return inserts
