"""Keeps the deprecated names of earlier releases working, with a ``DeprecationWarning``.

The tables below and ``CHANGELOG.md`` list them. A module that has deprecated names ends with
``install_deprecated_aliases(__name__)``. Type checkers do not see these names, so new code does not use them.
"""

from __future__ import annotations

import sys
import warnings
from functools import wraps
from importlib import import_module
from importlib.machinery import ModuleSpec
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from types import ModuleType

    import click

__all__ = [
    "RENAMED_DRIVERS",
    "MovedModuleFinder",
    "hide_flag_if_deprecated",
    "install_deprecated_aliases",
    "resolve_deprecated_driver_name",
]

_OLD_TIKV_PACKAGE = "ycsbpy.drivers.tikv"
_MOVED_TIKV_MODULES = {
    "pd_directory": "pd_directory",
    "tikv_client": "rust_driver",
    "tikv_driver": "driver",
    "tikv_native": "native_driver",
    "tikv_python": "python_driver",
}
_MOVED_MEASURE_MODULES = {
    "outages": ("client_limits", "disturbance", "downtime", "period_metrics", "stalls"),
    "target_rate": ("normal_latency", "stage_metrics", "target_lag"),
}
_MOVED_MODULES = {
    "ycsbpy.cluster.pdhttp": "ycsbpy.observe.pd_http",
    "ycsbpy.cluster.picture": "ycsbpy.observe.snapshot",
    "ycsbpy.cluster.verdict": "ycsbpy.observe.health",
    "ycsbpy.cluster.verification": "ycsbpy.observe.verification",
    "ycsbpy.cluster.waiting": "ycsbpy.observe.waiting",
    **{
        f"{package}.{old}": f"ycsbpy.databases.tikv.{new}"
        for package in ("ycsbpy.drivers", _OLD_TIKV_PACKAGE)
        for old, new in _MOVED_TIKV_MODULES.items()
    },
    **{
        f"ycsbpy.measure.{name}": f"ycsbpy.measure.{package}.{name}"
        for package, names in _MOVED_MEASURE_MODULES.items()
        for name in names
    },
    "ycsbpy.measure.server_facts": "ycsbpy.measure.server_info",
    "ycsbpy.measure.store_facts": "ycsbpy.measure.store_info",
    "ycsbpy.nullcluster": "ycsbpy.minicluster.null_cluster",
    "ycsbpy.observe.outages": "ycsbpy.measure.outages.detection",
    "ycsbpy.parts": "ycsbpy.workload.compose",
    "ycsbpy.walk": "ycsbpy.commands.walk",
}
_DEPRECATED_NAMES = {
    "ycsbpy.cluster": {"Judged": "ycsbpy.observe.waiting.VerificationResult"},
    "ycsbpy.cluster.picture": {
        "Picture": "ycsbpy.observe.snapshot.Snapshot",
        "StoreFacts": "ycsbpy.observe.snapshot.StoreFacts",
        "take_picture": "ycsbpy.observe.snapshot.take_snapshot",
    },
    "ycsbpy.cluster.verdict": {
        "balance": "ycsbpy.observe.health.balance",
        "replication": "ycsbpy.observe.health.replication",
    },
    "ycsbpy.cluster.waiting": {"Judged": "ycsbpy.observe.waiting.VerificationResult"},
    "ycsbpy.errors": {"SloMissedError": "ycsbpy.errors.ObjectiveMissed"},
    "ycsbpy.measure.recovery": {"measure_recovery": "ycsbpy.measure.outages.recovery.measure_recovery"},
    "ycsbpy.measure.summary": {"WindowStats": "ycsbpy.measure.window_stats.WindowStats"},
    "ycsbpy.workload.base": {"Phase": "ycsbpy.ops.Phase"},
}
_PICKLED_NAMES = {
    "ycsbpy.measure.call_counts": {"_Statements": "_StatsByFullOrLegacySqlText"},
    "ycsbpy.measure.capacity": {"Capacity": "CapacitySearchResult", "Limit": "CapacityLimitReason"},
    "ycsbpy.measure.diagnosis": {"Subject": "MostTimeConsumingCall"},
    "ycsbpy.measure.histogram": {"decode": "decode_histogram_base64"},
    "ycsbpy.measure.server_facts": {
        "Counters": "ServerCounters",
        "LowHitRate": "StatementPlanCacheStats",
        "Probe": "LivenessProbe",
        "Setup": "DatabaseSetup",
    },
    "ycsbpy.measure.store_facts": {"StorePoint": "StoreMetricsSample"},
    "ycsbpy.measure.waits": {"Wait": "SessionActivityTime", "Waits": "SessionWaitStats"},
}
"""The internal names in results that earlier releases have pickled. They emit no warning."""
_OLD_TO_NEW_PARAMETER_NAMES = {
    "Judged": {"picture": "snapshot"},
    "Picture": {name: name for name in ("stores", "regions", "operators", "schedulers", "schedule", "replication")},
    "StoreFacts": {
        name: name for name in ("id", "address", "state", "regions", "leaders", "size_mib", "score", "tiflash")
    },
    "balance": {"picture": "snapshot"},
    "replication": {"picture": "snapshot"},
}
"""The old signatures of deprecated functions and classes. Each value maps the old parameter names, in their old order,
to the current names."""
_RENAMED_KEYWORD_ARGUMENTS = {
    "ycsbpy.cluster.playground": {"Playground.__init__": ("say", "notify"), "Playground.attach": ("say", "notify")},
    "ycsbpy.commands.walk": {"walk": ("say", "notify")},
    "ycsbpy.drivers.base": {"modified": ("found", "reads")},
}
_RENAMED_MEMBERS = {
    "ycsbpy.measure.summary": {"Series.merged": "__add__"},
    "ycsbpy.observe.waiting": {"VerificationResult.picture": "snapshot"},
}
_DEPRECATED_FLAGS = {
    "explain": ("interval", "allow_errors", "verbose", "exporter", "hlog", "hgrm"),
    "data": ("allow_errors", "exporter"),
    "capacity": ("duration",),
}
RENAMED_DRIVERS = {"tikv-python": "python"}


