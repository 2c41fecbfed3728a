"""People's traces: what is read from them, and what is said about bad ones."""

import gzip
import io
import json
import sys
import tracemalloc
from pathlib import Path

import pytest
from click.testing import CliRunner
from hypothesis import given, seed, settings
from hypothesis import strategies as st

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.commands.replay import prepare_trace_replay
from ycsbpy.config import make_config
from ycsbpy.config.input_files import NOT_UTF8
from ycsbpy.errors import UsageError
from ycsbpy.jobs.execute import run_job
from ycsbpy.ops import Operation, OpKind, Phase
from ycsbpy.workload.trace_formats.json_lines import format_trace_line
from ycsbpy.workload.trace_formats.reader import TraceReader

READ, UPDATE, INSERT, SCAN, _, DELETE = list(OpKind)[:6]
TWITTER = "7,a:1,4,30,9,set,60\n7,a:1,4,30,8,gets,0\n8,b,2,3,0,9,get,0\n8,c,1,5,9,incr,0\n8,a:1,4,0,9,delete,0\n8,d,1,12,9,get,0"  # noqa: E501
CACHELIB = "op_time,key,key_size,op,op_count,size,cache_hits,ttl\n5,1,3,SET,1,9,0,0\n6,10,3,GET_LEASE,2,0,0,0\n"
BASIC = """Loading workload...
***************** properties *****************
"table"="usertable"
INSERT usertable u1 [ field1= a=b ] field0=x y= ]
READ usertable u1 [ <all fields>]
READ   - Takes(s): 0.0, Count: 1, OPS: 9.9
SCAN usertable u1 17 [ field0 field1 ]
UPDATE usertable u1 [ name=é city=Z ]
DELETE usertable u1
[OVERALL], RunTime(ms), 10
"""
OWN = '{"kind": "insert", "key": "é", "values": {"a": "\\u00e8"}, "at": 1}\n{"kind": "read", "key": "日", "at": 2}\n'


@pytest.fixture(scope="module")
def job_of(tmp_path_factory):
    file = tmp_path_factory.mktemp("traces") / "trace"

    def job_of(text, properties=None, **how):
        file.write_bytes(text if isinstance(text, bytes) else text.encode())
        return prepare_trace_replay(file, "memory", make_config(properties), **how)

    return job_of


@pytest.fixture(scope="module")
def read(job_of):
    def read(text, *members):
        with job_of(text) as job:
            drawn = [job.workload.draw(Phase.RUN, number) for number in range(job.settings.max_operations)]
        return [tuple(getattr(one, name) for name in members or ("kind", "key", "values")) for one in drawn]

    return read


def sized(operations):
    return [(kind, key, values and len(values["field0"])) for kind, key, values in operations]


def test_twitter(read):
    assert sized(read(TWITTER)) == [
        *((INSERT, b"a:1.", 30), (READ, b"a:1.", None), (READ, b"b,2", None)),
        *((UPDATE, b"c", 5), (DELETE, b"a:1.", None), (READ, b"d", None)),
    ]
    assert read(TWITTER.replace("\n", ",\n") + ",") == read(TWITTER)
    assert read("Timestamp,anonymized key,key size,value size,client id,operation,TTL\n" + TWITTER) == read(TWITTER)


@pytest.mark.parametrize(
    "text", [CACHELIB, "1,SET,9,1,3\n10,GET,0,2,3", 'May\n"Size";"OP";"Key"\n9;set;"1.."\n;;\n0;get;10.\n0;get;10.']
)
def test_cachelib(read, text):
    assert sized(read(text)) == [(INSERT, b"1..", 9), (READ, b"10.", None), (READ, b"10.", None)]


def test_the_basic_database(read):
    assert read(BASIC, "kind", "values", "fields", "scan_length") == [
        (INSERT, {"field1": b" a=b ]", "field0": b"x y="}, None, 1),
        (READ, None, None, 1),
        (SCAN, None, ["field0", "field1"], 17),
        (UPDATE, {"name": "é".encode(), "city": b"Z"}, None, 1),
        (DELETE, None, None, 1),
    ]


def test_text_is_utf8_but_lines_of_version_1_keep_their_bytes(read):
    assert read(OWN) == [(INSERT, "é".encode(), {"a": "è".encode()}), (READ, "日".encode(), None)]
    old = '{"number": 0, "kind": "insert", "key": "\\u00c3\\u00a9", "values": {"field0": "\\u00ff"}}'
    assert read(old) == [(INSERT, "é".encode(), {"field0": b"\xff"})]


