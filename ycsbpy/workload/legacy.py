"""Protects old workload plugins from name collisions with newer attributes of their base class, ``Workload``.

For example, a plugin may use ``key_order`` for its own purposes. Such a plugin is wrapped in a proxy, which returns the
base class's default for that attribute and forwards all others. See ``ycsbpy.plugin_members``.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from inspect import getattr_static
from numbers import Integral, Real
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import IntegrityChecker, OperationSource
from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.ops import Phase
from ycsbpy.plugin_members import has_attribute_of_type, overrides_method
from ycsbpy.workload.base import Workload
from ycsbpy.workload.key_order import PerKeySequencer
from ycsbpy.workload.table_override import inherit_table_override
from ycsbpy.workload.user_errors import check_draw_method

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["adapt_legacy_workload_plugin", "is_defined_by_ycsbpy", "settings_of"]

_API_MEMBERS_IN_FIRST_RELEASE = {
    "table",
    "warnings",
    "batches",
    "checks",
    "draw",
    "draw_as",
    "completed",
    "check",
    "for_thread",
}
"""The members that ``Workload`` had in the first release."""
_WORKLOAD_ATTRIBUTE_TYPES: Mapping[str, Any] = {
    **dict.fromkeys(("finds_all", "needs_load", "blind_updates", "describes_table", "checks_table"), Integral),
    "appends_from": Integral,
    "seed": Integral | None,
    "absent_share": Real,
    "kind_names": tuple | list,
    "key_order": PerKeySequencer | None,
    "native_source": OperationSource | None,
    "strict_data": IntegrityChecker | None,
}
_PLUGIN_METHOD_RETURN_TYPES: Mapping[str, tuple[tuple[Phase, ...], Any]] = {
    "operation_names": ((Phase.RUN,), Collection),
    "load_bytes": ((), Real),
}
"""The plugin methods whose return type is verified by calling them, as ``name: (arguments, expected type)``.

A method that returns another type has its name only by coincidence, and is ignored. The calls are safe, because every
benchmark makes them anyway.
"""
_METHODS_RETURNING_COPIES = ("for_thread", "with_seed", "with_inserts_from")
_WORKLOAD_MEMBERS = {name for name in vars(Workload) if not name.startswith("_")} - {"from_config"}


def adapt_legacy_workload_plugin(workload: Workload) -> Workload:
    """Keep an old plugin working if one of its attributes happens to have the name of a newer ``Workload`` member.

    In that case, return a proxy that hides the attribute and gives the base class's default instead. Otherwise return
    the workload itself.
    """
    if is_defined_by_ycsbpy(type(workload)):
        return workload
    check_draw_method(type(workload))
    overridden = {name for name in _WORKLOAD_MEMBERS if getattr_static(workload, name) is not vars(Workload)[name]}
    usable = {
        name
        for name in overridden
        if name in _API_MEMBERS_IN_FIRST_RELEASE or _matches_workload_interface(workload, name)
    }
    if usable == overridden:
        return workload
    forwarded = {name: _property_forwarding_to_workload(workload, name) for name in usable}
    proxy: Workload = type(type(workload).__name__, (Workload,), {**forwarded, "__module__": __name__})()
    return proxy


def settings_of(workload: Workload) -> WorkloadSettings | None:
    """Return a workload's ``settings`` attribute if it is a ``WorkloadSettings``, or else ``None``."""
    if not has_attribute_of_type(workload, "settings", WorkloadSettings):
        return None
    settings: WorkloadSettings = workload.settings  # type: ignore[attr-defined]
    return settings


def _matches_workload_interface(workload: Workload, name: str) -> bool:
    if name in _WORKLOAD_ATTRIBUTE_TYPES:
        return has_attribute_of_type(workload, name, _WORKLOAD_ATTRIBUTE_TYPES[name])
    if not overrides_method(workload, Workload, name):
        return False
    method = getattr(workload, name)
    if name not in _PLUGIN_METHOD_RETURN_TYPES or is_defined_by_ycsbpy(method):
        return True
    arguments, kind = _PLUGIN_METHOD_RETURN_TYPES[name]
    return isinstance(method(*arguments), kind)


def is_defined_by_ycsbpy(defined: object) -> bool:
    """Return whether a class or a function is one of ours, rather than a user's."""
    return str(getattr(defined, "__module__", "")).startswith("ycsbpy.")


def _property_forwarding_to_workload(workload: Workload, name: str) -> property:
    def copying(*arguments: int) -> Workload:
        method: Callable[..., Workload] = getattr(workload, name)
        return adapt_legacy_workload_plugin(inherit_table_override(workload, method(*arguments)))

    return property(lambda _: copying if name in _METHODS_RETURNING_COPIES else getattr(workload, name))
