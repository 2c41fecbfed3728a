"""The backend ``binaries``: runs pd-server and tikv-server itself. TiUP supplies those that it cannot find."""

import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.playground.backends.base import BackendAvailability
from ycsbpy.databases.tikv.playground.backends.local_processes import (
    SHUTDOWN_SIGNAL,
    LaunchSpec,
    ProcessBackend,
    environment_without_proxies,
)
from ycsbpy.databases.tikv.playground.backends.tiup_installer import TiupInstaller, find_tiup
from ycsbpy.databases.tikv.playground.server_config import (
    pd_command,
    pd_config,
    read_toml,
    tikv_command,
    tikv_config,
    write_toml,
)
from ycsbpy.databases.tikv.playground.topology import Role
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
    from ycsbpy.databases.tikv.playground.server_config import ServerFolderAndPorts
    from ycsbpy.databases.tikv.playground.topology import Spec

PROGRAM_NAMES = {Role.TIKV: "tikv-server", Role.PD: "pd-server"}
"""TiKV comes first, because without ``--version``, PD gets TiKV's version from TiUP."""


class InstalledTikvBackend(ProcessBackend):
    """A playground backend that runs installed pd-server and tikv-server binaries."""

    name = "binaries"

    def __init__(self, context: ClusterLaunchContext) -> None:
        super().__init__(context)
        self._programs = _find_programs(context.cluster_spec)
        self._pd_config = pd_config(read_toml(context.cluster_spec.pd_config))
        self._kv_config = tikv_config(read_toml(context.cluster_spec.kv_config), context.cluster_spec.region_split_size)

    @staticmethod
    def availability(spec: Spec) -> BackendAvailability:
        """Check that both programs are installed, or that TiUP can supply them. Raises ``UsageError`` if a given path
        is not executable."""
        found = _find_programs(spec)
        sources = [str(path) for path in found.values()]
        missing = sorted(name for role, name in PROGRAM_NAMES.items() if role not in found)
        if missing and spec.bin_dir is not None:
            return BackendAvailability(available=False, reason=f"no {' and no '.join(missing)} in {spec.bin_dir}")
        if missing:
            tiup = find_tiup(spec)
            if tiup is None:
                wanted = ["tiup"] if spec.version else [*missing, "tiup"]
                return BackendAvailability(available=False, reason=f"no {' and no '.join(wanted)} in PATH")
            sources.append(f"{' and '.join(missing)} from {tiup}")
        return BackendAvailability(available=True, reason=" and ".join(sources))

    def start(self) -> None:
        missing = [role for role in PROGRAM_NAMES if role not in self._programs]
        if missing:
            tiup = find_tiup(self._context.cluster_spec)
            assert tiup is not None  # the backend is available
            self._programs |= TiupInstaller(tiup, self._context).get_programs(missing)
        super().start()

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


def _find_programs(spec: Spec) -> dict[Role, Path]:
    """Return the programs that need not come from TiUP.

    ``--pd.binpath`` and ``--kv.binpath`` take priority, then ``--bin-dir``. PATH is not searched if the user has asked
    for TiUP's programs with ``--version`` or ``--tiup``.
    """
    given_paths = {Role.TIKV: spec.kv_binpath, Role.PD: spec.pd_binpath}
    programs = {}
    for role, name in PROGRAM_NAMES.items():
        given = given_paths[role]
        if given is not None:
            if not given.is_file() or not os.access(given, os.X_OK):
                raise UsageError(f"{given} is not an executable program")
            programs[role] = given.absolute()
        elif spec.bin_dir is not None or not (spec.version or spec.tiup):
            found = shutil.which(name, path=spec.bin_dir)
            if found is not None:
                programs[role] = Path(found).absolute()
    return programs
