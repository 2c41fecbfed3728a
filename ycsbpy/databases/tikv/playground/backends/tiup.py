"""Runs a local TiKV cluster with ``tiup playground``, which can install any version of TiKV.

TiUP runs as a child process, and starts PD and the stores.

- Only one cluster per user starts at a time. TiUP chooses ports long before it binds them, so concurrent starts would
  collide.
- The cluster's name in TiUP begins with ``ycsbpy-``, to keep it apart from the user's other TiUP clusters.
- Commands, such as scale-out, are sent to TiUP as JSON over HTTP. The port is in ``$TIUP_HOME/data/NAME/port``.
- TiUP lists stores only by pid, so each store's address is read from its command line, or else guessed.
- To stop the cluster, TiUP's process group gets SIGINT. Any processes left in its Unix session are killed.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import time
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.pd_http import PdHttp, answer_or
from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.databases.tikv.playground.backends.base import BackendAvailability
from ycsbpy.databases.tikv.playground.backends.local_processes import (
    DEFAULT_PD_PORT,
    DEFAULT_TIKV_PORT,
    describe_exit_status,
    format_exit_message,
)
from ycsbpy.databases.tikv.playground.backends.tiup_installer import find_tiup
from ycsbpy.databases.tikv.playground.ports import with_port_offset
from ycsbpy.databases.tikv.playground.server_config import pd_config, read_toml, tikv_config, write_toml
from ycsbpy.databases.tikv.playground.topology import Instance, Role
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.processes import reaper
from ycsbpy.processes.child import log_tail
from ycsbpy.processes.folders import ensure_writable_folder
from ycsbpy.webclient import http_request
from ycsbpy.wording import WarningLine, format_command

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.databases.tikv.observe.pd_http import StoreView
    from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
    from ycsbpy.databases.tikv.playground.topology import Spec, Topology
    from ycsbpy.processes.child import Child

TIUP_TAG_PREFIX = "ycsbpy-"
POLL_INTERVAL_S = 0.2
COMMAND_TIMEOUT_S = 60.0
DATA_REMOVAL_TIMEOUT_S = 60.0
ANSI_ESCAPE_PATTERN = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\x1b\][^\x07]*\x07")
ENDPOINTS_PATTERN = re.compile(r"^PD (?:API )?Endpoints:\s*(\S+)\s*$", re.MULTILINE)
SKIPPED_LINE_PATTERN = re.compile(r"PD .*Endpoints:|Grafana:|receive command:")
PROCESS_EXIT_PATTERN = re.compile(r"^(?P<name>(?:pd|tikv)(?:-\d+)?) quit: (?P<how>.+)$", re.MULTILINE)
EXIT_LOG_PATTERN = re.compile(r"(?P<last_line>.*)\n\.\.\.\ncheck detail log from: ")
PROCESS_TABLE_ROW_PATTERN = re.compile(r"^\s*(\d+)\s+(\S+)\s+(\S.*?)\s*$")


def parse_endpoints(output: str) -> tuple[str, ...]:
    """Parse PD's addresses from TiUP's output. Return an empty tuple if TiUP has not printed them yet."""
    match = ENDPOINTS_PATTERN.search(ANSI_ESCAPE_PATTERN.sub("", output))
    return tuple(match[1].split(",")) if match else ()


def parse_process_table(text: str) -> list[tuple[int, str, str]]:
    """Parse the rows of ``tiup playground display`` into (pid, role, uptime or exit status)."""
    rows = [PROCESS_TABLE_ROW_PATTERN.match(line) for line in ANSI_ESCAPE_PATTERN.sub("", text).splitlines()]
    return [(int(row[1]), row[2], row[3]) for row in rows if row]


def _find_server_exit_message(output: str) -> str:
    """Describe the first process exit in TiUP's output, with its last log line. Return "" if no process has exited."""
    plain = ANSI_ESCAPE_PATTERN.sub("", output)
    if (ended := PROCESS_EXIT_PATTERN.search(plain)) is None:
        return ""
    log = EXIT_LOG_PATTERN.search(plain, ended.end())
    return format_exit_message(ended["name"], ended["how"], log["last_line"] if log else "")


