"""The checks of ``ycsbpy doctor``. Each check is a function that returns its results.

This module imports nothing that needs a native module, so that it can report missing ones. A check is *needed* if
ycsbpy cannot work without it, or if the user asked for it, for example by naming a PD. Other problems are reported but
do not make the command fail.
"""

from __future__ import annotations

import enum
import importlib
import importlib.metadata
import os
import platform
import re
import shutil
import subprocess
import tempfile
import time
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.cli.system_info import native_modules
from ycsbpy.config import TikvSettings, load_config
from ycsbpy.errors import ClusterError, UsageError, YcsbpyError, did_you_mean
from ycsbpy.processes.cpus import cpu_quota, usable_cpus
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.config.tls import TlsFiles

__all__ = ["Check", "State", "clock", "cores", "drivers", "environment", "folders", "installed", "open_files", "pd",
           "programs", "settings"]  # fmt: skip

FILES_WANTED = 1024
"""The recommended minimum open-file limit, enough for a few hundred connections."""
SPACE_WANTED = 1 << 30
"""The recommended minimum free disk space for an embedded cluster's data, in bytes."""
SLOW_CLOCKS = ("hpet", "acpi_pm", "jiffies", "refined-jiffies", "pit")
PROGRAMS = {"tiup": "--version", "pd-server": "-V", "tikv-server": "-V"}
"""The programs that playgrounds run, each with the flag that prints its version."""
READINGS = 2_000
OTHER_VARIABLES = (
    "YCSBPY_OWN_CLUSTERS", "YCSBPY_PORT_OFFSET", "YCSBPY_SUPERVISOR",
    "YCSBPY_COVERAGE", "YCSBPY_DEBUG", "YCSBPY_PORTABLE", "YCSBPY_SANITIZE", "YCSBPY_STATIC",
    "YCSBPY_TLS",
    "YCSBPY_GO_YCSB", "YCSBPY_PD_SERVER", "YCSBPY_SOAK_SECONDS", "YCSBPY_TIKV_SERVER",
)  # fmt: skip
"""Known environment variables that set no flag. They configure the program, its build, tests or benchmarks."""

_REQUIREMENT = re.compile(r"([A-Za-z0-9._-]+)([^;]*)(?:;(.*))?")
_RELEASE = re.compile(r"Release Version:\s*(\S+)")


class State(enum.StrEnum):
    """The outcome of a ``doctor`` check."""

    OK = "ok"
    NOTE = "note"  # missing, but not needed
    WARN = "warn"  # works, but may cause problems
    FAIL = "fail"


@dataclass(frozen=True, slots=True)
class Check:
    """The result of one ``doctor`` check. If a ``needed`` check fails, the command exits with ``exit_code``."""

    name: str
    state: State
    text: str
    details: Mapping[str, Any] = field(default_factory=dict)
    needed: bool = False
    exit_code: int = 1

    def to_json(self) -> dict[str, Any]:
        return {"name": self.name, "state": str(self.state), "text": self.text, "needed": self.needed, **self.details}


def installed() -> list[Check]:
    """Check ycsbpy, its native modules and the required packages."""
    python = f"{platform.python_implementation()} {platform.python_version()} ({platform.python_compiler()})"
    checks = [Check("ycsbpy", State.OK, f"{__version__}, {python}, {platform.system()} {platform.machine()}")]
    for module in native_modules():
        problem = "" if not module.built else _import_problem(f"ycsbpy._native.{module.name}")
        needed = module.name in ("workload", "recording")
        state = State.FAIL if problem or (needed and not module.built) else State.OK if module.built else State.NOTE
        by = f"built by {module.compiler}" if module.compiler else "built"
        text = problem or (by if module.built else module.why)
        checks.append(Check(f"native {module.name}", state, text, {"compiler": module.compiler}, needed=needed))
    return [*checks, *_packages()]


def _import_problem(name: str) -> str:
    try:
        importlib.import_module(name)
    except ImportError as error:
        return " ".join(str(error).split())
    return ""


def _packages() -> list[Check]:
    try:
        required = importlib.metadata.requires("ycsbpy") or []
    except importlib.metadata.PackageNotFoundError:
        return [Check("packages", State.NOTE, "ycsbpy runs from a source folder and is not installed")]
    versions: dict[str, str] = {}
    missing = []
    for line in required:
        requirement = _REQUIREMENT.match(line)
        if requirement is None or (requirement[3] and "extra ==" in requirement[3]):
            continue
        try:
            versions[requirement[1]] = importlib.metadata.version(requirement[1])
        except importlib.metadata.PackageNotFoundError:
            if not requirement[3]:  # a requirement with a marker only applies to some Python versions
                missing.append(requirement[1])
    text = ", ".join(f"{name} {version}" for name, version in versions.items())
    if missing:
        return [Check("packages", State.FAIL, f"missing: {', '.join(missing)}", versions, needed=True)]
    return [Check("packages", State.OK, text, {"versions": versions})]


