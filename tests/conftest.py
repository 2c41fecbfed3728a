"""Fixtures and settings for all tests. ``_isolate`` keeps tests away from the user's files and settings.

Tests import the modules in ``support/`` by their names.
"""

from __future__ import annotations

import atexit
import contextlib
import gc
import os
import random
import shutil
import signal
import socket
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from _pytest.pathlib import import_path
from hypothesis import settings

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from shared_servers import SharedServers
    from tikvclusters import TikvClusters

    from ycsbpy.minicluster import MiniCluster

settings.register_profile("quick", deadline=None, print_blob=True, max_examples=25, derandomize=True)
settings.register_profile("thorough", settings.get_profile("quick"), max_examples=100)
settings.load_profile("quick")

OURS = (
    "PD_SERVER",
    "TIKV_SERVER",
    "TIDB_SERVER",
    "TIUP",
    "GO_YCSB_SOURCE",
    "NEED_ALL",
    "HDRHISTOGRAM_JAR",
    "SOAK_SECONDS",
    "DEBUG",
    "SANITIZE",
    "COVERAGE",
)
"""Variables for tests and builds, without the prefix ``YCSBPY_``."""

FOREIGN = (
    "COLUMNS",
    "LINES",
    "NO_COLOR",
    "FORCE_COLOR",
    "TERM",
    "TTY_COMPATIBLE",
    "TTY_INTERACTIVE",
    "http_proxy",
    "https_proxy",
    "all_proxy",
)
"""Variables of other programs that would change the results of tests. So would all that begin with ``PG``."""

PD_PORT = 2379


def _isolate() -> None:
    """Give this process and its children an empty home folder, their own ports and the default signal handlers."""
    if os.environ.get("YCSBPY_TIUP"):  # a real TiUP needs its folder, which contains the installed components
        os.environ.setdefault("TIUP_HOME", str(Path.home() / ".tiup"))
    else:
        os.environ.pop("TIUP_HOME", None)
    os.environ.setdefault("GOCACHE", str(Path.home() / ".cache" / "go-build"))  # an empty one would cost minutes
    os.environ.setdefault("GOPATH", str(Path.home() / "go"))
    for name in list(os.environ):
        ours = name.removeprefix("YCSBPY_") if name.startswith("YCSBPY_") else None
        if (ours is not None and ours not in OURS) or name in FOREIGN or name.lower() in FOREIGN or name[:2] == "PG":
            del os.environ[name]

    # Otherwise each of the many programs that tests start would compile the whole package again.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    sys.dont_write_bytecode = False

    home = tempfile.mkdtemp(prefix="ycsbpy-tests-")
    atexit.register(shutil.rmtree, home, ignore_errors=True)
    os.environ |= {"HOME": home, "XDG_STATE_HOME": home, "XDG_CONFIG_HOME": home, "XDG_CACHE_HOME": home}
    os.environ["PATH"] = os.pathsep.join(_without_real_tikv(folder, home) for folder in os.get_exec_path())

    offset, reserved = _reserve_ports()
    atexit.register(reserved.close)
    os.environ["YCSBPY_PORT_OFFSET"] = str(offset)

    # nohup and some CI systems start programs with ignored signals, which child processes inherit.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGHUP, signal.SIGQUIT):
        if signal.getsignal(number) is signal.SIG_IGN:
            signal.signal(
                number, lambda *_: None
            )  # still without effect here; a program that is started gets the default


def _without_real_tikv(folder: str, home: str) -> str:
    """Return a folder for PATH with the same programs, except those that playgrounds prefer to the embedded cluster."""
    hidden = {"pd-server", "tikv-server"} | (set() if os.environ.get("YCSBPY_TIUP") else {"tiup"})
    if not any(shutil.which(name, path=folder) for name in hidden):
        return folder
    links = tempfile.mkdtemp(dir=home)
    for program in Path(folder).absolute().iterdir():
        if program.name not in hidden:
            Path(links, program.name).symlink_to(program)
    return links


def _reserve_ports() -> tuple[int, socket.socket]:
    """Return an offset for TiKV's default ports that no other test process uses, and the socket that reserves it.

    The socket is bound to PD's port but does not listen. So connections are refused, and no other program can use the
    port.
    """
    for offset in range(3000, 12000, 250):  # all ports stay below the range that systems use for outgoing connections
        reserved = socket.socket()
        try:
            reserved.bind(("127.0.0.1", PD_PORT + offset))
        except OSError:
            reserved.close()
        else:
            return offset, reserved
    raise AssertionError("no free ports for the tests")


