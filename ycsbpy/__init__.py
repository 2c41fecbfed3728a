"""Generate, run, measure and verify YCSB workloads on TiKV, MySQL, PostgreSQL, Redis, etcd, MongoDB and SQLite.

The public names are imported lazily, so that ``ycsbpy --help`` does not have to load event loops and client libraries.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from ycsbpy.measure import notebook as _notebook
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from ycsbpy._native.workload import Batch, Draw
    from ycsbpy.api import capacity, compare, drop, load, load_async, replay, run, run_async, table, verify_data
    from ycsbpy.commands.report_history import trend
    from ycsbpy.config import Config, Property, load_config, make_config
    from ycsbpy.databases.sql.statements.scripts import split_sql
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.catalog import Catalog, Selection
    from ycsbpy.drivers.data_limits import DataLimits
    from ycsbpy.drivers.memory import MemoryDriver
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.experiment.library import sweep
    from ycsbpy.jobs.program_control import Progress
    from ycsbpy.measure.count_types import Accounting, Series
    from ycsbpy.measure.summary import LatencyStats, Summary
    from ycsbpy.ops import Operation, OpKind, Outcome, Phase, Result
    from ycsbpy.report.document import Document, read_document, write_document
    from ycsbpy.report.sweep_result import SweepResult
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.scenario.db import Db
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.expected import Rollback
    from ycsbpy.traffic.importer import import_log
    from ycsbpy.traffic.recording import Recording
    from ycsbpy.workload.base import Fields, Workload
    from ycsbpy.workload.core import CoreWorkload

__all__ = [
    "Accounting",
    "Batch",
    "Catalog",
    "Config",
    "CoreWorkload",
    "DataLimits",
    "Db",
    "Document",
    "Draw",
    "Driver",
    "Fields",
    "LatencyStats",
    "MemoryDriver",
    "OpKind",
    "Operation",
    "Outcome",
    "Phase",
    "Progress",
    "Property",
    "Recording",
    "Result",
    "Rollback",
    "Scenario",
    "Selection",
    "Series",
    "StopSignal",
    "Summary",
    "SweepResult",
    "SyncDriver",
    "Workload",
    "YcsbpyError",
    "__version__",
    "capacity",
    "compare",
    "drop",
    "import_log",
    "load",
    "load_async",
    "load_config",
    "make_config",
    "read_document",
    "replay",
    "run",
    "run_async",
    "split_sql",
    "sweep",
    "table",
    "trend",
    "verify_data",
    "write_document",
]

_EXPORTED_NAMES_BY_MODULE = {
    "ycsbpy._native.workload": ("Batch", "Draw"),
    "ycsbpy.api": (
        "capacity",
        "compare",
        "drop",
        "load",
        "load_async",
        "replay",
        "run",
        "run_async",
        "table",
        "verify_data",
    ),
    "ycsbpy.commands.report_history": ("trend",),
    "ycsbpy.config": ("Config", "Property", "load_config", "make_config"),
    "ycsbpy.databases.sql.statements.scripts": ("split_sql",),
    "ycsbpy.drivers.base": ("Driver", "SyncDriver"),
    "ycsbpy.drivers.catalog": ("Catalog", "Selection"),
    "ycsbpy.drivers.data_limits": ("DataLimits",),
    "ycsbpy.drivers.memory": ("MemoryDriver",),
    "ycsbpy.errors": ("YcsbpyError",),
    "ycsbpy.experiment.library": ("sweep",),
    "ycsbpy.jobs.program_control": ("Progress",),
    "ycsbpy.measure.summary": ("Accounting", "LatencyStats", "Series", "Summary"),
    "ycsbpy.ops": ("OpKind", "Operation", "Outcome", "Phase", "Result"),
    "ycsbpy.report.document": ("Document", "read_document", "write_document"),
    "ycsbpy.report.sweep_result": ("SweepResult",),
    "ycsbpy.runner.stop": ("StopSignal",),
    "ycsbpy.scenario.db": ("Db",),
    "ycsbpy.scenario.definition": ("Scenario",),
    "ycsbpy.scenario.expected": ("Rollback",),
    "ycsbpy.traffic.importer": ("import_log",),
    "ycsbpy.traffic.recording": ("Recording",),
    "ycsbpy.workload.base": ("Fields", "Workload"),
    "ycsbpy.workload.core": ("CoreWorkload",),
}
_MODULE_BY_EXPORTED_NAME = {name: home for home, names in _EXPORTED_NAMES_BY_MODULE.items() for name in names}

_notebook.render_summary_html = lambda summary: import_module("ycsbpy.report.notebook").html(summary)
_notebook.save_report = lambda document, path: import_module("ycsbpy.api").save_report(document, path)


if not TYPE_CHECKING:  # otherwise, type checkers would accept every name

    def __getattr__(name: str) -> object:
        if name in _MODULE_BY_EXPORTED_NAME:
            value = getattr(import_module(_MODULE_BY_EXPORTED_NAME[name]), name)
            globals()[name] = value
            return value
        raise AttributeError(f"module 'ycsbpy' has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
