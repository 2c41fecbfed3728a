"""A striped load sends each batch once, and its first batches cover the key space."""

import itertools
from collections import Counter

import pytest

from ycsbpy.scenario.load import RoundRobinOverKeyRanges


@pytest.mark.parametrize("keeps_shards", [False, True])
def test_each_batch_is_sent_once(keeps_shards):
    for count, shards in itertools.product([*range(1, 70), 1000, 4099], [1, 2, 3, 8, 64]):
        batches = list(map(RoundRobinOverKeyRanges(count, shards, keeps_shards=keeps_shards).batch_at, range(count)))
        assert sorted(batches) == list(range(count))
        assert not keeps_shards or all((batch - position) % shards == 0 for position, batch in enumerate(batches))


@pytest.mark.parametrize("count", [200, 20_000, 10**7])
@pytest.mark.parametrize("shards", [1, 2, 64])
def test_the_first_batches_reach_each_third_of_the_keys(count, shards):
    order = RoundRobinOverKeyRanges(count, shards, keeps_shards=False)
    assert max(Counter(3 * order.batch_at(position) // count for position in range(12)).values()) <= 5


def test_a_fast_worker_leaves_few_ranges_in_the_log():
    order = RoundRobinOverKeyRanges(100_000, 4, keeps_shards=False)
    loaded = set(map(order.batch_at, range(0, 90_000, 4)))
    assert sum(batch - 1 not in loaded for batch in loaded) < 100
