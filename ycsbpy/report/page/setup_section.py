"""The last section of a page: what was run where, with which versions and settings."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.formatting.detail_titles import ReportLineTitle

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

_MAX_UNFOLDED_CHARS, _PREVIEW_CHARS = 1000, 60


def setup_section(
    pairs: Iterable[tuple[str, str]], properties: Mapping[str, str], empty_text: str, extra_html: str = ""
) -> str:
    """Render the section "What was run" from (title, text) pairs and the run's properties.

    ``empty_text`` is shown if there are no properties. ``extra_html`` is appended as HTML.
    """
    items = []
    for name, text in pairs:
        if text:
            shown = _render_code(text) if name is ReportLineTitle.COMMAND else escape(text)
            items.append(f"<dt>{escape(name)}</dt><dd>{shown}</dd>")
    settings = " ".join(_render_code(f"{name}={value}") for name, value in properties.items())
    items.append(f"<dt>Properties</dt><dd>{settings or empty_text}</dd>")
    return f"<section>\n<h2>What was run</h2>\n<dl>{''.join(items)}</dl>{extra_html}\n</section>"


def _render_code(text: str) -> str:
    """Render a command or a property. A long one, as with many stages, is folded into one line."""
    code = f"<code>{escape(text)}</code>"
    if len(text) <= _MAX_UNFOLDED_CHARS:
        return code
    return f"<details><summary><code>{escape(text[:_PREVIEW_CHARS])}…</code></summary>{code}</details>"
