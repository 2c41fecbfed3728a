"""People's files: compressed, in other encodings, damaged or too large."""

import bz2
import gzip
import io
import json
import lzma
import sys
from compression import zstd

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from ycsbpy.config.input_files import MIB, NOT_UTF8, numbered_lines, read_json, read_text
from ycsbpy.errors import UsageError

PACKERS = [gzip.compress, bz2.compress, lzma.compress, zstd.compress]


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    return tmp_path_factory.mktemp("files") / "input"


@seed(1)
@settings(max_examples=60, deadline=None)
@given(
    lines=st.lists(st.text("aé日😀 ,\x85")),
    end=st.sampled_from(["\n", "\r\n", "\r"]),
    encoding=st.sampled_from(["utf-8", "utf-8-sig", "utf-16"]),
    pack=st.sampled_from([bytes, *PACKERS]),
)
def test_the_way_of_saving_changes_nothing(file, lines, end, encoding, pack):
    file.write_bytes(pack(end.join(lines).encode(encoding)))
    assert read_text(file, MIB) == "\n".join(lines)
    read = [(number, line.removesuffix("\n")) for number, line in numbered_lines(file, MIB)]
    assert read == [(number, line) for number, line in enumerate(lines, 1) if line.strip()]


@seed(2)
@settings(max_examples=60, deadline=None)
@given(pack=st.sampled_from(PACKERS), cut=st.integers(6, 20), rest=st.binary(max_size=30))
def test_damaged_files_are_bad_input(file, pack, cut, rest):
    file.write_bytes(pack(json.dumps(list(range(100))).encode())[:cut] + rest)
    with pytest.raises(UsageError, match=r"input: .*(damaged or cut short|not )"):
        read_json(file, MIB)


def test_standard_input_may_arrive_byte_by_byte(monkeypatch):
    class Slow(io.BytesIO):
        def read1(self, size=-1):
            return super().read1(1)

    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(Slow("é\r\nb".encode("utf-16"))))
    assert list(numbered_lines("-", MIB)) == [(1, "é\n"), (2, "b")]
    assert not sys.stdin.closed


@pytest.mark.parametrize("packed", [False, True])
def test_sizes_are_limited(tmp_path, packed):
    with (tmp_path / "large").open("wb") as large:
        large.write(gzip.compress(b"x" * 2 * MIB)) if packed else large.truncate(2**32)
    with pytest.raises(UsageError, match="large: is too large; the limit is 1 MiB"):
        read_text(large.name, MIB)
    with pytest.raises(UsageError, match="large:1: the line is too long; the limit is 1 MiB"):
        list(numbered_lines(large.name, MIB))


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("plain.json.gz", b"[1]"),
        ("zstd.json.gz", zstd.compress(b"[1]")),
        ("pzstd.json.zst", b"\x50\x2a\x4d\x18\x04\0\0\0size" + zstd.compress(b"[1]")),
        ("joined", gzip.compress(b"[") + gzip.compress(b"1]")),
        ("big-endian", "\ufeff[1]".encode("utf-16-be")),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_files_of_other_programs(tmp_path, name, data):
    (tmp_path / name).write_bytes(data)
    assert read_json(tmp_path / name, MIB) == [1]


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_other_wide_encodings_are_named(file, encoding):
    file.write_bytes("a\nb\n".encode(encoding))
    for read in (read_text, numbered_lines):
        with pytest.raises(UsageError, match="UTF-16 with a byte order mark"):
            list(read(file, MIB))


def test_json_in_another_encoding_is_refused(file):
    file.write_bytes('["größe"]'.encode("latin-1"))
    with pytest.raises(UsageError, match=NOT_UTF8):
        read_json(file, MIB)
