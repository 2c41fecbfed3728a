"""The checks of ``ycsbpy doctor``. Each check is a function that returns its results.

Only checks marked ``must_pass`` can make the command fail. They cover what ycsbpy cannot work without, and what the
user has asked for, such as a specific PD address.

This module must be importable without the compiled extension modules, so that it can report that they are missing.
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
from dataclasses import dataclass, field, replace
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

MIN_OPEN_FILES = 1024
"""The recommended minimum open-file limit, enough for a few hundred connections."""
MIN_FREE_BYTES = 1 << 30
"""The recommended minimum free disk space for an embedded cluster's data, in bytes."""
SLOW_CLOCK_SOURCES = ("hpet", "acpi_pm", "jiffies", "refined-jiffies", "pit")
VERSION_FLAG_BY_PROGRAM = {"tiup": "--version", "pd-server": "-V", "tikv-server": "-V"}
"""Maps each program that can run a local TiKV cluster to the flag that prints its version."""
CLOCK_SAMPLE_COUNT = 2_000
NON_FLAG_ENV_VARS = (
    "YCSBPY_PORT_OFFSET", "YCSBPY_SUPERVISOR",
    "YCSBPY_COVERAGE", "YCSBPY_DEBUG", "YCSBPY_PORTABLE", "YCSBPY_SANITIZE", "YCSBPY_STATIC",
    "YCSBPY_TLS",
    "YCSBPY_GO_YCSB_SOURCE", "YCSBPY_JAVA_YCSB", "YCSBPY_PD_SERVER", "YCSBPY_SOAK_SECONDS", "YCSBPY_TIKV_SERVER",
)  # fmt: skip
"""Known environment variables that set no flag. They configure the program, its build, tests or benchmarks."""

_REQUIREMENT_PATTERN = re.compile(r"([A-Za-z0-9._-]+)([^;]*)(?:;(.*))?")
_RELEASE_VERSION_PATTERN = re.compile(r"Release Version:\s*(\S+)")


class CheckStatus(enum.StrEnum):
    """The outcome of a ``doctor`` check."""

    OK = "ok"
    NOTE = "note"  # missing, but not needed
    WARN = "warn"  # works, but may cause problems
    FAIL = "fail"


@dataclass(frozen=True, slots=True)
class DoctorCheck:
    """The result of one ``doctor`` check. If it fails and ``must_pass`` is set, the command exits with
    ``exit_code``."""

    name: str
    state: CheckStatus
    text: str
    details: Mapping[str, Any] = field(default_factory=dict)
    must_pass: bool = False
    exit_code: int = 1

    def to_json(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "state": str(self.state),
            "text": self.text,
            "needed": self.must_pass,
            **self.details,
        }


def check_installation() -> list[DoctorCheck]:
    """Check ycsbpy, its native modules and the required packages."""
    python = f"{platform.python_implementation()} {platform.python_version()} ({platform.python_compiler()})"
    checks = [
        DoctorCheck("ycsbpy", CheckStatus.OK, f"{__version__}, {python}, {platform.system()} {platform.machine()}")
    ]
    for module in native_modules():
        problem = "" if not module.built else _import_error_message(f"ycsbpy._native.{module.name}")
        needed = module.name in ("workload", "recording")
        state = (
            CheckStatus.FAIL
            if problem or (needed and not module.built)
            else CheckStatus.OK
            if module.built
            else CheckStatus.NOTE
        )
        by = f"built by {module.compiler}" if module.compiler else "built"
        text = problem or (by if module.built else module.missing_reason)
        checks.append(
            DoctorCheck(f"native {module.name}", state, text, {"compiler": module.compiler}, must_pass=needed)
        )
    return [*checks, *_check_packages()]


def _import_error_message(name: str) -> str:
    try:
        importlib.import_module(name)
    except ImportError as error:
        return " ".join(str(error).split())
    return ""


