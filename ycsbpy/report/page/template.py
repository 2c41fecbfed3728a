"""The HTML template, CSS and JavaScript shared by reports and by the status page of a local test cluster."""

import base64
import hashlib
from functools import cache
from html import escape
from importlib.resources import files


@cache
def read_page_css() -> str:
    """Return the CSS that all pages share."""
    return files("ycsbpy.report.page").joinpath("page.css").read_text(encoding="utf-8")


@cache
def read_page_javascript() -> str:
    """Return the JavaScript that draws the charts."""
    return files("ycsbpy.report.page").joinpath("page.js").read_text(encoding="utf-8")


def render_html_page(title: str, body: str, *, head: str = "") -> str:
    """Wrap a title and a body in a complete HTML document."""
    return (
        f'<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<title>{escape(title)}</title>\n'
        f'<meta name="viewport" content="width=device-width, initial-scale=1">\n<link rel="icon" href="data:,">\n'
        f"{head}\n</head>\n<body>\n{body}\n</body>\n</html>\n"
    )


def render_standalone_page(title: str, body: str) -> str:
    """Return a self-contained HTML document, which can be mailed and archived.

    Its content security policy blocks network requests, and allows only ycsbpy's chart script. This guards against HTML
    injection through names that come from the cluster.
    """
    policy = (
        f"default-src 'none'; style-src {_csp_hash(read_page_css())}; "
        f"script-src {_csp_hash(read_page_javascript())}; img-src data:"
    )
    head = f'<meta http-equiv="Content-Security-Policy" content="{policy}">\n<style>{read_page_css()}</style>'
    return render_html_page(title, f"{body}\n<script>{read_page_javascript()}</script>", head=head)


def _csp_hash(text: str) -> str:
    digest = hashlib.sha256(text.encode()).digest()
    return f"'sha256-{base64.b64encode(digest).decode()}'"
