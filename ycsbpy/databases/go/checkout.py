"""Builds a checkout of go-ycsb as a shared library, without changing the checkout, and describes its version."""

from __future__ import annotations

import asyncio
import fcntl
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.user_folders import cache_folder
from ycsbpy.drivers.go_bindings import MAIN_PACKAGE
from ycsbpy.errors import DriverError, did_you_mean
from ycsbpy.measure.statement_progress import report_elapsed_time

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable
    from typing import IO

__all__ = ["build_library", "describe_commit", "find_go", "registered_names", "unknown_binding_message"]

_UPSTREAM_IMPORT = '"github.com/pingcap/go-ycsb/pkg/ycsb"'
_BRIDGE = Path(__file__).with_name("bridge.go")
_LIST_OF_SOURCES = "".join(
    "{{range ." + kind + "Files}}{{$.Dir}}/{{.}}\n{{end}}"
    for kind in ("Go", "Cgo", "C", "CXX", "M", "H", "F", "S", "Swig", "SwigCXX", "Syso", "Embed")
)
_BUILD_TIMEOUT_S = 3600
_GIT_TIMEOUT_S = 10
_SHOW_PROGRESS_AFTER_S = 3.0
_LOCK_POLL_S = 0.1


def find_go() -> str:
    """Return the path of the program ``go``, or raise ``DriverError``."""
    if (program := shutil.which("go")) is None:
        raise DriverError("--go-ycsb needs Go 1.18 or newer and a C compiler, but there is no go on the PATH")
    return program


@asynccontextmanager
async def build_library(checkout: Path, notify: Callable[[str], None]) -> AsyncIterator[Path]:
    """Build the checkout, and yield the library. No other command replaces it until the context ends.

    Raises ``DriverError``.
    """
    folder = cache_folder() / "go-ycsb" / hashlib.sha256(bytes(checkout)).hexdigest()[:16]
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        with (folder / "lock").open("w") as lock:
            with report_elapsed_time(notify, f"building {checkout}:", _SHOW_PROGRESS_AFTER_S):
                async with asyncio.timeout(_BUILD_TIMEOUT_S):
                    await _wait_for_lock(lock)
                    library = await _build(checkout, folder)
            yield library
    except TimeoutError:
        raise DriverError(f"{checkout} was not built within {_BUILD_TIMEOUT_S // 60} minutes") from None
    except OSError as error:
        raise DriverError(f"{checkout} cannot be built and loaded: {error}") from error


async def _wait_for_lock(file: IO[str]) -> None:
    while True:
        with suppress(BlockingIOError):
            return fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        await asyncio.sleep(_LOCK_POLL_S)


async def _build(checkout: Path, folder: Path) -> Path:
    """Build the library, unless its inputs are unchanged. Go itself would compile a library's C code each time."""
    library, stamp, log = folder / "library.so", folder / "stamp", folder / "build.log"
    settings = json.loads(await _run_go(checkout, log, "env", "-json"))
    del settings["GOGCCFLAGS"]  # it names a new temporary folder
    flags = ["-buildmode=c-shared", "-buildvcs=false", f"-overlay={_write_overlay(checkout, folder)}"]
    if "-mod=mod" in settings["GOFLAGS"] and settings["GOMOD"].endswith("go.mod"):  # Go would edit these files
        for name in ("go.mod", "go.sum"):
            with suppress(FileNotFoundError):
                shutil.copyfile(Path(settings["GOMOD"]).with_name(name), folder / name)
        flags.append(f"-modfile={folder / 'go.mod'}")
    listed = await _run_go(checkout, log, "list", *flags, "-deps", f"-f={_LIST_OF_SOURCES}", f"./{MAIN_PACKAGE}")
    sources = [(file, _last_change_ns(file)) for file in (*listed.splitlines(), settings["GOMOD"])]
    inputs = hashlib.sha256(ascii((settings, sources, _BRIDGE.read_text())).encode()).digest()
    if not (library.exists() and stamp.exists() and stamp.read_bytes() == inputs):
        stamp.unlink(missing_ok=True)
        library.unlink(missing_ok=True)  # another command may still run it
        await _run_go(checkout, log, "build", *flags, f"-o={library}", f"./{MAIN_PACKAGE}")
        stamp.write_bytes(inputs)
    return library


