"""Reduces an SQL statement to its shape, which has no values and no comments, and says what the statement does."""

import itertools
import re
from dataclasses import dataclass
from enum import Enum, auto
from sys import getsizeof

from ycsbpy.traffic.log_format import BadLogError, Omission
from ycsbpy.wording import format_count

MAX_SHAPES = 50_000
TOO_MANY_SHAPES = (
    f"has more than the limit of {MAX_SHAPES:,} shapes of statements or transactions, or 16 MiB of them; import a "
    "shorter part, or one database with --database"
)
_MAX_SHAPE_BYTES, _MAX_CACHED_TEXTS = 2**24, 100_000
_BLANK_DIGITS = bytes.maketrans(b"123456789", b"000000000")
_NAME_DIGIT_PATTERN = re.compile(r"[^$\d]\d")

# Each alternative begins with a fixed character, which lets the search skip all others. That makes these patterns
# several times as fast as the tokens of ``Syntax``. Their first group is the inside of a quoted name.
_NUMBERS = "|".join(rf"{digit}(?<![\w$]{digit})[\w.]*+" for digit in range(10))
_VALUE_PATTERNS = {
    "postgres": re.compile(
        r"""'(?<=\b[Ee]')(?:[^'\\]++|\\.|''|'\s*\n\s*')*+'|'(?:[^']++|'')*+'|"([^"]*+)"|--[^\n]*+"""
        rf"|/\*(?:[^/*]++|/(?!\*)|\*(?!/))*+\*/|\$(?<![\w$]\$)((?!\d)\w*+\$).*?\$\2|{_NUMBERS}",
        re.DOTALL,
    ),
    "mysql": re.compile(
        r"""'(?:[^'\\]++|\\.|'')*+'|"(?:[^"\\]++|\\.|"")*+"|`([^`]*+)`|--(?!\S)[^\n]*+|#[^\n]*+"""
        rf"|/\*(?![MT]?!)(?:[^*]++|\*(?!/))*+(?:\*/)?|{_NUMBERS}"
        r"""|'(?P<open>).*|"(?P<also_open>).*""",  # or each escaped quote in it would start another search to the end
        re.DOTALL,
    ),
}
_VALUE_PARTS_PATTERN = re.compile(
    r"(?:\b(?:[benx]|_\w+ ?|timestamp|date|time)|(?<=[=<>(,])-|(?<=[=<>(,] )-)\?"
    r"|\b(?<!is )(?<!is not )(?:true|false)\b|(?:(?<=[=(,])|(?<=[=(,] ))null\b",
    re.IGNORECASE,
)
"""Matches the values that are words, and those with a prefix or a sign."""
_ITEM = r"(?:\?|\$\d+)(?:::\w+)?"
_LIST_PATTERN = re.compile(rf"(\bin ?\(|\barray ?\[) ?({_ITEM})(?: ?, ?{_ITEM})*+ ?(?=[)\]])", re.IGNORECASE)
_ROW = r"\((?:[^()]++|\([^()]*+\))*+\)"
_ROWS_PATTERN = re.compile(rf"(\b(?:values ?|in ?\(){_ROW})(?: ?, ?{_ROW})++", re.IGNORECASE)
_QUOTED_NAME_PATTERN = re.compile(r'"([^"]*)"|`([^`]*)`')


class Role(Enum):
    """What a statement does in its session."""

    READ = auto()
    WRITE = auto()
    """It may write or lock."""
    BEGIN = auto()
    END = auto()
    SAVEPOINT = auto()
    AUTOCOMMIT = auto()
    SEVERAL = auto()
    """The text has several statements."""


_ROLE_RULES: list[tuple[str, Role | Omission]] = [
    (r"/\*[mt]?!", Omission.ADMINISTRATION),
    (r"['\"`\\]|/\*|(?<![\w$])\$(?!\d)", Omission.INCOMPLETE),
    (r";", Role.SEVERAL),
    (r"^(begin|start transaction)\b(?! not atomic)", Role.BEGIN),
    (r"^(savepoint|release|rollback( work| transaction)? to) ", Role.SAVEPOINT),
    (r"^(commit|end|rollback|abort)( work| transaction)?$", Role.END),
    (r"(passw(or)?d|pwd)\w*\)? ?(=|<>|!=|\(|like |in |\?|\$\d)|crypt ?\(|identified (by|with)", Omission.PASSWORD),
    (r"^set .*\bautocommit ?=", Role.AUTOCOMMIT),
    (r"^(set|reset|use|discard|deallocate)\b|\bset_config ?\(", Omission.SESSION),
    (r"^(show|desc|describe)\b|^$", Omission.CATALOG),
    (r"^(?![( ]*(select|with|values|table|insert|update|delete|replace|merge|call)\b)", Omission.ADMINISTRATION),
    (r"\bpg_\w|@@|\b(information_schema|performance_schema|mysql|sys)\.", Omission.CATALOG),
    (r"\b(dblink\w*|lo_(im|ex)port|load_file|(get|release)_lock|\w+_to_xml\w*) ?\(", Omission.ADMINISTRATION),
    (r"^(insert|update|delete|replace|merge|call)\b|^(?!select).*\b(insert into|update|delete|merge) ", Role.WRITE),
    (r"\binto\b", Omission.ADMINISTRATION),
    (r"\bfor (no key |key )?(update|share)\b|\block in share mode|\b(nextval|setval) ?\(|\bnext value ", Role.WRITE),
    (
        r"^select (\?|\$1|(version|database|now|user|current_\w+|last_insert_id|lastval)\(\))( as \w+)?$",
        Omission.CATALOG,
    ),
    (r"", Role.READ),
]
"""The first pattern that is found in a shape, in lower case and without the quotes of its names, gives its role."""


