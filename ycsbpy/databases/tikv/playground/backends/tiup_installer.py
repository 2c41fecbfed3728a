"""Gets pd-server and tikv-server from TiUP's package manager, which opens no port, unlike ``tiup playground``."""

import os
import shutil
import signal
import subprocess
import time
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.processes.child import log_tail

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
    from ycsbpy.databases.tikv.playground.topology import Role, Spec

_POLL_INTERVAL_S = 0.05


def find_tiup(spec: Spec) -> str | None:
    """Return the path of TiUP, or ``None`` if it is not in PATH. Raises ``UsageError`` for a wrong ``--tiup``."""
    path = shutil.which(spec.tiup or "tiup")
    if path is None and spec.tiup:
        raise UsageError(f"{spec.tiup} is not an executable program")
    return path and str(Path(path).absolute())


class TiupInstaller:
    """Finds the servers that TiUP has installed, and downloads missing ones within the playground's ``--wait``."""

    def __init__(self, tiup: str, context: ClusterLaunchContext) -> None:
        self._tiup = tiup
        self._context = context
        self._deadline = time.monotonic() + context.cluster_spec.wait_s

    def get_programs(self, roles: Sequence[Role]) -> dict[Role, Path]:
        """Return a program for each role, all of one version: the user's, or else the newest of the first role."""
        version = self._context.cluster_spec.version
        if version[:1].isdigit():
            version = f"v{version}"
        programs = {}
        for role in roles:
            component = f"{role}:{version}" if version else str(role)
            programs[role] = self._find(component) or self._install(component)
            version = version or programs[role].parent.name  # components/tikv/v8.5.0/tikv-server
        return programs

    def _find(self, component: str) -> Path | None:
        try:
            found = subprocess.run(
                [self._tiup, "--binary", component],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=self._context.cluster_spec.wait_s,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise ClusterError(f"{self._tiup} cannot be run: {error}") from None
        path = Path(os.fsdecode(found.stdout.strip()))
        return path if found.returncode == 0 and path.is_file() else None

    def _install(self, component: str) -> Path:
        context = self._context
        context.notify(f"Download {component} with TiUP")
        log = context.supervisor.create_temp_folder() / "tiup.log"
        command = [self._tiup, "install", component]
        child = context.supervisor.start("tiup", command, log, environment=os.environ, stop_signal=signal.SIGTERM)
        while child.returncode is None:
            if context.stopping.wait(_POLL_INTERVAL_S):
                raise ClusterError("the start was cancelled before the cluster was ready")
            if time.monotonic() > self._deadline:
                seconds = context.cluster_spec.wait_s
                raise ClusterError(f"TiUP has not downloaded {component} after {seconds:g} s; pass a longer --wait")
        context.supervisor.untrack(child)
        program = self._find(component)
        if program is None:
            raise ClusterError(f"TiUP could not install {component}: {' '.join(log_tail(log, 3).split())}")
        return program
