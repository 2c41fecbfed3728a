"""``ycsbpy doctor`` and ``--version`` on this machine, and on machines where something is missing."""

from __future__ import annotations

import importlib.metadata
import json
import os
import platform
import re
import resource
import sys
import tempfile
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner, Result
from rust_client import need_rust_client

from ycsbpy.cli.app import app
from ycsbpy.cli.subcommands import doctor_checks
from ycsbpy.cli.subcommands.doctor_checks import CheckStatus
from ycsbpy.cli.system_info import NATIVE_MODULE_NAMES, native_modules
from ycsbpy.config import load_config, make_config
from ycsbpy.errors import DriverError
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.cli.subcommands.doctor_checks import DoctorCheck


def invoke(*arguments: str, **environment: str) -> Result:
    return CliRunner(env=environment).invoke(app, [*arguments], prog_name="ycsbpy")


def named(checks: Sequence[DoctorCheck], name: str) -> DoctorCheck:
    return next(check for check in checks if check.name == name)


def test_the_version_comes_first_and_alone() -> None:
    lines = invoke("--version").stdout.splitlines()
    assert lines[0] == f"ycsbpy {__version__}"
    assert platform.python_version() in lines[1]
    assert platform.machine() in lines[2]
    assert lines[3].startswith("native    workload, recording")


def test_native_modules_that_are_not_there_say_why(tmp_path: Path) -> None:
    suffix = EXTENSION_SUFFIXES[0]
    (tmp_path / f"workload{suffix}").write_bytes(b"\0GCC: (Debian 12.2.0-14) 12.2.0\0")
    (tmp_path / f"recording{suffix}").write_bytes(b"\0Apple clang version 15.0.0 (clang-1500)\0")
    (tmp_path / "engine.cpython-299-x86_64-linux-gnu.so").write_bytes(b"")
    found = {one.name: one for one in native_modules(tmp_path)}
    assert (found["workload"].built, found["workload"].compiler) == (True, "GCC 12.2.0")
    assert found["recording"].compiler == "Apple clang version 15.0.0"
    tag = sys.implementation.cache_tag
    assert found["engine"].missing_reason == f"only for cpython-299-x86_64-linux-gnu, not for {tag}; reinstall ycsbpy"
    assert found["nullstore"].missing_reason == f"not built for {tag}; reinstall ycsbpy"


def test_a_doctor_on_this_machine(tmp_path: Path) -> None:
    (tmp_path / "none").write_text("tikv.pd=127.0.0.1:1\n")
    result = invoke("doctor", "--json", YCSBPY_CONFIG=str(tmp_path / "none"), YCSBPY_TREADS="1")
    assert result.exit_code == 4  # the PD that the file names
    assert result.stderr == "ycsbpy: doctor: pd: no PD responds: 127.0.0.1:1: connection refused\n"
    found = json.loads(result.stdout)
    assert (found["version"], found["ok"]) == (__version__, False)
    checks = {one["name"]: one for one in found["checks"]}
    assert {f"native {name}" for name in NATIVE_MODULE_NAMES} <= set(checks)
    assert checks["packages"]["versions"]["click"] == importlib.metadata.version("click")
    assert checks["tikv.driver"]["state"] == "ok"
    assert checks["driver memory"]["state"] == "ok"
    assert checks["settings"]["text"] == f"{tmp_path / 'none'} sets tikv.pd"
    assert checks["open files"]["soft"] == resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    assert checks["clock"]["resolution_ns"] >= 1
    assert 1 <= checks["cores"]["usable"] <= checks["cores"]["present"]
    assert checks["YCSBPY_TREADS"]["state"] == "warn"
    assert 'did you mean "YCSBPY_THREADS"?' in checks["YCSBPY_TREADS"]["text"]
    assert checks["environment"]["text"].startswith("set: YCSBPY_CONFIG")
    assert "pd" in checks


def test_settings_that_are_wrong_are_a_failure(tmp_path: Path) -> None:
    file = tmp_path / "own"
    file.write_text("tikv.ca=/no/such/file\n")
    assert "/no/such/file" in doctor_checks.check_user_properties(file)[0].text
    file.write_text("recordcont=5\n")
    check, config = doctor_checks.check_user_properties(file)
    assert (check.state, check.must_pass, check.exit_code) == (CheckStatus.FAIL, True, 2)
    assert f"({file}:1) is an unknown" in check.text
    assert config.settings == load_config().settings
    assert doctor_checks.check_user_properties(None)[0].state is CheckStatus.NOTE


def test_drivers_that_cannot_do_what_is_asked_say_why() -> None:
    need_rust_client()
    checks = doctor_checks.check_drivers(make_config({"tikv.apiversion": "V2"}))
    assert named(checks, "driver tikv-client").state is CheckStatus.NOTE
    assert "tikv.apiversion: tikv-client supports only V1" in named(checks, "driver tikv-client").text
    assert named(checks, "tikv.driver").state is CheckStatus.OK
    assert named(checks, "tikv.driver").details["driver"] == "native"


def test_no_driver_at_all_is_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    def missing(name: str) -> None:
        raise DriverError(f'driver "{name}" of ycsbpy cannot be imported: no')

    monkeypatch.setattr("ycsbpy.drivers.registry.driver_class", missing)
    checks = doctor_checks.check_drivers(make_config())
    assert named(checks, "driver python").state is CheckStatus.NOTE
    assert (named(checks, "tikv.driver").state, named(checks, "tikv.driver").must_pass) == (CheckStatus.FAIL, True)


