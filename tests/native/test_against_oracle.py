"""Compares the native operations byte for byte with ``oracle.py``, which implements
``ext/common/generators/drawing.md``."""

from __future__ import annotations

import hashlib
import random
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

import oracle
import pytest
from hypothesis import given
from hypothesis import strategies as st
from op_sources import DISTRIBUTIONS, WORKLOADS, parameters, seen
from oracle import LOAD, RUN, WARMUP, Oracle

from ycsbpy._native.workload import OperationSource, fnv64, format_record_key

A_MILLION = 1_000_000
DIGEST_OF_A_MILLION = 4201998271292678904
"""Of the first operations of workload A with seed 42."""
READ, UPDATE, INSERT, SCAN, RMW, DELETE = range(6)

EVERY_KIND = (0.2, 0.2, 0.2, 0.15, 0.15, 0.1)


@dataclass
class Both:
    """The model, and the native source with two clones, which draw the same operations. `order` determines when inserts
    are acknowledged."""

    model: Oracle
    natives: tuple[OperationSource, ...]
    order: random.Random
    failing: float = 0.0
    outstanding: list[int] = field(default_factory=list)

    @classmethod
    def of(cls, *, order: random.Random | None = None, failing: float = 0.0, **changes: Any) -> Both:
        arguments = parameters(**changes)
        source = OperationSource(**arguments)
        return cls(Oracle(**arguments), (source, source.clone(), source.clone()), order or random.Random(7), failing)

    def compare(self, domain: int, number: int, kind: int | None = None) -> None:
        """``kind`` is set for a row of a batch, because all rows of a batch have the kind of the first one."""
        native, expected = self.natives[number % 3], self.model.draw(domain, number, kind)
        drawn = native.draw(domain, number) if kind is None else native.generate_of_type(kind, domain, number)
        assert seen(drawn) == seen(expected)
        if expected.kind == INSERT and domain != LOAD:
            self.outstanding.append(expected.key_number)

    def answer_some(self, kept: int) -> None:
        """Acknowledge inserts in random order until `kept` are outstanding."""
        while len(self.outstanding) > kept:
            key_number = self.outstanding.pop(self.order.randrange(len(self.outstanding)))
            ok = self.order.random() >= self.failing
            self.model.acknowledge(key_number, ok)
            self.natives[key_number % 3].acknowledge(key_number, ok)
        for native in self.natives:
            assert native.readable_range_end == self.model.limit
            assert native.issued_insert_count == self.model.inserted


@pytest.mark.long
@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.release
def test_a_hundred_thousand_operations_of_each_workload(workload: str) -> None:
    both = Both.of(**WORKLOADS[workload])
    for number in range(100_000):
        both.compare(RUN, number)
        both.answer_some(kept=16)
    both.answer_some(kept=0)


@pytest.mark.parametrize(
    "changes",
    [
        {},
        {"insertstart": 700, "insertcount": 300, "insertorder": "ordered", "zeropadding": 12},
        {"dataintegrity": True, "fieldlength": 64},
        {"compressibility": 0.35, "fieldlengthdistribution": "uniform"},
        {"fieldlengthdistribution": "zipfian"},
    ],
    ids=["plain", "part", "integrity", "compressible", "zipfian"],
)
def test_rows_of_a_load(changes: dict[str, Any]) -> None:
    count = 1000 if not changes else 400
    both = Both.of(**{**changes, "recordcount": 700 + count})
    for number in range(count):
        both.compare(LOAD, number)


def test_a_record_is_the_same_whichever_part_of_a_load_writes_it() -> None:
    whole = OperationSource(**parameters(recordcount=100, insertcount=100))
    part = OperationSource(**parameters(recordcount=100, insertstart=60, insertcount=40))
    for number in range(40):
        assert seen(whole.draw(LOAD, 60 + number))[1:] == seen(part.draw(LOAD, number))[1:]


@pytest.mark.parametrize("failing", [0.3, *(pytest.param(share, marks=pytest.mark.long) for share in (0.0, 1.0))])
@pytest.mark.parametrize("distribution", DISTRIBUTIONS)
def test_every_kind_of_operation_under_every_law_of_keys(distribution: str, failing: float) -> None:
    both = Both.of(
        proportions=EVERY_KIND, requestdistribution=distribution, recordcount=170, insertcount=100, insertstart=35,
        fieldlength=20, failing=failing,
    )  # fmt: skip
    for number in range(1000):
        both.compare(RUN if number % 10 else WARMUP, number)
        both.answer_some(kept=number % 37)


