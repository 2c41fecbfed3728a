"""Finds the workload files that come with ycsbpy.

A source checkout or editable install has them in ``workloads/``. A wheel has a copy in ``ycsbpy/_workloads/``, made by
``setup.py``.
"""

import re
from pathlib import Path

_PACKAGE_DIR = Path(__file__).resolve().parents[1]
_WORKLOAD_FOLDERS = (_PACKAGE_DIR / "_workloads", _PACKAGE_DIR.parent / "workloads")
_PGBENCH_SCRIPT_PATTERN = re.compile(r"\.(sql|pgbench|pgb|bench)(@[\d.+-]*)?\Z", re.IGNORECASE)
_OLTP_TESTS = (
    *("read_write", "point_select", "read_only", "write_only"),
    *("update_index", "update_non_index", "insert", "delete"),
)
OLTP_TEST_BY_SYSBENCH_NAME = {
    **{f"oltp_{test}": test for test in _OLTP_TESTS},
    **{test: test for test in ("select_random_points", "select_random_ranges")},
}
"""Maps sysbench's test names to values of the ``test`` parameter of the built-in ``oltp`` scenario."""


def find_builtin_workload(name: str) -> Path | None:
    """Return the path of the built-in workload file ``name``, or None if there is none."""
    return next((folder / name for folder in _WORKLOAD_FOLDERS if name in _workload_names_in(folder)), None)


def builtin_workload_names() -> list[str]:
    """Return the sorted names of all built-in workload files."""
    return sorted({name for folder in _WORKLOAD_FOLDERS for name in _workload_names_in(folder)})


def builtin_scenario_paths() -> dict[str, Path]:
    """Return the paths of the built-in scenarios, keyed by name without ``.py``."""
    return {path.stem: path for folder in reversed(_WORKLOAD_FOLDERS) for path in sorted(folder.glob("*.py"))}


def is_scenario_script(name: str) -> bool:
    """Return whether ``name`` is a Python file, a pgbench script or a built-in scenario, not a properties file."""
    is_builtin = name in OLTP_TEST_BY_SYSBENCH_NAME or name in builtin_scenario_paths()
    return name.lower().endswith(".py") or is_pgbench_script(name) or (is_builtin and not Path(name).is_file())


def is_pgbench_script(name: str) -> bool:
    """Return whether ``name`` is the file of a pgbench script, perhaps with a weight, as in ``audit.sql@3``."""
    return _PGBENCH_SCRIPT_PATTERN.search(name) is not None


def _workload_names_in(folder: Path) -> list[str]:
    return [path.name for path in folder.glob("*") if path.is_file() and not path.suffix]
