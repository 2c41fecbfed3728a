"""Converts the dataclasses of reports and playgrounds to JSON and back, guided by their field types.

Field names are the JSON keys. To read the files of other ycsbpy versions, the parser ignores unknown keys, and uses a
field's default if its key is missing.

A class can define ``to_json`` and ``from_json`` to use a custom JSON format.
"""

import math
import sys
from collections.abc import Mapping, Sequence
from dataclasses import MISSING, fields, is_dataclass
from enum import Enum
from functools import cache
from pathlib import Path
from types import NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints

from ycsbpy.config.masking import replace_control_chars

_MAX_JSON_NUMBER = 1e24
"""Numbers of this size or more are rejected when a JSON report is read.

No valid value comes close, not even the sum of all latencies of a run in nanoseconds.
"""
_TYPE_DESCRIPTIONS = {
    bool: "true or false",
    int: "a whole number",
    float: "a number",
    str: "a text",
    list: "a list",
    dict: "an object",
}
_forward_reference_types: dict[str, Any] = {"Mapping": Mapping, "Sequence": Sequence}


class InvalidFieldError(ValueError):
    """A JSON field has an invalid value. ``path`` has the keys and indexes that lead to the field."""

    def __init__(self, reason: str, *path: object) -> None:
        super().__init__(f"{'.'.join(f'{step!s:.40}' for step in path) or 'it'} {reason}")
        self.reason, self.path = reason, path


def register_types_for_json_parsing(*classes: type) -> None:
    """Register field types that are imported only under ``TYPE_CHECKING``, so that annotations can be resolved."""
    _forward_reference_types.update({cls.__name__: cls for cls in classes})


def to_json_value(value: Any) -> Any:
    """Convert a value to dictionaries, lists, strings and numbers. JSON has no infinite numbers: they become null."""
    if hasattr(value, "to_json"):
        return value.to_json()
    if is_dataclass(value):
        return dataclass_to_json(value)
    if isinstance(value, Mapping):
        return {f"{key:g}" if isinstance(key, float) else str(key): to_json_value(item) for key, item in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [to_json_value(item) for item in value]
    if isinstance(value, Enum | Path):
        return value.value if isinstance(value, Enum) else str(value)
    return None if isinstance(value, float) and not math.isfinite(value) else value


def dataclass_to_json(value: Any, **overrides: Any) -> dict[str, Any]:
    """Convert a dataclass to a JSON object. Keyword arguments supply fields that are already converted.

    Private fields are not stored.
    """
    names = (one.name for one in fields(value) if not one.name.startswith("_"))
    return {name: None if name in overrides else to_json_value(getattr(value, name)) for name in names} | overrides


def dataclass_from_json[DataclassT](cls: type[DataclassT], data: Mapping[str, Any], /, **overrides: Any) -> DataclassT:
    """Build a dataclass from a JSON object. Keyword arguments override fields. Raises ``InvalidFieldError``."""
    _require_type(data, dict)
    for name, target_type, is_needed in _inspect_constructor_fields(cls):  # type: ignore[arg-type]
        if name in data and name not in overrides:
            overrides[name] = from_json_value(target_type, data[name], name)
        elif is_needed and name not in overrides:
            raise InvalidFieldError("is missing", name)
    return cls(**overrides)


def from_json_value(target_type: Any, value: Any, *path: object) -> Any:
    """Validate a JSON value and convert it with ``target_type``, a type or function. Raises ``InvalidFieldError``."""
    try:
        return (
            _parse_value_of_simple_type(target_type, value)
            if get_origin(target_type) is None
            else _parse_value_of_generic_type(target_type, value)
        )
    except InvalidFieldError as error:
        raise InvalidFieldError(error.reason, *path, *error.path) from None
    except KeyError as error:
        raise InvalidFieldError("is missing", *path, *error.args) from error
    except (ValueError, TypeError, AttributeError, IndexError, OverflowError, RecursionError) as error:
        raise InvalidFieldError("is damaged", *path) from error


@cache
def _inspect_constructor_fields(cls: Any) -> list[tuple[str, Any, bool]]:
    """Return (name, type, whether it is required) for each argument of a dataclass's constructor."""
    target_types = get_type_hints(cls, localns={**_forward_reference_types, **vars(sys.modules[cls.__module__])})
    return [
        (one.name, target_types[one.name], one.default is one.default_factory is MISSING)
        for one in fields(cls)
        if one.init and not one.name.startswith("_")
    ]


def _parse_value_of_simple_type(target_type: Any, value: Any) -> Any:
    if target_type in (int, float):
        return _convert_number(target_type, value)
    if target_type in _TYPE_DESCRIPTIONS:
        _require_type(value, target_type)
        return replace_control_chars(value) if target_type is str else value
    if target_type in (Any, object):
        exact = {dict: dict[str, Any], list: list[Any], str: str, float: float}.get(type(value))
        return value if exact is None else from_json_value(exact, value)
    if type(value) is target_type:
        return value
    if hasattr(target_type, "from_json"):
        return target_type.from_json(value)
    return (
        dataclass_from_json(target_type, value) if hasattr(target_type, "__dataclass_fields__") else target_type(value)
    )


def _parse_value_of_generic_type(target_type: Any, value: Any) -> Any:
    origin, parts = get_origin(target_type), get_args(target_type)
    if origin in (UnionType, Union):
        return (
            None
            if value is None and NoneType in parts
            else from_json_value(type(value) if type(value) in parts else parts[0], value)
        )
    if origin is Literal:
        return parts[parts.index(value)]
    if origin in (Mapping, dict):
        _require_type(value, dict)
        return {
            from_json_value(parts[0], parts[0](key)): from_json_value(parts[1], item, key)
            for key, item in value.items()
        }
    if not isinstance(value, tuple):
        _require_type(value, list)
    target_types = parts if origin is tuple and parts[-1] is not ... else parts[:1] * len(value)
    items = [from_json_value(*pair, index) for index, pair in enumerate(zip(target_types, value, strict=True))]
    return items if origin is list else tuple(items)


def _convert_number(target_type: type, value: Any) -> Any:
    if type(value) not in (int, float):
        _require_type(value, target_type)
    if not abs(value) < _MAX_JSON_NUMBER:
        raise InvalidFieldError("is infinite or too large")
    if target_type is int and value != int(value):  # jq writes large whole numbers as 1.7e+18
        _require_type(value, target_type)
    return target_type(value)


def _require_type(value: Any, target_type: type) -> None:
    if not isinstance(value, target_type) or (target_type is not bool and isinstance(value, bool)):
        raise InvalidFieldError(
            f"is {_TYPE_DESCRIPTIONS.get(type(value), 'null')}, but must be {_TYPE_DESCRIPTIONS[target_type]}"
        )
