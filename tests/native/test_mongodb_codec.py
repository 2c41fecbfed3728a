"""MongoDB's codec against PyMongo's BSON. The program splits each case's replies at every byte, and cuts them short."""

import datetime as dt
import struct
import subprocess
from pathlib import Path

import pytest
from mongodb_messages import commands_in
from native.http2_harness import build

from ycsbpy.ops import OpKind

bson = pytest.importorskip("bson")

pytestmark = pytest.mark.release

READ, UPDATE, INSERT, SCAN, DELETE = OpKind.READ, OpKind.UPDATE, OpKind.INSERT, OpKind.SCAN, OpKind.DELETE
EVERY_TYPE = [
    *(1.5, "text", {"a": {}}, [1], bson.Binary(b"x", 128), bson.ObjectId(b"12 bytes ...".ljust(12)), True, None),
    *(
        dt.datetime(2020, 1, 1, tzinfo=dt.UTC),
        bson.Regex("a", "i"),
        bson.Code("f"),
        bson.Code("f", {"a": 1}),
    ),
    *(7, bson.Timestamp(1, 2), bson.Int64(8), bson.Decimal128("1"), bson.MinKey(), bson.MaxKey()),
]


def message(body, request=1, *, kind=2013, flags=0, more=b""):
    rest = struct.pack("<iiiIB", 77, request, kind, flags, 0) + bson.encode(body) + more
    return struct.pack("<i", 4 + len(rest)) + rest


def replies(*bodies):
    return b"".join(message(body, number) for number, body in enumerate(bodies, 1))


def found(*documents, cursor=0, batch="firstBatch"):
    return {"cursor": {batch: documents, "id": bson.Int64(cursor), "ns": "db.t"}, "ok": 1.0}


def record(number, **fields):
    return {"_id": f"user{number}", "field0": b"a", "field1": b"b", **fields}


def written(count, *errors, **more):
    """Each error is a statement and a code."""
    listed = [{"index": index, "code": code, "errmsg": "no"} for index, code in errors]
    return {"n": count, **({"writeErrors": listed} if errors else {}), **more, "ok": 1.0}


REFUSED = {"ok": 0.0, "errmsg": "no", "code": 13, "codeName": "Unauthorized"}
CONCERN = {"code": 64, "errmsg": "waiting for replication timed out"}

CASES = [
    (READ, 1, replies(found(record(0))), "ok"),
    (READ, 1, replies({**{f"x{at}": value for at, value in enumerate(EVERY_TYPE)}, **found(record(0))}), "ok"),
    (READ, 1, replies(found()), "not_found"),
    (READ, 1, replies(found(record(5))), "not_found"),
    (READ, 1, replies(found(record(0, field1="text"))), "failed: bad_row"),
    (READ, 1, replies(found(record(0, field1=bson.Binary(b"x", 128)))), "failed: bad_row"),
    (READ, 1, replies(REFUSED), "failed: error 13 Unauthorized"),
    (READ, 3, replies(found(record(2), record(0))), "ok not_found ok"),
    (READ, 3, replies(found(record(0), cursor=-9), found(record(1), batch="nextBatch")), "ok ok not_found"),
    (READ, 3, replies(found(record(0), cursor=9), REFUSED), "ok failed failed: error 13 Unauthorized"),
    (SCAN, 1, replies(found(record(4), record(5))), "ok"),
    (SCAN, 1, replies(found()), "not_found"),
    (SCAN, 1, replies(found(record(4, field0=1), cursor=9), found(record(5), batch="nextBatch")), "failed: bad_row"),
    (INSERT, 1, replies(written(1)), "ok"),
    (INSERT, 3, replies(written(1, (0, 11000), (2, 121)), written(1)), "ok ok failed: error 121 "),
    (INSERT, 1, replies(written(0, (0, 11000)), REFUSED), "failed: error 13 Unauthorized"),
    (INSERT, 1, replies(written(1, writeConcernError=CONCERN)), "failed: concern 64 "),
    (UPDATE, 1, replies(written(1, nModified=0)), "ok"),
    (UPDATE, 3, replies(written(0)), "not_found not_found not_found"),
    (UPDATE, 3, replies(written(2), found({"_id": "user0"}, {"_id": "user2"})), "ok not_found ok"),
    (UPDATE, 3, replies(written(2), found({"_id": "user0"})), "unknown unknown unknown: ambiguous"),
    (UPDATE, 3, replies(written(2), REFUSED), "unknown unknown unknown: ambiguous"),
    (DELETE, 1, replies(written(1)), "ok"),
    (DELETE, 1, replies(written(0)), "not_found"),
    (DELETE, 3, replies(written(2)), "not_found ok ok"),
    (READ, 1, message(found(record(0)), 2), "failed: bad_reply"),
    (READ, 1, message(found(record(0)), kind=1), "failed: bad_reply"),
    (READ, 1, message(found(record(0)), flags=2), "failed: bad_reply"),
    (READ, 1, message(found(record(0)), more=b"\0"), "failed: bad_reply"),
    (READ, 1, struct.pack("<iiii", 48_000_001, 0, 1, 2013), "failed: bad_reply"),
    (READ, 1, b"HTTP/1.1 400 Bad Request\r\n\r\n", "failed: bad_reply"),
    (READ, 1, replies({"ok": 1}), "failed: bad_reply"),
    (READ, 1, replies(found(record(0), record(0))), "failed: bad_reply"),
    (READ, 3, replies(found(record(0), {"_id": 1})), "failed failed failed: bad_reply"),
    (READ, 1, replies(found(record(0)) | {"ok": float("nan")}), "failed: bad_reply"),
    (UPDATE, 1, replies({"n": 1}), "unknown: bad_reply"),
    (UPDATE, 1, replies({"ok": 1}), "unknown: bad_reply"),
    (UPDATE, 1, replies(written(2)), "unknown: bad_reply"),
    (UPDATE, 1, replies(written(1, (1, 2))), "unknown: bad_reply"),
    (INSERT, 1, replies(written(0)), "unknown: bad_reply"),
    (INSERT, 3, replies(written(1, (0, 2), (0, 2))), "unknown unknown unknown: bad_reply"),
]


