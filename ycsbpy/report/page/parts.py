"""Parts that several reports use."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

__all__ = ["heading", "page_title", "table", "verdict_list"]


def heading(subject: str, answer: str, kind: str) -> str:
    """What was measured, and below it the answer, whose kind is ``bad`` or ``good``."""
    above = f"<p><b>{escape(subject)}</b></p>\n" if subject and subject != answer else ""
    return f'{above}<h1 class="{kind}">{escape(answer)}</h1>'


def page_title(subject: str, answer: str, kind: str) -> str:
    """The title for a browser's tab. A bad answer comes before the subject, because a tab shows only the beginning."""
    parts = (answer, subject) if kind == "bad" else (subject, answer)
    return " · ".join(filter(None, dict.fromkeys(parts)))


def verdict_list(lines: Iterable[tuple[str, str]]) -> str:
    """A list of sentences. Each has a sign for its kind: ``bad``, ``warn`` or ``good``."""
    items = "\n".join(f'<li class="{kind}">{escape(text)}</li>' for kind, text in lines)
    return f'<ul class="verdict">\n{items}\n</ul>'


def table(
    head: Sequence[str], rows: Iterable[Sequence[str]], *, kind: str = "", texts: int = 1, rare: Collection[int] = ()
) -> str:
    """A table. The first ``texts`` columns are text, the others are numbers. The cells are HTML. A phone does not show
    the columns in ``rare``."""
    kinds = ["" if column < texts else "number" for column in range(len(head))]
    kinds = [f"{kind} rare" if column in rare else kind for column, kind in enumerate(kinds)]

    def line(tag: str, cells: Sequence[str]) -> str:
        shown = (f'<{tag} class="{kind}">{cell}</{tag}>' for kind, cell in zip(kinds, cells, strict=True))
        return f"<tr>{''.join(shown)}</tr>"

    lines = "\n".join([line("th", head), *(line("td", row) for row in rows)])
    return f'<div class="wide"><table class="{kind}">{lines}</table></div>'