def extract_unread_output_lines(output: str, start: int) -> tuple[list[str], int]:
    """Return the lines of TiUP's output to show to the user, and the offset at which to continue next time.

    Only complete lines from offset ``start`` are returned, without terminal codes. Two kinds are skipped: server
    addresses, which ycsbpy prints itself when the cluster is ready, and TiUP's echoes of commands.
    """
    end = output.rfind("\n") + 1
    if end <= start:
        return [], start
    lines = (
        ANSI_ESCAPE_PATTERN.sub("", line).rstrip().rpartition("\r")[2].strip() for line in output[start:end].split("\n")
    )
    return [line for line in lines if line and not SKIPPED_LINE_PATTERN.match(line)], end


def build_tiup_request_body(kind: str, **fields: Any) -> dict[str, Any]:
    """Build the JSON body of a command for TiUP's playground."""
    return {"CommandType": kind, "PID": 0, "ComponentID": "", **fields}


class TiupBackend:
    """A playground backend that runs the cluster with ``tiup playground``."""

    name = "tiup"

    def __init__(self, context: ClusterLaunchContext) -> None:
        self._context = context
        program = find_tiup(context.cluster_spec)
        assert program is not None  # the backend is available
        self._program = program
        self._tag = TIUP_TAG_PREFIX + (context.cluster_spec.tag or context.data_dir.parent.name)
        self._folder = tiup_home() / "data" / self._tag
        self._child: Child | None = None
        self._endpoints: tuple[str, ...] = ()
        self._instances: dict[int, Instance] = {}
        self._watched_pids: set[int] = set()
        self._exit_reported = False
        self._forwarded_offset = 0
        self._command_output_offset = 0
        """The offset in TiUP's output at which the current start or scale-out began."""

    @staticmethod
    def availability(spec: Spec) -> BackendAvailability:
        """Check that tiup is installed and usable. Raises ``UsageError`` if a given path is not executable."""
        if spec.data_dir is not None:
            return BackendAvailability(available=False, reason="tiup does not support --data-dir")
        program = find_tiup(spec)
        if program is None:
            return BackendAvailability(available=False, reason="no tiup in PATH")
        try:
            completed = subprocess.run([program, "--version"], capture_output=True, timeout=30, check=False, text=True)
        except (OSError, subprocess.TimeoutExpired) as error:
            return BackendAvailability(available=False, reason=f"{program} cannot be run: {error}")
        if completed.returncode:
            return BackendAvailability(
                available=False, reason=f"{program} --version: {describe_exit_status(completed.returncode)}"
            )
        version = (completed.stdout.split() or ["?"])[0]
        return BackendAvailability(available=True, reason=f"{program}, version {version}")

    @property
    def endpoints(self) -> tuple[str, ...]:
        return self._endpoints

    def start(self) -> None:
        with _startup_lock():
            self._launch_and_wait()

    def _launch_and_wait(self) -> None:
        deadline = time.monotonic() + self._context.cluster_spec.wait_s
        if self._context.previous_topology is None:
            if self._folder.exists():
                raise ClusterError(
                    f"TiUP already has a playground {self._tag} ({self._folder}); "
                    f"remove it with: {format_command('tiup', 'clean', self._tag)}"
                )
            ensure_writable_folder(self._folder)
            self._context.supervisor.remove_on_exit(self._folder)
        (self._folder / "port").unlink(missing_ok=True)  # from the last run
        folder = self._context.create_folder("tiup")
        (folder / "output.log").unlink(missing_ok=True)  # contains the addresses of the last run
        self._context.notify(f"Start tiup playground: {self._tag}")
        self._context.notify(
            WarningLine(
                "TiUP opens its command port (9527, or another free one) on all interfaces, without a password. "
                "Whoever can reach it can start programs as you; use a firewall, or leave out --backend"
            )
        )
        environment = {**os.environ, "NO_PROXY": _no_proxy_hosts(), "no_proxy": _no_proxy_hosts()}
        self._child = self._context.supervisor.start(
            "tiup",
            self._build_command_line(folder),
            folder / "output.log",
            environment=environment,
            stop_signal=signal.SIGINT,
            group=True,
        )
        hint = "; a download may need a longer --wait"
        self._wait_until(self._try_read_pd_endpoints, deadline, "TiUP has not printed the PD endpoints", hint)
        pd = PdHttp(self._endpoints)
        self._wait_until(
            lambda: _count_online_stores(pd) >= self._store_count_to_start(), deadline, "not every store is Up"
        )
        self._wait_until(lambda: answer_or(pd.leaderless, 1) == 0, deadline, "some Regions have no leader")
        self._forward_output()
        self._refresh_instances()

    def scale_out(self, store_count: int) -> Sequence[Instance]:
        deadline = time.monotonic() + self._context.cluster_spec.wait_s
        pd = PdHttp(self._endpoints)
        before = {view.id for view in pd.stores()}
        self._command_output_offset = len(self._read_output())
        config = self._context.data_dir / "tiup" / "tikv.toml"
        fields: dict[str, Any] = {"ConfigPath": str(config), "Num": 1}
        if self._context.cluster_spec.kv_binpath is not None:
            fields["BinPath"] = str(self._context.cluster_spec.kv_binpath.absolute())
        added: set[int] = set()

        def joined() -> bool:
            added.update(view.id for view in answer_or(pd.stores, ()) if view.id not in before and view.state == "Up")
            return len(added) >= store_count

        try:
            for _ in range(store_count):  # one request per store, as tiup does
                self._post_command(build_tiup_request_body("scale-out", ComponentID="tikv", **fields))
            self._wait_until(joined, deadline, "TiUP's new stores are not Up")
        except ClusterError as error:
            self._refresh_instances()
            raise ClusterError(f"only {len(added)} of {store_count} new stores joined: {error}") from None
        self._refresh_instances()
        return [instance for instance in self._instances.values() if instance.store_id in added]

    def scale_in(self, instance: Instance) -> str:
        if self._context.cluster_spec.tag:
            raise NotSupportedError(
                "TiUP cannot start a playground again after a store has left it, "
                "so stores can only be removed from a TiUP playground without --tag"
            )
        return self._post_command(build_tiup_request_body("scale-in", PID=instance.pid, ComponentID="tikv")).strip()

    def restart_store(self, instance: Instance, down_s: float) -> Instance:
        raise NotSupportedError("tiup playground cannot restart a store")

    def instances(self) -> Sequence[Instance]:
        ended = describe_exit_status(status) if (status := self._exit_status()) is not None else ""
        ordered = sorted(
            self._instances.values(),
            key=lambda instance: (instance.role is not Role.PD, instance.store_id, instance.pid),
        )
        return [replace(instance, ended=instance.ended or ended) for instance in ordered]

    def handle_process_exits(self) -> None:
        status = self._exit_status()
        if status is None:
            answer_or(self._refresh_instances, None)
        elif not self._exit_reported and self._child is not None:
            self._exit_reported = True
            self._context.notify(f"tiup quit: {describe_exit_status(status)}")
            self._context.notify(log_tail(self._child.log))

    def stop(self, grace_s: float) -> None:
        if self._child is None:
            return
        self._context.notify(f"Wait tiup({self._child.pid}) to quit...")
        self._child.stop(grace_s + COMMAND_TIMEOUT_S / 6)  # TiUP waits up to 10 s for each process
        for instance in self._instances.values():
            reaper.signal_process(instance.pid, instance.start)
        self._context.supervisor.untrack(self._child)
        self._context.notify("tiup quit")
        spec = self._context.cluster_spec
        if not spec.tag and spec.data_dir is None:
            run_tiup_clean(self._program, self._tag, self._context.notify)

    # ---- internals ----

    def _build_command_line(self, folder: Path) -> list[str]:
        spec = self._context.cluster_spec
        kv = write_toml(folder / "tikv.toml", tikv_config(read_toml(spec.kv_config), spec.region_split_size))
        pd = write_toml(folder / "pd.toml", pd_config(read_toml(spec.pd_config)))
        command = [self._program, "playground", *([spec.version] if spec.version else []), "--tag", self._tag]
        command += ["--mode", "tikv-slim", "--kv", str(self._store_count_to_start()), "--pd", "1", "--host", spec.host]
        command += ["--kv.config", str(kv), "--pd.config", str(pd), "--without-monitor"]
        command += ["--pd.port", self._reserve_port("pd-0", with_port_offset(DEFAULT_PD_PORT), spec.pd_port)]
        command += ["--kv.port", self._reserve_port("tikv-0", with_port_offset(DEFAULT_TIKV_PORT), spec.kv_port)]
        for flag, path in (("--pd.binpath", spec.pd_binpath), ("--kv.binpath", spec.kv_binpath)):
            command += [flag, str(path.absolute())] if path is not None else []
        return command

    def _reserve_port(self, name: str, default: int, requested: int | None) -> str:
        """Reserve a free port for a server. Given a busy port, TiUP would silently choose another."""
        instances = self._context.previous_topology.instances if self._context.previous_topology is not None else ()
        before = next((int(one.address.rpartition(":")[2] or 0) for one in instances if one.name == name), 0)
        return str(
            self._context.ports.reserve(
                name, self._context.cluster_spec.host, default, requested=requested, previous=before
            )
        )

    def _store_count_to_start(self) -> int:
        """Return how many stores to start: the requested number, or more if a previous start left data for more."""
        return max(self._context.cluster_spec.kv, len(list(self._folder.glob("tikv-*"))))

    def _try_read_pd_endpoints(self) -> bool:
        self._endpoints = parse_endpoints(self._read_output())
        return bool(self._endpoints) and (self._folder / "port").exists()

    def _read_output(self) -> str:
        assert self._child is not None
        return self._child.log.read_text(errors="replace")

    def _exit_status(self) -> int | None:
        return self._child.returncode if self._child is not None else None

    def _wait_until(self, condition: Callable[[], bool], deadline: float, timeout_message: str, hint: str = "") -> None:
        assert self._child is not None
        while not condition():
            self._forward_output()
            if self._context.stopping.is_set():
                raise ClusterError("the start was cancelled before the cluster was ready")
            # TiUP keeps running when one of its processes exits
            if _find_server_exit_message(self._read_output()[self._command_output_offset :]):
                self._context.stopping.wait(POLL_INTERVAL_S)  # let TiUP print the process's log
                raise ClusterError(_find_server_exit_message(self._read_output()[self._command_output_offset :]))
            status = self._exit_status()
            if status is not None:
                tail = " | ".join(ANSI_ESCAPE_PATTERN.sub("", log_tail(self._child.log, 3)).split("\n"))
                raise ClusterError(f"tiup ended ({describe_exit_status(status)}); its output ends: {tail}")
            if time.monotonic() > deadline:
                raise ClusterError(f"{timeout_message} after {self._context.cluster_spec.wait_s:g} s{hint}")
            self._context.stopping.wait(POLL_INTERVAL_S)

    def _forward_output(self) -> None:
        """Forward TiUP's output to the user, because a download can take minutes."""
        lines, self._forwarded_offset = extract_unread_output_lines(self._read_output(), self._forwarded_offset)
        for line in lines:
            self._context.notify(line)

    def _post_command(self, body: dict[str, Any]) -> str:
        try:
            port = int((self._folder / "port").read_text())
        except OSError, ValueError:
            raise ClusterError(f"TiUP's playground {self._tag} does not respond: its port is unknown") from None
        try:
            with http_request(f"127.0.0.1:{port}", "/command", COMMAND_TIMEOUT_S, method="POST", body=body) as response:
                text = response.read().decode(errors="replace")
        except OSError as error:
            raise ClusterError(f"tiup does not respond: {error}") from None
        if response.status != HTTPStatus.OK:
            raise ClusterError(f"tiup: {' '.join(text.split()) or response.status}")
        return text

    def _refresh_instances(self) -> None:
        """Update the list of processes from TiUP (pids) and PD (addresses).

        New processes are registered with the supervisor, so that they are killed if this process dies.
        """
        rows = parse_process_table(self._post_command(build_tiup_request_body("display")))
        views = {view.address: view for view in PdHttp(self._endpoints).stores()}
        known, instances = self._instances, dict[int, Instance]()
        for pid, role, uptime in rows:
            if role not in (Role.PD, Role.TIKV):
                continue
            start = reaper.start_time(pid)
            ended = uptime if " " in uptime else ""  # "exit status 1" or "signal: killed"; "35m22.9s" while it runs
            instance = known.get(pid) or self._inspect_process(pid, start, Role(role))
            if ended and not instance.ended and pid in known:
                self._context.notify(f"{instance.name} quit: {ended}")
                self._context.notify(f"check detail log from: {instance.log}")
            view = views.get(instance.address)
            if view is not None:
                instance = replace(
                    instance, store_id=view.id, status_address=view.status_address or instance.status_address
                )
            instances[pid] = replace(instance, ended=ended)
            if start and pid not in self._watched_pids:
                self._watched_pids.add(pid)
                self._context.supervisor.watch(pid)
        self._instances = _guess_store_addresses(instances, list(views.values()))

    def _inspect_process(self, pid: int, start: str, role: Role) -> Instance:
        assert self._child is not None
        if start and _session_id(pid) not in (None, self._child.pid):
            raise ClusterError(
                "TiUP's port for commands is used by another TiUP playground; start them one after the other"
            )
        flags = _read_command_line_flags(pid)
        name = Path(flags.get("--data-dir", "")).parent.name
        name = name if role.names(name) else f"{role}-{pid}"
        if role is Role.PD:
            address = self._endpoints[0]
            status, peer = address, flags.get("--peer-urls", "").partition("://")[2]
        else:
            address = peer = flags.get("--addr", "")
            status = flags.get("--status-addr", "")
        return Instance(
            name=name, role=role, pid=pid, start=start, started_at=time.time(), address=address,
            status_address=status, peer_address=peer, log=flags.get("--log-file", ""),
        )  # fmt: skip


