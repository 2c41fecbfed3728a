"""The playground's web page, ``ycsbpy top``, and the metrics for Prometheus and Grafana, compared with PD's data."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from browser import needs_browser, off_loopback, visit
from processes import until
from standins import free_port
from terminal import CTRL_C, Terminal

import ycsbpy
from ycsbpy.cluster import Playground, Spec
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import take_snapshot
from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from collections.abc import Iterator

GRAFANA = Path(__file__).parents[5] / "docs" / "grafana" / "playground-overview.json"


@pytest.fixture(scope="module")
def playground(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Playground]:
    with ExitStack() as stack:
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        yield stack.enter_context(Playground(Spec(backend="minicluster")))


def counts(playground: Playground) -> dict[int, tuple[int, int]]:
    """Regions and leaders by store, counted from PD's list of Regions."""
    regions = take_snapshot(PdHttp(playground.endpoints)).regions
    stores = {peer.store_id for region in regions for peer in region.peers}
    return {
        store: (
            sum(any(peer.store_id == store for peer in region.peers) for region in regions),
            sum(region.leader == store for region in regions),
        )
        for store in stores
    }


def fetch(address: str) -> Any:
    with urllib.request.urlopen(address, timeout=10) as answer:
        return json.loads(answer.read())


@pytest.mark.release
def test_the_timeline_has_pds_counts(playground: Playground) -> None:
    address = playground.topology.dashboard + "/timeline.json"

    def same() -> bool:
        samples = fetch(address)["samples"]  # none before the first look
        last = samples[-1]["stores"] if samples else []
        return {s["id"]: (s["regions"], s["leaders"]) for s in last} == counts(playground)

    assert until(same, 30)


def test_the_page_shows_benchmarks(playground: Playground, monkeypatch: pytest.MonkeyPatch) -> None:
    """The playground has a minute to answer a report. After a late answer, it would get no more reports."""
    monkeypatch.setattr("ycsbpy.databases.tikv.playground.benchmark_feed.RESPONSE_TIMEOUT_S", 60.0)
    pd = {"tikv.pd": playground.endpoints[0]}
    ycsbpy.load("workloada", properties=pd, recordcount=400, target=200)  # a report each second

    def shown() -> bool:  # the report is sent by a thread
        with urllib.request.urlopen(f"{playground.topology.dashboard}/picture", timeout=10) as answer:
            return '{"title":"Operations per second","unit":"count","lines":[{"name":"load"' in answer.read().decode()

    assert until(shown, 30)


@needs_browser
@pytest.mark.parametrize("size", ["1100,900", pytest.param("400,800", marks=pytest.mark.long)])
@pytest.mark.release
def test_the_page_in_a_browser(playground: Playground, tmp_path: Path, size: str) -> None:
    def same() -> bool:
        seen = visit(playground.topology.dashboard, tmp_path, size=size)
        assert seen.console == []
        assert off_loopback(seen.asked) == []
        assert any(url.endswith("/dashboard/picture") for url in seen.asked)
        rows = re.findall(
            r'<tr data-store="(\d+)">.*?class="number regions">(\d+)<.*?class="number leaders">(\d+)<', seen.dom
        )
        return {int(store): (int(held), int(led)) for store, held, led in rows} == counts(playground)

    assert until(same, 60)


def top(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-P", "-m", "ycsbpy", "top", *arguments], capture_output=True, text=True, check=False,
        timeout=60, env=python_environment(),
    )  # fmt: skip


def test_top_in_a_pipe_looks_once(playground: Playground) -> None:
    shown = json.loads(top("--pd", playground.endpoints[0], "--json").stdout)
    assert {s["id"] for s in shown["stores"]} == set(counts(playground))
    done = top("--pd", playground.endpoints[0])
    assert done.returncode == 0
    assert done.stdout.splitlines()[0].split() == [
        "Store", "Address", "State", "Regions", "Leaders", "Size", "(MiB)", "Score",
    ]  # fmt: skip
    assert len(done.stdout.splitlines()) == 5
    assert done.stderr == ""


def test_top_without_a_pd_is_one_line() -> None:
    done = top("--pd", "127.0.0.1:1")
    assert (done.returncode, done.stdout) == (4, "")
    assert len(done.stderr.splitlines()) == 1
    assert top("--pd", "nowhere").returncode == 2


@pytest.mark.parametrize("key", [CTRL_C, pytest.param("q", marks=pytest.mark.long)], ids=["ctrl-c", "q"])
def test_top_on_a_terminal_is_live_until_a_key_ends_it(playground: Playground, key: str) -> None:
    command = [sys.executable, "-P", "-m", "ycsbpy", "top", "--pd", playground.endpoints[0], "--interval", "0.1"]
    with Terminal(command, python_environment(), width=120) as terminal:
        for _ in range(3):
            terminal.wait_for("stores Up")
        terminal.type(key)
        assert terminal.end() == 0
    assert "Traceback" not in terminal.seen
    assert "over time" in terminal.seen


def metric_names(expression: str) -> set[str]:
    return set(re.findall(r"\b(?:pd|tikv)_[a-z_]+", expression))


def exprs() -> list[str]:
    panels = json.loads(GRAFANA.read_text())["panels"]
    return [target["expr"] for panel in panels for target in panel["targets"]]


def test_grafanas_panels_ask_for_what_there_is(playground: Playground) -> None:
    served = ""
    for target in (one.status_address for one in playground.topology.instances):
        with urllib.request.urlopen(f"http://{target}/metrics", timeout=10) as answer:
            served += answer.read().decode()
    there = set(re.findall(r"^([a-z_]+)[{ ]", served, re.MULTILINE))
    wanted = {name for expr in exprs() for name in metric_names(expr)}
    assert wanted
    assert wanted <= there
    types = set(re.findall(r'type="([^"]+)"', served))
    asked = {one for expr in exprs() for each in re.findall(r'type=~?"([^"]+)"', expr) for one in each.split("|")}
    assert asked <= types


@pytest.mark.long
@pytest.mark.skipif(shutil.which("prometheus") is None, reason="no prometheus in PATH")
def test_prometheus_itself_scrapes_the_playground(playground: Playground, tmp_path: Path) -> None:
    port = free_port()
    quick = tmp_path / "prometheus.yml"
    quick.write_text(Path(playground.topology.prometheus).read_text().replace("15s", "1s"))
    command = [
        "prometheus", f"--config.file={quick}", f"--storage.tsdb.path={tmp_path / 'data'}",
        f"--web.listen-address=127.0.0.1:{port}", "--log.level=warn",
    ]  # fmt: skip
    with (tmp_path / "log").open("wb") as log:
        running = subprocess.Popen(command, stdout=log, stderr=log)
    try:

        def query(expr: str) -> list[dict[str, Any]]:
            given = urllib.parse.urlencode({"query": expr})
            try:
                found: list[dict[str, Any]] = fetch(f"http://127.0.0.1:{port}/api/v1/query?{given}")["data"]["result"]
            except urllib.error.HTTPError as not_ready:
                not_ready.close()
                return []
            except OSError:
                return []
            return found

        assert until(lambda: sorted(one["value"][1] for one in query("up")) == ["1"] * 4, 60), (
            tmp_path / "log"
        ).read_text()

        def same() -> bool:
            found = query('sum by (store) (pd_scheduler_store_status{type="region_count"})')
            return {int(one["metric"]["store"]): int(one["value"][1]) for one in found} == {
                store: held for store, (held, _) in counts(playground).items()
            }

        assert until(same, 60)
        assert len(query('tikv_raftstore_region_count{type="region"}')) == 3
    finally:
        running.terminate()
        running.wait(30)
