"""The backend ``binaries``: runs installed pd-server and tikv-server programs. It needs neither TiUP nor a network."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.cluster.backends.base import BackendAvailability
from ycsbpy.cluster.backends.local_processes import (
    SHUTDOWN_SIGNAL,
    LaunchSpec,
    ProcessBackend,
    environment_without_proxies,
)
from ycsbpy.cluster.server_config import pd_command, pd_config, read_toml, tikv_command, tikv_config, write_toml
from ycsbpy.cluster.topology import Role
from ycsbpy.errors import ClusterError, UsageError

if TYPE_CHECKING:
    from ycsbpy.cluster.backends.base import ClusterLaunchContext
    from ycsbpy.cluster.server_config import ServerFolderAndPorts
    from ycsbpy.cluster.topology import Spec

__all__ = ["InstalledTikvBackend"]

PD_PROGRAM, TIKV_PROGRAM = "pd-server", "tikv-server"


class InstalledTikvBackend(ProcessBackend):
    """A playground backend that runs installed pd-server and tikv-server binaries."""

    name = "binaries"

    def __init__(self, context: ClusterLaunchContext) -> None:
        super().__init__(context)
        pd, tikv = find_server_binaries(context.cluster_spec)
        missing = [name for name, path in ((PD_PROGRAM, pd), (TIKV_PROGRAM, tikv)) if path is None]
        if pd is None or tikv is None:
            raise ClusterError(f"no {' and no '.join(missing)} in {_describe_search_path(context.cluster_spec)}")
        self._programs = {Role.PD: pd, Role.TIKV: tikv}
        self._pd_config = pd_config(read_toml(context.cluster_spec.pd_config))
        self._kv_config = tikv_config(read_toml(context.cluster_spec.kv_config), context.cluster_spec.region_split_size)

    @staticmethod
    def availability(spec: Spec) -> BackendAvailability:
        """Check that pd-server and tikv-server are installed. Raises ``UsageError`` if a given path is not
        executable."""
        pd, tikv = find_server_binaries(spec)
        if pd is not None and tikv is not None:
            return BackendAvailability(available=True, reason=f"{pd} and {tikv}")
        missing = [name for name, path in ((PD_PROGRAM, pd), (TIKV_PROGRAM, tikv)) if path is None]
        return BackendAvailability(
            available=False, reason=f"no {' and no '.join(missing)} in {_describe_search_path(spec)}"
        )

    def _pd_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec:
        config = write_toml(layout.folder / "pd.toml", self._pd_config)
        command = pd_command(self._programs[Role.PD], layout, config)
        return LaunchSpec(command, str(layout.folder / "pd.log"), environment_without_proxies(), SHUTDOWN_SIGNAL)

    def _tikv_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec:
        config = write_toml(layout.folder / "tikv.toml", self._kv_config)
        command = tikv_command(self._programs[Role.TIKV], layout, self.endpoints, config)
        return LaunchSpec(command, str(layout.folder / "tikv.log"), environment_without_proxies(), SHUTDOWN_SIGNAL)

    def _program_display_name(self, role: Role) -> str:
        return str(self._programs[role])


def find_server_binaries(spec: Spec) -> tuple[Path | None, Path | None]:
    """Return the paths of pd-server and tikv-server, with None for a missing one.

    ``--pd.binpath`` and ``--kv.binpath`` take priority. Otherwise ``bin_dir`` is searched if it is set, else PATH.
    """
    return _find_program(PD_PROGRAM, spec.pd_binpath, spec.bin_dir), _find_program(
        TIKV_PROGRAM, spec.kv_binpath, spec.bin_dir
    )


def _find_program(name: str, explicit_path: Path | None, folder: Path | None) -> Path | None:
    if explicit_path is not None:
        path = explicit_path.absolute()
        if not path.is_file() or not os.access(path, os.X_OK):
            raise UsageError(f"{explicit_path} is not an executable program")
        return path
    path_found = shutil.which(name, path=str(folder) if folder is not None else None)
    return Path(path_found).absolute() if path_found else None


def _describe_search_path(spec: Spec) -> str:
    return str(spec.bin_dir) if spec.bin_dir is not None else "PATH"