class MovedModuleFinder:
    """An import hook for ``sys.meta_path`` that loads moved modules by their deprecated paths."""

    def find_spec(self, name: str, _path: object = None, _target: object = None) -> ModuleSpec | None:
        if name == _OLD_TIKV_PACKAGE:  # an empty package, so that its old modules can be imported
            return ModuleSpec(name, None, is_package=True)
        return ModuleSpec(name, self) if name in _MOVED_MODULES else None  # type: ignore[arg-type]  # importlib.abc is slow

    def create_module(self, _spec: ModuleSpec) -> None: ...

    def exec_module(self, module: ModuleType) -> None:
        new, old_names = import_module(_MOVED_MODULES[module.__name__]), _DEPRECATED_NAMES.get(module.__name__, {})
        if module.__name__ not in _PICKLED_NAMES:
            _warn_deprecated(module.__name__, new.__name__)
        vars(module).update({name: one for name, one in vars(new).items() if name[0] != "_" and name not in old_names})
        vars(module)["__all__"] = new.__all__
        install_deprecated_aliases(module.__name__)


def install_deprecated_aliases(path: str) -> None:
    """Install the deprecated aliases of a module's names, class members and keyword arguments, and let its dataclasses
    load the pickles of earlier releases."""
    module = sys.modules[path]
    vars(module).update({old: getattr(module, new) for old, new in _PICKLED_NAMES.get(path, {}).items()})
    for value in vars(module).values():
        if isinstance(value, type) and {"__dataclass_fields__", "__setstate__", "__slots__"} <= vars(value).keys():
            value.__setstate__ = _unpickle_with_defaults  # type: ignore[attr-defined]
    for qualified_name, (old, new) in _RENAMED_KEYWORD_ARGUMENTS.get(path, {}).items():
        owner, name = _resolve_dotted_name(module, qualified_name)
        there = vars(owner)[name]
        function = _with_keyword_alias(getattr(there, "__func__", there), old, new)
        setattr(owner, name, classmethod(function) if isinstance(there, classmethod) else function)
    for qualified_name, new in _RENAMED_MEMBERS.get(path, {}).items():
        owner, name = _resolve_dotted_name(module, qualified_name)
        setattr(owner, name, _DeprecatedMember(qualified_name, new))
    if path in _DEPRECATED_NAMES:
        _add_deprecated_names(module, _DEPRECATED_NAMES[path])


def _unpickle_with_defaults(instance: Any, values: list[object]) -> None:
    """Restore a frozen dataclass with slots. Its pickle lists the values by position, so new fields must come last."""
    from dataclasses import MISSING, fields

    declared = fields(instance)
    added = [
        one.default if one.default_factory is MISSING else one.default_factory() for one in declared[len(values) :]
    ]
    for field, value in zip(declared, values + added, strict=False):
        object.__setattr__(instance, field.name, value)


def hide_flag_if_deprecated(command: click.Command, option: Any) -> bool:
    """Return whether a command-line option is deprecated for ``command``. If so, also hide the option from the help,
    and make its use emit a warning."""
    if option.name not in _DEPRECATED_FLAGS.get(command.name or "", ()):
        return False

    def used(context: click.Context, _option: object, value: object) -> object:
        if getattr(context.get_parameter_source(option.name), "name", "") != "COMMANDLINE":
            return None  # an environment variable is meant for the commands that still offer the flag
        warnings.warn(f"{option.opts[-1]} of {context.command_path} is deprecated", DeprecationWarning, stacklevel=1)
        return value

    option.hidden, option.callback = True, used
    return True


