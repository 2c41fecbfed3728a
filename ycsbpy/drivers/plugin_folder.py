"""Lets one version of a plugin import the modules that lie beside its file, in the processes that run only it."""

import pkgutil
import sys
from importlib.machinery import PathFinder
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec


class PluginFolder:
    """An import finder for the folder of a plugin's module. Only the standard library comes before it.

    An entry of ``sys.path`` would not do: ``main/main.py`` would hide the package of ``main.store``, and a plugin in
    ``drivers/redis.py`` would import itself instead of the library.
    """

    def __init__(self, module: str, folder: str) -> None:
        """``folder`` is empty for an installed plugin, which imports as any package does."""
        self._folders = [folder] if folder else []
        self._plugins_own_names = module.split(".")

    def install(self) -> None:
        """Make the imports of this process look into the folder."""
        sys.meta_path.insert(0, self)

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Return the folder's top-level module of this name, or ``None`` to let Python's own finders go on."""
        if path is not None or name in sys.stdlib_module_names or name == "ycsbpy":
            return None
        spec = PathFinder.find_spec(name, self._folders)
        if spec is None:
            return None
        comes_last = name in self._plugins_own_names or spec.origin is None  # a mere folder may hold only data
        return None if comes_last and self._find_elsewhere(name) else spec

    def list_hidden_modules(self) -> list[str]:
        """Return the installed modules that those of the folder hide. The current folder's are not installed."""
        hidden = []
        for module in pkgutil.iter_modules(self._folders):
            other = self._find_elsewhere(module.name)
            if other is None or other.origin is None or self.find_spec(module.name) is None:
                continue
            file = Path(other.origin).resolve()
            root = file.parents[1] if other.submodule_search_locations else file.parent
            if root not in (Path(self._folders[0]).resolve(), Path.cwd()):
                hidden.append(module.name)
        return hidden

    def _find_elsewhere(self, name: str) -> ModuleSpec | None:
        others = (one for one in sys.meta_path if hasattr(one, "find_spec") and not isinstance(one, PluginFolder))
        return next(filter(None, (finder.find_spec(name, None) for finder in others)), None)
