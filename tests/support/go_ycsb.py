"""Runs the program of go-ycsb, whose path is in ``GO_YCSB_PROGRAM``."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Mapping

GO_YCSB = os.environ.get("GO_YCSB_PROGRAM", "")
WORKLOADS = Path(__file__).parents[2] / "workloads"

needs_go_ycsb = pytest.mark.skipif(not GO_YCSB, reason="GO_YCSB_PROGRAM does not name go-ycsb")


def go_ycsb(command: str, database: str, workload: str, properties: Mapping[str, object]) -> dict[str, int]:
    """Run go-ycsb and return the number of operations of each series."""
    values = {"debug.pprof": "127.0.0.1:0", **properties}
    given = [word for name, value in values.items() for word in ("-p", f"{name}={value}")]
    done = subprocess.run(
        [GO_YCSB, command, database, "-P", str(WORKLOADS / workload), *given],
        capture_output=True, text=True, check=True, timeout=120,
    )  # fmt: skip
    found = re.findall(r"^(\w+)\s+- .*?Count: (\d+)", done.stdout.partition("Run finished")[2], re.MULTILINE)
    assert found, done.stdout
    return {series: int(count) for series, count in found}
