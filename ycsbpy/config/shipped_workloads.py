"""Finds the workload files that come with ycsbpy.

In a source folder, also after ``pip install -e``, they are in ``workloads/``. In a wheel, ``setup.py`` puts a copy next
to the modules.
"""

from __future__ import annotations

from pathlib import Path

__all__ = ["SYSBENCH_TESTS", "is_script", "shipped_models", "shipped_workload", "shipped_workloads"]

_PACKAGE = Path(__file__).resolve().parents[1]
_FOLDERS = (_PACKAGE / "_workloads", _PACKAGE.parent / "workloads")
_OLTP_TESTS = (
    *("read_write", "point_select", "read_only", "write_only"),
    *("update_index", "update_non_index", "insert", "delete"),
)
SYSBENCH_TESTS = {
    **{f"oltp_{test}": test for test in _OLTP_TESTS},
    **{test: test for test in ("select_random_points", "select_random_ranges")},
}
"""sysbench's names, which stand for the model ``oltp`` with this value of its parameter ``test``."""


def shipped_workload(name: str) -> Path | None:
    """The path of the shipped workload file ``name``; None if there is none."""
    return next((folder / name for folder in _FOLDERS if name in _names(folder)), None)


def shipped_workloads() -> list[str]:
    """Names of all shipped workload files, sorted."""
    return sorted({name for folder in _FOLDERS for name in _names(folder)})


def shipped_models() -> dict[str, Path]:
    """The files of the shipped scenarios, by their names without ``.py``."""
    return {path.stem: path for folder in reversed(_FOLDERS) for path in sorted(folder.glob("*.py"))}


def is_script(name: str) -> bool:
    """Whether this names a Python file or a shipped model, and not a file of properties."""
    is_model = name in SYSBENCH_TESTS or name in shipped_models()
    return name.lower().endswith(".py") or (is_model and not Path(name).is_file())


def _names(folder: Path) -> list[str]:
    return [path.name for path in folder.glob("*") if path.is_file() and not path.suffix]
