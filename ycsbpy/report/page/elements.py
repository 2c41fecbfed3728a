"""HTML building blocks that several reports share."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence


def render_heading(subject: str, result: str, css_class: str) -> str:
    """Render a page's heading: what was measured, and the result below it. ``css_class`` is a verdict's level."""
    above = f"<p><b>{escape(subject)}</b></p>\n" if subject and subject != result else ""
    return f'{above}<h1 class="{css_class}">{escape(result)}</h1>'


def format_browser_tab_title(subject: str, result: str, css_class: str) -> str:
    """Return the title for a browser tab. A bad result comes first, because a tab shows only the beginning."""
    parts = (result, subject) if css_class == "bad" else (subject, result)
    return " · ".join(filter(None, dict.fromkeys(parts)))


def render_verdict_list(lines: Iterable[tuple[str, str]]) -> str:
    """Render (CSS class, sentence) pairs as an HTML list. The class, ``bad``, ``warn`` or ``good``, selects the
    icon."""
    items = "\n".join(f'<li class="{css_class}">{escape(text)}</li>' for css_class, text in lines)
    return f'<ul class="verdict">\n{items}\n</ul>'


def render_table(
    head: Sequence[str],
    rows: Iterable[Sequence[str]],
    *,
    css_class: str = "",
    text_columns: int = 1,
    optional_columns: Collection[int] = (),
) -> str:
    """Render a table from HTML cells.

    The first ``text_columns`` columns are text, and the rest are numbers. Narrow screens hide the columns in
    ``optional_columns``.
    """
    css_classes = ["" if column < text_columns else "number" for column in range(len(head))]
    css_classes = [
        f"{css_class} rare" if column in optional_columns else css_class for column, css_class in enumerate(css_classes)
    ]

    def line(tag: str, cells: Sequence[str]) -> str:
        shown = (
            f'<{tag} class="{css_class}">{cell}</{tag}>' for css_class, cell in zip(css_classes, cells, strict=True)
        )
        return f"<tr>{''.join(shown)}</tr>"

    lines = "\n".join([line("th", head), *(line("td", row) for row in rows)])
    return f'<div class="wide"><table class="{css_class}">{lines}</table></div>'
