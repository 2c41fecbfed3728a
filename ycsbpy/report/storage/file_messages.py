"""Messages about result files: a warning for a misleading file extension, and the list of files written."""

from pathlib import PurePath
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.report.files import is_pipe_or_device

if TYPE_CHECKING:
    from collections.abc import Iterable

_EXPECTED_EXTENSIONS = {"an HTML report": ".html", "JSON": ".json", "JUnit XML": ".xml", "CSV": ".csv"}
_HINT_BY_EXTENSION = {
    ".html": "--report writes an HTML report",
    ".json": "--json writes JSON",
    ".xml": "--junit writes JUnit XML",
    ".csv": "ycsbpy report RUN.json --csv FILE writes CSV",
    ".md": "ycsbpy compare --markdown prints Markdown",
    ".txt": "--summary prints text into a pipe",
    **dict.fromkeys((".pdf", ".png", ".svg"), "a browser can print or capture the HTML report"),
}


def wrong_extension_warning(file: str, content: str) -> str:
    """Return a warning if a file's extension suggests another format than ``content``; otherwise empty.

    ``content`` is ``"an HTML report"``, ``"JSON"``, ``"JUnit XML"`` or ``"CSV"``.
    """
    extension = PurePath(file).suffix.lower()
    if extension == _EXPECTED_EXTENSIONS[content] or extension not in _HINT_BY_EXTENSION:
        return ""
    return (
        f"{printable(file)}: this file gets {content}, so end its name with {_EXPECTED_EXTENSIONS[content]}; "
        f"{_HINT_BY_EXTENSION[extension]}"
    )


def files_written_message(files: Iterable[str | None]) -> str:
    """Return a message such as ``wrote run.html and run.json``; empty without files.

    Pipes and terminals are not listed, because their reader has already seen the output.
    """
    names = [printable(file, 400) for file in files if file and not is_pipe_or_device(file)]
    return f"wrote {' and '.join(names)}" if names else ""
