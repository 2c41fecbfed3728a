"""The commands with a real PD and real TiKV servers that accept only TLS with known client certificates.

``YCSBPY_PD_SERVER`` and ``YCSBPY_TIKV_SERVER`` name the programs. ``test_driver_tls`` tests the drivers with servers of
its own.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest
from realcluster import RealCluster, needs_real_programs

from ycsbpy._native.engine import HAS_TLS

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = [pytest.mark.real, needs_real_programs]
DRIVERS = [
    pytest.param("native", marks=pytest.mark.skipif(not HAS_TLS, reason="the engine was built without OpenSSL")),
    "python",
]
ENDED = "it closed the connection; perhaps it needs a client certificate or does not accept this one"


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory, certificates: Path) -> Iterator[RealCluster]:
    folder = tmp_path_factory.mktemp("secured")
    with RealCluster(folder, certificates=certificates) as made:
        yield made


def command(*words: str) -> list[str]:
    return [sys.executable, "-m", "ycsbpy", *words]


def ycsbpy(*words: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(command(*words), capture_output=True, text=True, timeout=300, check=False)
    assert "Traceback" not in done.stdout + done.stderr
    return done


def named(certificates: Path, form: str, **files: str) -> list[str]:
    """The options for the TLS files. By default, those of a known client."""
    files = files or {"ca": "ca", "cert": "client", "key": "client-key"}
    return [word for name, file in files.items() for word in form.format(name, certificates / f"{file}.pem").split()]


def on(cluster: RealCluster, certificates: Path, driver: str, **files: str) -> list[str]:
    """The properties that name the cluster."""
    options = ["-p", f"tikv.pd={cluster.pd_address}", "-p", f"tikv.driver={driver}"]
    return [*options, *named(certificates, "-p tikv.{}={}", **files)]


def small(table: str) -> list[str]:
    return ["--table", table, "--threads", "8", "-p", "recordcount=200", "-p", "dataintegrity=true"]


@pytest.mark.parametrize("driver", DRIVERS)
def test_loads_and_runs(secured: RealCluster, certificates: Path, driver: str) -> None:
    cluster, table = on(secured, certificates, driver), small(f"rows-{driver}")
    for words, ended in (
        (["load", "-P", "workloada"], "200 in .*, all successful"),
        (["run", "-P", "workloada", "-p", "operationcount=300"], "300 in .*, all successful"),
        (["run", "-P", "workloade", "-p", "operationcount=100"], "100 in .*, all successful"),
        (["verify", "data", "-P", "workloada"], "data: 200 of 200 records are there, 0 missing, 0 could not be read"),
    ):
        done = ycsbpy(*words, *cluster, *table)
        assert done.returncode == 0, done.stderr
        assert re.search(ended, done.stdout + done.stderr)


def test_commands_on_the_cluster(secured: RealCluster, certificates: Path) -> None:
    where = ["--pd", secured.pd_address, *named(certificates, "--{} {}")]
    done = ycsbpy("verify", "replication", *where)
    assert done.returncode == 0, done.stderr
    done = ycsbpy("top", "--json", *where)
    assert [store["state"] for store in json.loads(done.stdout)["stores"]] == ["Up"] * 3
    done = ycsbpy("doctor", *where)
    assert re.search(r"^ok +stores +3 of 3 are Up", done.stdout, re.MULTILINE), done.stdout
    words = on(secured, certificates, "auto")
    done = ycsbpy("shell", *words, "--json", "-c", "insert user1 field0=secret", "-c", "read user1")
    assert done.returncode == 0, done.stderr
    assert "secret" in done.stdout.splitlines()[-1]


FAULTS = {
    "another authority": (
        {"ca": "other-ca"},
        "its certificate is not accepted: unable to get local issuer certificate",
    ),
    "no certificate of the client": ({"ca": "ca"}, ENDED),
    "a client of another authority": ({"ca": "ca", "cert": "other-server", "key": "other-server-key"}, ENDED),
    "an expired client": ({"ca": "ca", "cert": "expired", "key": "expired-key"}, ENDED),
    "a client of a name that is not allowed": ({"ca": "ca", "cert": "elsewhere", "key": "elsewhere-key"}, ENDED),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_what_pd_or_the_client_refuses_is_one_line(secured: RealCluster, certificates: Path, fault: str) -> None:
    files, words = FAULTS[fault]
    line = f"ycsbpy: no PD responds: {secured.pd_address}: {words}\n"
    for driver in ("native", "python") if HAS_TLS else ("python",):
        done = ycsbpy("load", "-P", "workloada", *on(secured, certificates, driver, **files))
        assert (done.returncode, done.stderr) == (4, line)
    done = ycsbpy("verify", "replication", "--pd", secured.pd_address, *named(certificates, "--{} {}", **files))
    assert (done.returncode, done.stderr) == (4, line)


def test_a_client_without_tls_is_one_line(secured: RealCluster) -> None:
    line = (
        f"ycsbpy: no PD responds: {secured.pd_address}: "
        "it closed the connection; perhaps it needs TLS (tikv.ca, --ca)\n"
    )
    load = ["load", "-P", "workloada", "-p", f"tikv.pd={secured.pd_address}"]
    for words in (load, ["top", "--pd", secured.pd_address]):
        done = ycsbpy(*words)
        assert (done.returncode, done.stderr) == (4, line)


@pytest.mark.skipif(not HAS_TLS, reason="the engine was built without OpenSSL")
def test_a_store_is_killed_and_comes_back_under_a_load(secured: RealCluster, certificates: Path) -> None:
    table = ["--table", "killed", "--threads", "8", "-p", "recordcount=1000", "-p", "dataintegrity=true"]
    words = on(secured, certificates, "native")
    pace = ["--target", "100", "--interval", "1", "-p", "tikv.timeout=120"]
    line = command("load", "-P", "workloada", *words, *table, *pace)
    with subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as load:
        assert load.stdout is not None
        assert any(line.startswith("INSERT") for line in load.stdout)
        leading = max(secured.views(), key=lambda view: view.leaders)
        place = next(place for place, store in enumerate(secured.stores) if store.id == leading.id)
        secured.kill_store(place)
        secured.restart_store(place)
        rest = load.stdout.read()
    assert load.returncode == 0, rest
    assert re.search("Operations: 1,000 in .*, all successful", rest)
    done = ycsbpy("verify", "data", "-P", "workloada", *words, *table)
    assert "data: 1,000 of 1,000 records are there, 0 missing, 0 could not be read" in done.stdout.splitlines()
