"""Every command block of README and docs is run as it stands there.

Blocks of ``sh``, ``bash``, ``zsh`` and ``fish`` are scripts: each runs in a folder of its own, with ``ycsbpy`` on PATH
and a cluster where the text has one. What is too large for a test or is not there is replaced (``INSTEAD``), and what
is not run says why (``NOT_RUN``); both lists hold nothing that no block has.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from textwrap import indent
from typing import TYPE_CHECKING, NamedTuple

import pytest
from click.testing import CliRunner
from manual import join_lines
from processes import no_traceback
from servers import PostgreSQL, Redis

from ycsbpy import load
from ycsbpy.cli.app import app
from ycsbpy.config import load_config
from ycsbpy.minicluster import MiniCluster
from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.long

PROJECT = Path(__file__).parents[3]
PAGES = [PROJECT / "README.md", *sorted((PROJECT / "docs").rglob("*.md")), PROJECT / "examples/plugin/README.md"]
SHELLS = {"sh": ["bash", "-euo", "pipefail", "-c"], "bash": ["bash", "-euo", "pipefail", "-c"],
          "zsh": ["zsh", "-f", "-e", "-c"], "fish": ["fish", "--no-config", "-c"]}  # fmt: skip
BEFORE = {"zsh": "autoload -U compinit; compinit -u\n"}

INSTEAD = {
    "10.0.1.5:2379": "{pd}",
    "--duration 2m": "--duration 2s",
    "--duration 10s": "--duration 1s",
    '"$BUILD"': "tonight",
    "tikv.pd=127.0.0.1:2379": "tikv.pd={pd}",
    "--pd pd1:2379": "--pd {pd}",
    "--during ./kill-store.sh": "--during true --duration 10m",
    "--target 1000 --steady 20s": "--target 100 --steady 5s",
    "recordcount=1000000": "recordcount=2000",
    "recordcount=100000": "recordcount=3000",
    "operationcount=10000)": "operationcount=1000)",
    "--region-split-size 4MB": "--region-split-size 256KB",
    "--region-split-size 16MB": "--region-split-size 256KB",
    "--ingest": "--ingest -p dropdata=true",  # the tests' cluster has records
    "verify balance": "verify balance --stable 1",
    "pip install ./examples/plugin": "{pip} {plugin}",
    "--store 4 ": """--store "$(ycsbpy playground display --json | {last_store})" """,
}  # fmt: skip
"""What stands there → what is run."""

URLS = {
    "postgres://bench@db1/test": (PostgreSQL, "postgres://root@{address}/postgres"),
    "redis://db3": (Redis, "redis://{address}"),
}
"""The URLs in the text → the server that is started for each, and its URL."""
SHORTER_ON_SERVERS = {
    "recordcount=1000000": "recordcount=200",
    "recordcount=1_000_000": "recordcount=200",
    "accounts=1000000": "accounts=200",
    "--threads 200": "--threads 4",
    "--threads 64": "--threads 4",
    "--threads 32": "--threads 4",
    "recordcount=500000": "recordcount=2000",
    "--duration 1m": "-p operationcount=100",
    "--duration 5s --repeat 3": "-p operationcount=100",
    "--duration 10s": "--duration 1s",
    "--duration 20s": "--duration 1s",
    "1,8,64": "1,4",
    "--target 1000": "--target 100",
    "'READ.p99<5ms' --slo 'errors<0.1%' --slo 'rate>=99%'": "'READ.p99<50s' --slo 'errors<0.1%' --slo 'rate>=1%'",
    "'5s:500, 10s:2000, 0s:1000, 10s:1000, 5s:0'": "'1s:100, 0s:50, 1s:50'",
    "'READ.p99 < 20ms'": "'READ.p99 < 1s' --minutes 0.5 --max-rate 100",
    # On a busy machine, the client lacks a core, and then no threshold can be proven.
    "'rate -40%' --fail-on 'p50 +70%'": "'rate -99%' --fail-on 'p50 +100000%' --allow-inconclusive",
}
PGBENCH_TABLE = (
    "CREATE TABLE IF NOT EXISTS pgbench_accounts AS SELECT aid, 0 AS abalance FROM generate_series(1, 200) AS aid"
)
"""Stands for ``pgbench -i``."""

ELSEWHERE = {
    **dict.fromkeys(
        [
            "docs/reference/connections.md",
            *(f"docs/databases/{name}.md" for name in ("mysql", "redis", "etcd", "mongodb")),
        ],
        "it needs database servers; tests/databases starts them",
    ),
    "docs/guide/regressions.md": "it needs two builds; test_own_stores.py has commands like these",
    "docs/guide/own-traffic.md": "it needs an application and two servers; test_imported_runs.py imports and runs",
    "docs/guide/cost.md": "test_statement_costs.py follows it to its failed gate",
    "docs/guide/scenarios.md": "test_sql_models.py runs the lesson",
    "docs/reference/keys.md": "test_scenario_commands.py runs its commands",
    "docs/coming-from/go-tpc.md": "it needs a TiDB; test_sql_models.py has commands like these",
    "docs/coming-from/sysbench.md": "it needs a TiDB and sysbench; test_oltp.py has commands like these",
    "docs/coming-from/ycsb.md": "it needs database servers; test_java_command_lines.py has commands like these",
    "docs/databases/tidb.md": "it needs a TiDB; .ci/real starts one",
    "docs/guide/install.md": "it installs from the network; .ci/run and .ci/try-wheel have commands like these",
    "docs/reference/kubernetes.md": "it needs a Kubernetes cluster",
    "docs/reference/workers.md": "it needs machines; test_dask_workers.py has a scheduler and workers",
    "docs/reference/platforms.md": "it builds wheels, as .ci/run full does",
}
"""Pages whose commands are not run, unless they have one of the ``URLS``."""

NOT_RUN = {
    "python3 -m venv .venv && .venv/bin/python -m pip install . && .venv/bin/ycsbpy load -P workloada":
        "it installs from the network; .ci/run runs this line as it is",
    "python3 -m venv .venv && .venv/bin/python -m pip install -e '.[test]' && .venv/bin/python -m pytest":
        "it would run the tests that run it; .ci/run runs this line as it is",
    "ycsbpy walk --more-records 100000 --region-split-size 4MB --report walk.html":
        "a minute by itself; tests/commands/integration/test_walk.py walks with fewer records",
    "ycsbpy playground                                     # three stores, until Ctrl-C":
        "it does not end; tests/databases/tikv/playground/integration/test_playground.py ends it by Ctrl-C",
    "ycsbpy chaos --backend minicluster                # one minute on the embedded cluster":
        "tests/commands/integration/test_chaos.py runs it for a shorter time",
    "ycsbpy chaos --transactions                       # the same with transactions":
        "the same",
    "ycsbpy chaos --backend binaries --seconds 600     # with pd-server and tikv-server from PATH":
        "it needs the real programs",
    "ycsbpy run mystore:MyStore -P workloada --threads 4": "tests/drivers/test_user_drivers.py saves and runs the file",
}  # fmt: skip
"""Lines that are left out."""

WITH_OWN_TESTS = {"docs/guide/cost.md", "docs/guide/scenarios.md"}
"""Pages of ``ELSEWHERE`` whose commands are not run although they have one of the ``URLS``."""

IN_ONE = {"docs/guide/tikv-tutorial.md"}
"""Pages whose blocks go on from each other: they are run as one."""


class Block(NamedTuple):
    """A fenced block; ``prints`` is the block of text after it that says what it prints."""

    page: str
    line: int
    language: str
    text: str
    prints: str = ""


def blocks_of(path: Path) -> Iterator[Block]:
    text = path.read_text()
    fence = re.compile(r"^```(\w*)\n(.*?)^```$(?:\n\nprints\n\n```text\n(.*?)^```$)?", re.MULTILINE | re.DOTALL)
    for found in fence.finditer(text):
        line = text.count("\n", 0, found.start()) + 2
        yield Block(path.relative_to(PROJECT).as_posix(), line, found[1], join_lines(found[2]), found[3] or "")


def joined(blocks: list[Block]) -> list[Block]:
    if not blocks or blocks[0].page not in IN_ONE:
        return blocks
    return [blocks[0]._replace(text="".join(block.text for block in blocks if block.language == blocks[0].language))]


BLOCKS = [block for path in PAGES for block in joined(list(blocks_of(path)))]
COMMANDS = [block for block in BLOCKS if block.language in SHELLS]


def to_run(block: Block) -> str:
    """The block without the lines that are not run."""
    return "".join(line for line in block.text.splitlines(keepends=True) if line.strip() not in NOT_RUN)


SIGNS_OF_SERVERS = (*URLS, "compare old.json", "old*.json", "results/")
WITH_URLS = [block for block in COMMANDS if any(word in block.text for word in SIGNS_OF_SERVERS)]
"""The blocks that name a database server, or its reports. Those of a page go on from each other."""
RUN = [block for block in COMMANDS if block.page not in ELSEWHERE and block not in WITH_URLS and to_run(block).strip()]


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """A checkout of sorts: ``ycsbpy`` on PATH and in ``.venv``; no playground stays when a block fails half-way."""
    for place in (tmp_path / "bin", tmp_path / ".venv" / "bin"):
        place.mkdir(parents=True)
        program = place / "ycsbpy"
        program.write_text(f"#!{sys.executable} -P\nfrom ycsbpy.cli.entry import main\nmain()\n")
        program.chmod(0o755)
    (tmp_path / ".venv" / "bin" / "activate").touch()
    (tmp_path / ".config" / "fish" / "completions").mkdir(parents=True)
    yield tmp_path
    if any(tmp_path.glob("state/ycsbpy/playgrounds/*")):
        clean = [tmp_path / "bin" / "ycsbpy", "clean", "--all"]
        subprocess.run(clean, env=environment(tmp_path), check=False, timeout=120)


@pytest.fixture
def loaded() -> Iterator[MiniCluster]:
    """A new cluster with records, which some pages need. Another test's transactions would forbid ``--pre-split``."""
    with MiniCluster(stores=1) as cluster:
        load("workloada", properties={"tikv.pd": cluster.pd_address}, recordcount=3000, threadcount=16)
        yield cluster
        no_traceback(cluster)


