"""Reads the configuration of a command, with the properties that its driver and its workload declare.

The command line, the library and sweeps all use this module, so each accepts the same plugins.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.config import Placed, written_value
from ycsbpy.config.builtin_workloads import is_scenario_script
from ycsbpy.config.config import read_config, to_property_text
from ycsbpy.config.origins import Origin
from ycsbpy.drivers.registry import driver_properties, driver_specific_properties, link_properties
from ycsbpy.drivers.user_drivers import name_of_class
from ycsbpy.errors import PropertyError, UsageError
from ycsbpy.workload.base import Workload
from ycsbpy.workload.registry import properties_of_named_workload, properties_of_workload

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import Scenario

type WorkloadSource = str | Path | Scenario | Workload | type[Workload]
type Files = WorkloadSource | Sequence[WorkloadSource]


def list_workload_sources(files: Files, workload: object = None) -> list[str | Scenario | Workload | type[Workload]]:
    """Combine the library's arguments ``files`` and ``workload``. Raises ``UsageError`` for a class of another kind."""
    from ycsbpy.scenario.definition import Scenario

    given: list[object] = (
        list(files) if isinstance(files, Iterable) and not isinstance(files, str | Workload) else [files]
    )
    if workload is not None:
        given.append(workload)
    for source in given:
        if isinstance(source, type) and not issubclass(source, Workload):
            raise UsageError(f"{source.__name__} is not a subclass of ycsbpy.Workload; pass a driver as database=")
    return [source if isinstance(source, str | Scenario | Workload | type) else str(source) for source in given]


def read_command_config(
    database: str | DriverBase,
    sources: Sequence[str | Scenario | Workload | type[Workload]],
    overrides: Sequence[str] = (),
    flags: Mapping[str, str] | None = None,
    *,
    arguments: Mapping[str, object] | None = None,
    user_file: Path | None = None,
    **options: Any,
) -> Config:
    """Read the configuration for a database and a workload. Raises ``UsageError`` or ``DriverError``.

    - ``database``: a database's name, or an open driver.
    - ``sources``: property files, and at most one scenario or workload, or its file.

    The other arguments are those of ``read_config``.
    """
    files = [source for source in sources if isinstance(source, str) and not is_scenario_script(source)]
    objects = [source for source in sources if isinstance(source, Workload)]
    definitions = [source for source in sources if not isinstance(source, Workload)]

    arguments = dict(arguments or {})
    if isinstance(tikv_driver := arguments.get("tikv.driver"), type):
        arguments["tikv.driver"] = name_of_class(tikv_driver)

    def written(name: str) -> str | None:
        given = dict(flags or {})
        if arguments.get(name) is not None:
            given.setdefault(name, Placed(to_property_text(arguments[name]), Origin.PYTHON_ARGUMENT))
        return written_value(name, files, overrides, given, user_file)

    if isinstance(database, str):
        extra = driver_properties(database, written("tikv.driver"))
        if options.get("as_go_ycsb"):
            extra += link_properties(database)
    else:
        extra = driver_specific_properties(database)
    for workload in objects:
        reason = f"this {type(workload).__name__} exists already; pass its class instead"
        own = [entry for entry in properties_of_workload(type(workload)) if entry not in extra]  # not the driver's
        extra += [replace(entry, ignored=reason) for entry in own]
    options |= {"arguments": arguments, "user_file": user_file}

    if len(files) < len(definitions):
        from ycsbpy.scenario.config import load_config_with_scenario

        return load_config_with_scenario(definitions, overrides, flags, extra=extra, **options)
    import_error = None
    try:
        if not objects:
            extra += properties_of_named_workload(written("workload"))
    except UsageError as error:  # commands such as drop do not need the workload
        import_error = error
    try:
        return read_config(files, overrides, flags, extra=extra, **options)
    except PropertyError as error:  # perhaps the workload would have declared the property
        raise import_error or error from None
