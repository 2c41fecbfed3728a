"""Tells a plugin's own attributes from the members of its base class that have the same name.

A plugin that is older than a member may use its name for something else, such as ``self.catalog = "main"``. So a member
that the first release did not have counts only if it has the form of the base's. Members that are added from now on
begin with ``_ycsbpy_``, which no plugin uses.
"""

from __future__ import annotations

import inspect
from typing import Any

__all__ = ["OwnDefault", "has_method", "has_value"]

_ABSENT = object()


def has_method(plugin: object, base: type, name: str) -> bool:
    """Whether a plugin, or its class, has replaced the base's method by one that can be called in the same way."""
    ours, theirs = getattr(base, name), inspect.getattr_static(plugin, name, None)
    if theirs is ours or not (callable(theirs) or hasattr(type(theirs), "__get__")) or inspect.isdatadescriptor(theirs):
        return False
    try:
        method = getattr(plugin, name)
        parameters = list(inspect.signature(ours).parameters.values())
        if not isinstance(plugin, type) or not inspect.isfunction(theirs):  # it needs no self
            del parameters[0]
        keywords = {one.name: None for one in parameters if one.kind is one.KEYWORD_ONLY}
        inspect.signature(method).bind(*parameters[: len(parameters) - len(keywords)], **keywords)
    except ValueError:  # a compiled method has no signature
        return True
    except (AttributeError, TypeError):
        return False
    if inspect.isclass(method):
        return False
    return inspect.iscoroutinefunction(ours) or not inspect.iscoroutinefunction(method)


def has_value(plugin: object, name: str, kind: Any) -> bool:
    """Whether an attribute of a plugin, or of its class, is of this type."""
    try:
        return isinstance(getattr(plugin, name, _ABSENT), kind)
    except Exception:  # noqa: BLE001  the plugin's own property, which was never asked at this time
        return False


class OwnDefault:
    """Replaces a property of a base class, so that a plugin can still assign to an attribute of that name."""

    def __init__(self, replaced: property) -> None:
        self._replaced = replaced

    def __get__(self, instance: object, owner: type) -> object:
        return self._replaced.__get__(instance, owner)
