"""Manages the state folders of playgrounds, the local TiKV clusters that ycsbpy starts.

Each has a folder ``$XDG_STATE_HOME/ycsbpy/playgrounds/NAME``::

    lock          locked while the playground runs
    state.json    the processes and addresses (``Topology``); mode 0600, replaced atomically
    control.sock  the socket on which the playground accepts commands (``ycsbpy.databases.tikv.playground.control``)
    playground.log · prometheus/
    data/         the servers' files, unless the user chose another folder

A killed playground may leave a *stale* folder, whose ``lock`` is not held. Such a playground is still listed. It can be
restarted by its name, provided that it has started successfully before.

``ycsbpy clean`` removes a stale folder and kills leftover processes. So that no unrelated process is killed,
``state.json`` records each process's pid, start time and boot id.
"""

import contextlib
import fcntl
import json
import os
import re
import secrets
import shutil
import string
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.config.user_folders import state_folder
from ycsbpy.databases.tikv.playground.topology import Phase, Spec, Topology
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.processes import reaper
from ycsbpy.processes.folders import ensure_writable_folder
from ycsbpy.report.files import write_whole

if TYPE_CHECKING:
    from collections.abc import Iterator

STATE_FILE_FORMAT = VersionedFormat("playground folder")
CLUSTER_NAME_PATTERN = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
LOCK_TRIES, LOCK_PAUSE_S = 40, 0.05
"""The number of attempts to lock a playground's folder, and the pause between them.

Retries are needed because other processes take the lock briefly to test whether the playground is running.
"""


def playgrounds_root() -> Path:
    """Return the folder that holds the state of all this user's local TiKV clusters. It may not exist yet."""
    return state_folder() / "playgrounds"


def boot_id() -> str:
    """Return the machine's boot id. Pids and start times are only comparable within one boot."""
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    except OSError:
        return ""


def validate_playground_name(tag: str) -> str:
    """Return ``tag``, or raise ``UsageError`` if it is not a safe folder name."""
    if not CLUSTER_NAME_PATTERN.fullmatch(tag):
        raise UsageError(f"a tag has 1 to 64 letters, digits, dots, dashes or underscores, not {tag[:80]!r}")
    return tag


def with_current_process_identity(topology: Topology) -> Topology:
    """Return a copy of a local cluster's description that names the current process as the cluster's supervisor."""
    pid = os.getpid()
    return replace(topology, pid=pid, start=reaper.start_time(pid), boot_id=boot_id(), started_at=time.time())


def write_state_file(path: Path, text: str) -> None:
    """Replace a playground's file atomically, readable by its owner only. Raises ``ClusterError``."""
    try:
        write_whole(str(path), [text], private=True)
    except RunError as error:
        raise ClusterError(str(error)) from None


def read_json(path: Path) -> Any:
    """Read a JSON file. Return ``None`` if the file is missing or invalid."""
    try:
        return json.loads(path.read_text())
    except OSError, ValueError:
        return None


class AlreadyRunningError(ClusterError):
    """Raised if another process is already running this local cluster."""


