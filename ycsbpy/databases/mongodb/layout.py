"""Reads a collection's layout: its sharding, indexes and options."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.mongodb.databases import first_cursor_batch
from ycsbpy.databases.mongodb.write_concern import is_mongos
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.mongodb.connector import Document

    RunCommand = Callable[[str, Document], Awaitable[Document]]
    """A function that runs a command in a given database on the primary. A rejected command gives an empty response."""

_OPTION_LABELS = {
    "validator": "a validator",
    "clusteredIndex": "clustered",
    "collation": "a collation",
    "viewOn": "a view",
}
_OPTIONS_OMITTED_FROM_DESCRIPTION = ("size", "max", "validationLevel", "validationAction", "pipeline")
"""Collection options that are omitted when a collection is described, because they only refine another option. For
example, ``validationLevel`` refines ``validator``."""


@dataclass(frozen=True, slots=True)
class CollectionLayout:
    """A MongoDB collection's options, indexes and sharding.

    Shown in reports, and in the warning that dropping the collection discards these settings.

    - ``indexes``: the names of the secondary indexes.
    - ``sharding_description``: text for the user. Empty unless the server is a router (mongos).
    """

    options: Document = field(default_factory=dict)
    indexes: tuple[str, ...] = ()
    sharding_description: str = ""
    has_default_sharding: bool = True

    @property
    def is_default(self) -> bool:
        """Whether this is a plain collection, with no custom options, secondary indexes or sharding. A plain collection
        can be dropped and recreated without losing any configuration."""
        return not self.options and not self.indexes and self.has_default_sharding

    @property
    def size_limit_text(self) -> str:
        """The size limit as text, such as ``capped at 4,096 bytes and 10 records``. Empty if there is no limit."""
        if not self.options.get("capped"):
            return ""
        cap = f"capped at {format_count(int(self.options.get('size', 0)), 'byte')}"
        return f"{cap} and {format_count(int(self.options['max']), 'record')}" if self.options.get("max") else cap

    def __str__(self) -> str:
        parts = [self.sharding_description, self.size_limit_text]
        if self.indexes:
            parts.append(f"{'index' if len(self.indexes) == 1 else 'indexes'} {', '.join(self.indexes)}")
        named = (name for name in self.options if name not in ("capped", *_OPTIONS_OMITTED_FROM_DESCRIPTION))
        parts += [_OPTION_LABELS.get(name, f"the option {name}") for name in named]
        return printable("; ".join(filter(None, parts)), 300)


class _ShardPlacement(NamedTuple):
    """How a collection is distributed over shards."""

    description: str = ""
    has_default_sharding: bool = True
    is_sharded: bool = False


async def read_collection_layout(run_command: RunCommand, database: str, table: str) -> CollectionLayout:
    """Read a collection's options, indexes and sharding, as far as the user's privileges allow.

    Return an empty ``CollectionLayout`` if the collection does not exist.
    """
    listed = await run_command(database, {"listCollections": 1, "filter": {"name": table}})
    collections = first_cursor_batch(listed)
    if listed and not collections:
        return CollectionLayout()
    placement = _ShardPlacement()
    if is_mongos(await run_command("admin", {"isMaster": 1})):
        placement = await _describe_sharding(run_command, database, table)
    indexes = first_cursor_batch(await run_command(database, {"listIndexes": table}))
    id_indexes = [{"_id": 1}, {"_id": "hashed"}] if placement.is_sharded else [{"_id": 1}]
    return CollectionLayout(
        options=collections[0].get("options", {}) if collections else {},
        indexes=tuple(index["name"] for index in indexes if dict(index["key"]) not in id_indexes),
        sharding_description=placement.description,
        has_default_sharding=placement.has_default_sharding,
    )


async def _describe_sharding(run_command: RunCommand, database: str, table: str) -> _ShardPlacement:
    """Describe how a collection is sharded. The shard key is omitted if the user may not read it, as with the role
    ``readWrite``."""
    statistics = await run_command(database, {"collStats": table})
    entries = first_cursor_batch(
        await run_command("config", {"find": "collections", "filter": {"_id": f"{database}.{table}"}})
    )
    entry = entries[0] if entries else {}
    if entry.get("unsplittable"):
        return _ShardPlacement(
            "not sharded, but placed on one shard, which gets all operations", has_default_sharding=False
        )
    if "sharded" not in statistics and not entry:
        return _ShardPlacement("behind a router that does not say whether it is sharded", has_default_sharding=False)
    if not statistics.get("sharded", True):
        return _ShardPlacement("not sharded, so one shard gets all operations")
    key = [f"a hashed {name}" if kind == "hashed" else name for name, kind in entry.get("key", {}).items()]
    text = f"sharded by {' and '.join(key)}" if key else "sharded"
    if "shards" in statistics:
        text += f", on {format_count(len(statistics['shards']), 'shard')}"
    return _ShardPlacement(text, has_default_sharding=False, is_sharded=True)
