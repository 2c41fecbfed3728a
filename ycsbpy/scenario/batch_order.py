"""Orders a load's batches so that writes reach all stores of a cluster from the start.

In key order, all clients would write to the same Region. Instead, the key space is divided into contiguous ranges
(stripes), which are loaded round-robin. Each stripe is filled in key order, so the log of committed batches needs only
one range per stripe.
"""

from __future__ import annotations

import itertools
import math

__all__ = ["StripedOrder"]

_MAX_STRIPES = 512
_GOLDEN_RATIO = 0.618


class StripedOrder:
    """A permutation of ``count`` batches that visits contiguous key ranges (stripes) round-robin, to spread a load's
    writes.

    ``shards`` is the number of load generators. With ``keeps_shards``, each one loads the same batches as it would in
    key order. Otherwise each gets whole stripes, so that a slow load generator leaves no gaps in the stripes of the
    others.
    """

    def __init__(self, count: int, shards: int, *, keeps_shards: bool) -> None:
        self._group = shards if keeps_shards else 1
        """The number of consecutive batches that stay together."""
        groups, owners = count // self._group, shards // self._group
        self._stripes = owners * max(1, min(_MAX_STRIPES, math.isqrt(groups)) // owners)
        self._stripe_length = groups // self._stripes
        # With this step, even the first few batches are spread over the whole key space.
        steps = itertools.count(round(self._stripes * _GOLDEN_RATIO))
        self._step = next(step for step in steps if math.gcd(step, self._stripes) == 1)

    def batch_at(self, position: int) -> int:
        """Return the index in key order of the batch that is sent at this position."""
        group, index_in_group = divmod(position, self._group)
        index_in_stripe, turn = divmod(group, self._stripes)
        if index_in_stripe < self._stripe_length:  # the few batches after the last stripe keep their positions
            group = turn * self._step % self._stripes * self._stripe_length + index_in_stripe
        return group * self._group + index_in_group