def test_a_missing_package_is_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "importlib.metadata.requires",
        lambda _name: ["nowhere-to-be-found>=1", "absent; python_version == '2.7'", "other; extra == 'test'", "click"],
    )
    check = named(doctor_checks.check_installation(), "packages")
    assert (check.state, check.text, check.must_pass) == (CheckStatus.FAIL, "missing: nowhere-to-be-found", True)


def test_few_open_files_are_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("resource.getrlimit", lambda _which: (256, 512))
    check = doctor_checks.check_open_file_limit()
    assert (check.state, check.details) == (CheckStatus.WARN, {"soft": 256, "hard": 512})
    for hard in (4096, resource.RLIM_INFINITY):  # commands raise the soft limit
        monkeypatch.setattr("resource.getrlimit", lambda _which, hard=hard: (256, hard))
        assert doctor_checks.check_open_file_limit().state is CheckStatus.OK


@pytest.mark.parametrize(("quota", "warns"), [(None, False), (0.5, True), (99.0, False)])
def test_a_quota_of_cores_is_a_warning(quota: float | None, warns: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(doctor_checks, "cpu_quota", lambda: quota)
    check = doctor_checks.check_cores()
    assert check.details["quota"] == quota
    assert (check.state is CheckStatus.WARN) == (warns or check.details["usable"] == 1)


def test_a_slow_clock_is_a_warning(tmp_path: Path) -> None:
    (tmp_path / "current_clocksource").write_text("hpet\n")
    assert doctor_checks.check_clock(tmp_path).state is CheckStatus.WARN
    (tmp_path / "current_clocksource").write_text("tsc\n")
    check = doctor_checks.check_clock(tmp_path)
    assert check.state is CheckStatus.OK
    assert check.details["clocksource"] == "tsc"
    assert check.details["smallest_step_ns"] > 0
    assert doctor_checks.check_clock(tmp_path / "none").details["clocksource"] == ""


def test_folders_that_cannot_be_written_are_a_failure(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    access = os.access
    monkeypatch.setattr("os.access", lambda path, mode: access(path, mode) and (mode, path) != (os.W_OK, tmp_path))
    checks = doctor_checks.check_writable_folders(tmp_path / "not" / "made" / "yet")
    assert (checks[0].state, checks[0].exit_code) == (CheckStatus.FAIL, 4)
    assert checks[1].details["folder"] == tempfile.gettempdir()
    assert doctor_checks.check_writable_folders(Path(os.devnull) / ".local")[0].state is CheckStatus.FAIL
    monkeypatch.setattr("shutil.disk_usage", lambda _path: type("Usage", (), {"free": 5 << 20}))
    assert "only 5 MiB free" in doctor_checks.check_writable_folders(tmp_path)[1].text


def test_programs_are_asked_for_their_version(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for name, text in (("tikv-server", "TiKV\nRelease Version:   7.5.1"), ("pd-server", "Release Version: v7.5.1")):
        program = tmp_path / name
        program.write_text(f"#!/bin/sh\necho '{text}'\n")
        program.chmod(0o755)
    broken = tmp_path / "tiup"
    broken.write_text("#!/no/such/interpreter\n")
    broken.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    checks = doctor_checks.check_tikv_programs()
    assert named(checks, "tikv-server").details["version"] == "7.5.1"
    assert named(checks, "pd-server").details["version"] == "v7.5.1"
    assert named(checks, "tiup").state is CheckStatus.WARN
    assert named(checks, "playground").details["backend"] == "binaries"


def test_variables_that_stand_for_nothing_are_a_warning() -> None:
    given = {"YCSBPY_THREDS": "1", "YCSBPY_TABLE": "a", "YCSBPY_DEBUG": "1", "HOME": "/"}
    checks = doctor_checks.check_env_vars(["YCSBPY_THREADS", "YCSBPY_TABLE"], given)
    assert [(one.name, one.state) for one in checks] == [
        ("YCSBPY_THREDS", CheckStatus.WARN),
        ("environment", CheckStatus.OK),
    ]
    assert doctor_checks.check_env_vars(["YCSBPY_THREADS"], {"HOME": "/"}) == []


@pytest.mark.skipif(not (Path(__file__).parents[2] / "setup.py").is_file(), reason="needs a checkout")
def test_the_variables_in_the_documentation_are_known() -> None:
    root = Path(__file__).parents[2]
    files = [*(root / "docs").rglob("*.md"), root / "bench/README.md", root / "setup.py"]
    names = {file: re.findall(r"YCSBPY_[A-Z0-9_]+", file.read_text(encoding="utf-8")) for file in files}
    of_flags = names.pop(root / "docs/reference/cli.md")
    others = dict.fromkeys([name for found in names.values() for name in found], "1")
    assert [check.name for check in doctor_checks.check_env_vars(of_flags, others)] == ["environment"]


@pytest.mark.release
def test_the_doctor_reports_missing_native_modules(tmp_path: Path) -> None:
    """In a copy of the package without them, as after a failed build."""
    import shutil
    import subprocess

    source = Path(doctor_checks.__file__).parents[2]
    shutil.copytree(source, tmp_path / "ycsbpy", ignore=shutil.ignore_patterns("*.so", "__pycache__"))
    for arguments, code in ((["--version"], 0), (["doctor"], 1), (["load", "memory"], 1)):
        done = subprocess.run(
            [sys.executable, "-c", "from ycsbpy.cli.entry import main; main()", *arguments],
            capture_output=True, text=True, check=False, timeout=60, cwd=tmp_path,
        )  # fmt: skip
        assert done.returncode == code, done.stderr
        assert "Traceback" not in done.stderr
        assert re.search("workload.* not built|not built workload", done.stdout + done.stderr)
        assert done.stderr.count("\n") == code
