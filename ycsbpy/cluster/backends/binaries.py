"""The backend ``binaries``: runs installed pd-server and tikv-server programs. It needs neither TiUP nor a network."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.cluster.backends.base import Availability
from ycsbpy.cluster.backends.local_processes import GRACEFUL, Launch, ProcessBackend, local_environment
from ycsbpy.cluster.tikv import pd_command, pd_config, read_toml, tikv_command, tikv_config, write_toml
from ycsbpy.cluster.topology import Role
from ycsbpy.errors import ClusterError, UsageError

if TYPE_CHECKING:
    from ycsbpy.cluster.backends.base import BackendContext
    from ycsbpy.cluster.tikv import ServerLayout
    from ycsbpy.cluster.topology import Spec

__all__ = ["BinariesBackend"]

PD, TIKV = "pd-server", "tikv-server"


class BinariesBackend(ProcessBackend):
    """A playground backend that runs installed pd-server and tikv-server binaries."""

    name = "binaries"

    def __init__(self, context: BackendContext) -> None:
        super().__init__(context)
        pd, tikv = programs(context.spec)
        missing = [name for name, path in ((PD, pd), (TIKV, tikv)) if path is None]
        if pd is None or tikv is None:
            raise ClusterError(f"no {' and no '.join(missing)} in {_where(context.spec)}")
        self._programs = {Role.PD: pd, Role.TIKV: tikv}
        self._pd_config = pd_config(read_toml(context.spec.pd_config))
        self._kv_config = tikv_config(read_toml(context.spec.kv_config), context.spec.region_split_size)

    @staticmethod
    def availability(spec: Spec) -> Availability:
        """Check that pd-server and tikv-server are installed. Raises ``UsageError`` if a given path is not
        executable."""
        pd, tikv = programs(spec)
        if pd is not None and tikv is not None:
            return Availability(available=True, why=f"{pd} and {tikv}")
        missing = [name for name, path in ((PD, pd), (TIKV, tikv)) if path is None]
        return Availability(available=False, why=f"no {' and no '.join(missing)} in {_where(spec)}")

    def _launch_pd(self, layout: ServerLayout) -> Launch:
        config = write_toml(layout.folder / "pd.toml", self._pd_config)
        command = pd_command(self._programs[Role.PD], layout, config)
        return Launch(command, str(layout.folder / "pd.log"), local_environment(), GRACEFUL)

    def _launch_store(self, layout: ServerLayout) -> Launch:
        config = write_toml(layout.folder / "tikv.toml", self._kv_config)
        command = tikv_command(self._programs[Role.TIKV], layout, self.endpoints, config)
        return Launch(command, str(layout.folder / "tikv.log"), local_environment(), GRACEFUL)

    def _label(self, role: Role) -> str:
        return str(self._programs[role])


def programs(spec: Spec) -> tuple[Path | None, Path | None]:
    """Find pd-server and tikv-server: by their flags, else in ``bin_dir`` if it is set, else on PATH."""
    return _program(PD, spec.pd_binpath, spec.bin_dir), _program(TIKV, spec.kv_binpath, spec.bin_dir)


def _program(name: str, given: Path | None, folder: Path | None) -> Path | None:
    if given is not None:
        path = given.absolute()
        if not path.is_file() or not os.access(path, os.X_OK):
            raise UsageError(f"{given} is not an executable program")
        return path
    path_found = shutil.which(name, path=str(folder) if folder is not None else None)
    return Path(path_found).absolute() if path_found else None


def _where(spec: Spec) -> str:
    return str(spec.bin_dir) if spec.bin_dir is not None else "PATH"
