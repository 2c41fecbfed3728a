"""Builds a checkout of go-ycsb as a shared library, without changing the checkout, and names the build.

The cache has a folder for each checkout, and in it one for each build that is the latest or still in use.

An overlay gives Go the files that it sees in the checkout's main package, although they are not there.
"""

import asyncio
import fcntl
import hashlib
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from contextlib import ExitStack, asynccontextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from ycsbpy.config.user_folders import cache_folder
from ycsbpy.databases.go.sources import PACKAGE_FORMAT, Package, Sources
from ycsbpy.drivers.go_bindings import MAIN_PACKAGE, Build
from ycsbpy.errors import DriverError, did_you_mean
from ycsbpy.measure.statement_progress import report_elapsed_time

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
    from typing import IO

_BUILD_TIMEOUT_S = 3600
_BUILD_ATTEMPTS = 3
_GIT_TIMEOUT_S = 10
_SHOW_PROGRESS_AFTER_S = 3.0
_LOCK_POLL_S = 0.1
_LINE_WITHOUT_CAUSE = re.compile(
    r"^(#|go: downloading|In file included|from |[\d ]*\|)"
    r"|running \S+ failed| -o |(warning|note): |[Ii]n .*function .*:$"
)
"""Matches the headings, commands, excerpts and warnings that compilers and linkers print before an error."""

_BRIDGE = Path(__file__).with_name("bridge.go")
_UPSTREAM_MODULE = "github.com/pingcap/go-ycsb"
_IMPORT = re.compile(r'^\t(?:ycsb )?("(?:\S+/)?(\w+)")$', re.MULTILINE)
_MEASUREMENT_HOOKS = {
    r"^func InitMeasure\(\w+ \*properties\.Properties\) \{": "ycsbpyInitMeasure = ycsbpyMeasurement.InitMeasure",
    r"^func Summary\(\) \{": "ycsbpyPrintMeasurements = ycsbpyMeasurement.Summary",
}
"""The declarations that a fork may have changed, and the statements that connect them to the bridge."""


def find_go() -> str:
    """Return the path of the program ``go``, or raise ``DriverError``."""
    if (program := shutil.which("go")) is None:
        raise DriverError("--go-ycsb needs Go 1.27 or newer and a C compiler, but there is no go on the PATH")
    return program


@asynccontextmanager
async def build_library(checkout: Path, notify: Callable[[str], None]) -> AsyncIterator[Build]:
    """Build the checkout unless the cache has its library, which no command removes until the context ends.

    Raises ``DriverError``.
    """
    folder = cache_folder() / "go-ycsb" / hashlib.sha256(bytes(checkout)).hexdigest()[:16]
    with ExitStack() as in_use:
        try:
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            progress = report_elapsed_time(notify, f"building {checkout}:", _SHOW_PROGRESS_AFTER_S)
            with (folder / "lock").open("w") as lock, progress:
                async with asyncio.timeout(_BUILD_TIMEOUT_S):
                    await _wait_for_lock(lock)
                    with TemporaryDirectory(dir=folder, ignore_cleanup_errors=True) as scratch:
                        build = await _Builder(checkout, folder, Path(scratch)).build(notify)
                fcntl.flock(in_use.enter_context(build.library.with_name("lock").open("w+")), fcntl.LOCK_SH)
                _remove_unused_builds(folder, build)
        except TimeoutError:
            raise DriverError(f"{checkout} was not built within {_BUILD_TIMEOUT_S // 60} minutes") from None
        except OSError as error:
            raise DriverError(f"{checkout} cannot be built: {error}") from error
        yield build


async def _wait_for_lock(file: IO[str]) -> None:
    while True:
        with suppress(BlockingIOError):
            return fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        await asyncio.sleep(_LOCK_POLL_S)


def _remove_unused_builds(folder: Path, latest: Build) -> None:
    (folder / "library.so").unlink(missing_ok=True)  # of version 0.11
    for other in folder.iterdir():
        if other.is_dir() and other != latest.library.parent:
            with suppress(OSError), (other / "lock").open("w") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                shutil.rmtree(other)


