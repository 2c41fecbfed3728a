"""Tests which records are requested. Each request distribution is compared with its exact probabilities, and must
differ from slightly wrong ones."""

from __future__ import annotations

import functools
import math
from collections import Counter
from itertools import pairwise

import pytest
from chisquare import assert_follows, follows, histogram, rank_edges, uniform_law, zipf_law
from op_sources import DISTRIBUTIONS, INSERT, READ, grow, records, source
from oracle import permuted

from ycsbpy._native.workload import PHASE_RUN, OperationSource, fnv64

SIZES = [3, 1000, *(pytest.param(n, marks=pytest.mark.long) for n in (2, 10, 1_000_000))]
FACTORS = [2, *(pytest.param(factor, marks=pytest.mark.long) for factor in (1, 10, 100))]
"""How often the table grows by its first size."""
HUGE = [2**31 - 1, 2**31, 2**31 + 1, 2**40]
READ_AND_INSERT = (0.5, 0.0, 0.5, 0.0, 0.0, 0.0)


def enough(n: int) -> int:
    """The size of a sample from ``n`` records that tells apart two similar exponents. With few records, the
    probabilities differ less."""
    return 100_000 if n >= 1000 else 400_000


def binned(sample: list[int], edges: list[int]) -> list[int]:
    """The counts for each bin [edge, next edge)."""
    counts = Counter(sample)
    result, place = [0] * (len(edges) - 1), 0
    for value in sorted(counts):
        while value >= edges[place + 1]:
            place += 1
        assert value >= edges[place]
        result[place] += counts[value]
    return result


def reads_only(drawn: OperationSource, count: int, number: int) -> list[int]:
    """The positions of the next `count` reads. Inserts among them are not acknowledged, so the number of records stays
    the same."""
    found: list[int] = []
    while len(found) < count:
        operation = drawn.draw(PHASE_RUN, number)
        number += 1
        if operation.kind == READ:
            found.append(operation.key_number)
    return found


# -- uniform, hotspot, sequential --


