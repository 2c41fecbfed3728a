"""Chooses the native engine's threads and its connections to each store, unless the user has set them.

One gRPC thread of a store serves a whole connection, so a large store needs a connection for each. But each further
connection and thread makes the messages shorter, which costs a small store up to a third of its throughput. The choice
depends only on settings and sizes, and never on timing, so that equal runs get equal clients.
"""

import math
from typing import NamedTuple

CLIENTS_PER_CONNECTION = 16
"""So many requests in flight keep a gRPC thread of a store busy."""
_CLIENTS_PER_THREAD = 64
"""With 0.4 ms for each request, they send 160,000 a second, which one thread can carry even in short messages."""
_THREADS_PER_CORE_OF_A_STORE = 2
"""Each engine thread has its own connection to every store, so small stores limit the threads."""


class StoreSize(NamedTuple):
    """The size of a cluster's stores. The defaults apply if they do not tell: TiKV's smallest recommended machine."""

    grpc_threads: int = 5
    cores: float = 8.0
    is_local: bool = False
    """Whether the stores share the client's machine."""
    is_assumed: bool = False
    """Whether a store that may be the largest was asked, but did not tell its size."""


def choose_threads(requests: int, cores: int, store: StoreSize, workers: int = 1) -> int:
    """Return the engine threads of a process that has ``cores`` and keeps up to ``requests`` records in flight.

    ``workers`` is the number of such processes.
    """
    own_cores = cores // 2 if store.is_local else cores
    tolerated = math.ceil(_THREADS_PER_CORE_OF_A_STORE * store.cores / workers)
    return max(1, min(math.ceil(requests / _CLIENTS_PER_THREAD), own_cores, tolerated))


def choose_connections(requests: int, store: StoreSize, workers: int = 1) -> int:
    """Return a process's connections to each store. The engine opens more if it has more threads.

    The number of stores does not matter, because a small table or a hot Region sends all requests to one of them.
    """
    useful = min(store.grpc_threads, store.cores - 1)  # its other thread pools need a core too
    return max(1, min(math.ceil(requests / CLIENTS_PER_CONNECTION), math.ceil(useful / workers)))