def _check_packages() -> list[DoctorCheck]:
    try:
        required = importlib.metadata.requires("ycsbpy") or []
    except importlib.metadata.PackageNotFoundError:
        return [DoctorCheck("packages", CheckStatus.NOTE, "ycsbpy runs from a source folder and is not installed")]
    versions: dict[str, str] = {}
    missing = []
    for line in required:
        requirement = _REQUIREMENT_PATTERN.match(line)
        if requirement is None or (requirement[3] and "extra ==" in requirement[3]):
            continue
        try:
            versions[requirement[1]] = importlib.metadata.version(requirement[1])
        except importlib.metadata.PackageNotFoundError:
            if not requirement[3]:  # a requirement with a marker only applies to some Python versions
                missing.append(requirement[1])
    text = ", ".join(f"{name} {version}" for name, version in versions.items())
    if missing:
        return [DoctorCheck("packages", CheckStatus.FAIL, f"missing: {', '.join(missing)}", versions, must_pass=True)]
    return [DoctorCheck("packages", CheckStatus.OK, text, {"versions": versions})]


def check_user_properties(user_file: Path | None) -> tuple[DoctorCheck, Config]:
    """Check the user's default properties file.

    Return the result and the file's configuration, or the default configuration if the file is invalid.
    """
    if user_file is None:
        return DoctorCheck("settings", CheckStatus.NOTE, "you have no properties file of your own"), load_config()
    try:
        config = load_config(user_file=user_file)
        TikvSettings.from_config(config)  # also checks the certificate files
    except YcsbpyError as error:
        return DoctorCheck(
            "settings", CheckStatus.FAIL, str(error), must_pass=True, exit_code=error.exit_code
        ), load_config()
    written = sorted(name for name in config.settings if config.was_set(name))
    return DoctorCheck("settings", CheckStatus.OK, f"{user_file} sets {', '.join(written) or 'nothing'}"), config


def check_env_vars(variables: Iterable[str], environ: Mapping[str, str] = os.environ) -> list[DoctorCheck]:
    """List the ``YCSBPY_*`` environment variables that are set, and warn about unknown ones."""
    known = sorted({*variables, *NON_FLAG_ENV_VARS})
    ours = sorted(name for name in environ if name.startswith("YCSBPY_"))
    unknown = [name for name in ours if name not in known]
    checks = [DoctorCheck(name, CheckStatus.WARN, f"unknown variable{did_you_mean(name, known)}") for name in unknown]
    used = [name for name in ours if name in known]
    return checks + ([DoctorCheck("environment", CheckStatus.OK, f"set: {', '.join(used)}")] if used else [])


def check_drivers(config: Config) -> list[DoctorCheck]:
    """Check that each driver can be imported and supports the user's default properties."""
    try:
        from ycsbpy.drivers.registry import DATABASE_TIKV, choose_driver, driver_names
        from ycsbpy.drivers.server_names import aliases
    except ImportError as error:  # a native module is missing
        return [DoctorCheck("drivers", CheckStatus.FAIL, " ".join(str(error).split()), must_pass=True)]
    checks = [_check_driver(name, config) for name in driver_names() if name not in (DATABASE_TIKV, *aliases())]
    try:
        choice = choose_driver(DATABASE_TIKV, config)
    except YcsbpyError as error:
        return [
            *checks,
            DoctorCheck("tikv.driver", CheckStatus.FAIL, str(error), must_pass=True, exit_code=error.exit_code),
        ]
    reason = f": {choice.reason}" if choice.reason else ", set in your file" if config.was_set("tikv.driver") else ""
    text = f"{choice.name}{reason}"
    return [*checks, DoctorCheck("tikv.driver", CheckStatus.OK, text, {"driver": choice.name})]


def _check_driver(name: str, config: Config) -> DoctorCheck:
    from ycsbpy.databases.tikv.driver import TikvDriver
    from ycsbpy.drivers.registry import driver_class
    from ycsbpy.drivers.server_names import SERVER_DRIVERS, missing_packages_message

    try:
        driver = driver_class(name)
    except YcsbpyError as error:
        return DoctorCheck(f"driver {name}", CheckStatus.NOTE, str(error))
    is_our_server = name in SERVER_DRIVERS and driver.__module__.startswith("ycsbpy.")
    if is_our_server and (lacking := missing_packages_message(name)):
        return DoctorCheck(f"driver {name}", CheckStatus.WARN, lacking)
    if not issubclass(driver, TikvDriver):
        return DoctorCheck(f"driver {name}", CheckStatus.OK, "works")
    if refused := driver.refusals(TikvSettings.from_config(config)):
        reasons = "; ".join(f"{prop}: {why}" for prop, why in refused.items())
        return DoctorCheck(f"driver {name}", CheckStatus.NOTE, reasons)
    version = __version__ if driver.package == "ycsbpy" else importlib.metadata.version(driver.package)
    return DoctorCheck(f"driver {name}", CheckStatus.OK, f"works, by {driver.package} {version}")