@pytest.mark.parametrize("n", SIZES)
def test_uniform(n: int) -> None:
    bins = min(n, 1000)
    sample = [record * bins // n for record in records(source(n), 300_000)]
    tilted = [(1 + 0.05 * (2 * i - bins + 1) / bins) / bins for i in range(bins)]
    assert_follows(histogram(sample, bins), uniform_law(bins), tilted)


@pytest.mark.parametrize("n", HUGE)
@pytest.mark.parametrize("distribution", DISTRIBUTIONS)
def test_counts_past_32_bits(distribution: str, n: int) -> None:
    """Positions above 2^31 are drawn, and none outside of the table."""
    sample = records(source(n, requestdistribution=distribution), 20_000)
    assert all(0 <= record < n for record in sample)
    if distribution == "uniform":
        assert_follows(histogram((record * 64 // n for record in sample), 64), uniform_law(64))
    if distribution == "latest":
        edges = rank_edges(n)
        control = zipf_law(n, 0.95, edges)
        assert_follows(binned([n - record for record in sample], edges), zipf_law(n, 0.99, edges), control)


@pytest.mark.parametrize("start", [0, 2**31 - 5, 2**40])
def test_positions_start_at_insertstart(start: int) -> None:
    drawn = source(start + 10, insertstart=start, insertcount=10)
    assert set(records(drawn, 1000)) == set(range(start, start + 10))


@pytest.mark.parametrize("data", [0.0, 0.0001, 0.2, 0.5, 1.0])
@pytest.mark.parametrize("operations", [0.8, *(pytest.param(share, marks=pytest.mark.long) for share in (0.0, 1.0))])
def test_hotspot(data: float, operations: float) -> None:
    """If no records are hot, or all are, the distribution is uniform."""
    n = 1000
    hot = int(n * data)
    law = uniform_law(n)
    if 0 < hot < n:
        law = [operations / hot] * hot + [(1 - operations) / (n - hot)] * (n - hot)
    drawn = source(n, requestdistribution="hotspot", hotspotdatafraction=data, hotspotopnfraction=operations)
    counts = histogram(records(drawn, 75_000), n)
    if operations == 1.0 and 0 < hot < n:
        assert not any(counts[hot:])
        counts, law = counts[:hot], law[:hot]
    if operations == 0.0 and 0 < hot < n:
        assert not any(counts[:hot])
        counts, law = counts[hot:], law[hot:]
    half = len(law) // 2
    tilted = [p * (1.1 if i < half else 0.9) for i, p in enumerate(law)]
    assert_follows(counts, law, [p / sum(tilted) for p in tilted])


@pytest.mark.parametrize("distribution", ["uniform", "hotspot", "sequential"])
def test_laws_without_preference_ask_for_loaded_records_only(distribution: str) -> None:
    """This is YCSB's behaviour. If all loaded records were deleted, the records that the run inserted are used."""
    n = 200
    drawn = source(n, requestdistribution=distribution, proportions=READ_AND_INSERT)
    number = grow(drawn, 10 * n)
    assert set(reads_only(drawn, 10_000, number)) == set(range(n))
    deleting = source(5, requestdistribution=distribution, proportions=(0.6, 0.0, 0.3, 0.0, 0.0, 0.1))
    read = []
    for number in range(2000):
        operation = deleting.draw(PHASE_RUN, number)
        if operation.kind == INSERT:
            deleting.acknowledge(operation.key_number, ok=True)
        if operation.kind == READ:
            read.append(operation.key_number)
    assert min(read[-100:]) > 5


def test_sequential() -> None:
    assert records(source(7, requestdistribution="sequential"), 20) == [i % 7 for i in range(20)]


# -- YCSB's zipfian --

ITEMS = 10_000_000_001
ZETA = 26.46902820178302
HEAD = 100_000
"""Ranks whose probability is counted one by one; those behind are so many and so unlikely that hashing spreads them
evenly."""


@functools.cache
def ycsb_ranks(theta: float, zeta: float) -> list[float]:
    """The probabilities of ranks 0 to HEAD - 1 by Gray's formula, with YCSB's constants for ten billion items."""
    second = math.pow(0.5, theta)
    eta = (1 - math.pow(2 / ITEMS, 1 - theta)) / (1 - (1 + second) / zeta)

    def below(rank: int) -> float:
        """The uniform random number at which the formula reaches this rank."""
        return (math.exp((1 - theta) * math.log(rank / ITEMS)) - 1 + eta) / eta

    third = (1 + second) / zeta
    starts = [third, *(max(third, below(rank)) for rank in range(3, HEAD + 1))]
    return [1 / zeta, second / zeta, *(end - start for start, end in pairwise(starts))]


def places_for(n: int, inserts: int, live: int, spare: int = 0) -> int:
    """The number of places over which popular records are spread (see ``ext/common/generators/drawing.md``). YCSB's
    zipfian distribution has one more."""
    places = n + min(inserts, 9 * n) + spare
    while places < live:
        places *= 2
    return places


def scrambled_law(places: int, live: int, bins: int, ranks: list[float]) -> list[float]:
    """The probability of each bin of positions (position modulo `bins`). Ranks are hashed onto `places`. Positions from
    `live` on are drawn again."""
    inside = [0.0] * bins
    for rank, probability in enumerate(ranks):
        place = fnv64(rank) % places
        if place < live:
            inside[place % bins] += probability
    behind = (1 - sum(ranks)) / places
    inside = [share + behind * len(range(i, live, bins)) for i, share in enumerate(inside)]
    return [share / sum(inside) for share in inside]


def ranks_of_another_law() -> list[float]:
    return ycsb_ranks(0.95, 62.5)  # the sum for 0.95, to the digits that matter here


@pytest.mark.parametrize("n", SIZES)
def test_zipfian(n: int) -> None:
    bins = min(n, 1000)
    drawn = source(n, requestdistribution="zipfian")
    sample = [record % bins for record in records(drawn, enough(n))]
    law = scrambled_law(n + 1, n, bins, ycsb_ranks(0.99, ZETA))
    assert_follows(histogram(sample, bins), law, scrambled_law(n + 1, n, bins, ranks_of_another_law()))


def test_zipfian_ranks_before_hashing() -> None:
    """In such a large table, popular ranks do not share a position, so each popular record has the probability of its
    rank."""
    n, shown = 2**40, 300
    rank_of = {fnv64(rank) % (n + 1): rank for rank in range(shown)}
    drawn = source(n, requestdistribution="zipfian")
    sample = [rank_of.get(record, shown) for record in records(drawn, 50_000)]
    counts = histogram(sample, shown + 1)

    def law(ranks: list[float]) -> list[float]:
        return [*ranks[:shown], 1 - sum(ranks[:shown])]

    assert_follows(counts, law(ycsb_ranks(0.99, ZETA)), law(ranks_of_another_law()))


@pytest.mark.parametrize("operationcount", [0, 1000, 10**9])
@pytest.mark.parametrize("factor", FACTORS)
def test_zipfian_over_growing_records(factor: int, operationcount: int) -> None:
    """The distribution stays skewed for any ``operationcount``, and every record can be drawn."""
    n = 100
    drawn = source(n, requestdistribution="zipfian", proportions=READ_AND_INSERT, operationcount=operationcount)
    number = grow(drawn, n * factor)
    live = drawn.readable_range_end
    places = places_for(n, operationcount or 10**9, live, spare=1)
    bins = min(live, 1000)
    sample = [record % bins for record in reads_only(drawn, 50_000, number)]
    law = scrambled_law(places, live, bins, ycsb_ranks(0.99, ZETA))
    assert_follows(histogram(sample, bins), law, uniform_law(bins))


def test_deletes_do_not_flatten_zipfian() -> None:
    """With as many deletes as inserts, the range of records moves on. A few records are popular at any time."""
    drawn = source(1000, requestdistribution="zipfian", proportions=(0.5, 0.0, 0.25, 0.0, 0.0, 0.25))
    read: Counter[int] = Counter()
    for number in range(200_000):
        operation = drawn.draw(PHASE_RUN, number)
        if operation.kind == INSERT:
            drawn.acknowledge(operation.key_number, ok=True)
        if operation.kind == READ and number >= 198_000:
            read[operation.key_number] += 1
    assert min(read) > 40_000
    assert read.most_common(1)[0][1] > 0.02 * read.total()


# -- exact Zipf: one rank for each record --


def place_of(n: int) -> list[int]:
    """The position of each rank's record, by the definition in ``ext/common/generators/drawing.md``."""
    return [permuted(rank, n) for rank in range(n)]


def test_each_rank_has_a_record_and_each_record_a_rank() -> None:
    for n in (*range(1, 70), 255, 256, 257, 1000, 4096, 4097):
        assert sorted(place_of(n)) == list(range(n)), n


def test_popular_records_are_scattered() -> None:
    """Consecutive ranks are not neighbours in the table, and the first thousand are spread over all of it."""
    n = 100_000
    first = [permuted(rank, n) for rank in range(1000)]
    assert min(abs(a - b) for a, b in pairwise(first)) > 1
    assert follows(histogram((place * 10 // n for place in first), 10), uniform_law(10))


@pytest.mark.parametrize("n", [3, 1000, *(pytest.param(n, marks=pytest.mark.long) for n in (2, 10, 100_000))])
def test_zipfian_exact(n: int) -> None:
    edges = rank_edges(n)
    rank_of = {place: rank for rank, place in enumerate(place_of(n), start=1)}
    sample = [rank_of[record] for record in records(source(n, requestdistribution="zipfian-exact"), enough(n))]
    assert_follows(binned(sample, edges), zipf_law(n, 0.99, edges), zipf_law(n, 0.95, edges))


def test_zipfian_exact_is_not_ycsbs_law() -> None:
    """YCSB draws from ten billion ranks. In a table of a thousand records the most popular one gets 3.8 % of the reads.
    With the exact law it gets 13 %."""
    n = 1000
    shares = {
        law: max(Counter(records(source(n, requestdistribution=law), 100_000)).values()) / 100_000
        for law in ("zipfian", "zipfian-exact")
    }
    exact = zipf_law(n, 0.99, [1, 2, n + 1])[0]
    assert abs(shares["zipfian-exact"] - exact) < 0.005
    assert shares["zipfian"] < exact / 2


@pytest.mark.parametrize("factor", FACTORS)
def test_zipfian_exact_over_growing_records(factor: int) -> None:
    """Inserts do not change which records are popular. Ranks whose record does not exist yet are skipped."""
    n = 100
    drawn = source(n, requestdistribution="zipfian-exact", proportions=READ_AND_INSERT, operationcount=20_000)
    number = grow(drawn, n * factor)
    live = drawn.readable_range_end
    places = places_for(n, 20_000, live)
    bins = min(live, 500)
    inside = [0.0] * bins
    for rank in range(1, places + 1):
        place = permuted(rank - 1, places)
        if place < live:
            inside[place % bins] += rank**-0.99
    sample = [record % bins for record in reads_only(drawn, 50_000, number)]
    assert_follows(histogram(sample, bins), [share / sum(inside) for share in inside], uniform_law(bins))


# -- exact Zipf: latest --


@pytest.mark.parametrize("n", SIZES)
def test_latest(n: int) -> None:
    edges = rank_edges(n)
    sample = [n - record for record in records(source(n, requestdistribution="latest"), enough(n))]
    assert_follows(binned(sample, edges), zipf_law(n, 0.99, edges), zipf_law(n, 0.95, edges))


@pytest.mark.parametrize("factor", FACTORS)
def test_latest_over_growing_records(factor: int) -> None:
    n = 500
    drawn = source(n, requestdistribution="latest", proportions=READ_AND_INSERT)
    number = grow(drawn, n * factor)
    live = drawn.readable_range_end
    assert live == n * factor
    edges = rank_edges(live)
    sample = [live - record for record in reads_only(drawn, 100_000, number)]
    stale = [*zipf_law(n, 0.99, rank_edges(n)), *([0.0] * (len(edges) - len(rank_edges(n))))]
    controls = [zipf_law(live, 0.95, edges)] + ([stale] if factor > 1 else [])
    assert follows(binned(sample, edges), zipf_law(live, 0.99, edges))
    for control in controls:
        small = [max(p, 1e-9) for p in control]
        assert not follows(binned(sample, edges), [p / sum(small) for p in small])


# -- exponential --


def exponential_law(n: int, share: float, newest: float, edges: list[int]) -> list[float]:
    """YCSB's rate: without an end of the range, the newest `newest` records have the probability `share`."""
    rate = -math.log(1 - share) / newest
    mass = -math.expm1(-rate * n)
    return [(math.exp(-rate * a) - math.exp(-rate * b)) / mass for a, b in pairwise(edges)]


@pytest.mark.parametrize("n", SIZES)
@pytest.mark.parametrize(("percentile", "frac"), [(95.0, 0.8571428571), (99.0, 0.1), (60.0, 0.5)])
def test_exponential(n: int, percentile: float, frac: float) -> None:
    drawn = source(n, requestdistribution="exponential", exponential_percentile=percentile, exponential_frac=frac)
    sample = [n - 1 - record for record in records(drawn, 100_000)]
    bins = min(n, 1000)
    edges = [n * i // bins for i in range(bins + 1)]
    counts = binned(sample, edges)
    law = exponential_law(n, percentile / 100, frac * n, edges)
    if law[0] > 0.9995:
        assert counts[0] > 99_900
        return
    assert_follows(counts, law, exponential_law(n, percentile / 100 - 0.05, frac * n, edges))


@pytest.mark.parametrize("factor", [2, 100])
def test_exponential_over_growing_records(factor: int) -> None:
    """The number of the newest records that get most requests does not depend on the size of the table."""
    n = 700
    drawn = source(n, requestdistribution="exponential", proportions=READ_AND_INSERT, exponential_frac=6 / 7)
    number = grow(drawn, n * factor)
    live = drawn.readable_range_end
    edges = [*range(0, 1200, 100), live]
    sample = [live - 1 - record for record in reads_only(drawn, 50_000, number)]
    of_the_whole = exponential_law(live, 0.95, live * 6 / 7, edges)
    assert_follows(binned(sample, edges), exponential_law(live, 0.95, 600, edges), of_the_whole)


# -- what is true of all --


@pytest.mark.parametrize("distribution", DISTRIBUTIONS)
@pytest.mark.parametrize("n", [1, 2, 3, 10])
def test_every_record_of_a_small_table_is_drawn_and_no_other(distribution: str, n: int) -> None:
    drawn = source(n, requestdistribution=distribution, proportions=READ_AND_INSERT, operationcount=1000)
    assert set(reads_only(drawn, 3000, 0)) == set(range(n))


@pytest.mark.parametrize("distribution", DISTRIBUTIONS)
def test_an_empty_table_gives_the_first_record_that_will_be(distribution: str) -> None:
    drawn = source(0, requestdistribution=distribution, proportions=READ_AND_INSERT)
    assert set(reads_only(drawn, 100, 0)) == {0}
    first = next(op for op in (drawn.draw(PHASE_RUN, i) for i in range(100)) if op.kind == INSERT)
    drawn.acknowledge(first.key_number - drawn.issued_insert_count + 1, ok=True)
    assert drawn.readable_range_end == 1


def test_the_start_does_not_grow_with_the_table() -> None:
    """Computing a sum over 2^60 records would take years."""
    for distribution in ("zipfian", "zipfian-exact", "latest", "exponential", "hotspot"):
        drawn = source(2**60, requestdistribution=distribution)
        assert max(records(drawn, 1000)) < 2**60
