"""The order in which a load sends its batches, so that all stores of a cluster work from the start.

In key order, all clients would write to the same Region. Instead, the batches are divided into contiguous stripes,
which take turns. Each stripe is filled in key order, so the batch log needs only one range per stripe.
"""

from __future__ import annotations

import itertools
import math

__all__ = ["StripedOrder"]

_MAX_STRIPES = 512
_GOLDEN_RATIO = 0.618


class StripedOrder:
    """A permutation of ``count`` batches that spreads a load over the key space. ``shards`` load generators take
    batches in turn.

    With ``keeps_shards``, each batch stays with the load generator that has it in key order. Otherwise, each load
    generator gets whole stripes, so that a slow one leaves no gaps in the stripes of the others.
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
