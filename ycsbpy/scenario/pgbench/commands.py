"""Parses the text of a pgbench script into its commands, and refuses those that ycsbpy does not run."""

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.input_files import NOT_UTF8, is_utf8
from ycsbpy.config.values import printable
from ycsbpy.drivers.sql_quotes import MYSQL_QUOTES_AND_COMMENTS, POSTGRES_QUOTES_AND_COMMENTS
from ycsbpy.errors import UsageError
from ycsbpy.scenario.pgbench.expressions import NAME_PATTERN, Expression, parse_expression
from ycsbpy.scenario.pgbench.functions import PgbenchError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_META_COMMAND_PATTERN = r"\\(?P<meta>(?:\\\n|[^\n])*)"
_VARIABLE_PATTERN = re.compile(rf"(?<!:):({NAME_PATTERN})")
_COMMENT_OR_END_PATTERN = re.compile(r";|--|#|/\*(?![TM]?!)")
_BEGIN_PATTERN = re.compile(r"begin\b(?! not atomic)|start transaction\b")
_END_PATTERN = re.compile(r"(commit|end|rollback|abort|prepare transaction)\b(?!( work| transaction)? to\b)")
_SLEEP_PATTERN = re.compile(rf"(:{NAME_PATTERN}|[+-]?[0-9]+)\s*(us|ms|s|)", re.IGNORECASE)
_SECONDS_BY_UNIT = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "": 1.0}
_MAX_CHOICES = 200
"""Each may be nested in the one before, and running them takes Python's stack."""
_ADVICE_BY_REFUSED_COMMAND = {
    "setrandom": r"write \set NAME random(LOW, HIGH), as pgbench has needed since 9.6",
    "shell": "run the program before the benchmark, or write a scenario in Python",
    "setshell": "pass the program's output with -p NAME=VALUE",
    **dict.fromkeys(
        ("startpipeline", "syncpipeline", "endpipeline"), "remove the line to send the statements one by one"
    ),
    ";": "end each statement with ; and write BEGIN and COMMIT around them",
}


class Use(NamedTuple):
    """A ``:name`` in a statement. One in quotes or a comment, or at the end of a word, ``needs_text``."""

    name: str
    needs_text: bool


@dataclass
class Statement:
    """An SQL statement with its semicolon, if it has one. ``pieces`` are the texts around its ``uses``."""

    line: int
    text: str
    pieces: Sequence[str]
    uses: Sequence[Use]
    begins: bool
    """Whether it begins a transaction."""
    ends: bool
    capture: str = ""
    """``gset`` or ``aset``, if the result's columns become variables. Their names then begin with ``prefix``."""
    prefix: str = ""

    @property
    def name(self) -> str:
        return self.text.removesuffix(";").rstrip()


class Assignment(NamedTuple):
    line: int
    name: str
    expression: Expression


class Sleep(NamedTuple):
    line: int
    expression: Expression
    unit_s: float


@dataclass
class Choice:
    """An ``\\if``. An ``\\elif`` is another choice, which is the only command of ``otherwise``."""

    line: int
    expression: Expression
    then: list[Command] = field(default_factory=list)
    otherwise: list[Command] = field(default_factory=list)


type Command = Statement | Assignment | Sleep | Choice


def walk(commands: Sequence[Command]) -> Iterator[Command]:
    """Yield the commands of all branches, in the order of their lines."""
    for command in commands:
        yield command
        if isinstance(command, Choice):
            yield from walk([*command.then, *command.otherwise])


def parse_script(text: str, file_name: str, *, is_mysql: bool) -> list[Command]:
    """Raises ``UsageError`` with the file's name and the line."""
    parser = _Parser(text, is_mysql=is_mysql)
    try:
        return parser.parse()
    except PgbenchError as error:
        raise UsageError(printable(f"{file_name}:{parser.line}: {error}", 400)) from None


