"""The values, operators and functions of pgbench's expressions, with the results of its C code.

A value is a 64-bit integer, a double, a boolean or NULL. Where C would go on with NaN or infinity, as after
``sqrt(-1)``, these functions raise an error.
"""

import math
import operator
import re
import sys
from functools import lru_cache, partial
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy._native.workload import Draw

type Value = int | float | bool | None

MIN_INTEGER, MAX_INTEGER = -(2**63), 2**63 - 1
_MASK = 2**64 - 1
_MAX_ZIPFIAN_EXPONENT = 100
"""The limit of ``draw.zipfian``. With it, the first value is already the only one that occurs."""


class PgbenchError(Exception):
    """A script is invalid, or cannot go on."""


def format_value(value: Value) -> str:
    """Return the text that stands for a variable in a statement."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return f"{value:.15g}"
    return "NULL" if value is None else str(value)


@lru_cache(maxsize=1024)
def parse_value(text: str) -> Value:
    """Return what the text of a variable means in an expression."""
    word = text.lower()
    if word == "null":
        return None
    if word and ("true".startswith(word) or "yes".startswith(word) or word == "on"):
        return True
    if word and ("false".startswith(word) or "no".startswith(word) or word in ("of", "off")):
        return False
    try:
        return _fit(int(text)) if re.fullmatch(r"\s*[+-]?[0-9]+", text) else float(text)
    except ValueError:
        raise PgbenchError(f"{text!r:.40} is not a number") from None


def to_boolean(value: Value) -> bool:
    if not isinstance(value, bool):
        raise PgbenchError(f"{format_value(value)} is not a boolean")
    return value


def to_integer(value: Value) -> int:
    return value if type(value) is int else _fit(round(_to_double(value)))


def _to_double(value: Value) -> float:
    if value is None or isinstance(value, bool):
        raise PgbenchError(f"{format_value(value)} is not a number")
    return float(value)


def _fit(number: int) -> int:
    if not MIN_INTEGER <= number <= MAX_INTEGER:
        raise PgbenchError("an integer has more than 64 bits")
    return number


def _signed(bits: int) -> int:
    return ((bits - MIN_INTEGER) & _MASK) + MIN_INTEGER


def _of_numbers(function: Callable[..., Any], left: Value, right: Value) -> Value:
    """Apply an operator to two integers, or else to two doubles."""
    if type(left) is int and type(right) is int:
        return _fit(function(left, right))
    return float(function(_to_double(left), _to_double(right)))


def _compare(function: Callable[..., bool], left: Value, right: Value) -> bool:
    return bool(_of_numbers(function, left, right))


def _of_integers(function: Callable[..., int], *values: Value) -> int:
    return function(*map(to_integer, values))


def _of_doubles(function: Callable[..., float], *values: Value) -> float:
    return function(*map(_to_double, values))


def _extreme(choose: Callable[..., Value], *values: Value) -> Value:
    return choose(values if all(type(value) is int for value in values) else map(_to_double, values))


def _divide(left: float, right: float) -> float:
    """Divide as in C, where a quotient of integers is rounded towards zero."""
    return left / right if isinstance(left, float) else (left - _remainder(left, int(right))) // right


def _remainder(left: int, right: int) -> int:
    return -(-left % abs(right)) if left < 0 else left % abs(right)


def _debug(value: Value) -> Value:
    print(f"debug: {format_value(value)}", file=sys.stderr)
    return value


# -- random numbers


def _bounds(low: Value, high: Value) -> tuple[int, int]:
    """Return the first value of a range, and the number of its values."""
    first = to_integer(low)
    count = to_integer(high) - first + 1
    if not 0 < count <= MAX_INTEGER:
        raise PgbenchError(f"the range from {format_value(low)} to {format_value(high)} is empty or too large")
    return first, count


def _uniform(draw: Draw, low: Value, high: Value) -> int:
    first, count = _bounds(low, high)
    return first + draw.uniform(count)


def _skewed(sample: Callable[[Draw, int, float], int], draw: Draw, low: Value, high: Value, parameter: Value) -> int:
    first, count = _bounds(low, high)
    return first + min(sample(draw, count, _to_double(parameter)), count - 1)


def _exponential(draw: Draw, count: int, parameter: float) -> int:
    if not parameter > 0:
        raise PgbenchError("the parameter of random_exponential must be more than 0")
    cut = math.exp(-parameter)
    return int(count * -math.log(cut + (1 - cut) * (1 - draw.random())) / parameter)


def _gaussian(draw: Draw, count: int, parameter: float) -> int:
    if not parameter >= 2:
        raise PgbenchError("the parameter of random_gaussian must be at least 2")
    deviation = draw.normal()
    while not -parameter <= deviation < parameter:
        deviation = draw.normal()
    return int(count * (deviation + parameter) / (2 * parameter))


def _zipfian(draw: Draw, count: int, parameter: float) -> int:
    if not 1.001 <= parameter <= 1000:
        raise PgbenchError("the parameter of random_zipfian must be from 1.001 to 1000")
    return draw.zipfian(count, min(parameter, _MAX_ZIPFIAN_EXPONENT))


# -- hashes and permutations


def _hash_fnv1a(value: int, seed: int) -> int:
    result = 0xCBF29CE484222325 ^ seed
    for byte in value.to_bytes(8, "little", signed=True):
        result = (result ^ byte) * 0x100000001B3 & _MASK
    return _signed(result)


def _hash_murmur2(value: int, seed: int) -> int:
    factor, shift = 0xC6A4A7935BD1E995, 47
    mixed = value * factor & _MASK
    mixed = (mixed ^ mixed >> shift) * factor
    result = (seed ^ 8 * factor ^ mixed) * factor & _MASK
    result = (result ^ result >> shift) * factor & _MASK
    return _signed(result ^ result >> shift)


def _rotate_left(bits: int, count: int, width: int = 64) -> int:
    return (bits << count | bits >> width - count) & (1 << width) - 1


def _splitmix64(state: int) -> int:
    state &= _MASK
    state = (state ^ state >> 30) * 0xBF58476D1CE4E5B9 & _MASK
    state = (state ^ state >> 27) * 0x94D049BB133111EB & _MASK
    return state ^ state >> 31


def _xoroshiro128(seed: int) -> Iterator[int]:
    """Yield the numbers of PostgreSQL's generator, xoroshiro128**."""
    first, second = (_splitmix64(seed + step * 0x9E3779B97F4A7C15) for step in (1, 2))
    while True:
        yield _rotate_left(first * 5 & _MASK, 7) * 9 & _MASK
        second ^= first
        first = (_rotate_left(first, 24) ^ second ^ second << 16) & _MASK
        second = _rotate_left(second, 37)


