"""What only some subclasses of ``Database`` can do, as far as several parts of ycsbpy ask for it."""

from typing import TYPE_CHECKING, NamedTuple, Protocol, runtime_checkable

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.drivers.database import Database
    from ycsbpy.ops import Result


@runtime_checkable
class HasAccessModes(Protocol):
    """A cluster that some ways of access can damage, such as TiKV's raw API on transactional data.

    The checks raise ``UsageError``.
    """

    async def check_raw_or_txn_mode_is_safe(self, notify: Callable[[str], None]) -> None:
        """Refuse the configured mode if it is unsafe even for reads."""

    def check_writes_are_safe(self, notify: Callable[[str], None], table: str = "") -> None:
        """Refuse writes that would harm the cluster. ``table`` overrides the configured table."""

    def check_compatible_with(self, others: Iterable[Database]) -> None:
        """Refuse benchmarks that would interfere with those on one of ``others``."""

    def for_use_outside_job_event_loop(self) -> Database: ...


@runtime_checkable
class EvictsKeys(Protocol):
    async def count_evictions(self) -> Mapping[str, str] | None:
        """Return the eviction counter of each server process that may have evicted keys without a time to live, or
        ``None`` if the servers do not say."""


async def count_evictions(database: Database) -> Mapping[str, str] | None:
    return await database.count_evictions() if isinstance(database, EvictsKeys) else {}


@runtime_checkable
class ReplicatesSelectively(Protocol):
    """A server whose replicas may have only some tables."""

    async def protect_replication(self, table: str) -> None:
        """Raise ``UsageError`` if creating a table would stop a replication. Later tables are then checked too."""

    async def why_not_replicated(self, table: str) -> str:
        """Return why a replica may lack a table by design; empty if none does."""


@runtime_checkable
class InsertsWithTtl(Protocol):
    def ttl_insert_function(self) -> Callable[..., Awaitable[Result]] | None:
        """Return an ``insert`` function that takes a time to live as its last argument, if the settings allow one."""


def ttl_insert_function(database: Database) -> Callable[..., Awaitable[Result]] | None:
    return database.ttl_insert_function() if isinstance(database, InsertsWithTtl) else None


class PinnedBuild(NamedTuple):
    """A build of a database. ``database`` is the name that selects it, and ``driver_info`` describes it for reports,
    with its fingerprint as ``build``."""

    database: str
    driver_info: dict[str, str]


@runtime_checkable
class BuiltFromSource(Protocol):
    def pin_build(self, notify: Callable[[str], None]) -> AbstractAsyncContextManager[PinnedBuild]:
        """Build the database, and keep that build for the context, whatever happens to the source. Raises
        ``DriverError``."""