def _guess_store_addresses(instances: dict[int, Instance], views: Sequence[StoreView]) -> dict[int, Instance]:
    """Guess the addresses of TiKV processes whose command line cannot be read.

    ``views`` is PD's list of stores. Their addresses are handed out in order of store id, skipping those that already
    belong to a process.
    """
    taken = {instance.address for instance in instances.values()}
    left = iter(sorted((view for view in views if view.address not in taken), key=lambda view: view.id))
    for pid, instance in instances.items():
        if (
            instance.role is Role.TIKV
            and not instance.address
            and not instance.ended
            and (view := next(left, None)) is not None
        ):
            instances[pid] = replace(
                instance,
                address=view.address,
                peer_address=view.address,
                status_address=view.status_address,
                store_id=view.id,
            )
    return instances


@contextlib.contextmanager
def _startup_lock() -> Iterator[None]:
    """Hold a per-user lock while TiUP starts, because concurrent starts would choose the same ports."""
    try:
        with statedir.PlaygroundDir(statedir.playgrounds_root().parent, "tiup.lock").lock():
            yield
    except statedir.AlreadyRunningError:
        raise ClusterError(
            "another playground is just being started with TiUP, which would use the same ports; "
            "start this one when the other is ready"
        ) from None


def _session_id(pid: int) -> int | None:
    """Return a process's Unix session id, or None if the process has exited.

    Inside a container, a session that was started outside the container has the id 0.
    """
    try:
        return os.getsid(pid)
    except OSError:
        return None