@dataclass(frozen=True, slots=True, eq=False)
class Shape:
    """A statement without its values. There is one object for each template, so shapes compare quickly."""

    template: str
    role: Role | Omission


class SqlShapes:
    """Finds the shapes of a log's statements, within a bounded memory."""

    def __init__(self, dialect: str) -> None:
        self._dialect = dialect
        self._split_at_values = _VALUE_PATTERNS[dialect].split
        self._by_text: dict[str, Shape] = {}
        self._by_hash: dict[int, Shape] = {}
        self._by_blanked: dict[int, Shape] = {}
        self._bytes = 0

    def shape_of(self, text: str) -> Shape:
        """Return a statement's shape. Raises ``BadLogError`` if there are too many."""
        if "'" in text:
            return self._look_up(text)
        # Most short statements differ only in their digits, which are much cheaper to blank than to find.
        key = hash(text.encode(errors="surrogatepass").translate(_BLANK_DIGITS))
        shape = self._by_blanked.get(key)
        if shape is None:
            shape = self._look_up(text)
            if len(self._by_blanked) < _MAX_CACHED_TEXTS and not _NAME_DIGIT_PATTERN.search(shape.template):
                self._by_blanked[key] = shape
        return shape

    def _look_up(self, text: str) -> Shape:
        key = hash(tuple(self._split_at_values(text)))
        shape = self._by_hash.get(key)
        if shape is None:
            if len(self._by_hash) > _MAX_CACHED_TEXTS:
                self._by_hash.clear()
            shape = self._by_hash[key] = self._intern(remove_values(text, self._dialect))
        return shape

    def _intern(self, text: str) -> Shape:
        if text in self._by_text:
            return self._by_text[text]
        self._bytes += getsizeof(text)  # also if it is not kept, because examining it is slow
        words = _QUOTED_NAME_PATTERN.sub(lambda name: re.sub(r"\W", "_", name[0][1:-1]), text).lower()
        role = next(role for pattern, role in _ROLE_RULES if re.search(pattern, words))
        if isinstance(role, Omission) or role is Role.SEVERAL:
            text = role.name  # nothing shows these, and they may all differ
        elif role is Role.SAVEPOINT:
            text = text.rpartition(" ")[0] + " ?"
        if len(self._by_text) > MAX_SHAPES or self._bytes > _MAX_SHAPE_BYTES:
            raise BadLogError(TOO_MANY_SHAPES)
        return self._by_text.setdefault(text, Shape(text, role))


def remove_values(text: str, dialect: str) -> str:
    """Return a statement on one line, with ``?`` for each value, and with only the first item of each list."""
    shape = " ".join(_VALUE_PATTERNS[dialect].sub(_mask, text).split()).rstrip("; ")
    shape = _ROWS_PATTERN.sub(r"\1, …", shape)  # first, because it leaves the least for the others
    shape = _VALUE_PARTS_PATTERN.sub("?", shape)
    shape = _LIST_PATTERN.sub(r"\1\2, …", shape)
    numbers = itertools.count(1)
    return re.sub(r"\$\d+", lambda _: f"${next(numbers)}", shape)


def name_in_results(shape: Shape, text: str, dialect: str) -> str:
    """Return the name for one text of a shape. It tells lists of different lengths apart, as servers' statistics do."""
    if "…" not in shape.template:
        return shape.template
    masked = _VALUE_PATTERNS[dialect].sub(_mask, text)
    return f"{shape.template} /* {format_count(masked.count('?') + masked.count('$'), 'value')} */"


def _mask(token: re.Match[str]) -> str:
    if token[1] is not None:
        return token[0]
    if token.lastgroup:
        return "'"
    return " " if token[0].startswith(("--", "/*", "#")) else "?"
