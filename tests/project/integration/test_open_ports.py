"""Each command listens where docs/reference/security.md says, and nowhere else."""

import contextlib
import ipaddress
import os
import re
import shlex
import socket
import subprocess
import sys
import time
from pathlib import Path

import psutil
import pytest
from processes import reserved_port

import ycsbpy
from ycsbpy.cli.app import COMMANDS

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")]

PAGE = Path(__file__).parents[3] / "docs/reference/security.md"
SMALL = "-P workloada -p recordcount=20"
RUN = f"{SMALL} --duration 1s --target 20"
EMBEDDED = "--backend minicluster"
RELEASE = pytest.mark.release
LINES = [
    f"run {RUN}",
    f"run memory {RUN} --workers 2",
    f"run memory {RUN} --metrics-listen 127.0.0.1:PORT",
    f"playground {EMBEDDED} --kv 1",
    *(
        pytest.param(line, marks=RELEASE)
        for line in (
            f"load {SMALL}",
            f"capacity {SMALL} --slo p99<1s --minutes 0.5 --max-rate 100",
            f"sweep {RUN} --vary threads=1",
            f"sweep memory {RUN} --vary threads=2 --workers 2",
            "replay trace.csv",
            "import monitor.log -o app.py",
            "shell -c 'read k'",
            f"walk {EMBEDDED} --records 100 --more-records 100 --add 1",
            f"chaos {EMBEDDED} --seconds 5 --records 20 --threads 2",
            "ceiling --seconds 0.2",
            f"explain {SMALL}",
            f"trace {SMALL}",
            f"verify data {SMALL}",
            "drop --yes",
            "merge result.json",
            "report result.json",
            "compare result.json result.json",
            "top --once",
            "properties",
            "doctor",
            "completion bash",
            "clean nothing",
        )
    ),
]
ENOUGH = {"playground": "Dashboard:", "walk": "waiting: 1 Region"}
"""These are stopped when they have written this."""
NO_CLUSTER = ("verify", "drop", "top", "clean")
"""These end with an error."""
MOST_RUNS = 5
"""Polling can miss a short-lived listener, so a command is retried. An undocumented listener fails in any run."""


def documented(words):
    """What the page says for a command line."""
    table = PAGE.read_text().partition("| Command or flag | What listens |\n| --- | --- |\n")[2].partition("\n\n")[0]
    found = set()
    for row in table.splitlines():
        names, kinds = row.strip("|").split("|")
        has_database = "memory" in words and "find no cluster" in names
        if not has_database and any(set(name.split()) <= set(words) for name in re.findall("`(.+?)`", names)):
            found.update(kinds.strip().split(", "))
    return found


def listeners(process):
    """The addresses on which a process accepts connections or datagrams."""
    for one in process.net_connections("all"):
        if one.family == socket.AF_UNIX:
            if one.laddr:  # also accepted connections, which have the address of their listener
                yield one.laddr
        elif one.status == psutil.CONN_LISTEN or (one.type == socket.SOCK_DGRAM and not one.raddr and one.laddr.port):
            yield one.laddr


def kind_of(process, address, metrics_port):
    """The page's word for a listener, which must be on loopback or in a private folder."""
    program = " ".join(process.cmdline())
    if isinstance(address, str):
        folder = Path(process.cwd(), address).parent
        assert any(not one.stat().st_mode & 0o077 for one in (folder, *folder.parents)), address
    else:
        ip = ipaddress.ip_address(address.ip)
        assert (getattr(ip, "ipv4_mapped", None) or ip).is_loopback, address
    if "null_cluster" in program:
        return "stand-in stores"
    if role := re.search(r"ycsbpy\.minicluster\S* (pd|store)", program):
        return {"pd": "PD", "store": "stores"}[role[1]]
    if isinstance(address, str):
        return "commands" if Path(address).name == "control.sock" else address
    offset = int(os.environ["YCSBPY_PORT_OFFSET"])
    return {metrics_port: "metrics", 9528 + offset: "dashboard"}.get(address.port, f"port {address.port} of {program}")


def opened(words, folder, metrics_port):
    """Run a command, and collect what it and its children listen on."""
    found = {}
    log = folder / "log"
    with log.open("w") as output:
        pipes = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        command = psutil.Popen([sys.executable, "-m", "ycsbpy", *words], cwd=folder, **pipes)
    deadline = time.monotonic() + 240
    try:
        while command.poll() is None:
            assert time.monotonic() < deadline, log.read_text()
            is_ready = words[0] in ENOUGH and ENOUGH[words[0]] in log.read_text()
            with contextlib.suppress(psutil.Error, FileNotFoundError):  # one has just ended
                for process in (command, *command.children(recursive=True)):
                    for address in listeners(process):
                        if process.cmdline():
                            found[address] = kind_of(process, address, metrics_port)
            if is_ready:
                break
            time.sleep(0.05)
    finally:
        with contextlib.suppress(psutil.Error):
            command.terminate()
        code = command.wait()
    assert code == 0 or words[0] in (*NO_CLUSTER, *ENOUGH, "capacity", "doctor", "compare", "merge"), log.read_text()
    return found


@pytest.mark.parametrize("line", LINES)
@pytest.mark.release
def test_a_command_opens_what_the_page_says(line, tmp_path):
    (tmp_path / "trace.csv").write_text("key,op,size\na,SET,10\n")
    (tmp_path / "monitor.log").write_text('1700000000.000001 [0 127.0.0.1:50000] "GET" "a"\n' * 3)
    ycsbpy.run("workloada", database="memory", recordcount=10, operationcount=10, save=tmp_path / "result.json")
    with reserved_port() as port:
        words = shlex.split(line.replace("PORT", str(port)))
        seen = set()
        for _ in range(MOST_RUNS):
            seen.update(opened(words, tmp_path, port).values())
            if seen >= documented(words):
                break
        assert seen == documented(words)


def test_every_command_is_tried():
    assert {(line if isinstance(line, str) else line.values[0]).split()[0] for line in LINES} == set(COMMANDS)
