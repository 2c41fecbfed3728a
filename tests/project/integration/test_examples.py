"""The examples and the Python code in the README work."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from ycsbpy.processes.child import python_environment

PROJECT = Path(__file__).parents[3]
EXAMPLES = sorted((PROJECT / "examples").glob("*.py"))
FOR_RELEASE = [pytest.mark.long, pytest.mark.release]
"""CI grows a cluster with the last release's version of this example."""

SAYS = {
    "grow_a_cluster.py": r"10000 records in \d+ Regions: replicated\n.*Adding 2 stores\n(store \d+: [1-9]\d* Regions, "
    r"\d+ leaders\n){5}balanced\n10000 records are there, with their values\n",
}
"""What an example says, where that is not a table of latencies."""

RUN_WORKLOAD_FILE = """import ycsbpy
driver = ycsbpy.MemoryDriver()
ycsbpy.load({0!r}, driver=driver, recordcount=100)
summary = ycsbpy.run({0!r}, driver=driver, recordcount=100, operationcount=500, target=0)
assert summary.accounting.ok == 500
print(ycsbpy.table(summary))
"""


def run(source: str, *arguments: str) -> str:
    """Run a program, with 10,000 operations instead of 100,000."""
    command = [sys.executable, "-P", "-c", source.replace("100_000", "10_000"), *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=python_environment())
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(path, id=path.name, marks=FOR_RELEASE if path.name == "grow_a_cluster.py" else [])
        for path in EXAMPLES
    ],
)
def test_examples(path: Path) -> None:
    is_workload_file = path.name in ("moving_hot_range.py", "feeds.py")
    source = RUN_WORKLOAD_FILE.format(str(path)) if is_workload_file else path.read_text()
    said = run(source, *(["minicluster"] if path.name == "grow_a_cluster.py" else []))
    assert re.search(SAYS.get(path.name, r" ops/s +p50 "), said, re.DOTALL), said


def test_there_are_examples() -> None:
    assert len(EXAMPLES) >= 3


def test_python_in_the_readme() -> None:
    blocks = re.findall(r"^```python\n(.*?)^```$", (PROJECT / "README.md").read_text(), re.MULTILINE | re.DOTALL)
    assert blocks
    for block in blocks:
        run(block)