@seed(1)
@settings(max_examples=25, deadline=None)
@given(key=st.binary() | st.text().map(str.encode), value=st.binary())
@pytest.mark.release
def test_any_bytes_are_read_as_they_were_written(read, key, value):
    assert read(format_trace_line(Operation(0, INSERT, key, values={"f": value}), None)) == [
        (INSERT, key, {"f": value})
    ]


@pytest.mark.parametrize("text", [TWITTER, CACHELIB, BASIC, OWN], ids=["twitter", "cachelib", "basic", "own"])
def test_the_way_of_saving_changes_nothing(read, text):
    other = "\n" + text.strip().replace("\n", "\r\n \r\n")
    for word in ("kind", "insert", "get", "SET", "SCAN", "op_count"):
        other = other.replace(word, word.swapcase())
    assert read(gzip.compress(other.encode("utf-16"))) == read(other.encode("utf-8-sig")) == read(text)


@pytest.mark.parametrize("text", [TWITTER.replace("a:1", "é"), BASIC, OWN], ids=["twitter", "basic", "own"])
def test_an_operation_in_another_encoding_is_refused(read, text):
    with pytest.raises(UsageError, match=rf"trace:\d: {NOT_UTF8}"):
        read(text.encode("latin-1", "replace"))


@pytest.mark.parametrize("text", [TWITTER, CACHELIB, BASIC], ids=["twitter", "cachelib", "basic"])
def test_a_comment_may_have_any_encoding(read, text):
    comment = "# größe\n".encode("latin-1")
    assert read(comment + text.encode() + b"\n" + comment) == read(text)


def test_the_operations_of_a_second_are_spread_over_it(job_of):
    with job_of(TWITTER) as job:
        times = job.watchers[0].args[0]
        assert [times.due_ns(number) / 1e9 for number in range(6)] == [0, 0.5, 1, 1.25, 1.5, 1.75]


def test_lines_are_sorted_by_time_except_on_one_key(read):
    lines = [(3, "delete", "a"), (1, "read", "a"), (2, "read", "b")]
    text = "\n".join(json.dumps({"at": at, "kind": kind, "key": key}) for at, kind, key in lines)
    assert read(text, "kind", "key") == [(READ, b"b"), (DELETE, b"a"), (READ, b"a")]


@pytest.mark.parametrize(
    ("how", "loaded", "missing"),
    [
        ({}, {}, 3),
        ({"preload": True}, {b"b,2": 19, b"c": 5, b"d": 12}, 0),
        ({"preload": True, "keep_misses": True}, {b"c": 5, b"d": 12}, 1),
    ],
)
def test_preload(job_of, how, loaded, missing):
    with job_of(TWITTER, {"target": 0}, **how) as job:
        records = [job.workload.draw(Phase.LOAD, number) for number in range(job.preload_record_count)]
        document = run_job(job)
    assert {one.key: len(one.values["field0"]) for one in records} == loaded
    assert document.phases[0].accounting.not_found == missing
    assert any(f"Records not found: {missing} of 6" in line for line in document.warnings) == bool(missing)


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        ('\n{"kind": "scan", "key": "a", "limit": 5, "when": 1}', "members are ignored: limit, when (from line 2)"),
        ("key,op,size,expiry\na,set,1,5", "unknown columns are ignored: expiry"),
        (TWITTER, "ttl is ignored"),
        (TWITTER + "\n6,e,1,1,1,get,0", "times go back, first in line 7"),
        ("DELETE carts a", "operations on carts go to the table usertable"),
        (BASIC + "RAED usertable u1", "skipped: 1, from line 11"),
        ("key,op,size\na,get,\na,set,0\na,SET,", "0 bytes (from line 4)"),
        ("key,op,size,kind\na,get,1,photo", "ignored: kind"),
    ],
    ids=range(8),
)
def test_what_is_not_replayed_is_named(job_of, text, warning):
    with job_of(text) as job:
        assert warning in "".join(job.warnings)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (OWN + '\n{"kind": "insert", "key": "a"}', ':4: an insert needs "values"'),
        ('{"kind": "read", "key": 5}', ':1: "key" is 5; expected a string'),
        ('{"kind": "scan", "key": "", "scan_length": -1}', "is -1; expected a whole number from 0"),
        ('{"kind": "read", "key": "", "at": 1e999}', ':1: "at" is Infinity; expected a number of seconds'),
        ('{"kind": "read", "key": "", "at": NaN}', ':1: "at" is NaN; expected a number of seconds'),
        ('{"kind": "read", "key": "", "at": 1%s}' % ("0" * 400), "; expected a number of seconds"),
        ('{"kind": "read", "key": ""} {}', ":1: not JSON: extra data at column 29"),
        ('{"kind": "read", "key": "", "version": 3}', ":1: this trace has version 3"),
        ('{"key": ' + "[" * 100_000, ":1: arrays and objects are nested too deeply"),
        ("[" * 100_000, ":1: not a trace; expected lines like"),
        ("7,a,1\n" + TWITTER, ":1: expected 7 columns, not 3: timestamp, key,"),
        (CACHELIB + "7,a,1,POP,1,1,1,1", ':4: op is "POP"; expected one of get,'),
        (CACHELIB + "7,a,1,SET,1,9999999999,1,1", ':4: size is "9999999999"; expected a whole number from 0 to'),
        (BASIC + "SCAN usertable u1 [ ]", ":11: expected SCAN TABLE KEY COUNT [ FIELD … ]"),
    ],
    ids=range(14),
)
def test_errors_name_the_line_and_the_form(read, text, message):
    with pytest.raises(UsageError) as raised:
        read(text)
    assert message in str(raised.value)


