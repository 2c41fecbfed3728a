"""Implements the public function ``ycsbpy.sweep``."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from ycsbpy.config import Placed
from ycsbpy.config.config import to_property_text
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.drivers.database_names import database_as_text
from ycsbpy.drivers.registry import DATABASE_TIKV
from ycsbpy.experiment.execute import run_sweep
from ycsbpy.experiment.plan import SweepOptions, SweepPlan, parse_vary_option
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

__all__ = ["sweep"]


def sweep(
    files: str | Path | Scenario | type[Workload] | Sequence[str | Path | Scenario | type[Workload]] = (),
    *,
    vary: Mapping[str, Iterable[object]] | None = None,
    suite: bool = False,
    repeat: int = 1,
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
    **more: Any,
) -> SweepResult:
    """Run a benchmark for every combination of the settings in ``vary``, and compare the results.

    For example, ``vary={"threadcount": [8, 32]}`` compares 8 clients with 32. The arguments are those of ``run`` and
    the flags of ``ycsbpy sweep``, with these differences:

    - Each run makes its own driver and workload, so pass their classes or names instead of objects. ``vary`` takes
      classes too.
    - ``before``, the setup command for each run, can also be a function. It receives the run's ``vary`` values as
      strings.
    - Reports are kept only if ``out`` names a folder. The same call then resumes an interrupted sweep.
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

    default_database = database_as_text(database)
    fleet = None if workers is None else str(workers)
    plan = SweepPlan.build(
        list_workload_sources(files, workload),
        [(str(name), _as_value_list(name, each)) for name, each in (vary or {}).items()],
        configure,
        SweepOptions(
            default_database, repeat, capacity, minutes, max_rate, before, before_timeout, reload, fleet, go_ycsb
        ),
        suite=suite,
    )
    stop = StopSignal()
    with TemporaryDirectory(prefix="ycsbpy-sweep-") if out is None else nullcontext(out) as folder:
        work = run_sweep(plan, Path(folder).expanduser(), stop=stop, notify=notify, is_temporary=out is None)
        return run_blocking(work, stop.request)


def _as_value_list(name: str, values: object) -> Sequence[object]:
    if isinstance(values, str):
        return parse_vary_option(f"{name}={values}")[1]
    return list(values) if isinstance(values, Iterable) else [values]