@pytest.mark.parametrize("kind", [READ, UPDATE, INSERT, RMW, DELETE])
@pytest.mark.parametrize("distribution", ["zipfian", "zipfian-exact", "latest", "sequential"])
def test_rows_of_batches_are_of_the_kind_that_they_are_told(kind: int, distribution: str) -> None:
    both = Both.of(
        proportions=EVERY_KIND, requestdistribution=distribution, recordcount=500, insertcount=500, fieldlength=20,
        readallfields=False,
    )  # fmt: skip
    for number in range(400):
        both.compare(RUN if number % 10 else WARMUP, number, kind)
        both.answer_some(kept=number % 37)
    for number in range(50):
        both.compare(LOAD, number, INSERT)


@pytest.mark.parametrize("kind", [-1, SCAN, 6, 255])
def test_no_row_of_a_batch_is_of_another_kind(kind: int) -> None:
    with pytest.raises(ValueError, match=f"no row of a batch is of kind {kind}"):
        OperationSource(**parameters()).generate_of_type(kind, RUN, 0)


@pytest.mark.parametrize(
    "changes",
    [
        {"readallfields": False},
        {"readallfieldsbyname": True},
        {"writeallfields": True},
        {"readallfields": False, "writeallfields": True, "dataintegrity": True},
        {"dataintegrity": True, "fieldlength": 3},
        {"dataintegrity": True, "go_ycsb_values": True},
        {"requestdistribution": "zipfian-exact", "zipfian_exponent": 0.3},
        {"requestdistribution": "zipfian-exact", "zipfian_exponent": 1.21},
        {"requestdistribution": "latest", "zipfian_exponent": 1},
        {"absentreadfraction": 0.5, "readallfields": False},
        {"blindupdates": True},
        {"original": "go-ycsb", "requestdistribution": "zipfian", "zipfian_slots": 1001},
        {"original": "go-ycsb", "requestdistribution": "sequential", "scanlengthdistribution": "zipfian"},
        {"original": "ycsb", "requestdistribution": "latest", "fieldlengthdistribution": "zipfian"},
        {"original": "ycsb", "requestdistribution": "latest", "recordcount": 1, "insertcount": 1},
        {"minkeylength": 20, "maxkeylength": 200, "absentreadfraction": 0.5, "dataintegrity": True},
        {"minkeylength": 23, "maxkeylength": 60, "keylengthdistribution": "zipfian"},
        {"fieldlengthdistribution": "uniform", "minfieldlength": 0},
        {"fieldlengthdistribution": "uniform", "minfieldlength": 100},
        {"fieldlengthdistribution": "zipfian", "minfieldlength": 10},
        {"fieldlengthdistribution": "zipfian", "minfieldlength": 100},
        {"fieldlengthdistribution": "histogram", "fieldlengthhistogram": (5, 0, 3, 1), "fieldlengthblocksize": 7},
        {"fieldlength": 0},
        {"scanlengthdistribution": "zipfian"},
        {"scanlengthdistribution": "zipfian", "minscanlength": 9, "maxscanlength": 9, "readallfields": False},
        {"minscanlength": 5, "maxscanlength": 5, "readallfields": False},
        {"insertorder": "ordered", "zeropadding": 10, "keyprefix": ""},
        {"zeropadding": 24, "keyprefix": "schlüssel-"},
        {"seed": 2**64 - 1},
        {"fieldnames": ("only",)},
        {"requestdistribution": "hotspot", "hotspotdatafraction": 0.0},
        {"requestdistribution": "hotspot", "hotspotdatafraction": 1.0, "hotspotopnfraction": 0.0},
        {"requestdistribution": "hotspot", "hotspotopnfraction": 1.0},
        {"requestdistribution": "exponential", "exponential_percentile": 99.9, "exponential_frac": 0.001},
        {"requestdistribution": "exponential", "exponential_percentile": 50.5, "exponential_frac": 0.5},
        {"requestdistribution": "sequential", "recordcount": 1, "insertcount": 1},
        {"requestdistribution": "zipfian", "operationcount": 0},
        {"requestdistribution": "latest", "recordcount": 1, "insertcount": 1},
        {"recordcount": 2**31 + 1, "insertcount": 2**31 + 1, "requestdistribution": "zipfian"},
        {"recordcount": 2**40, "insertcount": 2**40, "requestdistribution": "latest"},
        {"recordcount": 2**60, "insertcount": 2**59, "insertstart": 2**59, "requestdistribution": "exponential"},
        {"recordcount": 2**60, "insertcount": 2**60, "requestdistribution": "zipfian", "operationcount": 2**60},
        {"recordcount": 0, "insertcount": 0, "requestdistribution": "zipfian", "operationcount": 0},
        {"requestdistribution": "zipfian-exact", "operationcount": 0},
        {"requestdistribution": "zipfian-exact", "recordcount": 1, "insertcount": 1, "operationcount": 0},
        {"recordcount": 2**31 + 1, "insertcount": 2**31 + 1, "requestdistribution": "zipfian-exact"},
        {"recordcount": 2**60, "insertcount": 2**60, "requestdistribution": "zipfian-exact", "operationcount": 2**60},
    ],
    ids=lambda changes: " ".join(f"{name}={value}" for name, value in changes.items()),
)
def test_each_parameter(changes: dict[str, Any]) -> None:
    both = Both.of(**{"proportions": EVERY_KIND, **changes})
    for number in range(300):
        both.compare(RUN, number)
        both.answer_some(kept=4)


