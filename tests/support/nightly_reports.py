"""Writes the reports of nightly runs on Redis, with rates and settings that the caller chooses."""

import json
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING

import reportkit

from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.report.document import to_json

if TYPE_CHECKING:
    from pathlib import Path

DAY_NS = 86_400 * 10**9
_DAYS_BACK = 15_000
"""Even the longest history must end in the past."""
WORKLOAD_A = {"requestdistribution": "zipfian", "readproportion": "0.5", "updateproportion": "0.5"}
WORKLOAD_B = {"requestdistribution": "zipfian", "readproportion": "0.95", "updateproportion": "0.05"}


@cache
def _template(seconds: int, appendfsync: str, has_failed: bool) -> str:
    setup = DatabaseSetup(syncs=appendfsync == "always", copies=1, write_settings={"appendfsync": appendfsync})
    phase = replace(
        reportkit.summary(seconds),
        target=None,
        objectives=(),
        problems=(Problem("Failed", "the server is gone", 4),) if has_failed else (),
        diagnosis=Diagnosis(1000.0, (), (), (), None, setup=setup),
    )
    document = replace(reportkit.document(seconds), cluster={"kind": "none"}, config={}, events=(), phases=(phase,))
    return json.dumps(to_json(document))


def write_night(
    path: Path,
    day: float,
    speed: float = 1.0,
    *,
    database: str = "redis",
    appendfsync: str = "no",
    has_failed: bool = False,
    seconds: int = 6,
    **properties: str,
) -> None:
    """Write the report of a run that began ``day`` days after a fixed date. Its rate is proportional to ``speed``."""
    report = json.loads(_template(seconds, appendfsync, has_failed))
    report["database"], report["driver"] = database, {"name": database, "server": database.title()}
    report["everything"] = {**WORKLOAD_A, "threadcount": "8", **properties}
    (phase,) = report["phases"]
    phase["started_wall_ns"] += round((day - _DAYS_BACK) * DAY_NS)
    phase["elapsed_ns"] = round(phase["elapsed_ns"] / speed)
    phase["clients"] = int(report["everything"]["threadcount"])
    path.write_text(json.dumps(report), encoding="utf-8")