def settings(user_file: Path | None) -> tuple[Check, Config]:
    """Check the user's default properties file.

    Return the result and the file's configuration, or the default configuration if the file is invalid.
    """
    if user_file is None:
        return Check("settings", State.NOTE, "you have no properties file of your own"), load_config()
    try:
        config = load_config(user_file=user_file)
        TikvSettings.from_config(config)  # also checks the certificate files
    except YcsbpyError as error:
        return Check("settings", State.FAIL, str(error), needed=True, exit_code=error.exit_code), load_config()
    written = sorted(name for name in config.settings if config.was_set(name))
    return Check("settings", State.OK, f"{user_file} sets {', '.join(written) or 'nothing'}"), config


def environment(variables: Iterable[str], given: Mapping[str, str] = os.environ) -> list[Check]:
    """Check the environment variables that begin with YCSBPY_."""
    known = sorted({*variables, *OTHER_VARIABLES})
    ours = sorted(name for name in given if name.startswith("YCSBPY_"))
    unknown = [name for name in ours if name not in known]
    checks = [Check(name, State.WARN, f"unknown variable{did_you_mean(name, known)}") for name in unknown]
    used = [name for name in ours if name in known]
    return checks + ([Check("environment", State.OK, f"set: {', '.join(used)}")] if used else [])


def drivers(config: Config) -> list[Check]:
    """Check that each driver can be imported and supports the user's default properties."""
    try:
        from ycsbpy.drivers.registry import DATABASE_TIKV, choose_driver, driver_names
        from ycsbpy.drivers.server_names import aliases
    except ImportError as error:  # a native module is missing
        return [Check("drivers", State.FAIL, " ".join(str(error).split()), needed=True)]
    checks = [_driver(name, config) for name in driver_names() if name not in (DATABASE_TIKV, *aliases())]
    try:
        choice = choose_driver(DATABASE_TIKV, config)
    except YcsbpyError as error:
        return [*checks, Check("tikv.driver", State.FAIL, str(error), needed=True, exit_code=error.exit_code)]
    reason = f": {choice.reason}" if choice.reason else ", set in your file" if config.was_set("tikv.driver") else ""
    text = f"{choice.name}{reason}"
    return [*checks, Check("tikv.driver", State.OK, text, {"driver": choice.name})]


def _driver(name: str, config: Config) -> Check:
    from ycsbpy.databases.tikv.driver import TikvDriver
    from ycsbpy.drivers.registry import driver_class
    from ycsbpy.drivers.server_names import SERVER_DRIVERS, incomplete_extra

    try:
        driver = driver_class(name)
    except YcsbpyError as error:
        return Check(f"driver {name}", State.NOTE, str(error))
    is_our_server = name in SERVER_DRIVERS and driver.__module__.startswith("ycsbpy.")
    if is_our_server and (lacking := incomplete_extra(name)):
        return Check(f"driver {name}", State.WARN, lacking)
    if not issubclass(driver, TikvDriver):
        return Check(f"driver {name}", State.OK, "works")
    if refused := driver.refusals(TikvSettings.from_config(config)):
        reasons = "; ".join(f"{prop}: {why}" for prop, why in refused.items())
        return Check(f"driver {name}", State.NOTE, reasons)
    version = __version__ if driver.package == "ycsbpy" else importlib.metadata.version(driver.package)
    return Check(f"driver {name}", State.OK, f"works, by {driver.package} {version}")


def open_files() -> Check:
    """Check the limit of open files, which also limits connections. Commands raise the soft limit to the hard one."""
    try:
        import resource
    except ImportError:
        return Check("open files", State.NOTE, "the limit is unknown on this system")
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    details = {"soft": soft, "hard": hard}
    if hard != resource.RLIM_INFINITY and hard < FILES_WANTED:
        text = f"only {hard}, which is few for many connections; raise the hard limit (ulimit -Hn)"
        return Check("open files", State.WARN, text, details)
    return Check("open files", State.OK, "no limit" if hard == resource.RLIM_INFINITY else f"up to {hard}", details)


def cores() -> Check:
    """Check how many CPU cores this process may use."""
    usable = usable_cpus()
    details: dict[str, Any] = {"usable": usable, "present": os.cpu_count(), "quota": cpu_quota()}
    text = f"{usable} of {details['present']}"
    if details["quota"] is not None and details["quota"] < usable:
        return Check(
            "cores", State.WARN, f"{text}, and a quota of {details['quota']:g}: threads are throttled", details
        )
    if usable == 1:
        return Check("cores", State.WARN, f"{text}: the client and the servers share one core", details)
    return Check("cores", State.OK, text, details)