def environment(folder: Path) -> dict[str, str]:
    found = python_environment()
    found["PYTHONPATH"] += os.pathsep + str(folder / "site")
    return {
        **found,
        "PATH": f"{folder / 'bin'}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(folder),
        "XDG_STATE_HOME": str(folder / "state"),
        "XDG_CONFIG_HOME": str(folder / ".config"),
    }


def replaced(text: str, cluster: MiniCluster, folder: Path) -> str:
    pip = f"{sys.executable} -m pip install -q --disable-pip-version-check --no-deps --no-index --no-build-isolation"
    last = f'{sys.executable} -c \'import json, sys; print(json.load(sys.stdin)["rows"][-1]["store_id"])\''
    values = {
        "last_store": last,
        "pd": cluster.pd_address,
        "pip": f"{pip} --target {folder / 'site'}",
        "plugin": str(folder / "plugin"),
    }
    for written, instead in INSTEAD.items():
        text = text.replace(written, instead.format(**values))
    return text


@pytest.mark.parametrize("block", RUN, ids=lambda block: f"{block.page}:{block.line}")
@pytest.mark.release
def test_commands(block: Block, loaded: MiniCluster, folder: Path) -> None:
    shell = SHELLS[block.language]
    if shutil.which(shell[0]) is None:
        pytest.skip(f"{shell[0]} is not installed")
    if "examples/plugin" in block.text:
        pytest.importorskip("setuptools", reason="the package is built without fetching anything")
        shutil.copytree(PROJECT / "examples" / "plugin", folder / "plugin")
    script = BEFORE.get(block.language, "") + replaced(to_run(block), loaded, folder)
    done = subprocess.run(
        [*shell, script], cwd=folder, env=environment(folder), capture_output=True, text=True, check=False,
        stdin=subprocess.DEVNULL,
    )  # fmt: skip
    assert done.returncode == 0, f"{script}\n{done.stdout}\n{done.stderr}"
    assert "Traceback" not in done.stdout + done.stderr
    if block.prints:
        assert done.stdout == block.prints