def check_open_file_limit() -> DoctorCheck:
    """Check the limit of open files, which also limits connections. Commands raise the soft limit to the hard one."""
    try:
        import resource
    except ImportError:
        return DoctorCheck("open files", CheckStatus.NOTE, "the limit is unknown on this system")
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    details = {"soft": soft, "hard": hard}
    if hard != resource.RLIM_INFINITY and hard < MIN_OPEN_FILES:
        text = f"only {hard}, which is few for many connections; raise the hard limit (ulimit -Hn)"
        return DoctorCheck("open files", CheckStatus.WARN, text, details)
    return DoctorCheck(
        "open files", CheckStatus.OK, "no limit" if hard == resource.RLIM_INFINITY else f"up to {hard}", details
    )


def check_cores() -> DoctorCheck:
    """Check how many CPU cores this process may use."""
    usable = usable_cpus()
    details: dict[str, Any] = {"usable": usable, "present": os.cpu_count(), "quota": cpu_quota()}
    text = f"{usable} of {details['present']}"
    if details["quota"] is not None and details["quota"] < usable:
        return DoctorCheck(
            "cores", CheckStatus.WARN, f"{text}, and a quota of {details['quota']:g}: threads are throttled", details
        )
    if usable == 1:
        return DoctorCheck("cores", CheckStatus.WARN, f"{text}: the client and the servers share one core", details)
    return DoctorCheck("cores", CheckStatus.OK, text, details)


def check_clock(folder: Path = Path("/sys/devices/system/clocksource/clocksource0")) -> DoctorCheck:
    """Check the clock's source, its resolution, and how long it takes to read it from Python."""
    info = time.get_clock_info("monotonic")
    try:
        source = (folder / "current_clocksource").read_text().strip()
    except OSError:
        source = ""
    readings = [time.monotonic_ns() for _ in range(CLOCK_SAMPLE_COUNT)]
    cost = (readings[-1] - readings[0]) / (CLOCK_SAMPLE_COUNT - 1)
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
    if source in SLOW_CLOCK_SOURCES:
        return DoctorCheck("clock", CheckStatus.WARN, f"{text}; {source} is slow to read; tsc is faster", details)
    if details["resolution_ns"] > 1_000:
        return DoctorCheck("clock", CheckStatus.WARN, f"{text}; too coarse to measure microseconds", details)
    return DoctorCheck("clock", CheckStatus.OK, text, details)


def check_writable_folders(state_dir: Path) -> list[DoctorCheck]:
    """Check that the state folder and the temporary folder are writable and have enough space."""
    checks = []
    for name, folder in (("state folder", state_dir), ("temporary folder", Path(tempfile.gettempdir()))):
        existing = next(path for path in (folder, *folder.parents) if os.access(path, os.F_OK))
        free = shutil.disk_usage(existing).free
        details = {"folder": str(folder), "free_bytes": free}
        if not os.access(existing, os.W_OK) or not existing.is_dir():  # system accounts have the home /dev/null
            checks.append(
                DoctorCheck(name, CheckStatus.FAIL, f"{folder} cannot be written", details, must_pass=True, exit_code=4)
            )
        elif free < MIN_FREE_BYTES:
            checks.append(
                DoctorCheck(name, CheckStatus.WARN, f"{folder}, only {free / (1 << 20):,.0f} MiB free", details)
            )
        else:
            checks.append(DoctorCheck(name, CheckStatus.OK, f"{folder}, {free / (1 << 30):,.1f} GiB free", details))
    return checks


def check_tikv_programs() -> list[DoctorCheck]:
    """Check whether tiup, pd-server and tikv-server are on PATH, and report how a local TiKV cluster would be
    started."""
    from ycsbpy.databases.tikv.playground.backends import choose_backend
    from ycsbpy.databases.tikv.playground.topology import Spec

    checks = [_check_program(name, flag) for name, flag in VERSION_FLAG_BY_PROGRAM.items()]
    backend, why = choose_backend(Spec())
    return [*checks, DoctorCheck("playground", CheckStatus.OK, f"{backend}: {why}", {"backend": backend})]


