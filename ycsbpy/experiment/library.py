"""Implements the public function ``ycsbpy.sweep``."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import nullcontext, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from ycsbpy.comparison.gate import Gate
from ycsbpy.config import Placed
from ycsbpy.config.config import to_property_text
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.variable_expansion import find_references
from ycsbpy.drivers.database_names import database_as_text
from ycsbpy.drivers.registry import DATABASE_TIKV
from ycsbpy.errors import YcsbpyError
from ycsbpy.experiment.execute import run_sweep
from ycsbpy.experiment.folder import check_resume_has_folder
from ycsbpy.experiment.plan import SweepOptions, SweepPlan, declared_property_names, parse_vary_option
from ycsbpy.experiment.store_rules import PORT_VARIABLE
from ycsbpy.jobs.command_config import list_workload_sources, read_command_config
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import timedelta

    from ycsbpy.config import Config
    from ycsbpy.drivers.database_names import DatabaseSource
    from ycsbpy.experiment.plan import PreRunHook
    from ycsbpy.report.sweep_result import SweepResult
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.workload.base import Workload


def sweep(
    files: str | Path | Scenario | type[Workload] | Sequence[str | Path | Scenario | type[Workload]] = (),
    *,
    vary: Mapping[str, Iterable[object]] | None = None,
    suite: bool = False,
    repeat: int | None = None,
    duration: str | float | timedelta | None = None,
    out: str | Path | None = None,
    capacity: bool = False,
    minutes: float = 3.0,
    max_rate: float | None = None,
    before: PreRunHook | None = None,
    before_timeout: float = 600.0,
    reload: str = "changed",
    workers: str | int | None = None,
    database: DatabaseSource = DATABASE_TIKV,
    workload: str | Scenario | type[Workload] | None = None,
    properties: Mapping[str, object] | None = None,
    quiet: bool = False,
    go_ycsb: str | Path | None = None,
    server: str | None = None,
    server_timeout: float | None = None,
    interleave: bool | None = None,
    fail_on: str | Sequence[str] | None = None,
    fail_inconclusive: bool | None = None,
    junit_file: str | Path | None = None,
    functions: bool | None = None,
    resume: bool | None = None,
    **more: Any,
) -> SweepResult:
    """Run a benchmark for every combination of the settings in ``vary``, and compare the results.

    For example, ``vary={"threadcount": [8, 32]}`` compares 8 clients with 32. The arguments are those of ``run`` and
    the flags of ``ycsbpy sweep``, with these differences:

    - Each run makes its own driver and workload, so pass their classes or names instead of objects. ``vary`` takes
      classes too.
    - ``before``, the setup command for each run, can also be a function. It receives the run's ``vary`` values as
      strings.
    - Reports are kept only if ``out`` names a folder. If it has runs already, the sweep needs ``resume=True``.
    - If a driver or a workload has a property with the name of ``server`` or a later keyword, the keyword sets it.
    - For ``--markdown``, call the result's ``to_markdown``.
    - Progress goes to standard error, unless ``quiet`` is set.

    Ctrl-C returns the results so far. Raises ``UsageError`` or ``ClusterError`` if the sweep cannot start. Failed runs
    do not raise; they are in the result's ``problems``.
    """
    values = {**(properties or {}), **more}
    if isinstance(workload, str):  # a value of the property
        values["workload"] = workload
        workload = None
    time = {} if duration is None else {"maxexecutiontime": Placed(to_property_text(duration), "duration")}

    def configure(
        varied: str, sources: Sequence[Any], flags: Mapping[str, str], tolerates: Callable[[str], bool]
    ) -> Config:
        return read_command_config(varied, sources, flags={**time, **flags}, arguments=values, tolerates=tolerates)

    def notify(line: str) -> None:
        if not quiet:
            sys.stderr.write(f"{sanitize_for_output(line)}\n")

    default_database, sources = database_as_text(database), list_workload_sources(files, workload)
    given: dict[str, Any] = {
        "server": server,
        "server_timeout": server_timeout,
        "interleave": interleave,
        "fail_on": fail_on,
        "fail_inconclusive": fail_inconclusive,
        "junit_file": junit_file,
        "functions": functions,
        "resume": resume,
    }
    added = {name: value for name, value in given.items() if value is not None}
    varied = [(str(name), _as_value_list(name, each)) for name, each in (vary or {}).items()]
    if candidates := _keywords_that_may_be_properties(added, default_database, values, varied):
        with suppress(YcsbpyError):  # the plan reports any mistake
            declared = declared_property_names(
                sources, varied, configure, SweepOptions(default_database, go_ycsb=go_ycsb)
            )
            values |= {name: added.pop(name) for name in candidates & declared}  # they had these names first
    junit = str(added.pop("junit_file", "")) or None
    gate = Gate.parse(added.pop("fail_on", ()), fail_inconclusive=added.pop("fail_inconclusive", True))
    options = SweepOptions(
        default_database,
        SweepOptions.default_repeat(gate, interleave=added.get("interleave", False)) if repeat is None else repeat,
        capacity,
        minutes,
        max_rate,
        before,
        before_timeout,
        reload,
        None if workers is None else str(workers),
        go_ycsb,
        gate=gate,
        needs_comparisons=bool(junit),
        **added,
    )
    check_resume_has_folder(out, resume=options.resume)
    plan = SweepPlan.build(sources, varied, configure, options, suite=suite)
    stop = StopSignal()
    with TemporaryDirectory(prefix="ycsbpy-sweep-") if out is None else nullcontext(out) as folder:
        work = run_sweep(
            plan, Path(folder).expanduser(), stop=stop, notify=notify, is_temporary=out is None, junit_file=junit
        )
        return run_blocking(work, stop.request)


def _keywords_that_may_be_properties(
    keywords: Iterable[str], database: str, values: Mapping[str, object], varied: Sequence[tuple[str, Sequence[object]]]
) -> set[str]:
    """Return those of the sweep's newer keywords that may as well mean a property of a driver or a workload.

    One does not if that property is set in another way. Nor does ``server`` if a setting uses that server's port.
    """
    taken = {*values, *(name for name, _ in varied)}
    settings = (database, *values.values(), *(value for _, each in varied for value in each))
    if any(PORT_VARIABLE in find_references(text) for text in settings if isinstance(text, str)):
        taken.add("server")
    return set(keywords) - taken


def _as_value_list(name: str, values: object) -> Sequence[object]:
    if isinstance(values, str):
        return parse_vary_option(f"{name}={values}")[1]
    return list(values) if isinstance(values, Iterable) else [values]
