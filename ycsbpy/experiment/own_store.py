"""Gives one run of a sweep a store of its own: a new folder, a free port, and the server that ``--server`` starts."""

import asyncio
import os
import signal
import sys
import tempfile
import time
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, Self, runtime_checkable

from ycsbpy.config.user_folders import new_private_log
from ycsbpy.config.values import printable
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import ClusterError, RunError, YcsbpyError
from ycsbpy.experiment.executed_code import describe_server_files, with_executed_files
from ycsbpy.experiment.store_rules import DATA_VARIABLE, PORT_VARIABLE, env_var_name
from ycsbpy.jobs.table_queries import fetch_table_config, is_table_empty
from ycsbpy.processes import subreaper
from ycsbpy.processes.child import ProcessSupervisor
from ycsbpy.processes.listeners import choose_free_port, listener_inodes
from ycsbpy.processes.process_tree import ProcessTree
from ycsbpy.wording import WarningLine, format_seconds

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ycsbpy.experiment.executed_code import ExecutedFile
    from ycsbpy.experiment.plan import SweepPlan, SweepRun
    from ycsbpy.jobs.job import Notify
    from ycsbpy.processes.child import Child
    from ycsbpy.report.document import Document

_NO_CONTAINERS = "; run the server itself, and not a container or a service"
_POLL_INTERVAL_S = 0.05
_STOP_TIMEOUT_S = 5.0
_SHARED_FOLDER_MODE = 0o1777
"""The mode of ``/tmp``. A server may switch to another user."""
_MAX_KEPT_LOG_BYTES = 1 << 20


@runtime_checkable
class HasStores(Protocol):
    async def read_server_builds(self) -> str:
        """Return the builds of a cluster's stores. Its driver describes only the server that it asks first."""


