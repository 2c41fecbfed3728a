"""Chooses PostgreSQL parameter types so that a Python value behaves as it does in MySQL.

There are two obvious approaches, and each has problems:

- Derive the type from the Python value. A ``float`` then defeats the index of a ``numeric`` column, and an ``int``
  matches no procedure that takes a ``smallint``.
- Let the server infer all types, as pgbench does. ``SELECT $1`` then returns text, and ``quantity * $1`` rejects 1.5.

So this module combines them. For example, a ``float`` is sent as ``float8``, unless the server expects ``numeric``
there. The expected types are fetched with the protocol's Describe message, and cached.

This module does no I/O. Its generators yield a ``TypeLookupRequest``, and the connection sends back the response.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.statements.values import ValueKind, array_literal, json_text

if TYPE_CHECKING:
    from asyncio import Future
    from collections.abc import Collection, Generator, Iterable, Iterator, Sequence

    type LookupGenerator[ResultT] = Generator[TypeLookupRequest, Sequence[tuple[int, ...]] | str, ResultT]
    """A generator that yields requests, and receives either rows or the error code of a rejected statement."""

# PostgreSQL type OIDs
_UNSPECIFIED_OID, _BOOL_OID, _BYTEA_OID, _INT8_OID, _INT2_OID, _INT4_OID, _TEXT_OID, _JSON_OID, _POINT_OID = (
    0,
    16,
    17,
    20,
    21,
    23,
    25,
    114,
    600,
)
_FLOAT4_OID, _FLOAT8_OID, _DATE_OID, _TIME_OID, _TIMESTAMP_OID, _TIMESTAMPTZ_OID, _INTERVAL_OID = (
    700,
    701,
    1082,
    1083,
    1114,
    1184,
    1186,
)
_CHAR_OID, _VARCHAR_OID, _NUMERIC_OID, _UUID_OID, _JSONB_OID = 1042, 1043, 1700, 2950, 3802
_TEXT_ARRAY_OID, _CHAR_ARRAY_OID, _VARCHAR_ARRAY_OID, _INT8_ARRAY_OID, _FLOAT8_ARRAY_OID = 1009, 1014, 1015, 1016, 1022
_INTEGER_OIDS = (_INT2_OID, _INT4_OID, _INT8_OID)
_NUMBER_OIDS = (*_INTEGER_OIDS, _FLOAT4_OID, _FLOAT8_OID, _NUMERIC_OID)
_INT_PARAMETER_TYPE_BY_COLUMN_TYPE = {_FLOAT4_OID: _FLOAT8_OID} | {
    same: same for same in (_INT8_OID, _FLOAT8_OID, _NUMERIC_OID, _TEXT_OID, _VARCHAR_OID)
}
_UNRESOLVED_TYPE_OID = -1

_DEFAULT_OID_BY_VALUE_KIND = {
    ValueKind.BOOLEAN: _BOOL_OID,
    ValueKind.INTEGER: _INT4_OID,
    ValueKind.LARGE_INTEGER: _INT8_OID,
    ValueKind.FLOAT: _FLOAT8_OID,
    ValueKind.INTEGER_VALUED_FLOAT: _FLOAT8_OID,
    ValueKind.DECIMAL: _NUMERIC_OID,
    ValueKind.INTEGER_VALUED_DECIMAL: _NUMERIC_OID,
    ValueKind.BYTES: _BYTEA_OID,
    ValueKind.INTERVAL: _INTERVAL_OID,
}
"""The PostgreSQL type in which to send each kind of Python value by default. For unlisted kinds, the server infers the
type."""
_FALLBACK_OID_BY_VALUE_KIND = {
    ValueKind.DATE: _DATE_OID,
    ValueKind.TIME: _TIME_OID,
    ValueKind.DATETIME: _TIMESTAMP_OID,
    ValueKind.AWARE_DATETIME: _TIMESTAMPTZ_OID,
    ValueKind.UUID: _UUID_OID,
    ValueKind.JSON: _JSONB_OID,
    ValueKind.LIST: _TEXT_ARRAY_OID,
    ValueKind.LIST_OF_INTEGERS: _INT8_ARRAY_OID,
    ValueKind.LIST_OF_FLOATS: _FLOAT8_ARRAY_OID,
}
"""The type OID for each value kind if the server infers no type, or a wrong one."""
_INCOMPATIBLE_OIDS_BY_VALUE_KIND = {
    ValueKind.DATE: (_INTERVAL_OID, *_NUMBER_OIDS),
    ValueKind.DATETIME: (_INTERVAL_OID, *_NUMBER_OIDS),
    ValueKind.AWARE_DATETIME: (_INTERVAL_OID, *_NUMBER_OIDS),
}
_KINDS_NEEDING_EXPLICIT_TYPE = (ValueKind.BOOLEAN, ValueKind.LIST, ValueKind.LIST_OF_INTEGERS, ValueKind.LIST_OF_FLOATS)
"""The kinds of Python value whose PostgreSQL type must be chosen before they are sent, because the type determines
their encoding. For example, a list can be an array literal or JSON."""
_TYPE_ERROR_CODES = ("0/42883", "0/42804", "0/42725", "0/42P18", "0/42P08", "0/42846", "0/22023")
_SAVEPOINT_NAME = b"ycsbpy_types"


class TypeLookupRequest(NamedTuple):
    """A request to the server that helps to determine parameter or column types.

    - If ``types`` is ``None``, ``text`` is a query to execute, such as a catalog lookup.
    - If ``types`` has parameter type OIDs, the server describes ``text`` with these types, without executing it.
    """

    text: bytes
    types: Sequence[int] | None = None


class _DescribeResult(NamedTuple):
    """The server's description of a statement: the type OIDs of its parameters and result columns. ``requested_types``
    are the parameter types that the client proposed."""

    requested_types: Sequence[int]
    parameter_types: Sequence[int]
    column_types: Sequence[int]


class ParameterTypes:
    """The PostgreSQL parameter types chosen for one statement, shared by all connections."""

    type_lookup_timeout_s = 0.5
    """The maximum time that a connection waits while another one looks up this statement's parameter types. The limit
    prevents a deadlock if the lookup needs a lock that the waiting connection holds."""

    def __init__(self, text: bytes, parameter_count: int, *, compared: Collection[int], is_insert_only: bool) -> None:
        """Create an empty cache of parameter types for the SQL statement ``text``.

        - ``compared``: the indexes of the parameters in comparisons such as ``id = $1``, where a wrong type prevents
          index use.
        - ``is_insert_only``: whether the statement is a plain ``INSERT … VALUES``.
        """
        self.text, self.parameter_count, self.compared, self.is_insert_only = (
            text,
            parameter_count,
            compared,
            is_insert_only,
        )
        self.chosen = [_UNRESOLVED_TYPE_OID] * (parameter_count * len(ValueKind))
        """The chosen type OID for each parameter and value kind, as a flat matrix."""
        self.lookup: Future[None] | None = None
        """Set by the connection that is running ``resolve_and_cache_types``, so that other connections can wait for its
        result."""

    def resolve_and_cache_types(
        self, values: Sequence[tuple[int, int]], is_in_transaction: bool
    ) -> LookupGenerator[None]:
        """Choose and cache the PostgreSQL types of a statement's parameters. ``values`` lists each parameter's index
        and the kind of its Python value, such as integer or date.

        If the server rejects the statement with every type tried, nothing is cached. The error then surfaces at
        execution.
        """
        if is_in_transaction:  # an error would abort the transaction
            yield TypeLookupRequest(b"SAVEPOINT " + _SAVEPOINT_NAME)
        while (kinds := self._value_kinds_needing_pg_type(values)) is not None:
            types = yield from _TypeResolver(self, kinds, is_in_transaction).resolve_types()
            if types is None:
                break
            self._remember_resolved_types(kinds, types)
        if is_in_transaction:
            yield TypeLookupRequest(b"RELEASE SAVEPOINT " + _SAVEPOINT_NAME)

    def types_of_parameter(self, index: int) -> list[int]:
        """Return the types that have been chosen for a parameter, for any kind of value."""
        return sorted(set(self.chosen[index * len(ValueKind) : (index + 1) * len(ValueKind)]) - {_UNRESOLVED_TYPE_OID})

    @staticmethod
    def encode_list_parameter(items: Sequence[object], type_oid: int) -> str | None:
        """Encode a list for a parameter type that needs a special format, such as JSON. Return ``None`` if the default
        array literal will do."""
        with suppress(TypeError, ValueError):  # the server then rejects the default encoding
            if type_oid in (_JSON_OID, _JSONB_OID):
                return json_text(items)
            if type_oid in (_TEXT_ARRAY_OID, _CHAR_ARRAY_OID, _VARCHAR_ARRAY_OID) and bytes in map(type, items):
                return array_literal(items, decodes_bytes=True)
        return None

    def _value_kinds_needing_pg_type(self, values: Iterable[tuple[int, int]]) -> list[ValueKind] | None:
        """Return the kind of Python value (integer, date, …) of each parameter, if any still needs a PostgreSQL type.
        Otherwise return ``None``.

        ``values`` are (parameter index, kind) pairs. In an ``IN`` list or a multi-row insert, one parameter can have
        several kinds, as with ``[1, 2.5]``. A kind that has no type yet is then preferred.
        """
        kinds = [ValueKind.NULL] * self.parameter_count
        is_missing = False
        for index, kind in values:
            has_no_type = self.chosen[index * len(ValueKind) + kind] == _UNRESOLVED_TYPE_OID
            is_missing |= has_no_type
            if kind != ValueKind.NULL and (has_no_type or kinds[index] == ValueKind.NULL):
                kinds[index] = ValueKind(kind)
        return kinds if is_missing else None

    def _remember_resolved_types(self, kinds: Sequence[ValueKind], types: Sequence[int]) -> None:
        """Remember to send parameter ``i`` as the PostgreSQL type ``types[i]`` whenever its Python value is of
        ``kinds[i]``.

        A parameter's first type is also used for ``None``, which avoids preparing the statement again.
        """
        for index, (kind, chosen_type) in enumerate(zip(kinds, types, strict=True)):
            first = index * len(ValueKind)
            if max(self.chosen[first + 1 : first + len(ValueKind)]) == _UNRESOLVED_TYPE_OID:
                self.chosen[first + ValueKind.NULL] = chosen_type
            if kind != ValueKind.NULL:
                self.chosen[first + kind] = chosen_type


class _TypeResolver:
    """Finds the best PostgreSQL parameter types for a statement, given the Python types of its values. It tests
    candidates by having the server describe the statement."""

    def __init__(self, statement: ParameterTypes, kinds: Sequence[ValueKind], is_in_transaction: bool) -> None:
        self._statement, self._kinds, self._is_in_transaction = statement, kinds, is_in_transaction
        self._last_error = ""

    def resolve_types(self) -> LookupGenerator[Sequence[int] | None]:
        best = yield from self._find_types_server_accepts()
        if best is None:
            return None
        kinds = dict(enumerate(self._kinds))
        wrong = [
            index
            for index, kind in kinds.items()
            if best.parameter_types[index] in _INCOMPATIBLE_OIDS_BY_VALUE_KIND.get(kind, ())
        ]
        best = yield from self._try_changing_parameter_types(
            best, {index: _FALLBACK_OID_BY_VALUE_KIND[kinds[index]] for index in wrong}
        )
        better = yield from self._infer_lossless_parameter_types(best)
        best = yield from self._try_changing_parameter_types(best, better, keeps_columns=True)
        if self._statement.is_insert_only:  # so that a text has the type of the numbers in its column
            return best.parameter_types
        types = [
            best.parameter_types[index] if kind in _KINDS_NEEDING_EXPLICIT_TYPE else best.requested_types[index]
            for index, kind in kinds.items()
        ]
        for index in self._statement.compared:
            if kinds[index] >= ValueKind.LIST and types[index] in (_TEXT_OID, _CHAR_OID):
                types[index] = _TEXT_ARRAY_OID  # the server then rejects the comparison, instead of finding no row
        return types

    def _find_types_server_accepts(self) -> LookupGenerator[_DescribeResult | None]:
        """Find parameter types that the server accepts. As many parameters as possible keep the natural type of their
        Python value, such as ``float8`` for a ``float``."""
        first_choices = [_DEFAULT_OID_BY_VALUE_KIND.get(kind, _UNSPECIFIED_OID) for kind in self._kinds]
        accepted = yield from self._describe_statement(first_choices)
        if accepted is not None or self._last_error not in _TYPE_ERROR_CODES:
            return accepted
        for types in dict.fromkeys(self._fallback_parameter_types(first_choices)):
            if list(types) != first_choices and (accepted := (yield from self._describe_statement(types))) is not None:
                return (yield from self._try_changing_parameter_types(accepted, dict(enumerate(first_choices))))
        return None

    def _fallback_parameter_types(self, first_choices: Sequence[int]) -> Iterator[tuple[int, ...]]:
        kinds = self._kinds
        inferred = [_INTERVAL_OID if kind == ValueKind.INTERVAL else _UNSPECIFIED_OID for kind in kinds]
        for own_types in (
            {},
            _FALLBACK_OID_BY_VALUE_KIND,
            _FALLBACK_OID_BY_VALUE_KIND | {ValueKind.TEXT: _TEXT_OID, ValueKind.NULL: _TEXT_OID},
        ):
            for others in (first_choices, inferred):
                yield tuple(map(own_types.get, kinds, others, strict=True))
        yield (_UNSPECIFIED_OID,) * len(kinds)

    def _infer_lossless_parameter_types(self, current_types: _DescribeResult) -> LookupGenerator[dict[int, int]]:
        """Ask the server to infer the parameter types, and return them as OIDs by parameter index. Omit types that
        would alter the value, such as ``integer`` for 1.5."""
        candidates = [
            index
            for index in range(len(self._kinds))
            if current_types.requested_types[index] != _UNSPECIFIED_OID and self._may_use_inferred_type(index)
        ]
        inferred = yield from self._try_changing_parameter_types(
            current_types, dict.fromkeys(candidates, _UNSPECIFIED_OID)
        )
        better = {
            index: found
            for index in candidates
            if (found := self._inferred_type_if_lossless(index, inferred.parameter_types[index]))
        }
        # Bytes become text only where the server would convert any type to text, and so print them in hex. The type
        # point tests for that: md5($1), which is meaningful for bytes, rejects it.
        of_bytes = [index for index in better if self._kinds[index] == ValueKind.BYTES]
        with_points = yield from self._try_changing_parameter_types(current_types, dict.fromkeys(of_bytes, _POINT_OID))
        return {
            index: better[index]
            for index in better
            if index not in of_bytes or with_points.requested_types[index] == _POINT_OID
        }

    def _may_use_inferred_type(self, index: int) -> bool:
        kind = self._kinds[index]
        if kind in (ValueKind.INTEGER, ValueKind.LARGE_INTEGER):
            return self._statement.is_insert_only
        if kind in (ValueKind.INTEGER_VALUED_DECIMAL, ValueKind.INTERVAL):
            return index in self._statement.compared
        return kind in (ValueKind.FLOAT, ValueKind.INTEGER_VALUED_FLOAT, ValueKind.BYTES)

    def _inferred_type_if_lossless(self, index: int, inferred: int) -> int | None:
        kind = self._kinds[index]
        if kind == ValueKind.BYTES:
            return None if inferred == _BYTEA_OID else inferred
        if kind in (ValueKind.INTEGER, ValueKind.LARGE_INTEGER):  # so that all numbers of a column have one type
            return _INT_PARAMETER_TYPE_BY_COLUMN_TYPE.get(inferred)
        if kind == ValueKind.INTERVAL:
            return _TIME_OID if inferred == _TIME_OID else None
        if inferred in _INTEGER_OIDS and kind != ValueKind.FLOAT and index in self._statement.compared:
            return _INT8_OID
        return _NUMERIC_OID if inferred == _NUMERIC_OID else None

    def _try_changing_parameter_types(
        self, start: _DescribeResult, changes: dict[int, int], *, keeps_columns: bool = False
    ) -> LookupGenerator[_DescribeResult]:
        """Apply those parameter type changes that the server accepts, and return its new description of the statement.

        ``start`` is the current description, and ``changes`` maps parameter indexes to new type OIDs. If the server
        rejects the whole set, the acceptable changes are found by bisection. With ``keeps_columns``, a change must also
        leave the types of the result columns as they are.
        """
        pairs = [(index, new_type) for index, new_type in changes.items() if new_type != start.requested_types[index]]
        if not pairs:
            return start
        changed = yield from self._describe_statement(
            [changes.get(index, old_type) for index, old_type in enumerate(start.requested_types)]
        )
        if changed is not None and (not keeps_columns or changed.column_types == start.column_types):
            return changed
        if len(pairs) > 1:
            for half in (pairs[: len(pairs) // 2], pairs[len(pairs) // 2 :]):
                start = yield from self._try_changing_parameter_types(start, dict(half), keeps_columns=keeps_columns)
        return start

    def _describe_statement(self, types: Sequence[int]) -> LookupGenerator[_DescribeResult | None]:
        response = yield TypeLookupRequest(self._statement.text, types)
        if not isinstance(response, str):
            [described] = response
            return _DescribeResult(types, described[: len(types)], described[len(types) :])
        self._last_error = response
        if self._is_in_transaction:
            yield TypeLookupRequest(b"ROLLBACK TO SAVEPOINT " + _SAVEPOINT_NAME)
        return None
