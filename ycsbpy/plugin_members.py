"""Keeps old plugins working when one of their attributes has the name of a member added to the base class later.

For example, an old driver may set ``self.catalog = "main"`` without meaning to override ``Driver.catalog``. So such an
attribute counts as an override only if its type or signature matches the base class's member.

To avoid further collisions, new members start with ``_ycsbpy_``.
"""

from __future__ import annotations

import inspect
from typing import Any

__all__ = ["AssignablePropertyDescriptor", "has_attribute_of_type", "overrides_method"]

_MISSING_ATTRIBUTE = object()


def overrides_method(plugin: object, base: type, name: str) -> bool:
    """Return whether a plugin instance or class overrides a method of ``base`` with a compatible signature."""
    base_method, attribute = getattr(base, name), inspect.getattr_static(plugin, name, None)
    if (
        attribute is base_method
        or not (callable(attribute) or hasattr(type(attribute), "__get__"))
        or inspect.isdatadescriptor(attribute)
    ):
        return False
    try:
        method = getattr(plugin, name)
        parameters = list(inspect.signature(base_method).parameters.values())
        if not isinstance(plugin, type) or not inspect.isfunction(attribute):  # it needs no self
            del parameters[0]
        keywords = {one.name: None for one in parameters if one.kind is one.KEYWORD_ONLY}
        inspect.signature(method).bind(*parameters[: len(parameters) - len(keywords)], **keywords)
    except ValueError:  # a compiled method has no signature
        return True
    except (AttributeError, TypeError):
        return False
    if inspect.isclass(method):
        return False
    return inspect.iscoroutinefunction(base_method) or not inspect.iscoroutinefunction(method)


def has_attribute_of_type(plugin: object, name: str, kind: Any) -> bool:
    """Return whether a plugin instance or class has an attribute of the given type."""
    try:
        return isinstance(getattr(plugin, name, _MISSING_ATTRIBUTE), kind)
    except Exception:  # noqa: BLE001  the plugin's own property, which was never asked at this time
        return False


class AssignablePropertyDescriptor:
    """Wraps a base class's read-only property, so that a plugin can still assign to an attribute of the same name."""

    def __init__(self, replaced: property) -> None:
        self._replaced = replaced

    def __get__(self, instance: object, owner: type) -> object:
        return self._replaced.__get__(instance, owner)