@pytest.mark.parametrize(
    "at", ["60.5", "1970-01-01T00:01:00.5Z", "1970-01-01 00:01:00.500", "1970-01-01T01:01:00.5+01:00"]
)
def test_csv_with_the_names_of_json_and_iso_times(tmp_path, at):
    line = json.dumps({"at": at if ":" in at else 60.5, "kind": "insert", "key": "a", "size": 3})
    for text in (f"at,kind,key,size\n{at},insert,a,3", line):
        (tmp_path / "trace").write_text(text)
        assert [request[:4] for request in TraceReader(tmp_path / "trace", "t")] == [(60.5, INSERT, b"a", 3)]


ANY_JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(st.characters(), max_size=4),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.text(max_size=2), inner, max_size=2),
    max_leaves=3,
)
MEMBERS = st.sampled_from(["at", "kind", "key", "fields", "values", "scan_length", "size", "ttl", "number", "version"])
WRONG_TYPES = st.builds(
    lambda name, value: OWN + json.dumps({"kind": "update", "key": "", "size": 1, "at": 3, name: value}),
    MEMBERS,
    ANY_JSON,
)
DAMAGED = st.builds(
    lambda text, at, cut, new: text.encode()[:at] + new + text.encode()[at + cut :],
    *(st.sampled_from([TWITTER, CACHELIB, BASIC, OWN]), st.integers(0, 250), st.integers(0, 5)),
    st.binary(max_size=3) | st.sampled_from([b",", b'"', b"\n", b"-", b"nan", b"9" * 30, b"e300"]),
)


@seed(2)
@settings(max_examples=200, deadline=None)
@given(text=WRONG_TYPES | DAMAGED)
@pytest.mark.release
def test_any_trace_is_read_or_refused_in_one_line(read, text):
    try:
        assert read(text)
    except UsageError as error:
        assert str(error).isprintable()  # noqa: PT017
        assert "Error" not in str(error)  # noqa: PT017


@pytest.mark.parametrize("limit", [{"operationcount": 5}, {"maxexecutiontime": "2s"}, {"stages": "1s:100"}])
def test_only_the_needed_part_of_an_endless_pipe_is_read(monkeypatch, limit):
    class Endless(io.BytesIO):
        second = 0

        def read1(self, size=-1):
            self.second += 1
            return b"%d,a,1,1,1,get,0\n" % self.second * 100

    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(Endless()))
    with prepare_trace_replay("-", "memory", make_config(limit)):
        assert sys.stdin.buffer.second < 250


def test_memory_does_not_grow_with_the_trace(job_of):
    def peak(lines):
        opened = job_of("".join(f"{n // 99},key{n},9,9,1,get,0\n" for n in range(lines)), preload=True)
        tracemalloc.start()
        try:
            with opened as job:
                assert job.preload_record_count == lines
                return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert peak(6000) + 50_000 > peak(20_000)  # each is several blocks of input


def test_a_long_file_is_read_during_the_run(job_of, monkeypatch):
    monkeypatch.setattr("ycsbpy.commands.replay._MAX_OPERATIONS_VALIDATED_AHEAD", 2)
    text = "a,set,1\na,get,1\nb,set,5000000\nb,get,1\n"
    with job_of(text, {"maxexecutiontime": 3600}) as job:
        drawn = [job.workload.draw(Phase.RUN, number) for number in (0, 2, 5, 3)]
    assert [(one.kind, one.key) for one in drawn] == [(INSERT, b"a"), (INSERT, b"b"), (READ, b"a"), (READ, b"b")]
    assert len(drawn[1].values["field0"]) == 5_000_000
    with job_of(text + "cut sh", {"operationcount": 6, "threadcount": 3}) as job:
        [phase] = run_job(job).phases
    assert (phase.accounting.ok, phase.problems[0].exit_code) == (6, 2)
    assert "trace:5: expected 3 columns" in phase.problems[0].text


