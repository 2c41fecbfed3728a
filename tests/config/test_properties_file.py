"""Java's .properties format: each rule."""

from __future__ import annotations

import gzip
import re
from typing import TYPE_CHECKING

import javaproperties
import pytest
from hypothesis import given
from hypothesis import strategies as st

from ycsbpy.config.input_files import NOT_UTF8
from ycsbpy.config.properties_file import PropertyEntry, parse_properties, read_properties
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.parametrize(
    ("text", "pairs"),
    [
        ("", []),
        ("\n\r\n  \t\f\n", []),
        ("a=1", [("a", "1")]),
        ("a:1", [("a", "1")]),
        ("a 1", [("a", "1")]),
        ("a\t\f 1", [("a", "1")]),
        ("  a = 1", [("a", "1")]),
        ("a  :  1", [("a", "1")]),
        ("a==1", [("a", "=1")]),
        ("a = = 1", [("a", "= 1")]),
        ("a", [("a", "")]),
        ("a=", [("a", "")]),
        ("=1", [("", "1")]),
        ("a=1 ", [("a", "1 ")]),
        ("# a=1\n!b=2\n  # c=3\nd=4", [("d", "4")]),
        ("a=1 # no comment", [("a", "1 # no comment")]),
        ("a=1\nb=2\r\nc=3\rd=4", [("a", "1"), ("b", "2"), ("c", "3"), ("d", "4")]),
        ("a=1\x0bb\u2028c\x85d", [("a", "1\x0bb\u2028c\x85d")]),
        ("a=1,\\\n   2,\\\r\n\t3", [("a", "1,2,3")]),
        ("a=1\\\\\nb=2", [("a", "1\\"), ("b", "2")]),
        ("a=1\\\\\\\n2", [("a", "1\\2")]),
        ("a=1\\\n# 2", [("a", "1# 2")]),
        ("a=1\\\n\nb=2", [("a", "1"), ("b", "2")]),
        ("# comment \\\na=1", [("a", "1")]),
        ("a=1\\", [("a", "1")]),
        ("\\\n\\\na=1", [("a", "1")]),
        ("\\\n\n#x", []),
        ("a\\=b=1", [("a=b", "1")]),
        ("a\\:b\\ c:1", [("a:b c", "1")]),
        ("a\\\\=1", [("a\\", "1")]),
        ("\\#a=1", [("#a", "1")]),
        ("a=\\ 1", [("a", " 1")]),
        ("a=\\t\\n\\r\\f\\q\\\\", [("a", "\t\n\r\fq\\")]),
        ("a=\\u0041\\u00e9", [("a", "Aé")]),
        ("a=\\uD83D\\uDE00", [("a", "😀")]),
        ("\\u0061=1", [("a", "1")]),
        ("a=\\\\u0041", [("a", "\\u0041")]),
        ("schlüssel=größe", [("schlüssel", "größe")]),
        ("a=1\na=2\nb=3\na=4", [("a", "1"), ("a", "2"), ("b", "3"), ("a", "4")]),
    ],
)
def test_the_rules(text: str, pairs: list[tuple[str, str]]) -> None:
    assert [(entry.name, entry.value) for entry in parse_properties(text)] == pairs


def test_lines_are_counted_from_the_first_line_of_a_property() -> None:
    text = "# head\r\n\r\na=1\\\r\n  2\r\n\r\nb=3\rc=4\nd=\\\n\\\n5\n"
    assert parse_properties(text) == [
        PropertyEntry("a", "12", 3),
        PropertyEntry("b", "3", 6),
        PropertyEntry("c", "4", 7),
        PropertyEntry("d", "5", 8),
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a=1\nb=\\u12", "file:2: malformed \\uXXXX escape; it takes four hexadecimal digits"),
        ("a=\\uxyzw", "file:1: malformed \\uXXXX escape; it takes four hexadecimal digits"),
        ("a=1\n\n\\uD83D=2", "file:3: a \\uXXXX escape is only one half of a surrogate pair; write both halves"),
    ],
)
def test_malformed_escapes(text: str, message: str) -> None:
    with pytest.raises(UsageError) as caught:
        parse_properties(text, "file")
    assert str(caught.value) == message


@pytest.mark.parametrize(
    ("data", "value"),
    [
        ("a=größe".encode(), "größe"),
        ("a=1\n# größe".encode("latin-1"), "1"),
        (gzip.compress(b"a=1"), "1"),
        (b"\xef\xbb\xbfa=1", "1"),
        ("a=größe".encode("utf-16"), "größe"),
        (b"a=1\r\n", "1"),
    ],
    ids=["utf-8", "latin-1 in a comment", "gzip", "byte order mark", "utf-16", "crlf"],
)
def test_files(tmp_path: Path, data: bytes, value: str) -> None:
    path = tmp_path / "workload"
    path.write_bytes(data)
    assert read_properties(path) == [PropertyEntry("a", value, 1)]


@pytest.mark.parametrize("line", ["b=größe", "größe=1", "b=1,\\\n größe"])
def test_a_property_in_another_encoding_is_refused(tmp_path, line):
    (tmp_path / "workload").write_bytes(f"a=1\n{line}".encode("latin-1"))
    with pytest.raises(UsageError) as caught:
        read_properties(tmp_path / "workload", "file")
    assert str(caught.value) == f"file:2: {NOT_UTF8}"


@pytest.mark.parametrize(("lines", "length"), [(1000, 1000), (100_000, 1)])
def test_only_the_size_of_the_file_limits_continued_lines(tmp_path, lines, length):
    """Joining them in quadratic time would take minutes."""
    (tmp_path / "workload").write_text("a=" + ("1" * length + "\\\r\n") * lines + "\nb=2")
    expected = [PropertyEntry("a", "1" * length * lines, 1), PropertyEntry("b", "2", lines + 2)]
    assert read_properties(tmp_path / "workload") == expected


@given(st.lists(st.sampled_from(["a", "=", " ", "\\", "\\\n", "\n", "\r", "\r\n", "\n#", "\nb#"])).map("".join))
def test_lines_are_joined_as_the_library_joins_them(text):
    ours = [(entry.name, entry.value) for entry in parse_properties(text)]
    assert ours == javaproperties.loads(text, object_pairs_hook=list)


def test_a_file_that_cannot_be_read(tmp_path: Path) -> None:
    with pytest.raises(UsageError) as caught:
        read_properties(tmp_path / "none", "none")
    assert str(caught.value) == "none: cannot be read: No such file or directory"


@given(st.text(alphabet="ab=: \\\n\r#!u0041\t\f"))
def test_any_text_is_read_or_refused(text: str) -> None:
    try:
        entries = parse_properties(text, "f")
        message = ""
    except UsageError as error:
        entries, message = [], str(error)
    lines = 1 + len(re.findall("\r\n|\r|\n", text))
    assert all(1 <= entry.line <= lines for entry in entries)
    assert re.fullmatch(r"|f:\d+: .*escape.*", message)
