"""Recordings of three stores of TiKV 9.0.0-beta.2 on one machine with 2 cores, with planted causes.

Each has the report of a run of 30 s, PD's list of stores, one store's settings, and extracts of ``/metrics`` of each
store from before and after the run.
"""

import json
import tarfile
from dataclasses import replace
from functools import cache
from pathlib import Path

from ycsbpy.databases.tikv.diagnosis.conclusion import diagnose
from ycsbpy.databases.tikv.diagnosis.scraper import flatten_settings, parse_store
from ycsbpy.databases.tikv.diagnosis.store_metrics import MetricDeltas, parse_metrics
from ycsbpy.report.document import from_json


@cache
def files():
    with tarfile.open(Path(__file__).parents[1] / "samples" / "tikv-metrics.tar.xz") as archive:
        return {member.name: archive.extractfile(member).read() for member in archive}


@cache
def recorded(name):
    """The document of a recording, with its diagnosis."""
    document = from_json(json.loads(files()[f"{name}/run.json"]))
    (summary,) = document.phases
    config = flatten_settings(json.loads(files()[f"{name}/config.json"]))
    stores = []
    for entry in json.loads(files()[f"{name}/stores.json"])["stores"]:
        growth = MetricDeltas()
        for port, when, at_s in map(str.split, files()[f"{name}/times.txt"].decode().splitlines()):
            if entry["store"]["status_address"].endswith(port):
                growth.add(float(at_s), parse_metrics([files()[f"{name}/{port}.{when}.prom"]]))
        stores.append(
            growth.attach_metrics_to_store(replace(parse_store(entry), config=config), summary.started_wall_ns / 1e9)
        )
    return replace(document, phases=(replace(summary, diagnosis=diagnose(summary, stores)),))