_isolate()

LONG_TIMEOUT_S = 3600
MOST_WORKERS = 16  # each needs its own ports, and 500 MB of memory with its clusters


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Start more workers than cores, because many tests wait for other processes. Start none if only files were
    selected, because this is faster for few tests."""
    if all(Path(argument.partition("::")[0]).is_file() for argument in config.args):
        return 0
    per_core = 1.5 if _only_quick(config) else 2  # each worker has to collect all tests
    return max(2, min(round(per_core * _cpus()), MOST_WORKERS))


def _cpus() -> float:
    """The CPUs that this process may use, also in a container with a limit."""
    from ycsbpy.processes.cpus import usable_cpus

    cpus: float = usable_cpus()
    with contextlib.suppress(OSError, ValueError):  # no such file, or no limit: "max"
        allowed, period = Path("/sys/fs/cgroup/cpu.max").read_text().split()
        cpus = min(cpus, int(allowed) / int(period))
    return cpus


def pytest_collection(session: pytest.Session) -> None:
    """Import every n-th of the chosen test modules first, where n is the number of workers.

    pytest rewrites the assertions of each module at its first import, which takes half of the time of the collection.
    In this way each worker rewrites a part of the modules, and finds the others in the cache.
    """
    worker = getattr(session.config, "workerinput", None)
    if worker is None:
        return
    gc.disable()  # collecting the tests makes hardly any garbage
    chosen = [Path(argument.partition("::")[0]).resolve() for argument in session.config.args]
    files = sorted(Path(__file__).resolve().parent.rglob("test_*.py"))
    files = [file for file in files if any(map(file.is_relative_to, chosen))]
    if _only_quick(session.config):
        files = list(filter(_is_quick, files))
    for path in files[int(worker["workerid"].removeprefix("gw")) :: worker["workercount"]]:
        with contextlib.suppress(Exception, pytest.skip.Exception):  # the collection reports it
            import_path(path, root=session.config.rootpath, consider_namespace_packages=False)


def pytest_collection_finish() -> None:
    """Exclude the modules and the collected tests from garbage collection, which would visit them again and again."""
    gc.freeze()
    gc.enable()


def _is_quick(file: Path) -> bool:
    """The quick tests are those of the Python code that need no server and no compiler, and those of the main job."""
    folders = file.relative_to(Path(__file__).parent).parts
    return {"integration", "minicluster", "native"}.isdisjoint(folders) or file.name == "test_main_job.py"


def _only_quick(config: pytest.Config) -> bool:
    """Whether pytest was started without a choice of tests."""
    has_usual_marks = config.getoption("markexpr") == "not long and not ondemand"
    has_no_paths = config.args_source is pytest.Config.ArgsSource.TESTPATHS
    return has_no_paths and has_usual_marks and not config.getoption("keyword")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if _only_quick(config):
        terminalreporter.line("These were the quick tests. `pytest tests` adds native code, clusters and servers.")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--not-quick", action="store_true", help="leave out what pytest runs without arguments")
    parser.addoption("--cpu-times", metavar="FILE", help="list the CPU seconds of each test in this file")
    parser.addoption("--real", action="store_true", help="give tests real clusters; .ci/real passes this")
    parser.addoption("--tiup-version", default="", help="with --real: let TiUP start playgrounds of this version")


def pytest_configure(config: pytest.Config) -> None:
    for plugin in ("fewer_cases", "left_open", "skipped_tests", "also_on_tidb"):
        config.pluginmanager.import_plugin(plugin)
    if config.getoption("cpu_times"):
        config.pluginmanager.import_plugin("cpu_times")
    config.addinivalue_line("markers", "real(only=False): .ci/real runs it; with only=True, it is skipped elsewhere")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Import only the files that have quick tests, or with ``--real`` those that have such tests."""
    if _only_quick(config) and collection_path.match("test_*.py"):
        return not _is_quick(collection_path) or None
    if config.getoption("real") and collection_path.match("test_*.py"):
        source = collection_path.read_text()
        runs_on_tikv = "shared_servers" in source and "TIKV" in source  # this parameter brings the mark with it
        return not ("mark.real" in source or runs_on_tikv) or None
    return None


