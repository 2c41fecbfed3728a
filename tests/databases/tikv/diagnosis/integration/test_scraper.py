"""The scraper against status ports that play a recording, or fail."""

import asyncio
import json
import ssl
import threading

import pytest
from concluding import concluded
from recordings import files, recorded
from status_ports import status_ports

from ycsbpy.config.tls import TlsFiles
from ycsbpy.databases.tikv.diagnosis.phases import watch_stores
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.ops import Phase
from ycsbpy.runner.phase_runner import RunPhaseArguments
from ycsbpy.runner.plan import PhasePlan


@pytest.fixture(autouse=True, params=[True, False], ids=["subprocess", "threads"])
def needs_gil(request, monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.tikv.diagnosis.phases._needs_gil", lambda _: request.param)


def diagnosis_of(name, answers, config=b"{}", context=None, tls=None):
    """Play a phase that lasts until ``/metrics`` was asked once for each of the functions ``answers``."""
    asked, left = threading.Event(), list(answers)

    def metrics():
        if len(left) == 1:
            asked.set()
        return (left.pop(0) if left[1:] else left[0])()

    async def phase(order):
        order.observer.progress(PhaseProgress(Phase.RUN, 0, None, 10**9, None, 0, None))
        assert await asyncio.to_thread(asked.wait, 60)
        return recorded(name).phases[0]

    with status_ports({"/metrics": metrics, "/config": lambda: config}, context=context) as address:
        order = RunPhaseArguments(PhasePlan(Phase.RUN, None), None, None, None)
        return concluded(asyncio.run(watch_stores([address], tls, phase, order))).diagnosis


def test_metrics_and_settings_are_read_with_tls_and_without_secrets(certificates):
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificates / "ca.pem")
    context.verify_mode = ssl.CERT_REQUIRED
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(certificates / "server.pem", certificates / "server-key.pem")
    tls = TlsFiles(*(certificates / f"{name}.pem" for name in ("ca", "client", "client-key")))
    config = {"master-key": {"type": "kms", "key-id": "hunter2"}, "s3": [{"secret-access-key": "hunter2"}], "size": 4}
    answers = [lambda when=when: files()[f"slow-sync/32180.{when}.prom"] for when in ("before", "after", "after")]
    (store,) = diagnosis_of("slow-sync", answers, json.dumps(config).encode(), context, tls).stores
    assert (store.cores, round(store.mean_ns("sync") / 1e6)) == (2, 21)
    assert [*store.config.values()] == ["kms", "***", "***", "4"]


@pytest.mark.parametrize(("body", "reason"), [(None, "status 500"), (b"<html>\xff", "no metrics of TiKV")])
def test_a_wrong_answer_gives_one_line(body, reason):
    diagnosis = diagnosis_of("paused-store", [lambda: body] * 2, config=b"[1]")
    assert diagnosis.gap.startswith("no metrics from store 1 (")
    assert reason in diagnosis.gap
    assert [finding.rule for finding in diagnosis.findings] == ["slow_store"]


def test_the_result_does_not_wait_for_a_port_that_hangs():
    over = threading.Event()
    try:
        assert "no response in time" in diagnosis_of("light", [lambda: b"" if over.wait(60) else None]).gap
    finally:
        over.set()
