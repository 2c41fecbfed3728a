"""The ``draw`` object of scenarios follows ``ext/common/generators/drawing.md`` and the laws that it names."""

import bisect
import math
import string
from statistics import NormalDist

import oracle
import pytest
from chisquare import assert_follows, histogram, uniform_law

from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.ops import Phase

EXPONENTS = [0, 0.3, 0.99, 1 - 1e-9, 1, 1.00001, 1.21, 2.68, 100]


def text_of(stream, length):
    digits = string.digits + string.ascii_uppercase + string.ascii_lowercase
    words = [stream.draw() for _ in range(0, length, 8)]
    return "".join(digits[(word * 62**place >> 64) % 62] for word in words for place in range(1, 9))[:length]


def standard_normal_of(stream):
    while True:
        x, y = 2 * stream.unit() - 1, 2 * stream.unit() - 1
        if 0 < (square := x * x + y * y) < 1:
            return x * math.sqrt(-2 * oracle.log(square) / square)


def draws(count, weights=(1,)):
    return map(OperationRngFactory(7, Phase.RUN, weights).rng_for_operation, range(count))


@pytest.mark.parametrize("phase", Phase)
def test_each_call_is_as_defined_also_after_a_restart(phase):
    source = OperationRngFactory(2**64 - 1, phase, [1, 0, 3])
    for number in [*range(100), 2**60]:
        draw = source.rng_for_operation(number)
        for _ in range(2):
            stream = oracle.Stream(2**64 - 1, phase, number)
            assert (draw.number, draw.operation) == (number, 0 if stream.unit() < 0.25 else 2)
            assert draw.uniform(1000) == stream.below(1000)
            assert draw.uniform(2**64) == stream.draw()
            assert draw.between(-3, 3) == stream.below(7) - 3
            assert draw.bytes(number % 70) == stream.take(number % 70).translate(oracle.PRINTABLE)
            assert draw.text(number % 70) == text_of(stream, number % 70)
            for exponent in EXPONENTS:
                assert draw.zipfian(number or 1, exponent) == oracle.exact_zipf(stream, number or 1, exponent) - 1
            assert draw.zipfian(50, scattered=True) == oracle.permuted(oracle.exact_zipf(stream, 50) - 1, 50)
            assert draw.latest(50, 2) == 50 - oracle.exact_zipf(stream, 50, 2)
            assert draw.hotspot(50) == (stream.below(10) if stream.unit() < 0.8 else 10 + stream.below(40))
            assert draw.chance(0.3) is (stream.unit() < 0.3)
            assert draw.choice("abc") == "abc"[stream.below(3)]
            assert draw.choice(["a", "b", "c"], [1, 1, 0]) == ("a" if stream.unit() < 0.5 else "b")
            items = list(range(6))
            for j in range(4):
                other = j + stream.below(6 - j)
                items[j], items[other] = items[other], items[j]
            assert draw.sample(6, 4) == items[:4]
            assert draw.random() == stream.unit()
            rank = stream.below(10) if stream.unit() < 0.8 else 10 + stream.below(40)
            assert draw.hotspot(50, scattered=True) == oracle.permuted(rank, 50)
            assert draw.normal() == standard_normal_of(stream)
            assert draw.normal(-3, 2) == -3 + 2 * standard_normal_of(stream)
            assert draw.lognormal(300, 1.5) == 300 * oracle.exp(1.5 * standard_normal_of(stream))
            assert draw.exponential(20) == -20 * oracle.log(1 - stream.unit())
            draw.restart()


@pytest.mark.parametrize("exponent", EXPONENTS[:-1])
def test_zipfian_follows_the_law_of_its_exponent(exponent):
    ends = [1, 2, 3, 5, 10, 30, 100, 300, 1000]

    def law(a):
        weights = [rank**-a for rank in range(1, 1001)]
        return [sum(weights[start:end]) / sum(weights) for start, end in zip([0, *ends], ends, strict=False)]

    seen = histogram((bisect.bisect(ends, draw.zipfian(1000, exponent)) for draw in draws(50_000)), len(ends))
    assert_follows(seen, law(exponent), law(exponent + 0.1))


