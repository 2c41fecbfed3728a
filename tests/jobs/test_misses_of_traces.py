"""A replay may miss the records that its trace explains, and no others."""

import json
import random

import pytest

import ycsbpy
from ycsbpy import Outcome, Result
from ycsbpy.commands.replay import prepare_trace_replay

READS = [("read", f"k{number}") for number in range(200)]


class Forgetful(ycsbpy.MemoryDriver):
    async def insert(self, table, key, values):
        return Result(Outcome.OK) if key == b"k7" else await super().insert(table, key, values)


class Strict(ycsbpy.MemoryDriver):
    """Says if a delete finds no record, as SQL servers do."""

    async def delete(self, table, key):
        found = await self.read(table, key, None)
        return await super().delete(table, key) if found.outcome == Outcome.OK else found


def write_trace(folder, operations):
    """An operation is a kind and a key. The kind ``miss`` is a read that was recorded without a record."""
    sizes = {"miss": {"kind": "read", "size": 0}, "insert": {"size": 3}, "update": {"size": 3}}
    path = folder / "trace.jsonl"
    path.write_text(
        "".join(json.dumps({"kind": kind, "key": key} | sizes.get(kind, {})) + "\n" for kind, key in operations)
    )
    return str(path)


@pytest.mark.parametrize(
    ("operations", "options", "fails"),
    [
        (READS, {}, True),
        (READS, {"allowmisses": "100%"}, False),
        ([("insert", "k0"), *READS], {}, False),
        ([("insert", "k0"), *READS], {"allowmisses": "50%"}, True),
        ([("insert", "other"), ("delete", "k0"), *READS], {}, True),
        ([("miss", "a"), ("insert", "b"), ("delete", "b"), ("read", "b")], {}, False),
        (READS, {"preload": True}, True),
        (READS, {"preload": True, "allowmisses": 1}, False),
        ([("delete", "k7"), *READS], {"preload": True}, False),
        ([*READS, ("delete", "k1")], {"preload": True}, True),
        ([("miss", "k7"), *READS], {"preload": True}, True),
        ([("miss", "k7"), *READS], {"preload": True, "keep_misses": True}, False),
        ([("miss", "k1"), *READS], {"preload": True, "keep_misses": True}, True),
    ],
)
def test_a_replay_fails_for_misses_that_its_trace_does_not_explain(tmp_path, operations, options, fails):
    summary = ycsbpy.replay(write_trace(tmp_path, operations), database=Forgetful, **options)
    problems = [(one.kind, one.exit_code) for one in summary.problems if one.kind == "records_not_found"]
    assert problems == [("records_not_found", int(fails))]


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("count", [70, 100, 350])
def test_a_sound_replay_misses_no_more_than_is_explained(tmp_path, seed, count):
    draw = random.Random(seed)
    kinds = ("read", "miss", "update", "insert", "delete")
    trace = write_trace(tmp_path, [(draw.choice(kinds), f"k{draw.randrange(30)}") for _ in range(100)])
    options = {"preload": True, "keep_misses": bool(seed % 2)}
    summary = ycsbpy.replay(trace, database=Strict, threadcount=4, operationcount=count, **options)
    with prepare_trace_replay(trace, "memory", ycsbpy.make_config({}), **options) as job:
        explained = job.workload.count_possible_misses(count, is_repeated=False)
    assert not any(one.exit_code for one in summary.problems)
    assert 0 < summary.accounting.not_found <= explained
    if count <= 100:  # in later rounds, each record that the trace ever deletes may be missing
        assert summary.accounting.not_found == explained
