"""The check that only the adapters test a workload's class, and that no member hides behind ``_ycsbpy_``."""

import ast
import importlib
from pathlib import Path

import pytest

TOOLS = Path(__file__).parents[2] / ".ci"


@pytest.mark.parametrize(
    ("path", "source", "is_broken"),
    [
        ("jobs/job.py", "isinstance(workload, CoreWorkload)", True),
        ("jobs/job.py", "isinstance(workload, str | trace.ReplayWorkload)", True),
        ("jobs/job.py", "issubclass(kind, (int, ScenarioWorkload))", True),
        ("jobs/job.py", "type(job.workload) is not CoreWorkload", True),
        ("jobs/job.py", "workload.__class__ == CoreWorkload", True),
        ("jobs/job.py", "match workload:\n case CoreWorkload(): pass", True),
        ("jobs/job.py", "isinstance(job.adapter, ScenarioAdapter)", True),
        ("tables/lifecycle/factory.py", "isinstance(workload, CoreWorkload)", False),
        ("jobs/job.py", "assert isinstance(workload, CoreWorkload)", False),
        ("api.py", "isinstance(source, Workload)", False),
        ("jobs/job.py", "intent.is_scenario", True),
        ("jobs/build.py", "driver.needs_tikv", True),
        ("jobs/kinds/plain.py", "manifest.is_from_scenario", True),
        ("tables/state.py", "manifest.is_from_scenario", False),
        ("databases/redis/checks.py", "intent.is_scenario", False),
        ("runner/phases.py", "workload._ycsbpy_steps", True),
        ("runner/phases.py", 'getattr(workload, "_ycsbpy_steps", ())', True),
        ("workload/core.py", "async def _ycsbpy_prepare(self): pass", True),
        ("workload/base.py", "class Workload:\n _ycsbpy_steps: int = 0", True),
        ("report/run_extract.py", "_identify_ycsbpy_build(document)", False),
    ],
)
def test_what_breaks_the_rules(path, source, is_broken, monkeypatch):
    monkeypatch.syspath_prepend(TOOLS)
    find = importlib.import_module("workload_rules").broken_workload_rules
    assert bool([*find(f"ycsbpy/{path}", ast.parse(source))]) == is_broken
