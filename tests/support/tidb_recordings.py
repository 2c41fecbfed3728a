"""Recordings of runs on TiDB 8.5.3 over three stores of TiKV 8.5.7, on one machine with 2 cores.

Each has the report, and what TiDB has answered: its statement summary before and after the run, the plans, and with
``--pd`` extracts of its ``/metrics``. TiKV was built without optimisation. Proxies have delayed PD by 20 ms or one
store by 50 ms in each direction, and a preloaded library each sync by 40 ms. The user had rights on one database,
unless the name of a recording ends in ``root``.
"""

import json
import tarfile
from dataclasses import replace
from functools import cache
from pathlib import Path

from ycsbpy.databases.tidb import statement_summary
from ycsbpy.databases.tidb.nodes import node_metric_deltas, parse_node_metrics, with_tidb_request_times
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.report.document import from_json


@cache
def _files():
    with tarfile.open(Path(__file__).parents[1] / "samples" / "tidb-runs.tar.xz") as archive:
        return {member.name: json.load(archive.extractfile(member)) for member in archive}


def answers(name):
    """What TiDB has answered: two ``answers``, the ``plans``, and none or two ``metrics``."""
    raw, later_columns = _files()[f"{name}.raw"], [None] * 5  # these columns were not recorded
    return {**raw, "answers": [[[*row, *later_columns] for row in rows] for rows in raw["answers"]]}


def statement_counters(name, statements):
    raw = answers(name)
    rows = statement_summary.row_deltas(*map(statement_summary.parse_rows, raw["answers"]))
    plans = {(digest, plan_digest): plan for digest, plan_digest, plan in raw["plans"]}
    return statement_summary.sum_benchmark_statement_stats(rows, statements, raw["table"], plans)


@cache
def recorded(name):
    """The document of a recording. Its counters and findings are made anew from TiDB's answers."""
    document = from_json(_files()[f"{name}.json"])
    (summary,) = document.phases
    counters, stores = get_server_counters(summary.diagnosis), summary.diagnosis.stores
    growth = {name: value for name, value in counters.growth.items() if name.startswith("machine_")}
    growth |= statement_counters(name, {text for counts in summary.calls.values() for text in counts.statements})
    if metrics := answers(name)["metrics"]:
        nodes = node_metric_deltas(*({"node": parse_node_metrics(text)} for text in metrics))
        growth |= nodes.counters
        stores = tuple(with_tidb_request_times(store, nodes.tikv_request_metrics) for store in stores)
    found = replace(summary.diagnosis, stores=stores, _counters=replace(counters, growth=growth))
    return replace(document, phases=(replace(summary, diagnosis=diagnose_from_recorded_metrics(summary, found)),))
