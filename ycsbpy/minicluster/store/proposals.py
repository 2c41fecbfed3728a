"""The interface for proposing commands to a Region, and helpers for the futures of proposals."""

from typing import TYPE_CHECKING, Any, Protocol

from ycsbpy.minicluster.store.checks import RegionError
from ycsbpy.minicluster.store.rawkv import StorageError

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Sequence

    from ycsbpy.minicluster.store.commands import Command, Outcome, Result
    from ycsbpy.minicluster.store.regions import Replica


class Proposals(Protocol):
    """Proposes commands to Regions."""

    def propose(self, replica: Replica, version: int, command: Command, deadline_ns: int = 0) -> asyncio.Future[Result]:
        """Propose ``command`` for a Region. ``version`` is the epoch version that the caller knows.

        The future returns the command's result once it is applied, so that reads see it. It raises ``RegionError`` or
        ``StorageError`` if the command was not executed, or if that is unknown (``stale_command``). ``deadline_ns`` is
        monotonic time; 0 means no deadline.
        """
        ...


def resolve(futures: Sequence[asyncio.Future[Any]], outcome: Outcome) -> None:
    """Set the result or exception of the futures that wait for a command or a read."""
    failed = isinstance(outcome, RegionError | StorageError)
    for future in futures:
        if future.done():  # its call was cancelled
            continue
        if failed:
            future.set_exception(outcome)  # type: ignore[arg-type]
        else:
            future.set_result(outcome)


def ignore_result(future: asyncio.Future[Result]) -> None:
    """Ignore the result of a command, so that asyncio does not report an exception as never retrieved."""
    future.add_done_callback(lambda done: done.cancelled() or done.exception())
