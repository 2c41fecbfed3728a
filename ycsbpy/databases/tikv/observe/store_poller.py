"""Asks PD for its stores once a second, on behalf of all parts of a job that follow the cluster."""

import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.databases.tikv.observe.snapshot import StoreFacts, stores_of
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.databases.tikv.observe.pd_http import PdHttp

POLL_INTERVAL_S = 1.0


class StoreListing(NamedTuple):
    """The result of one poll: the stores and PD's JSON for them, or the reason why PD could not be read."""

    stores: tuple[StoreFacts, ...] = ()
    response: Any = None
    problem: str = ""


class StorePoller:
    """Polls PD on a thread while it has subscribers. They are called on that thread, and may ask PD for more."""

    def __init__(self, pd: PdHttp) -> None:
        self._pd = pd
        self._subscribers: list[Callable[[StoreListing], None]] = []
        self._wake = threading.Event()

    @contextmanager
    def subscribe(self, subscriber: Callable[[StoreListing], None]) -> Iterator[None]:
        """Pass each listing to ``subscriber`` within the context, the first one at once. Contexts must be nested."""
        ended = threading.Event()
        self._subscribers.append(subscriber)
        self._wake.set()
        if len(self._subscribers) == 1:
            threading.Thread(target=self._poll_until, args=(ended,), name="stores", daemon=True).start()
        try:
            yield
        finally:
            self._subscribers.remove(subscriber)
            ended.set()  # do not join the thread, which may be waiting for an unresponsive PD
            self._wake.set()

    def list_stores(self) -> StoreListing:
        try:
            response = self._pd.get("/stores")
            return StoreListing(stores_of(response, self._pd.date), response)
        except ClusterError as error:
            return StoreListing(problem=str(error))

    def _poll_until(self, ended: threading.Event) -> None:
        while not ended.is_set():
            self._wake.clear()
            listing = self.list_stores()
            for subscriber in tuple(self._subscribers):
                subscriber(listing)
            self._wake.wait(POLL_INTERVAL_S)
