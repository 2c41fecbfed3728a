"""The backend ``minicluster``: runs the embedded PD and TiKV stores as subprocesses. It is always available.

Unsupported settings in a TiKV configuration file are ignored, and a message lists them.
"""

import sys
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.playground.backends.base import BackendAvailability
from ycsbpy.databases.tikv.playground.backends.local_processes import LaunchSpec, ProcessBackend
from ycsbpy.databases.tikv.playground.server_config import parse_region_size, read_toml
from ycsbpy.databases.tikv.playground.topology import Role
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.minicluster import check_data_folder
from ycsbpy.processes.child import PARENT_PIPE_FD_PLACEHOLDER, READINESS_PIPE_FD_PLACEHOLDER, python_environment

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
    from ycsbpy.databases.tikv.playground.server_config import ServerFolderAndPorts
    from ycsbpy.databases.tikv.playground.topology import Spec
    from ycsbpy.processes.child import Child


class MiniClusterBackend(ProcessBackend):
    """A playground backend that runs ycsbpy's embedded implementation of PD and TiKV."""

    name = "minicluster"

    def __init__(self, context: ClusterLaunchContext) -> None:
        check_data_folder(context.data_dir)
        super().__init__(context)
        self._store_flags = _store_flags(context)

    @staticmethod
    def availability(_spec: Spec) -> BackendAvailability:
        """Report the backend as available, because the embedded cluster needs no installation."""
        return BackendAvailability(
            available=True, reason="an embedded cluster for learning and tests, not for benchmarks"
        )

    def _pd_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec:
        return self._launch_spec("pd", layout, [f"--name={layout.name}"])

    def _tikv_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec:
        flags = ["--pd", ",".join(self.endpoints), "--status-addr", layout.peer_or_status_address, *self._store_flags]
        return self._launch_spec("store", layout, flags)

    def _launch_spec(self, role: str, layout: ServerFolderAndPorts, extra_args: list[str]) -> LaunchSpec:
        command = [
            *[sys.executable, "-P", "-m", "ycsbpy.minicluster", role, "--dir", str(layout.folder)],
            *[
                "--addr",
                layout.address,
                "--owner-fd",
                PARENT_PIPE_FD_PLACEHOLDER,
                "--ready-fd",
                READINESS_PIPE_FD_PLACEHOLDER,
                *extra_args,
            ],
        ]
        return LaunchSpec(command, str(layout.folder / "output.log"), python_environment())

    def _program_display_name(self, role: Role) -> str:
        return "the embedded PD" if role is Role.PD else "an embedded store"

    def _startup_error(self, child: Child) -> str:
        try:
            child.wait_ready(0.0)
        except ClusterError:
            return child.startup_error
        return ""


def _store_flags(context: ClusterLaunchContext) -> list[str]:
    spec = context.cluster_spec
    config = read_toml(spec.kv_config)
    flags = ["--region-heartbeat=5"]
    if _pop_toml_setting(config, "storage", "enable-ttl") is False:
        flags.append("--no-ttl")
    split = spec.region_split_size
    given = _pop_toml_setting(config, "coprocessor", "region-split-size")
    if given is not None and not split:
        split = parse_region_size(str(given))
    if split:
        flags += [f"--region-split-size={split}", "--split-check=1"]
    ignored = [f"{table}.{name}" for table, values in config.items() if isinstance(values, dict) for name in values]
    ignored += [name for name, value in config.items() if not isinstance(value, dict)]
    if ignored:
        context.notify(f"The embedded cluster ignores these settings: {', '.join(ignored)} ({spec.kv_config})")
    if spec.pd_config is not None:
        raise UsageError("the embedded cluster does not support --pd.config")
    return flags


def _pop_toml_setting(config: dict[str, Any], table: str, name: str) -> Any:
    values = config.get(table)
    return values.pop(name, None) if isinstance(values, dict) else None
