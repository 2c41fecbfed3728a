"""Regular expressions for the quoted strings and the comments of each SQL dialect. They need ``re.DOTALL``."""


def _nested_comment_pattern(depth: int) -> str:
    """Build a regular expression for PostgreSQL block comments, nested up to ``depth`` levels."""
    inner = f"|{_nested_comment_pattern(depth - 1)}" if depth > 1 else ""
    return rf"/\*(?>[^/*]++|/(?!\*)|\*(?!/){inner})*+\*/"


_ESCAPE_STRING_PATTERN = r"'(?>[^'\\]|\\.|'')*+'"
POSTGRES_QUOTES_AND_COMMENTS = (
    # an escape string can continue on the next line
    rf"[Ee]{_ESCAPE_STRING_PATTERN}(?>[ \t]*+[\r\n]\s*+{_ESCAPE_STRING_PATTERN})*+",
    *(r"'[^']*+'", r'"[^"]*+"', r"--[^\r\n]*", _nested_comment_pattern(10)),
    r"(?P<quote>\$(?:(?![0-9])(?>\w|[^\x00-\x7f])++)?\$).*?(?P=quote)",
)
MYSQL_QUOTES_AND_COMMENTS = (
    *(r"'(?>[^'\\]|\\.)*+'", r'"(?>[^"\\]|\\.)*+"', r"`[^`]*+`", r"(?:--(?=\s|\Z)|#)[^\n]*", r"/\*.*?\*/"),
)