def test_a_wrong_line_that_was_only_read_ahead_is_a_warning(job_of, monkeypatch):
    monkeypatch.setattr("ycsbpy.commands.replay._MAX_OPERATIONS_VALIDATED_AHEAD", 2)
    with job_of("a,set,1\n" * 6 + "cut sh", {"operationcount": 6}) as job:
        job.workload.draw(Phase.RUN, 6)
        [problem] = run_job(job).phases[0].problems
    assert (problem.title, problem.exit_code) == ("Trace damaged", 0)
    assert problem.text.endswith("; the run ended before that line")


@pytest.mark.parametrize(("lines", "is_named"), [(3, False), (30, True)])
def test_a_run_says_if_it_repeats_only_a_part_of_the_trace(job_of, monkeypatch, lines, is_named):
    monkeypatch.setattr("ycsbpy.commands.replay._READ_AHEAD_OPERATIONS", 0)
    monkeypatch.setattr("ycsbpy.commands.replay._max_operations_to_replay", lambda _: 5)
    with job_of("a,set,1\n" * lines, {"operationcount": 6}, preload=True) as job:
        problems = run_job(job).phases[0].problems
    assert any("only the first 5 operations were read" in problem.text for problem in problems) == is_named


def test_blocks_of_the_store_change_nothing(job_of):
    sizes = [200_000 if number % 290 == 7 else number % 9 for number in range(700)]  # a large value ends its block
    lines = [
        {"at": -number, "kind": "update", "key": str(number), "values": {"a": "x" * size}}
        for number, size in enumerate(sizes)
    ]
    with job_of("\n".join(map(json.dumps, lines)), preload=True) as job:
        times = job.watchers[0].args[0]
        for place in (*range(700), 0, 699, 256, 255):
            operation = job.workload.draw(Phase.RUN, place)
            assert (operation.key, len(operation.values["a"])) == (b"%d" % (699 - place), sizes[699 - place])
            assert (times.due_ns(place), times.count_operations_due_before(place * 10**9)) == (place * 10**9, place)
            assert job.workload.draw(Phase.LOAD, place).key == operation.key


def test_the_operations_of_a_trace_are_known_before_the_run(job_of):
    with job_of("a,get,1") as job:
        assert not job.may_write
    with pytest.raises(UsageError, match="SCAN"), job_of("a,get,1", {"slo": "scan.p99<1ms"}):
        pass


PARTS = {
    "1.csv": "key,op,size\na,SET,10\na,GET,10\n",
    "2.csv": "sep=;\nop;size;ttl;key\nGET;1.0E+01;0;a\nDELETE;0;0;b\n",
    "3.json": '{"kind": "scan", "key": "c"}\n',
    "empty.csv": "",
}


@pytest.fixture
def parts(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in PARTS.items():
        (tmp_path / name).write_text(text)


def test_the_parts_of_a_trace_have_their_own_formats(parts):
    reader = TraceReader(list(PARTS), "usertable")
    expected = [(INSERT, b"a"), (READ, b"a"), (READ, b"a"), (DELETE, b"b"), (SCAN, b"c")]
    assert [(request.operation_type, request.key) for request in reader] == expected
    assert next(iter(TraceReader("2.csv", "usertable"))).value_size == 10
    assert reader.warnings() == ["empty.csv contains no operations"]
    assert ycsbpy.replay(list(PARTS), database="memory", operationcount=10).by_kind["SCAN"].done == 2


@pytest.mark.parametrize(("first", "second"), [("1.csv", "2.csv"), ("2.csv", "1.csv"), ("3.json", "1.csv")])
def test_each_header_of_joined_files_counts(parts, first, second):
    Path("joined").write_text(PARTS[first] + PARTS[second])
    assert list(TraceReader(["joined"], "usertable")) == list(TraceReader([first, second], "usertable"))


@pytest.mark.parametrize(
    ("line", "exit_code", "text"),
    [
        ("1.csv 2.csv memory", 0, "1.csv and 1 more file: CSV with a header; read 4 operations"),
        ("1.csv - 3.json basic", 0, "read 5 operations"),
        ("1.csv 2.csv --speed 2", 2, "this trace has no times"),
        ("1.csv 4.csv memory -p operationcount=1", 2, "4.csv: cannot be read"),
        ("1.csv 2.csv memroy", 2, 'unknown database "memroy"'),
        ("1.csv 2.csv memory --json 2.csv", 2, "this would replace the trace"),
    ],
)
def test_replay_takes_several_files(parts, line, exit_code, text):
    done = CliRunner().invoke(app, f"replay {line}", input=PARTS["2.csv"])
    assert done.exit_code == exit_code, done.output
    assert text in done.stderr