def clock(folder: Path = Path("/sys/devices/system/clocksource/clocksource0")) -> Check:
    """Check the clock's source, its resolution, and how long it takes to read it from Python."""
    info = time.get_clock_info("monotonic")
    try:
        source = (folder / "current_clocksource").read_text().strip()
    except OSError:
        source = ""
    readings = [time.monotonic_ns() for _ in range(READINGS)]
    cost = (readings[-1] - readings[0]) / (READINGS - 1)
    steps = [later - earlier for earlier, later in pairwise(readings) if later > earlier]
    details: dict[str, Any] = {
        "clocksource": source,
        "implementation": info.implementation,
        "resolution_ns": round(info.resolution * 1e9),
        "smallest_step_ns": min(steps, default=0),
        "reading_ns": round(cost),
    }
    text = f"{source or platform.system()}, {info.implementation}, resolution {details['resolution_ns']} ns, "
    text += f"smallest step {details['smallest_step_ns']} ns, {cost:.0f} ns per reading"
    if source in SLOW_CLOCKS:
        return Check("clock", State.WARN, f"{text}; {source} is slow to read; tsc is faster", details)
    if details["resolution_ns"] > 1_000:
        return Check("clock", State.WARN, f"{text}; too coarse to measure microseconds", details)
    return Check("clock", State.OK, text, details)


def folders(state: Path) -> list[Check]:
    """Check that the state folder and the temporary folder are writable and have enough space."""
    checks = []
    for name, folder in (("state folder", state), ("temporary folder", Path(tempfile.gettempdir()))):
        there = next(path for path in (folder, *folder.parents) if os.access(path, os.F_OK))
        free = shutil.disk_usage(there).free
        details = {"folder": str(folder), "free_bytes": free}
        if not os.access(there, os.W_OK) or not there.is_dir():  # system accounts have the home /dev/null
            checks.append(Check(name, State.FAIL, f"{folder} cannot be written", details, needed=True, exit_code=4))
        elif free < SPACE_WANTED:
            checks.append(Check(name, State.WARN, f"{folder}, only {free / (1 << 20):,.0f} MiB free", details))
        else:
            checks.append(Check(name, State.OK, f"{folder}, {free / (1 << 30):,.1f} GiB free", details))
    return checks


def programs() -> list[Check]:
    """Check for TiUP and TiKV programs on PATH, and show which backend a playground would use."""
    from ycsbpy.cluster.backends import choose
    from ycsbpy.cluster.topology import Spec

    checks = [_program(name, flag) for name, flag in PROGRAMS.items()]
    backend, why = choose(Spec())
    return [*checks, Check("playground", State.OK, f"{backend}: {why}", {"backend": backend})]


def _program(name: str, flag: str) -> Check:
    path = shutil.which(name)
    if path is None:
        return Check(name, State.NOTE, "not on PATH", {"path": None})
    try:
        completed = subprocess.run([path, flag], capture_output=True, timeout=30, check=False, text=True)
    except (OSError, subprocess.TimeoutExpired) as error:
        return Check(name, State.WARN, f"{path} cannot be run: {error}", {"path": path})
    output = completed.stdout or completed.stderr
    release = _RELEASE.search(output)
    version = release[1] if release else (output.split() or ["of unknown version"])[0]
    return Check(name, State.OK, f"{path}, {version}", {"path": path, "version": version})


async def pd(given: tuple[str, ...], config: Config, tls: TlsFiles | None = None) -> list[Check]:
    """Check PD and the stores of the cluster that ``load`` and ``run`` would use.

    A missing cluster is a failure only if the user specified a PD. ``tls`` overrides the configured TLS settings.
    """
    from ycsbpy.cluster.locate import Kind, locate
    from ycsbpy.observe.clock_check import clock_warnings

    tikv = TikvSettings.from_config(config)
    tls = tikv.tls_files if tls is None else tls
    try:
        located = await locate(given or tikv.pd, tls=tls)
    except (ClusterError, UsageError) as error:
        return [Check("pd", State.FAIL, str(error), needed=True, exit_code=error.exit_code)]
    if located.kind is Kind.EMBEDDED:
        return [Check("pd", State.NOTE, f"{located.why}: load and run would start an embedded cluster")]
    details = {"endpoints": list(located.endpoints), **located.info}
    checks = [Check("pd", State.OK, located.why, details, needed=True)]
    checks += [Check("pd", State.WARN, warning) for warning in clock_warnings(located.endpoints, tls)]
    return [*checks, _stores(located.endpoints, tls)]


def _stores(endpoints: tuple[str, ...], tls: TlsFiles | None) -> Check:
    from ycsbpy.observe.pd_http import PdHttp

    try:
        listed = [store["store"] for store in PdHttp(endpoints, tls=tls).get("/stores").get("stores") or []]
    except (ClusterError, AttributeError, KeyError, TypeError) as error:
        return Check("stores", State.FAIL, f"cannot read the stores from PD: {error}", needed=True, exit_code=4)
    details = {
        "stores": [{key: store.get(key) for key in ("id", "address", "state_name", "version")} for store in listed]
    }
    up = sum(store.get("state_name") == "Up" for store in listed)
    versions = ", ".join(sorted({str(store.get("version") or "?") for store in listed}))
    text = f"{up} of {len(listed)} are Up, version {versions}"
    if not up:
        return Check("stores", State.FAIL, text, details, needed=True, exit_code=4)
    return Check("stores", State.OK if up == len(listed) else State.WARN, text, details)