@lru_cache(maxsize=64)
def _permutation_rounds(size: int, seed: int) -> list[tuple[int, ...]]:
    """Return the constants of each round: a factor and a pattern for each half of the range, and an offset."""
    numbers, rounds = _xoroshiro128(seed), []
    for _ in range(6):
        for_halves = [next(numbers) for _ in range(4)]
        offsets = (number >> 64 - (size - 1).bit_length() for number in numbers)
        rounds.append((*for_halves, next(offset for offset in offsets if offset < size)))
    return rounds


def _permute(value: int, size: int, seed: int) -> int:
    if size <= 0:
        raise PgbenchError("the size of permute must be more than 0")
    if size == 1:
        return 0
    width = size.bit_length() - 1

    def scatter(number: int, factor: int, pattern: int) -> int:
        if number >> width:
            return number
        return _rotate_left((number * (factor | 1) ^ pattern) & (1 << width) - 1, 1, width)

    value = (value & _MASK) % size
    for low_factor, low_pattern, high_factor, high_pattern, offset in _permutation_rounds(size, seed):
        value = scatter(value, low_factor, low_pattern)
        value = size - 1 - scatter(size - 1 - value, high_factor, high_pattern)
        value = (value + offset) % size
    return value


OPERATORS: dict[str, Callable[..., Value]] = {
    "+": partial(_of_numbers, operator.add),
    "-": partial(_of_numbers, operator.sub),
    "*": partial(_of_numbers, operator.mul),
    "/": partial(_of_numbers, _divide),
    "%": partial(_of_integers, _remainder),
    "=": partial(_compare, operator.eq),
    "<>": partial(_compare, operator.ne),
    "!=": partial(_compare, operator.ne),
    "<": partial(_compare, operator.lt),
    "<=": partial(_compare, operator.le),
    ">": partial(_compare, operator.gt),
    ">=": partial(_compare, operator.ge),
    "&": partial(_of_integers, operator.and_),
    "|": partial(_of_integers, operator.or_),
    "#": partial(_of_integers, operator.xor),
    "<<": partial(_of_integers, lambda bits, count: _signed(bits << count % 64)),
    ">>": partial(_of_integers, lambda bits, count: bits >> count % 64),
}
FUNCTIONS: dict[str, tuple[int | None, Callable[..., Value]]] = {
    "abs": (1, lambda value: _signed(abs(value)) if type(value) is int else abs(_to_double(value))),
    "debug": (1, _debug),
    "double": (1, _to_double),
    "exp": (1, partial(_of_doubles, math.exp)),
    "greatest": (None, partial(_extreme, max)),
    "hash": (2, partial(_of_integers, _hash_murmur2)),
    "hash_fnv1a": (2, partial(_of_integers, _hash_fnv1a)),
    "hash_murmur2": (2, partial(_of_integers, _hash_murmur2)),
    "int": (1, to_integer),
    "least": (None, partial(_extreme, min)),
    "ln": (1, partial(_of_doubles, math.log)),
    "mod": (2, OPERATORS["%"]),
    "permute": (3, partial(_of_integers, _permute)),
    "pi": (0, lambda: math.pi),
    "pow": (2, partial(_of_doubles, math.pow)),
    "power": (2, partial(_of_doubles, math.pow)),
    "random": (2, _uniform),
    "random_exponential": (3, partial(_skewed, _exponential)),
    "random_gaussian": (3, partial(_skewed, _gaussian)),
    "random_zipfian": (3, partial(_skewed, _zipfian)),
    "sqrt": (1, partial(_of_doubles, math.sqrt)),
}
"""The number of arguments (``None`` for one or more), and the function. The random ones take a ``Draw`` first."""