@pytest.mark.parametrize("lengths", ["constant", "uniform"])
def test_the_seed_of_values(lengths: str) -> None:
    given = parameters(proportions=EVERY_KIND, fieldlengthdistribution=lengths)
    source, expected = OperationSource(**given), Oracle(**given, valueseed=7)
    source.set_value_seed(7)
    for number in range(100):
        assert seen(source.clone().draw(RUN, number)) == seen(expected.draw(RUN, number))


@pytest.mark.parametrize("batch", [1, 3])
@pytest.mark.parametrize("distribution", ["latest", "zipfian"])
def test_the_operations_of_a_shard(distribution: str, batch: int) -> None:
    both = Both.of(
        proportions=(0.4, 0.1, 0.5, 0, 0, 0), requestdistribution=distribution, fieldlength=20, failing=0.1,
        shard=1, shards=3, batchsize=batch, operationcount=5000,
    )  # fmt: skip
    for number in range(1, 5000, 3):
        both.compare(RUN, number)
        both.answer_some(kept=number % 37)


def test_an_answer_about_a_record_that_this_run_did_not_insert_changes_nothing() -> None:
    both = Both.of(recordcount=1000, insertcount=900)
    for key_number in (0, 899, 999):
        both.natives[0].acknowledge(key_number, True)
        both.natives[0].acknowledge(key_number, False)
    both.answer_some(kept=0)
    assert both.model.limit == 900


def test_deletes_may_empty_the_table() -> None:
    both = Both.of(proportions=(0.3, 0, 0.1, 0, 0, 0.6), recordcount=20, insertcount=20)
    for number in range(500):
        both.compare(RUN, number)
        both.answer_some(kept=2)


@st.composite
def any_parameters(draw: st.DrawFn) -> dict[str, Any]:
    """Random valid parameters."""
    recordcount = draw(st.integers(1, 50) | st.integers(1, 2**60))
    insertstart = draw(st.integers(0, recordcount - 1))
    shares = st.just(0.0) | st.floats(0, 1, allow_subnormal=False)
    proportions = draw(st.tuples(*[shares] * 6).filter(any))
    law = draw(st.sampled_from(["constant", "uniform", "zipfian", "histogram"]))
    fieldlength = draw(st.integers(0, 40))
    counts = draw(st.lists(st.integers(0, 2**40), min_size=1, max_size=5).filter(any))
    low = draw(st.integers(1, 1000))
    return {
        "seed": draw(st.integers(0, 2**64 - 1)),
        "recordcount": recordcount,
        "insertstart": insertstart,
        "insertcount": draw(st.integers(1, recordcount - insertstart)),
        "operationcount": draw(st.integers(0, 2**60)),
        "proportions": proportions,
        "requestdistribution": draw(st.sampled_from(DISTRIBUTIONS)),
        "hotspotdatafraction": draw(st.floats(0, 1)),
        "hotspotopnfraction": draw(st.floats(0, 1)),
        "exponential_percentile": draw(st.floats(0.001, 99.999)),
        "exponential_frac": draw(st.floats(0.000001, 1)),
        "minscanlength": low,
        "maxscanlength": draw(st.integers(low, 2**31 - 1)),
        "scanlengthdistribution": draw(st.sampled_from(["uniform", "zipfian"])),
        "fieldnames": tuple(f"f{number}" for number in range(draw(st.integers(1, 12)))),
        "minfieldlength": draw(st.integers(0, fieldlength)),
        "fieldlength": fieldlength,
        "fieldlengthdistribution": law,
        "fieldlengthhistogram": counts if law == "histogram" else (),
        "fieldlengthblocksize": draw(st.integers(1, 20)),
        "readallfields": draw(st.booleans()),
        "readallfieldsbyname": draw(st.booleans()),
        "writeallfields": draw(st.booleans()),
        "dataintegrity": law == "constant" and draw(st.booleans()),
        "keyprefix": draw(st.sampled_from(["user", "", "k:", "x" * 40])),
        "zeropadding": draw(st.integers(0, 30)),
        "insertorder": draw(st.sampled_from(["hashed", "ordered"])),
        "firstinsert": draw(st.just(0) | st.integers(0, 2**60)),
    }


