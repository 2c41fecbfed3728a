"""HTML building blocks that several reports share."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

__all__ = ["heading", "page_title", "table", "verdict_list"]


def heading(subject: str, result: str, kind: str) -> str:
    """Render a page's heading: what was measured, and the result below it. ``kind`` is ``bad`` or ``good``."""
    above = f"<p><b>{escape(subject)}</b></p>\n" if subject and subject != result else ""
    return f'{above}<h1 class="{kind}">{escape(result)}</h1>'


def page_title(subject: str, result: str, kind: str) -> str:
    """Return the title for a browser tab. A bad result comes first, because a tab shows only the beginning."""
    parts = (result, subject) if kind == "bad" else (subject, result)
    return " · ".join(filter(None, dict.fromkeys(parts)))


def verdict_list(lines: Iterable[tuple[str, str]]) -> str:
    """Render (CSS class, sentence) pairs as an HTML list. The class, ``bad``, ``warn`` or ``good``, selects the
    icon."""
    items = "\n".join(f'<li class="{kind}">{escape(text)}</li>' for kind, text in lines)
    return f'<ul class="verdict">\n{items}\n</ul>'


def table(
    head: Sequence[str],
    rows: Iterable[Sequence[str]],
    *,
    kind: str = "",
    text_columns: int = 1,
    optional_columns: Collection[int] = (),
) -> str:
    """Render a table from HTML cells.

    The first ``text_columns`` columns are text, and the rest are numbers. Narrow screens hide the columns in
    ``optional_columns``.
    """
    kinds = ["" if column < text_columns else "number" for column in range(len(head))]
    kinds = [f"{kind} rare" if column in optional_columns else kind for column, kind in enumerate(kinds)]

    def line(tag: str, cells: Sequence[str]) -> str:
        shown = (f'<{tag} class="{kind}">{cell}</{tag}>' for kind, cell in zip(kinds, cells, strict=True))
        return f"<tr>{''.join(shown)}</tr>"

    lines = "\n".join([line("th", head), *(line("td", row) for row in rows)])
    return f'<div class="wide"><table class="{kind}">{lines}</table></div>'