@dataclass(frozen=True)
class PlaygroundDir:
    """The state folder of a local TiKV cluster.

    While the cluster runs, its supervisor process locks the file ``lock_name`` in this folder.
    """

    path: Path
    lock_name: str = "lock"

    @property
    def tag(self) -> str:
        """The local cluster's name."""
        return self.path.name

    @property
    def socket_path(self) -> Path:
        """The path of the Unix socket on which the local cluster accepts commands, such as ``stop``."""
        return self.path / "control.sock"

    @property
    def log_path(self) -> Path:
        """The path of the log file that is used when the local cluster runs in the background."""
        return self.path / "playground.log"

    @property
    def data_dir(self) -> Path:
        """The default folder for the data and logs of the PD and TiKV servers."""
        return self.path / "data"

    def read_topology(self) -> Topology | None:
        """Read the topology from the state file. Return ``None`` if the file is missing or invalid."""
        try:
            return Topology.from_json(read_json(self.path / "state.json"))
        except ValueError:
            return None

    def reject_newer_format(self) -> None:
        """Raise ``UsageError`` if a newer version of ycsbpy created the folder, to avoid modifying it."""
        if isinstance(state := read_json(self.path / "state.json"), dict):
            STATE_FILE_FORMAT.check_version(state, str(self.path))

    def write_topology(self, topology: Topology) -> None:
        """Replace the state file. Raises ``ClusterError`` if that fails."""
        text = json.dumps(STATE_FILE_FORMAT.version_field | topology.to_json(), indent=1)
        write_state_file(self.path / "state.json", text + "\n")

    def is_running(self) -> bool:
        """Return whether the process that supervises this local cluster is running."""
        handle = self._try_lock(fcntl.LOCK_SH)
        if handle is None:
            return (self.path / self.lock_name).exists()
        os.close(handle)
        return False

    @contextlib.contextmanager
    def lock(self) -> Iterator[None]:
        """Hold the folder's exclusive lock. Raises ``AlreadyRunningError`` if another process holds it."""
        handle = self._try_lock(fcntl.LOCK_EX, LOCK_TRIES)
        if handle is None:
            owner = self.read_topology()
            who = f" (process {owner.pid})" if owner is not None and owner.pid else ""
            raise AlreadyRunningError(f"the playground {self.tag} is already running{who}")
        try:
            yield
        finally:
            os.close(handle)

    def remove(self) -> None:
        """Remove the cluster's state folder. Call this only while holding its lock, or if the lock's owner has died."""
        with contextlib.suppress(OSError):
            self.socket_path.unlink(missing_ok=True)  # first, so that no client connects any more
        shutil.rmtree(self.path, ignore_errors=True)

    def remove_if_dead(self) -> None:
        """Remove the folder unless a running process holds its lock."""
        with contextlib.suppress(ClusterError), self.lock():
            self.remove()

    def _try_lock(self, lock_mode: int, tries: int = 1) -> int | None:
        """Try to lock the lock file. Return its file descriptor, or ``None`` on failure."""
        path = self.path / self.lock_name
        for attempt in range(tries):
            if attempt:
                time.sleep(LOCK_PAUSE_S)
            try:
                # A check must not create the lock file again after the owner has removed it.
                flags = os.O_RDWR | os.O_CLOEXEC | os.O_NOFOLLOW | (os.O_CREAT if lock_mode == fcntl.LOCK_EX else 0)
                handle = os.open(path, flags, 0o600)
            except FileNotFoundError:
                return None
            except OSError as error:
                raise ClusterError(f"cannot lock {path}: {error.strerror}") from None
            try:
                fcntl.flock(handle, lock_mode | fcntl.LOCK_NB)
                if os.fstat(handle).st_ino == path.stat().st_ino:
                    return handle
            except OSError:  # locked by another process, or the folder was removed meanwhile
                pass
            os.close(handle)
        return None


def list_playgrounds() -> list[PlaygroundDir]:
    """Return the state folders of all this user's local TiKV clusters, running or not, sorted by name."""
    try:
        return [
            PlaygroundDir(path)
            for path in sorted(playgrounds_root().iterdir())
            if path.is_dir() and CLUSTER_NAME_PATTERN.fullmatch(path.name)
        ]
    except OSError:
        return []


def create_playground_dir(spec: Spec) -> PlaygroundDir:
    """Create the state folder for a local TiKV cluster. Its name is ``spec.tag``, or random if that is empty.

    Raises ``UsageError`` for an invalid name, and ``ClusterError`` if the cluster is already running or the folder
    cannot be written.
    """
    tag = validate_playground_name(spec.tag) if spec.tag else _random_playground_name()
    home = PlaygroundDir(playgrounds_root() / tag)
    home.reject_newer_format()
    ensure_writable_folder(home.path)
    if home.is_running():
        with home.lock():  # raises an error that names the owner
            pass
    return home


def find_running_playground(tag: str = "") -> PlaygroundDir:
    """Return the running playground ``tag``, or the only running one if no tag is given.

    Raises ``ClusterError`` if there is none, and ``UsageError`` if several are running and no tag is given.
    """
    if tag:
        home = PlaygroundDir(playgrounds_root() / validate_playground_name(tag))
        if not home.is_running():
            hint = "; its data exist (see ycsbpy playground ps)" if home.path.is_dir() else ""
            raise ClusterError(f"playground {tag} is not running{hint}")
        home.reject_newer_format()
        return home
    existing = list_playgrounds()
    alive = [home for home in existing if home.is_running()]
    if not alive:
        names = ", ".join(home.tag for home in existing)
        hint = (
            f"; data exist for {names} (see ycsbpy playground ps)" if existing else "; ycsbpy playground -d starts one"
        )
        raise ClusterError(f"no playground is running{hint}")
    if len(alive) > 1:
        names = ", ".join(home.tag for home in alive)
        raise UsageError(f"several playgrounds are running ({names}): choose one with --tag")
    alive[0].reject_newer_format()
    return alive[0]


def _random_playground_name() -> str:
    """Generate an unused playground name of seven random letters and digits, as TiUP does."""
    letters = string.ascii_letters + string.digits
    while True:
        tag = "".join(secrets.choice(letters) for _ in range(7))
        if not (playgrounds_root() / tag).exists():
            return tag


def mark_stopped(topology: Topology) -> Topology:
    """Return a copy of a local cluster's topology, marked as stopped."""
    return replace(topology, phase=Phase.STOPPED, pid=0, start="")
