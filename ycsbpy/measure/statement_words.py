"""Recognises a statement in the form that a server has normalised, as TiDB does in its summary."""

from __future__ import annotations

import re

__all__ = ["words_of"]

_TOKEN = re.compile(
    r"""/\*.*?\*/ | \w*'(?:[^'\\]|\\.)*'? | "(?:[^"\\]|\\.)*"? | \$\d+ | \b\d[\w.]*
    | \b(?:force|use|ignore)\s+(?:index|key)\s*\([^)]*\) | \b(?:null|true|false)\b
    | (?P<word>[^\W\d]\w*|[<>])""",
    re.VERBOSE | re.IGNORECASE,
)
_MOST_CHARACTERS = 400
"""Long statements are cut in the server and in our figures, at different places."""


def words_of(statement: str) -> str:
    """The keywords and names of a statement in lower case, without its values, comments, hints and punctuation."""
    words = (token["word"] for token in _TOKEN.finditer(statement))
    return " ".join(filter(None, words)).lower()[:_MOST_CHARACTERS]
