"""Orders a load's batches so that writes reach all nodes of a cluster from the start.

In key order, all clients would write to the same Region. Instead, the key space is divided into contiguous ranges
(stripes), which are loaded round-robin. Each stripe is filled in key order, so the progress saved for ``--resume`` is
just one range per stripe.
"""

from __future__ import annotations

import itertools
import math

_MAX_KEY_SPACE_PARTITIONS = 512
_GOLDEN_RATIO = 0.618


class RoundRobinOverKeyRanges:
    """Reorders the ``count`` batches of a data load, so that concurrent writes are spread over the key space.

    The key space is cut into contiguous ranges, and batches are taken from them round-robin.

    ``shards`` is the number of processes that share the load. ``keeps_shards`` selects how they divide the batches:

    - True: each process sends the same batches as without reordering. This is needed if each process resumes its own
      batches after an interruption.
    - False: each process gets whole key ranges, so that a slow process leaves no holes in the ranges of the others.
    """

    def __init__(self, count: int, shards: int, *, keeps_shards: bool) -> None:
        self._group = shards if keeps_shards else 1
        """The number of consecutive batches that stay together."""
        groups, owners = count // self._group, shards // self._group
        self._stripes = owners * max(1, min(_MAX_KEY_SPACE_PARTITIONS, math.isqrt(groups)) // owners)
        self._stripe_length = groups // self._stripes
        # With this step, even the first few batches are spread over the whole key space.
        steps = itertools.count(round(self._stripes * _GOLDEN_RATIO))
        self._step = next(step for step in steps if math.gcd(step, self._stripes) == 1)

    def batch_at(self, position: int) -> int:
        """Return which batch to send n-th, where n is ``position``. Batch 0 has the lowest keys."""
        group, index_in_group = divmod(position, self._group)
        index_in_stripe, turn = divmod(group, self._stripes)
        if index_in_stripe < self._stripe_length:  # the few batches after the last stripe keep their positions
            group = turn * self._step % self._stripes * self._stripe_length + index_in_stripe
        return group * self._group + index_in_group
