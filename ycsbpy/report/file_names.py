"""Messages about result files: a warning for a misleading file extension, and the list of files written."""

from __future__ import annotations

from pathlib import PurePath
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.report.files import is_stream

if TYPE_CHECKING:
    from collections.abc import Iterable

__all__ = ["misleading_ending", "written_line"]

_ENDINGS = {"an HTML report": ".html", "JSON": ".json"}
_WAYS = {
    ".html": "--report writes an HTML report",
    ".json": "--json writes JSON",
    ".xml": "--junit writes JUnit XML",
    ".csv": "ycsbpy report RUN.json --csv FILE writes CSV",
    ".md": "ycsbpy compare --markdown prints Markdown",
    ".txt": "--summary prints text into a pipe",
    **dict.fromkeys((".pdf", ".png", ".svg"), "a browser can print or capture the HTML report"),
}


def misleading_ending(file: str, content: str) -> str:
    """Return a warning if a file's extension suggests another format than ``content``; otherwise empty.

    ``content`` is ``"an HTML report"`` or ``"JSON"``.
    """
    ending = PurePath(file).suffix.lower()
    if ending == _ENDINGS[content] or ending not in _WAYS:
        return ""
    return f"{printable(file)}: this file gets {content}, so end its name with {_ENDINGS[content]}; {_WAYS[ending]}"


def written_line(files: Iterable[str | None]) -> str:
    """Return a message such as ``wrote run.html and run.json``; empty without files.

    Pipes and terminals are not listed, because their reader has already seen the output.
    """
    names = [printable(file, 400) for file in files if file and not is_stream(file)]
    return f"wrote {' and '.join(names)}" if names else ""
