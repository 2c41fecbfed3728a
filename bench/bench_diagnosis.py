"""What the diagnosis costs: CPU with 100 stores, rate and latency of a run, and the size of the report of an hour.

The status ports play a recorded scrape, filled up with buckets to the 21,650 lines of a real one. They run in another
process, which on a small machine competes with the run. It takes about 80 s.
"""

from __future__ import annotations

import multiprocessing
import random
import statistics
import sys
import time
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import reportkit
from harness import machine
from recordings import files, recorded
from status_ports import status_ports

from ycsbpy.config import make_config
from ycsbpy.databases.tikv.diagnosis.key_heatmap import KeySamples
from ycsbpy.databases.tikv.diagnosis.phases import watch_stores
from ycsbpy.databases.tikv.diagnosis.scraper import Scraper, scrape_interval_s
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.job import Job
from ycsbpy.measure.store_info import StoreMetricsSample
from ycsbpy.minicluster import NullCluster
from ycsbpy.report.document import write_document
from ycsbpy.report.page.run_report import write_html_report

STORES, ROUNDS, SECONDS = 100, 3, 4
BUCKET = b'tikv_grpc_msg_duration_seconds_bucket{priority="low",type="raw_get",le="0.0016"} 0\n'


def _serve(addresses: Any) -> None:
    metrics = files()["light/32181.after.prom"] + BUCKET * 21_500
    pages = {"/metrics": lambda: metrics, "/config": lambda: files()["light/config.json"]}
    pages["/pd/api/v1/config/replicate"] = lambda: b'{"max-replicas": 3}'
    in_a_run = round(SECONDS * STORES / scrape_interval_s(STORES, len(metrics)))
    with status_ports(pages, STORES) as all_stores, status_ports(pages, in_a_run) as some:
        addresses.put((all_stores, some))
        time.sleep(600)


def _cpu(address: str) -> None:
    scraper = Scraper([address], None)
    time.sleep(1.5)  # the settings are read only once
    began = time.process_time()
    scraper.start_scraping()
    time.sleep(16)
    used, pause = time.process_time() - began, scrape_interval_s(STORES, 1_800_000)
    assert sum(bool(store["cores"]) for store in scraper.finish_scraping(0)["stores"]) == STORES
    print(f"{STORES} stores: {used / STORES * 1e3:.1f} ms a scrape, every {pause:.0f} s: {used / pause:.1%} of a core")


def _runs(address: str, title: str, properties: dict[str, Any], figures: dict[str, Any]) -> None:
    """Each run has as many scrapes a second as a long one on 100 stores, and also pays for the start of the scraper."""
    config = make_config({"recordcount": 1000, "operationcount": 0, "maxexecutiontime": SECONDS, **properties})
    job = Job.from_config("run", "tikv", config.with_value("diagnosis", "false", "bench"))
    jobs = job, replace(job, watchers=(partial(watch_stores, [address], None),))
    pairs = [[run_job(each).phases[-1] for each in jobs] for _ in range(ROUNDS)]
    for name, figure in figures.items():
        ratios = sorted(figure(on) / figure(off) for off, on in pairs)
        print(f"{title}, {name} with/without: {statistics.median(ratios):.3f} ({ratios[0]:.3f} to {ratios[-1]:.3f})")


def _sizes() -> None:
    draw, keys = random.Random(1), KeySamples()
    for second in range(3600):
        keys.add(second + 1, 50_000, [(b"usertable:user%d" % draw.getrandbits(63), 1, 1) for _ in range(128)])
    points = tuple(
        StoreMetricsSample(15 * n, draw.randrange(999) / 100, draw.randrange(10**7), 1e9) for n in range(240)
    )
    diagnosis, plain = recorded("slow-sync").phases[0].diagnosis, reportkit.document(3600)
    stores = tuple(replace(store, points=points) for store in diagnosis.stores)
    diagnosis = replace(diagnosis, rate=plain.phases[0].throughput, stores=stores, keys=keys.build_heatmap())
    with TemporaryDirectory() as folder:
        for name, write in (("HTML", write_html_report), ("JSON", write_document)):
            sizes: list[float] = []
            for document in (plain, replace(plain, phases=(replace(plain.phases[0], diagnosis=diagnosis),))):
                write(document, str(file := Path(folder) / f"{name}{len(sizes)}"))
                sizes.append(file.stat().st_size / 1e6)
            print(f"{name} of an hour on 3 stores: {sizes[1]:.2f} MB, {sizes[0]:.2f} without the diagnosis")


def main() -> None:
    print("\n".join(machine()))
    addresses: Any = multiprocessing.Queue()
    multiprocessing.Process(target=_serve, args=(addresses,), daemon=True).start()
    all_stores, address = addresses.get(timeout=30)
    _cpu(all_stores)
    with NullCluster(stores=3, delay_us=500) as cluster:
        pd = {"tikv.pd": cluster.endpoint, "threadcount": 64}
        rate = {"rate": lambda run: run.throughput, "CPU an operation": lambda run: run.cpu_ns / run.accounting.done}
        _runs(address, "native", pd, rate)
        latency = {"p50": lambda run: run.p50(), "p99": lambda run: run.p99()}
        _runs(address, "in Python", pd | {"tikv.driver": "python", "target": 300}, latency)
    _sizes()


if __name__ == "__main__":
    main()