@given(any_parameters(), st.randoms(use_true_random=False), st.sampled_from([0.0, 0.2, 0.9]), st.integers(0, 20))
def test_any_parameters_and_any_order_of_answers(
    changes: dict[str, Any], order: random.Random, failing: float, kept: int
) -> None:
    both = Both.of(order=order, failing=failing, **changes)
    for number in range(120):
        both.compare(RUN if number % 5 else WARMUP, number)
        both.answer_some(kept)
    for number in range(3):
        both.compare(LOAD, number)


ORDERS = ("hashed", "ordered", "hashed-big-endian")


@given(st.integers(0, 2**63 - 1), st.integers(0, 30), st.sampled_from(ORDERS))
def test_key_names(number: int, zeropadding: int, order: str) -> None:
    model = Oracle(**parameters(zeropadding=zeropadding, insertorder=order))
    assert fnv64(number) == oracle.fnv(number)
    assert format_record_key(number, prefix="user", zeropadding=zeropadding, order=order) == model.key(number)


@pytest.mark.parametrize("as_go_ycsb", [False, True])
def test_expected_values(as_go_ycsb: bool) -> None:
    for length in (0, 1, 12, 100, 1000):
        both = Both.of(dataintegrity=True, fieldlength=length, go_ycsb_values=as_go_ycsb)
        for number in range(10):
            key = both.model.key(number)
            names = both.model.fieldnames
            assert both.natives[0].expected_values(key, names) == both.model.expected_values(key, names)


def test_the_model_knows_what_java_does() -> None:
    """Known results of Java: YCSB's first keys, ``String.hashCode``, and a value derived from it."""
    assert [oracle.fnv(number) for number in (0, 1)] == [6284781860667377211, 8517097267634966620]
    assert oracle.java_hash(b"hello") == 99162322
    assert oracle.java_hash(b"polygenelubricants") == -(2**31)
    head = b"user1:field0:"
    assert oracle.deterministic_value(b"user1", "field0", 100).startswith(head + str(oracle.java_hash(head)).encode())


def test_a_difference_would_be_seen() -> None:
    """With a different seed, nearly every operation differs."""
    model, native = Oracle(**parameters(seed=1)), OperationSource(**parameters(seed=2))
    differing = sum(seen(model.draw(RUN, number)) != seen(native.draw(RUN, number)) for number in range(1000))
    assert differing > 900


def test_the_model_is_what_it_was() -> None:
    """If the definition changed, recorded seeds would give other operations. Such a change needs a new profile."""
    digest = hashlib.sha256()
    for workload in WORKLOADS.values():
        model = Oracle(**parameters(**workload))
        for domain in (LOAD, RUN, WARMUP):
            for number in range(200):
                operation = model.draw(domain, number)
                digest.update(repr(seen(operation)).encode())
                if operation.kind == INSERT and domain != LOAD:
                    model.acknowledge(operation.key_number, ok=True)
    assert digest.hexdigest() == "5670680493f44fc2f9bb6eaf7b0847adda7fa31fd23a8e067afefebb9619a79b"


@pytest.mark.release
def test_a_million_operations_are_the_same_for_any_number_of_workers() -> None:
    source = OperationSource(**parameters(operationcount=A_MILLION, **WORKLOADS["a"]))
    assert source.compute_workload_checksum(RUN, 0, A_MILLION) == DIGEST_OF_A_MILLION
    assert source.clone().compute_workload_checksum(RUN, 0, A_MILLION) == DIGEST_OF_A_MILLION

    def piece(first: int) -> int:
        return source.clone().compute_workload_checksum(RUN, first, A_MILLION // 64)

    starts = range(0, A_MILLION, A_MILLION // 64)
    alone = [piece(first) for first in starts]
    for workers in (2, 4, 64):
        with ThreadPoolExecutor(workers) as pool:
            assert list(pool.map(piece, starts)) == alone
    assert len(set(alone)) == len(alone)