def tiup_home() -> Path:
    """Return TiUP's home folder: ``$TIUP_HOME`` or ``~/.tiup``."""
    return Path(os.environ.get("TIUP_HOME") or Path.home() / ".tiup")


def remove_tiup_data(topology: Topology, notify: Callable[[str], None]) -> None:
    """Remove the data that TiUP keeps for a stopped local cluster."""
    program = shutil.which("tiup")
    tag = TIUP_TAG_PREFIX + topology.tag
    if program is not None:
        run_tiup_clean(program, tag, notify)
    elif (tiup_home() / "data" / tag).is_dir():
        shutil.rmtree(tiup_home() / "data" / tag, ignore_errors=True)


def run_tiup_clean(program: str, tag: str, notify: Callable[[str], None]) -> None:
    """Run ``tiup clean`` for one playground, and remove what remains of its folder."""
    folder = tiup_home() / "data" / tag
    if not folder.is_dir():
        return
    try:
        completed = subprocess.run(
            [program, "clean", tag],
            capture_output=True,
            timeout=DATA_REMOVAL_TIMEOUT_S,
            check=False,
            text=True,
            stdin=subprocess.DEVNULL,
        )
        if completed.returncode:
            notify(f"tiup clean {tag}: {describe_exit_status(completed.returncode)}")
    except (OSError, subprocess.TimeoutExpired) as error:
        notify(f"tiup clean {tag}: {error}")
    shutil.rmtree(folder, ignore_errors=True)


def _no_proxy_hosts() -> str:
    return ",".join(filter(None, ["127.0.0.1,localhost", os.environ.get("NO_PROXY") or os.environ.get("no_proxy")]))


def _read_command_line_flags(pid: int) -> dict[str, str]:
    """Return the command-line flags of a process, or an empty dict if it has exited."""
    if (reaper.PROC / "self").is_dir():
        try:
            args = (reaper.PROC / f"{pid}/cmdline").read_bytes().decode(errors="replace").split("\0")
        except OSError:
            return {}
    else:
        command = ["ps", "-ww", "-o", "args=", "-p", str(pid)]
        shown = subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
        args = re.split(r"\s+(?=--)", shown)
    flags = {}
    for word, following in zip(args, [*args[1:], ""], strict=True):
        name, equals, value = word.partition("=")
        if name.startswith("--"):
            flags[name] = value if equals else following
    return flags


def _count_online_stores(pd: PdHttp) -> int:
    return sum(view.state == "Up" for view in answer_or(pd.stores, ()))