def shorter(text):
    for written, instead in SHORTER_ON_SERVERS.items():
        text = text.replace(written, instead)
    return text


@pytest.mark.parametrize("page", sorted({block.page for block in WITH_URLS} - WITH_OWN_TESTS))
@pytest.mark.release
def test_commands_on_database_servers(page, folder):
    script = shorter("".join(block.text for block in WITH_URLS if block.page == page))
    if "-P workloada" in script and "ycsbpy load" not in script:  # the page uses the table of the first benchmark
        script = "ycsbpy load postgres://bench@db1/test -P workloada -p recordcount=200\n" + script
    [written] = [url for url in URLS if url in script]
    kind, url = URLS[written]
    to_save = re.compile(r"Save\sthis\sas\s`(\w+\.\w+)`:\n\n```(?:python|sql)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
    with kind() as server:
        for name, source in to_save.findall((PROJECT / page).read_text()):
            (folder / name).write_text(shorter(source))
            if "pgbench_accounts" in source:
                server.sql(PGBENCH_TABLE)
        script = script.replace(written, url.format(address=server.address))
        done = subprocess.run(
            [*SHELLS["sh"], script], cwd=folder, env=environment(folder), capture_output=True, text=True, check=False,
            stdin=subprocess.DEVNULL,
        )  # fmt: skip
    assert done.returncode == 0, f"{script}\n{done.stdout}\n{done.stderr}"


@pytest.mark.parametrize(
    "block",
    [block for block in BLOCKS if block.language == "properties"],
    ids=lambda block: f"{block.page}:{block.line}",
)
def test_properties_are_ones_that_there_are(block: Block, tmp_path: Path) -> None:
    (tmp_path / "block").write_text(block.text)
    assert load_config(user_file=tmp_path / "block").non_default()


@pytest.mark.release
def test_the_library_page_in_a_notebook(folder: Path) -> None:
    """Its blocks go on from each other, on a thread whose event loop runs."""
    needed = {"to_pandas": "pandas", "plot()": "matplotlib"}
    text = "".join(
        block.text
        for block in blocks_of(PROJECT / "docs/guide/library.md")
        if block.language == "python"
        and "tcp://" not in block.text  # there is no Dask cluster
        and all(find_spec(package) for word, package in needed.items() if word in block.text)
    )
    assert 'summary.p99("READ")' in text
    cell = f"import asyncio\nasync def cell():\n{indent(text, '    ')}\nasyncio.run(cell())"
    done = subprocess.run(
        [sys.executable, "-P", "-c", cell], cwd=folder, env=environment(folder), capture_output=True, text=True,
        check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr


def test_the_examples_of_plugins() -> None:
    texts = [block.text for block in blocks_of(PROJECT / "docs/reference/plugins.md") if block.language == "python"]
    assert texts
    for text in texts:
        exec(text, {})


def test_commands_that_are_not_run_have_valid_flags() -> None:
    ours = [line.partition("#")[0].split() for line in NOT_RUN if line.removeprefix(".venv/bin/").startswith("ycsbpy ")]
    assert ours
    for words in ours:
        assert CliRunner().invoke(app, [*words[1:], "--help"]).exit_code == 0


def test_most_blocks_are_run_and_nothing_is_listed_that_is_not_there() -> None:
    assert len(COMMANDS) >= 14
    assert len({*RUN, *WITH_URLS}) >= sum(block.page not in ELSEWHERE for block in COMMANDS) - 6
    text = "".join(block.text for block in COMMANDS)
    lines = {line.strip() for line in text.splitlines()}
    assert [written for written in INSTEAD if written not in text] == []
    assert [line for line in NOT_RUN if line not in lines] == []
    assert all(block.language for block in BLOCKS), "a fenced block that does not say what it is"
