"""Isolates the modules that a scenario imports from its folder, so that two scenarios can each have a ``helpers.py``.

``sys.modules`` holds only the modules of the most recently used scenario. Installed packages are shared.
"""

import importlib
import site
import sys
import sysconfig
from contextlib import contextmanager
from hashlib import blake2b
from importlib.machinery import EXTENSION_SUFFIXES, PathFinder
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from types import ModuleType

_PACKAGES_NEVER_REIMPORTED = ("__main__", "ycsbpy")


class ScenarioModules:
    """The modules of one scenario: those from its folder, and from folders that it adds to ``sys.path``."""

    _currently_in_sys_modules: ClassVar[ScenarioModules | None] = None

    def __init__(self, folder: Path) -> None:
        self._folder = str(folder)
        self._paths: list[str] = []  # the scenario's additions to sys.path
        self._modules: dict[str, ModuleType] = {}
        self._preexisting_names: set[str] = set()  # the names in sys.modules at activation
        self._files: list[str] = []
        self.checksum = ""
        """The checksum of the local files that the scenario imported while loading; empty if there are none."""

    @contextmanager
    def isolate_imports(self, script: ModuleType) -> Iterator[None]:
        """Let a scenario's file import modules from its own folder, within the ``with`` block.

        The search order is:

        1. Installed packages.
        2. The scenario's folder.
        3. The main program's folder and the working directory.

        A module already imported from (3) is hidden temporarily if the scenario's folder has one of the same name.
        """
        self._replace_previous_scenario()
        path, keeps_bytecode = list(sys.path), sys.dont_write_bytecode
        late = [entry for entry in path if _is_cwd_or_main_script_dir(entry)]
        importlib.invalidate_caches()
        program_modules = _modules_imported_from(
            [entry for entry in late if Path(entry).resolve() != Path(self._folder).resolve()]
        )
        hidden = {name: sys.modules.pop(name) for name in program_modules if self._has_module(name.partition(".")[0])}
        self._preexisting_names = set(sys.modules)
        self._modules[script.__name__] = sys.modules[script.__name__] = script  # dataclasses and pickle look there
        sys.path[:] = [*(entry for entry in path if entry not in late), self._folder, *late]
        sys.dont_write_bytecode = True  # cached bytecode would hide an edit within the same second
        try:
            yield
        finally:
            sys.dont_write_bytecode = keeps_bytecode
            if self._folder in sys.path:
                sys.path.remove(self._folder)
            added = [entry for entry in dict.fromkeys(sys.path) if entry not in path]
            self._paths = [entry for entry in added if not _is_stdlib_or_site_packages(entry)]
            sys.path[:] = [*path, *added]
            found = self._record_imported_modules([self._folder, *self._paths])
            sys.modules.update(hidden)
            self._files = [file for _, module in sorted(found.items()) if (file := vars(module).get("__file__"))]
            self.checksum = _checksum(self._files)

    def make_importable(self) -> None:
        """Make this scenario's local modules importable, replacing those of the previously active scenario."""
        if ScenarioModules._currently_in_sys_modules is not self:
            self._replace_previous_scenario()
            self._preexisting_names = set(sys.modules)
            sys.path += self._paths
            for name, module in self._modules.items():
                sys.modules.setdefault(name, module)

    @classmethod
    @contextmanager
    def temporarily_deactivate(cls) -> Iterator[None]:
        """Temporarily remove the active scenario's modules and ``sys.path`` entries, so that new processes do not
        inherit them."""
        last, cls._currently_in_sys_modules = cls._currently_in_sys_modules, None
        if last is not None:
            last._remove_from_sys_modules()  # noqa: SLF001  of the same class
        try:
            yield
        finally:
            if last is not None:
                last.make_importable()

    def have_files_changed(self) -> bool:
        return _checksum(self._files) != self.checksum

    def _has_module(self, name: str) -> bool:
        spec = PathFinder.find_spec(name, [self._folder])
        return spec is not None and spec.origin is not None

    def _replace_previous_scenario(self) -> None:
        last, ScenarioModules._currently_in_sys_modules = ScenarioModules._currently_in_sys_modules, self
        if last is not None:
            last._remove_from_sys_modules()  # noqa: SLF001  of the same class

    def _remove_from_sys_modules(self) -> None:
        self._record_imported_modules(self._paths)
        for name, module in self._modules.items():
            if sys.modules.get(name) is module:
                del sys.modules[name]
        for entry in self._paths:
            if entry in sys.path:
                sys.path.remove(entry)

    def _record_imported_modules(self, folders: Collection[str]) -> dict[str, ModuleType]:
        """Remember and return the modules that the user's script has imported from these folders."""
        loaded = _modules_imported_from(folders)
        found = {
            name: module
            for name, module in loaded.items()
            if name.partition(".")[0] not in self._preexisting_names or name.partition(".")[0] in self._modules
        }
        self._modules |= found
        return found


def _is_stdlib_or_site_packages(entry: str) -> bool:
    installed = [sysconfig.get_path("stdlib"), *site.getsitepackages(), site.getusersitepackages()]
    return any(Path(entry).resolve().is_relative_to(Path(one).resolve()) for one in installed)


def _is_cwd_or_main_script_dir(entry: str) -> bool:
    """Whether this entry of ``sys.path`` is the current folder or that of the program."""
    return (entry in ("", sys.path[0]) or Path(entry).resolve() == Path.cwd()) and not _is_stdlib_or_site_packages(
        entry
    )


def _modules_imported_from(folders: Collection[str]) -> dict[str, ModuleType]:
    """Return the imported modules that come from these folders, with their submodules.

    Packages with compiled extensions are excluded, because they cannot be loaded twice.
    """
    if not folders:
        return {}
    wanted, modules = {Path(folder).resolve() for folder in folders}, dict(sys.modules)
    packages, compiled = set(), set(_PACKAGES_NEVER_REIMPORTED)
    for name, module in modules.items():
        spec = getattr(module, "__dict__", {}).get("__spec__")
        if spec is None:
            continue
        if (spec.origin or "").endswith(tuple(EXTENSION_SUFFIXES)):
            compiled.add(name.partition(".")[0])
        elif "." not in name and (spec.has_location or spec.submodule_search_locations):
            locations = spec.submodule_search_locations or [spec.origin]
            if any(Path(location).parent.resolve() in wanted for location in locations):
                packages.add(name)
    packages -= compiled
    return {name: module for name, module in modules.items() if module and name.partition(".")[0] in packages}


def _checksum(files: Collection[str]) -> str:
    if not files:
        return ""
    digest = blake2b(digest_size=8)
    for file in files:
        try:
            digest.update(b"\n".join(Path(file).read_bytes().splitlines()) + b"\0")
        except OSError:  # it is gone, or in an archive
            digest.update(b"\0")
    return digest.hexdigest()