class _Builder:
    """Runs Go for one checkout. All temporary files are in ``scratch``, because a killed Go leaves them behind."""

    def __init__(self, checkout: Path, folder: Path, scratch: Path) -> None:
        self._checkout = checkout
        self._folder = folder
        self._scratch = scratch
        self._flags = ["-buildmode=c-shared", "-buildvcs=false"]
        self._settings: dict[str, str] = {}

    async def build(self, notify: Callable[[str], None]) -> Build:
        """Build the library, unless its fingerprint is in the cache. Go itself would compile its C code each time."""
        await self._read_settings()
        for _ in range(_BUILD_ATTEMPTS):
            sources = await self._read_sources()
            added = _added_files(sources.packages)
            bridge_checksum = hashlib.sha256(ascii(added).encode()).hexdigest()[:8]
            library = self._folder / f"{sources.fingerprint}-{bridge_checksum}" / "library.so"
            commit = await asyncio.to_thread(_describe_commit, self._checkout, sources.changed_at_ns)
            if library.exists() or await self._compile(sources, added, library):
                return Build(library, sources.fingerprint, commit)
            notify(f"{self._checkout} has changed during its build")
        raise DriverError(f"{self._checkout} cannot be built: its sources keep changing")

    async def _read_settings(self) -> None:
        settings = self._settings = json.loads(await self._run(find_go(), "env", "-json"))
        if "-mod=mod" in settings["GOFLAGS"] and settings["GOMOD"].endswith("go.mod"):  # Go would edit these files
            for name in ("go.mod", "go.sum"):
                with suppress(FileNotFoundError):
                    shutil.copyfile(Path(settings["GOMOD"]).with_name(name), self._scratch / name)
            self._flags.append(f"-modfile={self._scratch / 'go.mod'}")

    async def _read_sources(self) -> Sources:
        listed = await self._run(find_go(), "list", *self._flags, "-deps", f"-f={PACKAGE_FORMAT}", f"./{MAIN_PACKAGE}")
        packages = [Package.parse(line) for line in listed.split(b"\n")[:-1]]
        compiler = await self._run(*shlex.split(self._settings["CC"]), "-dumpversion")
        return await asyncio.to_thread(Sources.read, self._checkout, packages, self._settings, compiler)

    async def _compile(self, sources: Sources, added: dict[str, str], library: Path) -> bool:
        """Put the library into the cache. Return false instead if the sources have changed meanwhile."""
        overlay = write_overlay(added, self._checkout / MAIN_PACKAGE, self._scratch)
        output = self._scratch / library.name
        variables = {}
        if sources.headers_checksum:  # another flag makes Go compile the C code again
            variables["CGO_CPPFLAGS"] = f"{self._settings['CGO_CPPFLAGS']} -DYCSBPY_HEADERS_{sources.headers_checksum}"
        flags = [*self._flags, f"-overlay={overlay}", f"-o={output}"]
        await self._run(find_go(), "build", *flags, f"./{MAIN_PACKAGE}", variables=variables)
        if await self._read_sources() != sources:
            return False
        library.parent.mkdir(exist_ok=True)
        output.rename(library)
        return True

    async def _run(self, *command: str, variables: Mapping[str, str] | None = None) -> bytes:
        log = self._folder / "build.log"
        ours = {
            "CGO_ENABLED": "1",
            "PWD": str(self._checkout),
            **dict.fromkeys(("GOTMPDIR", "TMPDIR"), str(self._scratch)),
        }
        with log.open("w+", errors="replace") as errors:
            process = await asyncio.create_subprocess_exec(
                *command,
                cwd=self._checkout,
                env={**os.environ, **ours, **(variables or {})},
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
                    await process.communicate()  # unlike wait(), this closes the pipe too
            if process.returncode:
                errors.seek(0)
                raise DriverError(f"{self._checkout} cannot be built: {_find_cause(errors)}; all messages are in {log}")
        return output


def _find_cause(messages: Iterable[str]) -> str:
    lines = [line.strip() for line in messages if line.strip()]
    causes = [line for line in lines if not _LINE_WITHOUT_CAUSE.search(line)]
    return (causes or lines[-1:] or ["go has failed"])[0]


def _describe_commit(checkout: Path, sources: Iterable[Path]) -> str:
    """Say where a build comes from. Unlike its fingerprint, this knows nothing outside the checkout."""

    def git(*arguments: str) -> str:
        command = ["git", "--no-optional-locks", "-C", str(checkout), *arguments]
        return os.fsdecode(subprocess.run(command, capture_output=True, check=True, timeout=_GIT_TIMEOUT_S).stdout)

    try:
        git("ls-files", "--error-unmatch", MAIN_PACKAGE)  # the folder may merely lie inside another repository
        commit = git("rev-parse", "--short=12", "HEAD").strip()
        edits = git("diff-index", "--patch", "HEAD")
        untracked = {checkout / name for name in git("ls-files", "-z", "--others").split("\0")}
    except OSError, subprocess.SubprocessError:
        return f"{checkout.name} (no commit)"
    return f"commit {commit} with changes" if edits or untracked.intersection(sources) else f"commit {commit}"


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


def _added_files(packages: Sequence[Package]) -> dict[str, str]:
    """Return the texts of the added files by name. The main package is the last of ``packages``."""
    imported = re.search(r'^\s*(?:import\s+)?\w*\s*"(\S+)/pkg/ycsb"', _source_of(packages[-1]), re.MULTILINE)
    module = imported[1] if imported else _UPSTREAM_MODULE  # forks rename it
    files = {"ycsbpy_bridge.go": _with_private_imports(_BRIDGE.read_text().replace(_UPSTREAM_MODULE, module))}
    path = f"{module}/pkg/measurement"
    source = "".join(_source_of(package) for package in packages if package.import_path == path)
    if hooks := [hook for declared, hook in _MEASUREMENT_HOOKS.items() if re.search(declared, source, re.MULTILINE)]:
        files["ycsbpy_hooks.go"] = (
            f'package main\nimport ycsbpyMeasurement "{path}"\nfunc init() {{{"; ".join(hooks)}}}\n'
        )
    return files


def write_overlay(files: dict[str, str], main_package: Path, folder: Path) -> Path:
    """Write the files into ``folder``, and return the value of Go's flag ``-overlay``."""
    for name, text in files.items():
        (folder / name).write_text(text)
    overlay = folder / "overlay.json"
    overlay.write_text(json.dumps({"Replace": {str(main_package / name): str(folder / name) for name in files}}))
    return overlay


def _source_of(package: Package) -> str:
    return "".join(file.read_text(errors="replace") for file in package.paths if file.suffix == ".go")


def _with_private_imports(source: str) -> str:
    """Rename the imports, because Go refuses one whose name the package declares, such as a variable ``debug``."""
    names = "|".join(name for _, name in _IMPORT.findall(source))
    string_or_use = re.compile(rf'"[^"\n]*"|(?<![\w.])({names})\.')
    source = string_or_use.sub(lambda found: f"ycsbpy_{found[0]}" if found[1] else found[0], source)
    return _IMPORT.sub(r"\tycsbpy_\2 \1", source)