class _Parser:
    def __init__(self, text: str, *, is_mysql: bool) -> None:
        quoted = "|".join(MYSQL_QUOTES_AND_COMMENTS if is_mysql else POSTGRES_QUOTES_AND_COMMENTS)
        unended = r"""['"`]|/\*""" if is_mysql else r"""['"]|/\*|\$(?:[^\W0-9]\w*)?\$"""
        token = rf"(?P<quoted>{quoted})|(?P<unended>{unended})|{_META_COMMAND_PATTERN}|\w[\w$]*|\S"
        self._tokens = re.compile(token, re.DOTALL).finditer(text)
        self._text = text
        self._is_mysql = is_mysql
        self.line = 1
        self._line_offset = 0
        self._commands: list[Command] = []
        self._block = self._commands
        """Where the next command belongs."""
        self._open_ifs: list[tuple[list[Command], Choice]] = []
        """For each ``\\if`` without its ``\\endif`` so far, the block around it and its latest choice."""
        self._choice_count = 0

    def parse(self) -> list[Command]:
        sql: list[re.Match[str]] = []
        depth = 0
        for token in self._tokens:
            if token["unended"]:
                self._go_to(token)
                raise PgbenchError(f"no end is found for {token[0]}")
            if token["meta"] is None and (sql or not token[0].startswith(("--", "#"))):
                sql.append(token)
                depth += (token[0] == "(") - (token[0] == ")")
            if token["meta"] is not None or (token[0] == ";" and depth <= 0):
                self._add_statement(sql)
                sql, depth = [], 0
            if token["meta"] is not None:
                self._go_to(token)
                self._add_meta_command(token["meta"].replace("\\\n", " "))
        self._add_statement(sql)
        if self._open_ifs:
            self.line = self._open_ifs[-1][1].line
            raise PgbenchError(r"this line has no \endif")
        if not self._commands:
            raise PgbenchError("the script is empty")
        return self._commands

    def _go_to(self, token: re.Match[str]) -> None:
        self.line += self._text.count("\n", self._line_offset, token.start())
        self._line_offset = token.start()

    def _add_statement(self, tokens: Sequence[re.Match[str]]) -> None:
        code = " ".join(token[0] for token in tokens if not _COMMENT_OR_END_PATTERN.match(token[0])).lower()
        if not code:
            return
        self._go_to(tokens[0])
        start, end = tokens[0].start(), tokens[-1].end()
        text = self._text[start:end]
        if self._is_mysql and code == "end":
            text = "COMMIT;"
        if not is_utf8(text):
            raise PgbenchError(NOT_UTF8)
        plain_colons = {token.start() - start for token in tokens if token[0] == ":"}
        uses = []
        for use in _VARIABLE_PATTERN.finditer(text):
            follows_word = re.fullmatch(r"\w", text[use.start() - 1 : use.start()]) is not None
            uses.append(Use(use[1], needs_text=follows_word or use.start() not in plain_colons))
        pieces = _VARIABLE_PATTERN.split(text)[::2]
        begins, ends = bool(_BEGIN_PATTERN.match(code)), bool(_END_PATTERN.match(code))
        self._block.append(Statement(self.line, text, pieces, uses, begins, ends))

    def _add_meta_command(self, text: str) -> None:
        word, rest = _split_off_word(text)
        command = ";" if text.startswith(";") else word.lower()
        match command:
            case "set":
                name, expression = _split_off_word(rest)
                if not re.fullmatch(NAME_PATTERN, name):
                    raise PgbenchError(r"write \set NAME EXPRESSION")
                self._block.append(Assignment(self.line, name, parse_expression(expression)))
            case "sleep":
                if not (sleep := _SLEEP_PATTERN.fullmatch(rest)):
                    raise PgbenchError(r"write \sleep with a whole number or a variable, and then us, ms or s")
                self._block.append(Sleep(self.line, parse_expression(sleep[1]), _SECONDS_BY_UNIT[sleep[2].lower()]))
            case "gset" | "aset":
                statement = self._block[-1] if self._block else None
                if not isinstance(statement, Statement) or statement.capture:
                    raise PgbenchError(f"\\{command} must follow an SQL statement")
                if rest and not re.fullmatch(NAME_PATTERN, rest):
                    raise PgbenchError(f"only a prefix for the variables' names may follow \\{command}")
                statement.capture, statement.prefix = command, rest
            case "if":
                self._open_choice(self._block, rest)
            case "elif" | "else" | "endif":
                self._end_branch(command, rest)
            case _:
                advice = _ADVICE_BY_REFUSED_COMMAND.get(command, "pgbench has no such command, so remove it")
                raise PgbenchError(f"ycsbpy does not run \\{command:.40}; {advice}")

    def _open_choice(self, outer_block: list[Command], condition: str) -> None:
        choice = Choice(self.line, parse_expression(condition))
        self._block.append(choice)
        self._block = choice.then
        self._open_ifs.append((outer_block, choice))
        self._choice_count += 1
        if self._choice_count > _MAX_CHOICES:
            raise PgbenchError(rf"a script can have at most {_MAX_CHOICES} lines with \if or \elif")

    def _end_branch(self, command: str, rest: str) -> None:
        if not self._open_ifs:
            raise PgbenchError(f"\\{command} has no \\if")
        outer_block, choice = self._open_ifs.pop()
        if command != "endif" and self._block is choice.otherwise:
            raise PgbenchError(f"\\{command} cannot follow \\else")
        if command != "elif" and rest:
            raise PgbenchError(f"nothing may follow \\{command} in its line")
        self._block = outer_block if command == "endif" else choice.otherwise
        if command == "elif":
            self._open_choice(outer_block, rest)
        elif command == "else":
            self._open_ifs.append((outer_block, choice))


def _split_off_word(text: str) -> tuple[str, str]:
    word, rest, *_ = *text.split(maxsplit=1), "", ""
    return word, rest.strip()
