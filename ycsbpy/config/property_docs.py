"""Describes properties in words, for the generated documentation and for ``ycsbpy properties``."""

from ycsbpy.config.property_class import Property, Tool
from ycsbpy.config.values import Kind, format_value

_POWER_OF_TWO_LABELS: dict[int, str] = {2**30: "2^30", 2**31 - 1: "2^31-1", 2**60: "2^60", 2**64 - 1: "2^64-1"}


def describe_allowed_values(entry: Property, *, code: bool = False) -> str:
    """Describe a property's allowed values: its choices, or its type and range."""
    if entry.kind is Kind.CHOICE:
        return ", ".join(f"`{choice}`" if code else choice for choice in entry.choices)
    if entry.kind in (Kind.INT, Kind.FLOAT) and entry.minimum is not None and entry.maximum is not None:
        return f"{entry.kind.value}, {_format_bound(entry.minimum)} to {_format_bound(entry.maximum)}"
    return str(entry.kind.value)


def _format_bound(value: float) -> str:
    return _POWER_OF_TWO_LABELS.get(int(value)) or format_value(value)


def unsupported_values(entry: Property) -> list[str]:
    """Return the values of a property that this version does not support."""
    return [value for refusal in entry.refused for value in (refusal.values or ("anything but the default",))]


def describe_support_in_other_tools(entry: Property) -> str:
    """Return a phrase that says which other YCSB implementations have this property, such as "also in go-ycsb"."""
    return f"also in {' and '.join(tool.value for tool in entry.tools)}" if entry.tools else "only here"


def format_ycsb_compatibility(entry: Property) -> str:
    """Return which other YCSB implementations have this property, such as "go-ycsb, YCSB", or "only here" if none
    does."""
    return ", ".join(tool.value for tool in Tool if tool in entry.tools) or "only here"
