"""A reference implementation of ``ext/common/generators/drawing.md`` in plain Python. The native code must draw the
same operations.

It follows the sections and names of that page and was written without reading the C++ code. If the two differ, the page
decides which is correct. It is written to be readable, not fast, and uses only the standard library.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

M64 = (1 << 64) - 1
GOLDEN = 0x9E3779B97F4A7C15
LOAD, RUN, WARMUP = 1, 2, 3
READ, UPDATE, INSERT, SCAN, READ_MODIFY_WRITE, DELETE = range(6)

# --- 1. Randomness ---------------------------------------------------------------------------------------------------


def mix64(z: int) -> int:
    z = ((z ^ (z >> 30)) * 0xBF58476D1CE4E5B9) & M64
    z = ((z ^ (z >> 27)) * 0x94D049BB133111EB) & M64
    return z ^ (z >> 31)


def mix_gamma(z: int) -> int:
    z = ((z ^ (z >> 33)) * 0xFF51AFD7ED558CCD) & M64
    z = ((z ^ (z >> 33)) * 0xC4CEB9FE1A85EC53) & M64
    z = (z ^ (z >> 33)) | 1
    return z ^ 0xAAAAAAAAAAAAAAAA if (z ^ (z >> 1)).bit_count() < 24 else z


class Stream:
    """The random numbers of one operation."""

    def __init__(self, seed: int, domain: int, i: int) -> None:
        root = mix64(seed ^ mix64((domain * GOLDEN) & M64))
        self.state = mix64((root + (2 * i + 1) * GOLDEN) & M64)
        self.gamma = mix_gamma((root + (2 * i + 2) * GOLDEN) & M64)

    def draw(self) -> int:
        self.state = (self.state + self.gamma) & M64
        return mix64(self.state)

    def unit(self) -> float:
        return unit(self.draw())

    def below(self, n: int) -> int:
        return (self.draw() * n) >> 64

    def take(self, length: int, valueseed: int = 0) -> bytes:
        self.state += mix64(valueseed)
        taken = b"".join([self.draw().to_bytes(8, "little") for _ in range((length + 7) // 8)])
        self.state = (self.state - mix64(valueseed)) & M64
        return taken[:length]


def unit(x: int) -> float:
    return (x >> 11) * 2.0**-53


# --- 2. Portable powers ----------------------------------------------------------------------------------------------

LN2_HI = float.fromhex("0x1.62e42fee00000p-1")
LN2_LO = float.fromhex("0x1.a39ef35793c76p-33")
LOG2E = float.fromhex("0x1.71547652b82fep+0")
SQRT_HALF = float.fromhex("0x1.6a09e667f3bcdp-1")
LOG_TERMS = [1 / k for k in range(23, 2, -2)]
EXP_TERMS = [1 / math.factorial(n) for n in range(13, -1, -1)]


def log(x: float) -> float:
    m, e = math.frexp(x)
    if m < SQRT_HALF:
        m = m * 2
        e = e - 1
    s = (m - 1) / (m + 1)
    z = s * s
    p = LOG_TERMS[0]
    for term in LOG_TERMS[1:]:
        p = p * z + term
    p = p * z + 1
    return e * LN2_HI + (e * LN2_LO + (2 * s) * p)


def exp(x: float) -> float:
    k = math.floor(x * LOG2E + 0.5)
    r = (x - k * LN2_HI) - k * LN2_LO
    p = EXP_TERMS[0]
    for term in EXP_TERMS[1:]:
        p = p * r + term
    return math.ldexp(p, k)


def pow100(x: float) -> float:
    x2 = x * x
    x4 = x2 * x2
    x8 = x4 * x4
    x16 = x8 * x8
    x32 = x16 * x16
    x64 = x32 * x32
    return (x64 * x32) * x4


# --- 3. Laws ---------------------------------------------------------------------------------------------------------


def fnv(number: int, byteorder: Literal["little", "big"] = "little") -> int:
    h = fnv_of_bytes(number.to_bytes(8, byteorder))
    return h if h < 1 << 63 else (1 << 64) - h


def fnv_of_bytes(text: bytes) -> int:
    h = 0xCBF29CE484222325
    for byte in text:
        h = ((h ^ byte) * 1099511628211) & M64
    return h


ITEMS = 10_000_000_001
ZETAN = 26.46902820178302
HALF = exp(0.99 * log(0.5))
ZETA2 = 1 + HALF
ETA = (1 - exp((1 - 0.99) * log(2 / ITEMS))) / (1 - ZETA2 / ZETAN)


def zipfian_rank(stream: Stream) -> int:
    u = stream.unit()
    uz = u * ZETAN
    if uz < 1:
        return 0
    if uz < 1 + HALF:
        return 1
    return math.floor(ITEMS * pow100(ETA * u - ETA + 1))


def _power(x: float, a: float) -> float:
    return exp(a * log(x))


@cache
def zeta(n: int) -> float:
    total = 0.0
    for k in range(1, min(n, 32) + 1):
        total += _power(k, -0.99)
    return total if n <= 32 else (total - _power(32.5, 1 - 0.99) * 100) + _power(n + 0.5, 1 - 0.99) * 100


def approximate_rank(stream: Stream, n: int, first_n: int) -> int:
    """Draw a rank from 0 to n - 1, as the originals do."""
    u = stream.unit()
    if u * zeta(n) < ZETA2:
        return int(u * zeta(n) >= 1)
    eta = (1 - _power(2 / max(first_n, 3), 1 - 0.99)) / (1 - ZETA2 / zeta(n))
    return math.floor(n * pow100(eta * u - eta + 1))


def _big_h(x: float, a: float) -> float:
    if a == 1:
        return log(x)
    rise = exp((1 - a) * log(x)) - 1
    return rise * 100 if a == 0.99 else rise / (1 - a)


def _big_h_inverse(y: float, a: float) -> float:
    if a == 1:
        return exp(y)
    return pow100(1 + y * 0.01) if a == 0.99 else exp(log(max(1 + y * (1 - a), 2.0**-60)) / (1 - a))


def _small_h(x: float, a: float) -> float:
    return exp(-a * log(x))


@cache
def _left_and_s(a: float) -> tuple[float, float]:
    return _big_h(1.5, a) - 1, 2 - _big_h_inverse(_big_h(2.5, a) - _small_h(2, a), a)


def exact_zipf(stream: Stream, n: int, exponent: float = 0.99) -> int:
    """Draw a rank from 1 to n."""
    a = 1 if abs(1 - exponent) < 1e-6 else exponent
    left, s = _left_and_s(a)
    right = _big_h(n + 0.5, a)
    while True:
        y = right + stream.unit() * (left - right)
        t = _big_h_inverse(y, a)
        k = min(max(math.floor(t + 0.5), 1), n)
        if k - t <= s or y >= _big_h(k + 0.5, a) - _small_h(k, a):
            return k


def permuted(x: int, n: int) -> int:
    """The position of x in the permutation of 0 to n - 1."""
    half = 1
    while 1 << 2 * half < n:
        half += 1
    while True:
        left, right = divmod(x, 1 << half)
        for r in (1, 2, 3, 4):
            left, right = right, left ^ (mix64((right + r * GOLDEN) & M64) % (1 << half))
        x = (left << half) + right
        if x < n:
            return x


class TruncatedExponential:
    def __init__(self, percentile: float, frac: float, n0: int) -> None:
        self.rate = -log(1 - percentile / 100) / (frac * max(1, n0))

    def offset(self, stream: Stream, m: int) -> int:
        w = 1 - exp(-(self.rate * m)) if self.rate * m < 64 else 1.0
        return min(math.floor(-log(1 - stream.unit() * w) / self.rate), m - 1)


# --- The operations --------------------------------------------------------------------------------------------------


@dataclass
class Drawn:
    """One operation. The names are those of ``ycsbpy._native.workload.Operation``."""

    number: int
    kind: int
    key: bytes = b""
    key_number: int = 0
    fields: Sequence[str] | None = None
    values: dict[str, bytes] | None = None
    scan_length: int = 0


@dataclass(kw_only=True)
class Oracle:
    """Draws operations. The parameters are those of ``OperationSource``."""

    seed: int
    valueseed: int = 0
    recordcount: int
    insertstart: int
    insertcount: int
    operationcount: int
    proportions: Sequence[float]
    requestdistribution: str
    hotspotdatafraction: float
    hotspotopnfraction: float
    exponential_percentile: float
    exponential_frac: float
    minscanlength: int
    maxscanlength: int
    scanlengthdistribution: str
    fieldnames: Sequence[str]
    minfieldlength: int
    fieldlength: int
    fieldlengthdistribution: str
    fieldlengthhistogram: Sequence[int]
    fieldlengthblocksize: int
    readallfields: bool
    readallfieldsbyname: bool
    writeallfields: bool
    dataintegrity: bool
    compressibility: float
    keyprefix: str
    zeropadding: int
    insertorder: str
    firstinsert: int = 0
    shard: int = 0
    shards: int = 1
    batchsize: int = 1
    go_ycsb_values: bool = False
    original: str = ""
    zipfian_slots: int = 0
    zipfian_exponent: float = 0.99
    absentreadfraction: float = 0.0
    blindupdates: bool = False
    minkeylength: int = 0
    maxkeylength: int = 0
    keylengthdistribution: str = "uniform"

    def __post_init__(self) -> None:
        self.n0 = self.insertcount
        self.first_insert = max(self.recordcount, self.firstinsert)
        self.total = 0.0
        for p in self.proportions:
            self.total += p
        self.bounds: list[tuple[int, float]] = []  # (kind, upper end of its share), for kinds with a share
        share = 0.0
        for kind, p in enumerate(self.proportions):
            share += p
            if p > 0:
                self.bounds.append((kind, share / self.total if self.total else 0.0))
        self.places_at_first = self._places_at_first()
        self.hot = math.floor(self.n0 * self.hotspotdatafraction)
        self.inserted = 0  # number of records that this run has assigned to inserts
        self.answered: dict[int, bool] = {}  # number of an insert of this run → whether it was acknowledged
        self.prefix = 0  # number of inserts of this run that have ended, without gaps
        self.requests = 0  # number of keys that were chosen
        self.front = 0  # number of deletes
        self.own_numbers: list[int] = []  # number of each insert of this shard among all inserts
        self.counted_operations = 0
        self.counted_inserts = 0
        if self.requestdistribution == "exponential":
            self.exponential = TruncatedExponential(self.exponential_percentile, self.exponential_frac, self.n0)
        self.position_law: Callable[[Stream, int, int], int] = getattr(
            self, "_" + self.requestdistribution.replace("-", "_")
        )

    # 4. Keys

    def _places_at_first(self) -> int:
        share = self.proportions[INSERT]
        expected = min(math.floor(self.operationcount * share * 2), 2**60)
        if self.operationcount == 0 and share > 0:
            expected = 2**60
        places = self.n0 + min(expected, 9 * self.n0)
        return places + 1 if self.requestdistribution == "zipfian" else max(1, places)

    def places(self, m: int) -> int:
        """The number of positions over which popular records are distributed if ``m`` positions are live."""
        if self.zipfian_slots:
            return self.zipfian_slots
        places = self.places_at_first
        while places < m:
            places = places * 2
        return places

    @property
    def limit(self) -> int:
        return self.n0 + self.prefix

    def acknowledge(self, key_number: int, ok: bool) -> None:
        """Report whether the insert of a record was acknowledged."""
        if key_number >= self.first_insert:
            number = key_number - self.first_insert
            self.answered[number if self.shards == 1 else self.own_numbers.index(number)] = ok
            while self.prefix in self.answered:
                self.prefix += 1

    def _record(self, position: int) -> int:
        if position < self.n0:
            return self.insertstart + position
        return self.first_insert + self._insert_number(position - self.n0)

    def _is_hole(self, position: int) -> bool:
        return position >= self.n0 and self.answered.get(position - self.n0) is False

    def _position(self, stream: Stream, i: int) -> int:
        m = self.limit - self.front
        if m == 0:
            return self.front
        if self.original and self.proportions[INSERT] and self.shards == 1:
            i, self.requests = self.requests, self.requests + 1
        position = self.position_law(stream, m, i)
        again = 0
        while again < 100 and self._is_hole(position):
            again += 1
            if self.requestdistribution == "sequential":
                position = self.position_law(stream, m, i + again)
            else:
                position = self.position_law(stream, m, i)
        if self._is_hole(position) and self.front < self.n0:
            return self.front + stream.below(self.n0 - self.front)
        return position

    def _loaded(self, m: int) -> int:
        """The number of positions, starting at ``front``, for the distributions that do not select new records."""
        return self.n0 - self.front if self.front < self.n0 else m

    def _uniform(self, stream: Stream, m: int, _i: int) -> int:
        return self.front + stream.below(self._loaded(m))

    def _zipfian(self, stream: Stream, m: int, _i: int) -> int:
        places = self.places(m)
        order: Literal["little", "big"] = "big" if self.original == "go-ycsb" else "little"
        return self._at_a_place(m, places, lambda: fnv(zipfian_rank(stream), order) % places)

    def _zipfian_exact(self, stream: Stream, m: int, _i: int) -> int:
        places = self.places(m)
        size = places if self.zipfian_exponent == 0.99 else self.n0

        def place() -> int:
            rank = exact_zipf(stream, places, self.zipfian_exponent) - 1
            return permuted(rank, size) if rank < size else rank

        return self._at_a_place(m, places, place)

    def _at_a_place(self, m: int, places: int, draw: Callable[[], int]) -> int:
        for _ in range(100):
            place = draw()
            position = place
            while position < self.front:
                position += places
            if position < self.limit:
                return position
        return self.front + place % m

    def _latest(self, stream: Stream, m: int, _i: int) -> int:
        if self.original and self.zipfian_exponent == 0.99:
            return self.limit - 1 - approximate_rank(stream, m - 1, self.n0 - 1)
        return self.limit - exact_zipf(stream, m, self.zipfian_exponent)

    def _hotspot(self, stream: Stream, m: int, _i: int) -> int:
        size = self._loaded(m)
        hot = min(self.hot, size)
        cold = size - hot
        u = stream.unit()
        if (u < self.hotspotopnfraction and hot > 0) or cold == 0:
            return self.front + stream.below(hot)
        return self.front + hot + stream.below(cold)

    def _exponential(self, stream: Stream, m: int, _i: int) -> int:
        return self.limit - 1 - self.exponential.offset(stream, m)

    def _sequential(self, _stream: Stream, m: int, i: int) -> int:
        return self.front + (i + (self.original == "go-ycsb")) % self._loaded(m)

    def key(self, record: int, *, absent: bool = False) -> bytes:
        if self.insertorder == "ordered":
            number = record
        else:
            number = fnv(record, "little" if self.insertorder == "hashed" else "big")
        key = (self.keyprefix + str(number).zfill(self.zeropadding)).encode()
        letters = self._letters(record, len(key)) if self.maxkeylength else b""
        return key + (b"-" + letters[1:] if absent else letters)

    def _letters(self, record: int, size: int) -> bytes:
        stream = Stream(0, 0, 0)
        stream.state, stream.gamma = mix64(record), GOLDEN
        c = self.maxkeylength - self.minkeylength + 1
        more = exact_zipf(stream, c) - 1 if self.keylengthdistribution == "zipfian" else stream.below(c)
        return bytes((byte & 0x0F) + 0x61 for byte in stream.take(max(0, self.minkeylength + more - size)))

    # 5. Order of draws in one operation

    def draw(self, domain: int, number: int, kind: int | None = None) -> Drawn:
        """Draw an operation. ``kind`` is set for the rows of a batch, which all have the kind of the first row."""
        if domain == LOAD:
            record = self.insertstart + number
            stream = Stream(self.seed, domain, record)
            operation = Drawn(number, INSERT)
        else:
            stream = Stream(self.seed, domain, number)
            chosen = self._kind(stream)
            operation = Drawn(number, chosen if kind is None else kind)
            record = self._run_record(stream, operation)
        operation.key_number = record
        operation.key = self.key(record)
        kind = operation.kind
        if kind == SCAN:
            operation.scan_length = self._scan_length(stream)
        if kind in (READ, SCAN, READ_MODIFY_WRITE):
            operation.fields = self._read_fields(stream)
        if kind == READ and stream.unit() < self.absentreadfraction:
            operation.key_number, operation.key = record + 2**63, self.key(record, absent=True)
        if (kind == READ_MODIFY_WRITE or (kind == UPDATE and not self.blindupdates)) and not self.writeallfields:
            names: Sequence[str] = [self.fieldnames[stream.below(len(self.fieldnames))]]
        else:
            names = self.fieldnames
        if kind in (INSERT, UPDATE, READ_MODIFY_WRITE):
            operation.values = {name: self._value(stream, operation.key, name) for name in names}
        return operation

    def _kind(self, stream: Stream) -> int:
        u = stream.unit()
        for kind, bound in self.bounds:
            if u < bound:
                return kind
        return self.bounds[-1][0]

    def _run_record(self, stream: Stream, operation: Drawn) -> int:
        if operation.kind == INSERT:
            self.inserted += 1
            return self.first_insert + self._insert_number(self.inserted - 1)
        if operation.kind == DELETE:
            position = self.front
            if self.limit > self.front:
                self.front += 1
            return self._record(position)
        return self._record(self._position(stream, operation.number))

    def _zipfian_length(self, stream: Stream, count: int) -> int:
        return approximate_rank(stream, count, count) if self.original else exact_zipf(stream, count) - 1

    def _scan_length(self, stream: Stream) -> int:
        low, high = self.minscanlength, self.maxscanlength
        if low == high:
            return low
        if self.scanlengthdistribution == "zipfian":
            return low + self._zipfian_length(stream, high - low + 1)
        return low + stream.below(high - low + 1)

    def _read_fields(self, stream: Stream) -> Sequence[str] | None:
        if not self.readallfields:
            return [self.fieldnames[stream.below(len(self.fieldnames))]]
        return self.fieldnames if self.readallfieldsbyname else None

    def _length(self, stream: Stream) -> int:
        low, high = self.minfieldlength, self.fieldlength
        if self.fieldlengthdistribution == "uniform":
            return low + stream.below(high - low + 1)
        if self.fieldlengthdistribution == "zipfian":
            return low + self._zipfian_length(stream, high - low + 1)
        if self.fieldlengthdistribution == "histogram":
            x = stream.below(sum(self.fieldlengthhistogram))
            cumulative = 0
            for b, count in enumerate(self.fieldlengthhistogram):
                cumulative += count
                if cumulative > x:
                    return (b + 1) * self.fieldlengthblocksize
        return high

    def _value(self, stream: Stream, key: bytes, field: str) -> bytes:
        length = self._length(stream)
        if self.dataintegrity:
            return deterministic_value(key, field, length, as_go_ycsb=self.go_ycsb_values)
        value = stream.take(length, self.valueseed).translate(PRINTABLE)
        return value[: length - int(self.compressibility * length)].ljust(length)

    def expected_values(self, key: bytes, fields: Sequence[str]) -> Mapping[str, bytes]:
        length, as_go_ycsb = self.fieldlength, self.go_ycsb_values
        return {field: deterministic_value(key, field, length, as_go_ycsb=as_go_ycsb) for field in fields}

    # 6. Shards

    def _insert_number(self, own: int) -> int:
        """The number among the inserts of all shards of the insert that this shard issues as number ``own``."""
        if self.shards == 1:
            return own
        while len(self.own_numbers) <= own:
            self._count_block()
        return self.own_numbers[own]

    def _count_block(self) -> None:
        last = math.ceil(self.operationcount / self.batchsize)
        start, end = self.counted_operations, self.counted_operations + 512 * self.shards
        if start < last < end:
            end = last
        for shard in range(self.shards):
            for operation in range(start, end):
                if operation % self.shards != shard:
                    continue
                row = operation * self.batchsize
                if self._kind(Stream(self.seed, RUN, row)) == INSERT:
                    rows = self.operationcount - row if operation == last - 1 else self.batchsize
                    if shard == self.shard:
                        self.own_numbers += range(self.counted_inserts, self.counted_inserts + rows)
                    self.counted_inserts += rows
        self.counted_operations = end


PRINTABLE = bytes((byte & 0x3F) + 0x20 for byte in range(256))


def deterministic_value(key: bytes, field: str, length: int, *, as_go_ycsb: bool = False) -> bytes:
    """The value that Java YCSB, or go-ycsb, writes with ``dataintegrity``."""
    text = key + b":" + field.encode()
    while len(text) < length:
        text += b":"
        text += str(fnv_of_bytes(text) if as_go_ycsb else java_hash(text)).encode()
    return text[:length]


def java_hash(text: bytes) -> int:
    h = 0
    for byte in text:
        h = (31 * h + byte) & 0xFFFFFFFF
    return h - (1 << 32) if h >> 31 else h