@pytest.hookimpl(trylast=True)  # after pytest's own order
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Give long tests more time than the limit in ``pyproject.toml``, and skip those that lack real programs.

    Also sort the tests by their kind of server. Each worker gets consecutive tests, so few workers start a server."""
    from shared_servers import kind_of

    items.sort(key=kind_of)
    if config.getoption("not_quick"):
        items[:] = [item for item in items if item.get_closest_marker("long") or not _is_quick(item.path)]
    missing = ".ci/real runs this test"
    if config.getoption("real"):
        from realcluster import missing_programs

        missing = missing_programs()
        items.sort(key=lambda item: "playground_flags" in item.fixturenames)  # these stop the shared clusters
    for item in items:
        marks = item.iter_markers("real")
        if missing and any(config.getoption("real") or mark.kwargs.get("only") for mark in marks):
            item.add_marker(pytest.mark.skip(reason=f"it needs a real TiKV: {missing}"))
        if not item.get_closest_marker("timeout") and any(map(item.get_closest_marker, ("long", "ondemand"))):
            item.add_marker(pytest.mark.timeout(LONG_TIMEOUT_S))


_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT)


@pytest.fixture(scope="session")
def cluster() -> Iterator[MiniCluster]:
    """A mini-cluster with one store and one Region, for raw data only. Tests must leave it running."""
    yield from _running_cluster()


@pytest.fixture(scope="session")
def txn_cluster() -> Iterator[MiniCluster]:
    """Like ``cluster``, for transactional data, beside which raw work is refused."""
    yield from _running_cluster()


@pytest.fixture
def cluster_for(request: pytest.FixtureRequest) -> Callable[[str], MiniCluster]:
    """Returns the shared mini-cluster for a value of ``tikv.type``."""
    return lambda kind: request.getfixturevalue({"raw": "cluster", "txn": "txn_cluster"}[kind])


@pytest.fixture(scope="session")
def split_cluster() -> Iterator[MiniCluster]:
    """A mini-cluster with one store and three Regions, split at ``b`` and ``m``. Tests must leave it running."""
    yield from _running_cluster(b"b", b"m")


def _running_cluster(*split_keys: bytes) -> Iterator[MiniCluster]:
    from processes import no_traceback

    from ycsbpy.minicluster import MiniCluster

    with MiniCluster(stores=1, split_keys=split_keys) as running:
        yield running
        no_traceback(running)


@pytest.fixture(scope="session")
def tikv_clusters(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[TikvClusters]:
    """Starts embedded clusters, or real ones with ``--real``."""
    from tikvclusters import TikvClusters

    option = request.config.getoption
    clusters = TikvClusters(tmp_path_factory, are_real=option("real"), tiup_version=option("tiup_version"))
    with contextlib.closing(clusters):
        yield clusters


@pytest.fixture(scope="session")
def shared_servers() -> Iterator[SharedServers]:
    """Starts each kind of database server once."""
    from shared_servers import SharedServers

    with contextlib.closing(SharedServers()) as servers:
        yield servers


@pytest.fixture
def playground_flags(tikv_clusters: TikvClusters, shared_servers: SharedServers) -> list[str]:
    """The flags for an embedded playground, or for a real one with ``--real``. It gets the whole machine."""
    if tikv_clusters.are_real:
        shared_servers.close()
    tikv_clusters.close()
    return tikv_clusters.playground_flags()


@pytest.fixture(scope="session")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with certificates, see ``make_certificates``."""
    from certificates import make_certificates

    folder = tmp_path_factory.mktemp("certificates")
    make_certificates(folder)
    return folder


@pytest.fixture(autouse=True)
def _handlers() -> Iterator[None]:
    """Restore the signal handlers after each test, because a playground in the foreground ignores signals when it
    ends."""
    before = {number: signal.getsignal(number) for number in _SIGNALS}
    yield
    for number, handler in before.items():
        if signal.getsignal(number) is not handler:
            signal.signal(number, handler)


@pytest.fixture(autouse=True)
def _crashed_stores() -> Iterator[None]:
    """Fail a test during which a real store has logged a ``FATAL`` line."""
    yield
    if (module := sys.modules.get("realcluster")) and (lines := module.STORE_LOGS.new_fatal_lines()):
        pytest.fail("\n".join(["a store has crashed:", *lines]), pytrace=False)


@pytest.fixture(autouse=True)
def _seed_jitter(request: pytest.FixtureRequest) -> None:
    """Make the random pauses between retries the same in each run of a test."""
    random.seed(request.node.nodeid)


@pytest.fixture(autouse=True)
def _secrets() -> Iterator[None]:
    """Forget a test's secrets when it ends. The process would mask them in the texts of all later tests."""
    from ycsbpy.config import masking

    with pytest.MonkeyPatch.context() as patch:
        for name in ("_known_secrets", "_known_non_secrets"):
            patch.setattr(masking, name, set(getattr(masking, name)))
        yield
