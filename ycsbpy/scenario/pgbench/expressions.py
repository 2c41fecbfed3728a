"""Parses the expressions of ``\\set`` and ``\\if`` into closures, with the precedences of pgbench's ``exprparse.y``."""

from __future__ import annotations

import operator
import re
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.errors import did_you_mean
from ycsbpy.scenario.pgbench.functions import (
    FUNCTIONS,
    MAX_INTEGER,
    MIN_INTEGER,
    OPERATORS,
    PgbenchError,
    Value,
    parse_value,
    to_boolean,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy._native.workload import Draw
    from ycsbpy.scenario.pgbench.variables import Variables

type Evaluate = Callable[[Variables, Draw], Any]

NAME_PATTERN = r"[A-Za-z_\x80-\U0010ffff][0-9A-Za-z_\x80-\U0010ffff]*"
_NUMBER_PATTERN = r"(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?"
_TOKEN_PATTERN = re.compile(rf"{_NUMBER_PATTERN}|:?{NAME_PATTERN}|<[<=>]|>[>=]|!=|\S")
_LEVELS = ("or", "and", "not", "is isnull notnull", "< > = <= >= <> !=", "| # & << >> ~", "+ -", "* / %")
_PRECEDENCE = {symbol: level for level, symbols in enumerate(_LEVELS) for symbol in symbols.split()}
_CONSTANTS = {"null": None, "true": True, "false": False}
_SHORTCUTS = {"+": operator.add, "-": operator.sub, "*": operator.mul}
_SEEDED_FUNCTIONS = ("hash", "hash_murmur2", "hash_fnv1a", "permute")


class Expression(NamedTuple):
    evaluate: Evaluate
    variables: tuple[str, ...]


def parse_expression(text: str) -> Expression:
    """Raises ``PgbenchError``."""
    parser = _Parser(text)
    try:
        evaluate = parser.expression()
    except RecursionError:
        raise PgbenchError("the expression is nested too deeply") from None
    parser.expect("")
    return Expression(evaluate, tuple(parser.variables))


class _Parser:
    """A parser by precedence climbing. The empty token is the end of the text."""

    def __init__(self, text: str) -> None:
        tokens = [token if token.startswith(":") else token.lower() for token in _TOKEN_PATTERN.findall(text)]
        self._unread = ["", *reversed(tokens)]
        self.variables: list[str] = []

    def _take(self) -> str:
        if not self._unread[-1]:
            raise PgbenchError("the expression is incomplete")
        return self._unread.pop()

    def _accept(self, token: str) -> bool:
        return self._unread[-1] == token and bool(self._unread.pop())

    def expect(self, token: str) -> None:
        if self._unread[-1] != token:
            raise _unexpected(self._take())
        self._unread.pop()

    def expression(self, min_level: int = 0) -> Evaluate:
        left = self._operand()
        while _PRECEDENCE.get(self._unread[-1], -1) >= min_level:
            symbol = self._take()
            if symbol in ("is", "isnull", "notnull"):
                left = self._identity_test(left, symbol)
            elif symbol in ("and", "or"):
                left = _logical(left, self.expression(_PRECEDENCE[symbol] + 1), deciding_value=symbol == "or")
            elif symbol in OPERATORS:
                left = _operator(symbol, left, self.expression(_PRECEDENCE[symbol] + 1))
            else:
                raise _unexpected(symbol)
        return left

    def _identity_test(self, operand: Evaluate, symbol: str) -> Evaluate:
        is_negated = symbol == "notnull" or (symbol == "is" and self._accept("not"))
        word = self._take() if symbol == "is" else "null"
        if word not in _CONSTANTS:
            raise _unexpected(word)
        return lambda variables, draw: (operand(variables, draw) is _CONSTANTS[word]) != is_negated

    def _operand(self) -> Evaluate:
        if self._accept("+"):
            return self._operand()
        if self._accept("-"):
            if self._accept(str(MAX_INTEGER + 1)):
                return _constant(MIN_INTEGER)
            return _operator("-", _constant(0), self._operand())
        if self._accept("~"):
            return _operator("#", _constant(-1), self.expression(_PRECEDENCE["~"] + 1))
        if self._accept("not"):
            return _call(lambda value: not to_boolean(value), [self.expression(_PRECEDENCE["not"])])
        return self._primary()

    def _primary(self) -> Evaluate:
        if self._accept("("):
            inner = self.expression()
            self.expect(")")
            return inner
        if self._accept("case"):
            self.expect("when")
            return self._rest_of_case()
        token = self._take()
        if token in _CONSTANTS or re.fullmatch(_NUMBER_PATTERN, token):
            return _constant(parse_value(token))
        if token.startswith(":") and token != ":":  # noqa: S105  no password
            return self._variable(token[1:])
        if self._accept("("):
            return self._function_call(token)
        raise _unexpected(token)

    def _rest_of_case(self) -> Evaluate:
        condition = self.expression()
        self.expect("then")
        result = self.expression()
        if self._accept("when"):
            other = self._rest_of_case()
        else:
            other = self.expression() if self._accept("else") else _constant(None)
            self.expect("end")
        return lambda variables, draw: (result if condition(variables, draw) else other)(variables, draw)

    def _variable(self, name: str) -> Evaluate:
        self.variables.append(name)
        return lambda variables, _draw: variables.value_of(name)

    def _function_call(self, name: str) -> Evaluate:
        if name not in FUNCTIONS:
            raise PgbenchError(f"there is no function {name:.40}{did_you_mean(name, FUNCTIONS)}")
        arguments: list[Evaluate] = []
        while not self._accept(")"):
            if arguments:
                self.expect(",")
            arguments.append(self.expression())
        count, function = FUNCTIONS[name]
        if name in _SEEDED_FUNCTIONS and len(arguments) + 1 == count:
            arguments.append(self._variable("default_seed"))
        if len(arguments) != (max(1, len(arguments)) if count is None else count):
            raise PgbenchError(f"{name} has a wrong number of arguments")
        if name == "random":
            return _random(*arguments)
        if name.startswith("random"):
            arguments.insert(0, lambda _variables, draw: draw)
        return _call(function, arguments)


def _unexpected(token: str) -> PgbenchError:
    return PgbenchError(f"the expression cannot have {token!r:.40} here")


def _constant(value: Value) -> Evaluate:
    return lambda _variables, _draw: value


def _apply(function: Callable[..., Value], *values: object) -> Value:
    try:
        return None if None in values else function(*values)
    except (ArithmeticError, ValueError) as error:
        raise PgbenchError(str(error)) from None


def _call(function: Callable[..., Value], arguments: Sequence[Evaluate]) -> Evaluate:
    return lambda variables, draw: _apply(function, *[argument(variables, draw) for argument in arguments])


def _operator(symbol: str, left: Evaluate, right: Evaluate) -> Evaluate:
    """Like ``_call``, with a shortcut for the arithmetic on integers that most scripts consist of."""
    function, shortcut = OPERATORS[symbol], _SHORTCUTS.get(symbol)

    def evaluate(variables: Variables, draw: Draw) -> Value:
        first, second = left(variables, draw), right(variables, draw)
        if shortcut and type(first) is type(second) is int:
            result: int = shortcut(first, second)
            if MIN_INTEGER <= result <= MAX_INTEGER:
                return result
        return _apply(function, first, second)

    return evaluate


def _random(low: Evaluate, high: Evaluate) -> Evaluate:
    """Like ``_call``, with a shortcut for a valid range of integers."""
    _, function = FUNCTIONS["random"]

    def evaluate(variables: Variables, draw: Draw) -> Value:
        first, last = low(variables, draw), high(variables, draw)
        if type(first) is type(last) is int and 0 <= last - first < MAX_INTEGER:
            return draw.between(first, last)
        return _apply(function, draw, first, last)

    return evaluate


def _logical(left: Evaluate, right: Evaluate, *, deciding_value: bool) -> Evaluate:
    """Return AND or OR. Unlike in SQL, a NULL on the left always gives NULL."""

    def evaluate(variables: Variables, draw: Draw) -> Value:
        value = left(variables, draw)
        if value is not None and to_boolean(value) != deciding_value:
            value = right(variables, draw)
        return None if value is None else to_boolean(value)

    return evaluate