class OwnStore:
    """The store of one run. At the end of its ``with`` block, the server is stopped and the folder deleted.

    ``config`` is the run's configuration with the folder and the port. ``variables`` is for the user's commands.
    If the run fails, the server's output is kept. It may repeat the secrets of its command, so no result quotes it.
    """

    def __init__(self, plan: SweepPlan, run: SweepRun, parent: Path, reserved_ports: Collection[int] = ()) -> None:
        self._options, self.run = plan.options, run
        self.server: ProcessTree | None = None
        self._child: Child | None = None
        self._kept_log: Path | None = None
        self._has_failed = False
        self._notify: Notify = lambda _line: None
        self._executed_files: dict[str, ExecutedFile] = {}
        self.port = choose_free_port(reserved_ports) if plan.options.server else 0
        with ExitStack() as stack:
            self.supervisor = stack.enter_context(ProcessSupervisor())
            try:
                self._folder = Path(tempfile.mkdtemp(prefix="data-", dir=parent)).resolve()
                self.supervisor.remove_on_exit(self._folder)
                self.began_ns = self._folder.stat().st_ctime_ns
                """A file that is newer than this may have been made by the user's commands."""
            except OSError as error:
                raise RunError(f"cannot make a folder in {printable(str(parent))}: {error.strerror}") from error
            values = {DATA_VARIABLE: str(self._folder)} | ({PORT_VARIABLE: str(self.port)} if self.port else {})
            self.variables = {name: text for name, text in values.items() if name in plan.store_variables}
            self.config = run.case.config._with_variables(self.variables)  # noqa: SLF001  ours
            if plan.options.server:
                self.variables["TMPDIR"] = self._choose_temporary_folder()
            stack.pop_all()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _kind: object, error: object, _traceback: object) -> None:
        with self.supervisor:
            if self.server is not None:
                self.server.end(_STOP_TIMEOUT_S)
                if self._kept_log is None and (self._has_failed or isinstance(error, Exception)):
                    self._notify(f"--server: {self._keep_output()}")

    async def start(self, notify: Notify) -> bool:
        """Start the server, if there is one, and return whether the store has the table. Raises ``YcsbpyError``."""
        if not self._options.server:
            return bool(self._options.before) and await self._has_table()
        self._notify = notify
        self._start_command(self._options.server)
        deadline, reason = time.monotonic() + self._options.server_timeout, f"nothing listens on its port {self.port}"
        limit = format_seconds(self._options.server_timeout)
        has_warned = False
        while time.monotonic() < deadline:
            self.check_server_is_running()
            if self._is_listening():
                try:
                    return await self._has_table()
                except ClusterError as error:  # a server listens before it is ready
                    reason = str(error)
                    if not has_warned and self._is_login_refused(error):
                        has_warned = True
                        notify(WarningLine(f"--server refuses the login so far; waiting for up to {limit}"))
            await asyncio.sleep(_POLL_INTERVAL_S)
        raise self._server_error(f"has not responded within {limit} (--server-timeout): {reason}")

    async def read_executed_files(self) -> list[ExecutedFile]:
        """Return the files that the server executes now, or did at an earlier call."""
        if self.server is not None:
            self.server.find_new_members()
            paths = {path for path in self.server.executed_files() if str(path) not in self._executed_files}
            files = await asyncio.to_thread(describe_server_files, paths, self.began_ns)
            self._executed_files |= {file.path: file for file in files}
        return list(self._executed_files.values())

    async def with_server_named(self, document: Document) -> Document:
        """Add the server's files to a report, and the build of TiKV's stores, of which it otherwise names only PD's."""
        self._has_failed |= bool(document.exit_code)
        document = with_executed_files(document, await self.read_executed_files())
        if not self.run.case.job.declared_database.needs_tikv:
            return document
        database = make_database(self.run.case.database, self.config)
        builds = await database.read_server_builds() if isinstance(database, HasStores) else ""
        return replace(document, driver={**document.driver, "server": builds}) if builds else document

    @contextmanager
    def blaming_ended_server(self) -> Iterator[None]:
        """Raise ``ClusterError`` if the server has ended within the block, instead of any error that has followed."""
        try:
            yield
        except YcsbpyError:
            self.check_server_is_running()
            raise
        self.check_server_is_running()

    def has_server_ended(self) -> bool:
        return self._child is not None and self._child.returncode is not None

    def check_server_is_running(self) -> None:
        """Raise ``ClusterError`` if the server has ended."""
        if self._child is not None and (status := self._child.returncode) is not None:
            raise self._server_error(f"has ended with exit code {status}" + ("" if status else _NO_CONTAINERS))

    def _choose_temporary_folder(self) -> str:
        """Return the ``TMPDIR`` that ``--before`` and ``--server`` share. Two servers could collide in the user's."""
        if callable(self._options.before) and os.environ.get("TMPDIR"):  # a function can see no other
            return os.environ["TMPDIR"]
        folder = self.supervisor.create_temp_folder()  # not in --out, whose path may be too long for a socket
        folder.chmod(_SHARED_FOLDER_MODE)
        return str(folder)

    def _start_command(self, command: str) -> None:
        log = self._folder.with_suffix(".log")  # programs such as initdb need an empty folder
        log.touch(0o600)
        self.supervisor.remove_on_exit(log)
        values = {"repetition": str(self.run.repetition), **self.run.case.varied_settings}
        environment = os.environ | {env_var_name(name): text for name, text in values.items()} | self.variables
        words = [sys.executable, "-I", "-S", subreaper.__file__, command]
        self._child = self.supervisor.start(
            "--server", words, log, environment=environment, stop_signal=signal.SIGTERM, group=True
        )
        self.server = ProcessTree(self._child.pid, self.supervisor)

    def _is_listening(self) -> bool:
        """Return whether the server listens on its port. Raises ``ClusterError`` if another process does."""
        assert self.server is not None
        listeners = listener_inodes(self.port)
        self.server.find_new_members()
        if (foreign := listeners - self.server.socket_inodes()) and foreign & listener_inodes(self.port):
            if programs := self.server.privileged_programs():
                raise self._server_error(
                    f"runs {printable(programs[-1])} with privileges that hide whether it listens on port {self.port}, "
                    "so nothing was written; run it without setcap, setuid or sudo"
                )
            text = f"has not started the process that listens on port {self.port}, so nothing was written"
            raise self._server_error(text + _NO_CONTAINERS)
        return bool(listeners) and not foreign

    def _is_login_refused(self, error: BaseException) -> bool:
        """Return whether the server has refused the login. Its command may still create the user."""
        is_refusal = make_database(self.run.case.database, self.config).is_login_refusal
        cause: BaseException | None = error
        while cause is not None and not is_refusal(cause):
            cause = cause.__cause__
        return cause is not None

    async def _has_table(self) -> bool:
        """Ask the store for the table, and adopt its settings. A driver that cannot tell is always loaded."""
        database = self.run.case.database
        if not make_database(database, self.config).can_manage_tables:
            return False
        if await asyncio.to_thread(is_table_empty, database, self.config):
            return False
        self.config = await asyncio.to_thread(fetch_table_config, database, self.config)
        return True

    def _keep_output(self) -> str:
        """Copy the end of the server's output to a private file, and say where that is."""
        assert self._child is not None
        try:
            with self._child.log.open("rb") as log:
                log.seek(max(0, self._child.log.stat().st_size - _MAX_KEPT_LOG_BYTES))
                output = log.read(_MAX_KEPT_LOG_BYTES)
            if not output:
                return "it printed nothing"
            self._kept_log = self._kept_log or new_private_log("server")
            self._kept_log.write_bytes(output)
        except OSError as error:  # the run's own error matters more
            return f"its output cannot be kept: {error.strerror}"
        return f"its output is in {printable(str(self._kept_log), 400)}"

    def _server_error(self, text: str) -> ClusterError:
        return ClusterError(f"--server {text}; {self._keep_output()}")