@pytest.mark.parametrize(
    ("name", "arguments", "cdf"),
    [
        ("normal", {"mean": -5, "sigma": 2}, NormalDist(-5, 2).cdf),
        ("lognormal", {"median": 300, "sigma": 1.5}, lambda x: NormalDist(math.log(300), 1.5).cdf(math.log(x))),
        ("exponential", {"mean": 20}, lambda x: 1 - math.exp(-x / 20)),
    ],
)
def test_a_continuous_law_has_its_quantiles(name, arguments, cdf):
    ends = [0.001, 0.01, 0.1, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999, 1]

    def law(power):
        return [end**power - start**power for start, end in zip([0, *ends], ends, strict=False)]

    values = [getattr(draw, name)(**arguments) for draw in draws(100_000)]
    assert_follows(histogram((bisect.bisect_left(ends, cdf(value)) for value in values), len(ends)), law(1), law(1.05))


def test_the_largest_arguments_give_finite_numbers():
    for draw in draws(1000):
        assert all(map(math.isfinite, (draw.normal(-1e100, 1e100), draw.lognormal(1e100, 20), draw.exponential(1e100))))
        assert (draw.normal(7, 0), draw.lognormal(7, 0)) == (7, 7)


def test_a_scattered_hotspot_has_the_same_skew_all_over_the_range():
    seen = histogram((draw.hotspot(1000, 0.05, 0.9, scattered=True) for draw in draws(50_000)), 1000)
    hot = [number for number, count in enumerate(seen) if count > 100]
    assert len(hot) == 50
    assert sum(seen[number] for number in hot) == pytest.approx(45_000, rel=0.01)
    assert {number // 200 for number in hot} == set(range(5))


def test_operations_follow_their_weights():
    seen = histogram((draw.operation for draw in draws(20_000, [20, 30, 50])), 3)
    assert_follows(seen, [0.2, 0.3, 0.5], uniform_law(3))


@pytest.mark.parametrize("exponent", [0, 0.99, 100])
def test_a_sample_has_no_number_twice(exponent):
    for draw in draws(20):
        assert sorted(draw.sample(20, 20, exponent)) == list(range(20))
        assert len(set(draw.sample(2**60, 3, exponent))) == 3
        assert draw.sample(0, 0, exponent) == []


@pytest.mark.parametrize(
    ("name", "arguments", "error", "text"),
    [
        ("uniform", [0], ValueError, "n must be from 1 to"),
        ("uniform", [1e6], TypeError, "n must be an integer, not 1000000.0"),
        ("between", [5, 4], ValueError, "they are 5 and 4"),
        ("zipfian", [10**30], ValueError, "n must be from 1 to"),
        ("zipfian", [10, math.nan], ValueError, "exponent must be from 0 to 100, not nan"),
        ("latest", [-1], ValueError, "not -1"),
        ("hotspot", [10, 20], ValueError, "data must be from 0 to 1, not 20"),
        ("normal", [math.nan], ValueError, "mean must be from .*, not nan"),
        ("normal", [10**400], ValueError, "mean is too large"),
        ("normal", [0, -1], ValueError, "sigma must be from 0 to .*, not -1"),
        ("normal", [None], TypeError, "mean must be a number, not None"),
        ("lognormal", [0, 1], ValueError, "median must be above 0"),
        ("lognormal", [1000, 500], ValueError, "sigma must be from 0 to 20, not 500"),
        ("exponential", [-1], ValueError, "mean must be above 0"),
        ("exponential", [math.inf], ValueError, "not inf"),
        ("chance", ["0.5"], TypeError, "must be a number, not '0.5'"),
        ("choice", [[]], ValueError, "nothing to choose"),
        ("choice", [{1, 2}], TypeError, "not set"),
        ("choice", [{0: 1}], TypeError, "not dict"),
        ("choice", ["ab", [1]], ValueError, "2 items, but 1 weights"),
        ("choice", ["ab", [0, 0]], ValueError, "at least one must be above 0"),
        ("choice", ["ab", [math.inf, 1]], ValueError, "must be finite"),
        ("sample", [3, 4], ValueError, "count must be from 0 to 3, not 4"),
        ("text", [-1], ValueError, "length must be from 0 to"),
        ("bytes", [-1], ValueError, "length must be from 0 to"),
    ],
)
def test_a_wrong_argument_is_named(name, arguments, error, text):
    with pytest.raises(error, match=f"^draw.{name}.*{text}"):
        getattr(next(draws(1)), name)(*arguments)