def _last_change_ns(file: bytes | str) -> int:
    try:
        return os.stat(file).st_ctime_ns  # noqa: PTH116  unlike the time of modification, no program can set it
    except FileNotFoundError:  # the overlay's file
        return 0


def _write_overlay(checkout: Path, folder: Path) -> Path:
    """Write the files that make Go see ``bridge.go`` in the checkout's main package."""
    main = "".join(file.read_text(errors="replace") for file in sorted((checkout / MAIN_PACKAGE).glob("*.go")))
    imported = re.search(r'^\s*(?:import\s+)?\w*\s*("\S+/pkg/ycsb")', main, re.MULTILINE)  # forks rename the module
    source = _BRIDGE.read_text()
    bridge, overlay = folder / "bridge.go", folder / "overlay.json"
    bridge.write_text(source.replace(_UPSTREAM_IMPORT, imported[1]) if imported else source)
    overlay.write_text(json.dumps({"Replace": {str(checkout / MAIN_PACKAGE / "ycsbpy_bridge.go"): str(bridge)}}))
    return overlay


async def _run_go(checkout: Path, log: Path, *arguments: str) -> bytes:
    with log.open("w+", errors="replace") as errors:
        process = await asyncio.create_subprocess_exec(
            find_go(),
            *arguments,
            cwd=checkout,
            env={**os.environ, "CGO_ENABLED": "1", "PWD": str(checkout)},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            start_new_session=True,
        )
        try:
            output, _ = await process.communicate()
        finally:
            if process.returncode is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                await process.wait()
        if process.returncode:
            errors.seek(0)
            causes = (line.strip() for line in errors if not line.startswith(("#", "go: downloading")))
            raise DriverError(f"{checkout} cannot be built: {next(causes, 'go has failed')}; all messages are in {log}")
    return output


def describe_commit(checkout: Path) -> str:
    """Name the checkout's version for reports. Uncommitted changes get a checksum, so that two edits differ."""

    def git(*arguments: str) -> bytes:
        command = ["git", "--no-optional-locks", "-C", str(checkout), *arguments]
        return subprocess.run(command, capture_output=True, check=True, timeout=_GIT_TIMEOUT_S).stdout

    try:
        git("ls-files", "--error-unmatch", MAIN_PACKAGE)  # the folder may merely lie inside another repository
        commit = git("rev-parse", "--short=12", "HEAD").decode().strip()
        changes = git("diff-index", "--patch", "HEAD")
        for name in git("ls-files", "-z", "--others", "--exclude-standard", "*.go").split(b"\0")[:-1]:
            changes += name + (checkout / os.fsdecode(name)).read_bytes()
    except (OSError, subprocess.SubprocessError):
        return f"{checkout.name} (no commit)"
    return f"commit {commit} with changes {hashlib.sha256(changes).hexdigest()[:6]}" if changes else f"commit {commit}"


def registered_names(checkout: Path) -> list[str]:
    """Return the names of bindings that the sources spell out. This is only good for hints."""
    names = set()
    for file in checkout.glob("db/*/*.go"):
        with suppress(OSError):
            names.update(re.findall(r'RegisterDBCreator\("([^"]+)"', file.read_text(errors="replace")))
    return sorted(names)


def unknown_binding_message(checkout: Path, name: str) -> str:
    names = registered_names(checkout)
    if name in names:
        return f"the build of {checkout} lacks {name}; import it in {MAIN_PACKAGE}, or set its tag: GOFLAGS=-tags=NAME"
    hint = did_you_mean(name, names) or f"; it has {', '.join(names)}" * bool(names)
    return f'{checkout} has no binding "{name}"{hint}'
