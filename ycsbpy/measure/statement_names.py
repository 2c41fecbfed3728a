"""Normalises statements, to name them in results and to match them with a server's statement digests."""

import re
from functools import lru_cache

TRUNCATION_SUFFIX = "…"
"""The suffix of a statement name that was truncated."""

_MAX_NAME_CHARS = 4000
_SQL_TOKEN_PATTERN = re.compile(
    r"""`\d[^`]*` | `(?P<name>[^`]*)`?
    | /\*T?!(?:\[[^]]*\]|\d+)?                                         # what follows is code, not a comment
    | /\*.*?(?:\*/|$) | (?:--\s|\#)[^↵]*
    | (?:\b[xbn])?'(?:[^'\\]|\\.)*'? | "(?:[^"\\]|\\.)*"? | \$\d+ | \b\d[\w.]* | \b(?:null|true|false)\b
    | \b_(?:charset|binary|ascii|latin1|gbk|utf8\w*)\b | @[@\w.]* | ->>?
    | \b(?:force|use|ignore)\s+(?:index|key)\b[^)]*\)? | \bstraight_(?=join\b)
    | (?P<word>[^\W\d][\w$]*|[<>])""",
    re.VERBOSE | re.IGNORECASE,
)
_SQL_KEYWORDS_ADDED_BY_DRIVER = ("convert_tz", "interval", "microsecond")
"""SQL keywords to ignore when looking up a user's statement in the server's statistics.

The driver wraps date and time values in expressions such as ``CONVERT_TZ(?, ...)``. These added keywords would
otherwise prevent a match.
"""


def statement_name(statement: str) -> str:
    """Return the label under which results list a statement: its text, joined into one line.

    A line that may contain an SQL comment gets ``↵`` appended, to show where the comment ends.
    """
    lines = (f"{line} ↵" if "--" in line or "#" in line else line for line in statement.split("\n"))
    name = " ".join(" ".join(lines).split()).removesuffix(" ↵")
    return name if len(name) <= _MAX_NAME_CHARS else name[:_MAX_NAME_CHARS] + TRUNCATION_SUFFIX


def to_legacy_statement_name(name: str) -> str:
    """Return the shorter name that releases before 0.7.0 gave the same statement."""
    name = name.replace(" ↵", "")
    return name if len(name) <= 300 else f"{name[:300]}…"


@lru_cache(maxsize=8192)
def normalize_statement(name: str) -> str:
    """Reduce a statement to its lower-case keywords and identifiers, without values, comments, hints or punctuation.

    TiDB's statement summary shows statements in a rewritten form. Normalising both texts lets a scenario's statement be
    matched with its entry there.
    """
    words = (token["word"] or token["name"] for token in _SQL_TOKEN_PATTERN.finditer(name.lower()))
    return " ".join(word for word in words if word and word not in _SQL_KEYWORDS_ADDED_BY_DRIVER)