def resolve_deprecated_driver_name(name: str) -> str:
    """Return the current name of a driver, with a warning if ``name`` is deprecated."""
    if name in RENAMED_DRIVERS:
        _warn_deprecated(f"the driver {name}", RENAMED_DRIVERS[name])
    return RENAMED_DRIVERS.get(name, name)


def _warn_deprecated(old: str, new: str) -> None:
    """Emit a ``DeprecationWarning`` attributed to the user's code, because Python would otherwise hide it."""
    frame, level = sys._getframe(), 1  # noqa: SLF001
    while frame.f_back is not None and frame.f_globals.get("__name__", "").partition(".")[0] == "ycsbpy":
        frame, level = frame.f_back, level + 1
    warnings.warn(f"{old} is deprecated; use {new}", DeprecationWarning, stacklevel=level)


def _resolve_dotted_name(module: ModuleType, qualified_name: str) -> tuple[Any, str]:
    owner, _, name = qualified_name.rpartition(".")
    return getattr(module, owner) if owner else module, name


class _DeprecatedExportName(str):
    """Marks a deprecated name in ``__all__``, so that ``import *`` emits no warning.

    ``import *`` passes the objects in ``__all__`` to the module's ``__getattr__``, which recognises this type.
    """

    __slots__ = ()


def _add_deprecated_names(module: Any, names: dict[str, str]) -> None:
    others = vars(module).get("__getattr__")

    def find(name: str) -> object:
        if name not in names:
            if others is None:
                raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
            return others(name)
        if not isinstance(name, _DeprecatedExportName):
            _warn_deprecated(f"{module.__name__}.{name}", names[name])
        home, _, new = names[name].rpartition(".")
        value = getattr(import_module(home), new)
        return (
            _with_old_signature(value, _OLD_TO_NEW_PARAMETER_NAMES[name])
            if name in _OLD_TO_NEW_PARAMETER_NAMES
            else value
        )

    module.__getattr__ = find
    module.__all__ = _sort_exports({*map(_DeprecatedExportName, names), *module.__all__})


def _sort_exports(names: Iterable[str]) -> list[str]:
    return sorted(names, key=lambda name: (not name.isupper(), not name[0].isupper(), name))


class _DeprecatedMember:
    def __init__(self, old: str, new: str) -> None:
        self._old, self._new = old, new

    def __get__(self, instance: object, owner: type) -> object:
        if instance is not None:
            _warn_deprecated(self._old, self._new.replace("__add__", "+"))
        return getattr(owner if instance is None else instance, self._new)


def _with_keyword_alias(function: Callable[..., Any], old: str, new: str) -> Callable[..., Any]:
    """Wrap a function so that it also accepts a keyword argument by its deprecated name."""
    import inspect

    @wraps(function)
    def call(*arguments: Any, **keywords: Any) -> Any:
        if old not in keywords:
            return function(*arguments, **keywords)
        _warn_deprecated(f"{old}= of {function.__qualname__}", f"{new}=")
        return function(*arguments, **{new: keywords.pop(old)}, **keywords)

    signature = inspect.signature(function)
    parameters = [*signature.parameters.values(), inspect.Parameter(old, inspect.Parameter.KEYWORD_ONLY, default=None)]
    if signature.parameters[new].default is signature.empty:  # now one of the two is enough
        parameters = [one.replace(default=None) if one.default is one.empty else one for one in parameters]
    vars(call)["__signature__"] = signature.replace(parameters=sorted(parameters, key=lambda one: one.kind))
    return call


def _with_old_signature(value: Any, old_parameters: dict[str, str]) -> Any:
    """Wrap a function or class so that it accepts the parameter names and order of an earlier release. Calling a
    wrapped class returns an instance of the original class."""
    import inspect

    now = inspect.signature(value).parameters
    rest = [one for name, one in now.items() if name not in old_parameters.values()]
    signature = inspect.Signature([*(now[new].replace(name=old) for old, new in old_parameters.items()), *rest])

    def call(*arguments: Any, **keywords: Any) -> Any:
        given = signature.bind(*arguments, **keywords).arguments
        if "replication" in given:  # a Picture took this number from its settings
            given.setdefault("max_replicas", int(given["replication"].get("max-replicas", 3)))
        return value(**{old_parameters.get(name, name): argument for name, argument in given.items()})

    if isinstance(value, type):
        same = {"__call__": staticmethod(call), "__instancecheck__": lambda _, one: isinstance(one, value)}
        return type("Alias", (type,), same)(value.__name__, (value,), {"__signature__": signature})
    vars(wraps(value)(call))["__signature__"] = signature
    return call