@pytest.fixture(scope="module")
def answered():
    """Returns the result of a call with these replies, and the commands that it has sent."""
    program = build(Path(__file__).parent / "mongodb_harness.cpp")

    def run(kind, rows, data, *options):
        command = [program, str(int(kind)), str(rows), *options]
        done = subprocess.run(command, input=data, capture_output=True, check=False)
        assert done.returncode == 0, done.stderr.decode()
        result, _, sent = done.stdout.partition(b"\n")
        return result.decode(), list(commands_in(sent))

    return run


@pytest.mark.parametrize(("kind", "rows", "data", "result"), CASES, ids=range(len(CASES)))
def test_the_result_of_a_reply(answered, kind, rows, data, result):
    assert answered(kind, rows, data)[0] == result


def test_a_cursor_is_read_to_its_end(answered):
    _, (_, more) = answered(SCAN, 1, replies(found(record(4), cursor=-(2**62))))
    assert more == {"getMore": -(2**62), "collection": "t", "$db": "db"}


def test_only_existing_records_are_replaced_and_with_the_same_values(answered):
    result, (insert, replace) = answered(INSERT, 3, replies(written(2, (1, 11000))))
    assert result == "ok unknown ok: connection_lost"
    fields = insert["documents"][1]
    assert replace["updates"] == [{"q": {"_id": fields.pop("_id")}, "u": fields, "upsert": True}]


def test_a_batch_names_each_key_once(answered):
    result, (update,) = answered(UPDATE, 9, replies(written(1)), "one_key")
    assert result == " ".join(["ok"] * 9)
    assert [sorted(statement["u"]["$set"]) for statement in update["updates"]] == [["field0", "field1"]]
    result, (find,) = answered(READ, 9, replies(found(record(0))), "one_key", "one_field")
    assert result == " ".join(["ok"] * 9)
    assert (find["filter"], find["projection"]) == ({"_id": {"$in": ["user0"]}}, {"field0": 1, "field1": 1})


def test_values_are_checked_in_any_order(answered):
    _, (update,) = answered(UPDATE, 9, b"", "one_key", "dataintegrity")
    fields = dict(sorted(update["updates"][0]["u"]["$set"].items(), reverse=True))
    for stored, result in [
        (fields, "ok"),
        (fields | {"field0": fields["field1"]}, "failed: wrong_data"),
        ({"field0": fields["field0"]}, "failed: wrong_data"),
    ]:
        assert answered(READ, 1, replies(found({**stored, "_id": "user0"})), "dataintegrity")[0] == result