def _check_program(name: str, flag: str) -> DoctorCheck:
    path = shutil.which(name)
    if path is None:
        return DoctorCheck(name, CheckStatus.NOTE, "not on PATH", {"path": None})
    try:
        completed = subprocess.run([path, flag], capture_output=True, timeout=30, check=False, text=True)
    except (OSError, subprocess.TimeoutExpired) as error:
        return DoctorCheck(name, CheckStatus.WARN, f"{path} cannot be run: {error}", {"path": path})
    output = completed.stdout or completed.stderr
    release = _RELEASE_VERSION_PATTERN.search(output)
    version = release[1] if release else (output.split() or ["of unknown version"])[0]
    return DoctorCheck(name, CheckStatus.OK, f"{path}, {version}", {"path": path, "version": version})


async def check_pd(endpoints: tuple[str, ...], config: Config, tls: TlsFiles | None = None) -> list[DoctorCheck]:
    """Check PD and the stores of the cluster that ``load`` and ``run`` would use.

    A missing cluster is a failure only if the user specified a PD. ``tls`` overrides the configured TLS settings.
    """
    from ycsbpy.databases.tikv.observe.clock_check import clock_skew_warnings
    from ycsbpy.databases.tikv.playground.locate import ClusterSource, find_tikv_cluster

    tikv = TikvSettings.from_config(config)
    tls = tikv.tls_files if tls is None else tls
    try:
        located = await find_tikv_cluster(endpoints or tikv.pd, tls=tls)
    except (ClusterError, UsageError) as error:
        return [DoctorCheck("pd", CheckStatus.FAIL, str(error), must_pass=True, exit_code=error.exit_code)]
    if located.kind is ClusterSource.EMBEDDED:
        return [
            DoctorCheck(
                "pd", CheckStatus.NOTE, f"{located.selection_reason}: load and run would start an embedded cluster"
            )
        ]
    details = {"endpoints": list(located.endpoints), **located.details_for_report}
    checks = [DoctorCheck("pd", CheckStatus.OK, located.selection_reason, details, must_pass=True)]
    checks += [DoctorCheck("pd", CheckStatus.WARN, warning) for warning in clock_skew_warnings(located.endpoints, tls)]
    checks.append(_check_stores(located.endpoints, tls))
    if tls is not None:
        tikv = replace(tikv, ca=tls.ca, cert=tls.cert, key=tls.key)
    return checks + await _check_reach_of_stores(replace(tikv, pd=located.endpoints))


async def _check_reach_of_stores(tikv: TikvSettings) -> list[DoctorCheck]:
    """Check that this machine reaches the stores. PD calls them Up if they reach PD."""
    from ycsbpy.databases.tikv.client.store_probes import survey_stores

    stores = await survey_stores(tikv)
    if stores.are_all_silent:
        return [DoctorCheck("reach", CheckStatus.FAIL, stores.describe_silent_stores(), must_pass=True, exit_code=4)]
    if stores.silent_addresses:
        return [DoctorCheck("reach", CheckStatus.WARN, stores.describe_silent_stores())]
    return []


def _check_stores(endpoints: tuple[str, ...], tls: TlsFiles | None) -> DoctorCheck:
    from ycsbpy.databases.tikv.observe.pd_http import PdHttp

    try:
        listed = PdHttp(endpoints, tls=tls).stores()
    except ClusterError as error:
        return DoctorCheck(
            "stores", CheckStatus.FAIL, f"cannot read the stores from PD: {error}", must_pass=True, exit_code=4
        )
    details = {
        "stores": [
            {"id": store.id, "address": store.address, "state_name": store.state, "version": store.version or None}
            for store in listed
        ]
    }
    up = sum(store.state == "Up" for store in listed)
    versions = ", ".join(sorted({store.version or "?" for store in listed}))
    text = f"{up} of {len(listed)} are Up, version {versions}"
    if not up:
        return DoctorCheck("stores", CheckStatus.FAIL, text, details, must_pass=True, exit_code=4)
    return DoctorCheck("stores", CheckStatus.OK if up == len(listed) else CheckStatus.WARN, text, details)
