"""Takes a binding through go-ycsb's steps, from ``Create`` to ``Close``, and limits how long each may take.

Its library was built from a checkout, and takes requests in ``bridge.go``. A Go library cannot be unloaded, a process
can have only one, and its bindings may end the process. So only a worker loads it, for one job.
"""

import asyncio
import ctypes
import json
import os
import re
import secrets
import signal
import socket
import sys
import tempfile
import threading
from base64 import b64encode
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.values import printable
from ycsbpy.databases.go.checkout import unknown_binding_message
from ycsbpy.drivers.go_bindings import LETTER_OF_BYTE
from ycsbpy.errors import ClusterError, DriverError, UsageError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.databases.go.settings import BindingSettings
    from ycsbpy.drivers.go_bindings import BindingName

FATAL_ERRORS = ("panic", "timeout")
"""The errors that end a job. After them, a client is lost, and the binding may hold a lock for ever."""
_SHOW_PROGRESS_AFTER_S = 3.0
_HURRIED_CLEANUP_S = 1.0
_HURRIED_CLOSE_S = 3.0
_INTERRUPTED_CREATE_S = 10.0
_STACKS_TIMEOUT_S = 1.0
_MAX_NAME_CHARS = 60
_MAX_MESSAGE_CHARS = 500

_FATAL_ID = -1


class Binding:
    """One opening of a binding.

    ``failure`` is the cause of the first fatal error. ``on_failure`` gets it too, on the event loop.
    """

    library: _GoLibrary

    def __init__(self, name: BindingName, settings: BindingSettings, notify: Callable[[str], None]) -> None:
        self.name = name
        self.settings = settings
        self.can_scan = False
        self.empty_reads_in_python = 0
        self.failure = ""
        self.on_failure: Callable[[str], None] = lambda _: None
        self._notify = notify
        self._loop = asyncio.get_running_loop()
        self._is_open = self._are_clients_ready = False
        self._closing: asyncio.Task[Any] | None = None
        self._stacks_file = Path(tempfile.gettempdir()) / f"ycsbpy-stacks-{secrets.token_hex(8)}.txt"

    async def open(self) -> None:
        """Load the build, and call ``Create`` and ``InitThread``. Raises ``YcsbpyError``.

        If this is cancelled, it still waits a while for them, because only then can the store be closed.
        """
        await self._load_library()
        await self._start_profiler()
        creating = asyncio.create_task(self._create())
        try:
            await asyncio.wait([creating])
        except asyncio.CancelledError:
            self._notify(f"{self.name}: waiting until the store is open, to close it")
            with suppress(ClusterError, UsageError, TimeoutError):
                await asyncio.wait_for(creating, _INTERRUPTED_CREATE_S)
            raise
        finally:
            if creating.cancelled() and not self._is_open:
                self._notify(WarningLine(f"{self.name}: Create has not returned, so the store is not closed"))
        creating.result()

    async def _load_library(self) -> None:
        name, timeout_s = self.name, self.settings.call_timeout_s
        assert name.build is not None
        try:
            with report_elapsed_time(self._notify, f"{name}: init:", _SHOW_PROGRESS_AFTER_S):
                self.library = await asyncio.wait_for(_GoLibrary.load(name.build.library), timeout_s)
        except TimeoutError:
            raise ClusterError(
                f"{name}: an init function has not returned within {timeout_s:g} s (--give-up-after); "
                "GODEBUG=inittrace=1 lists those before it"
            ) from None
        except OSError as error:
            raise DriverError(f"the build of {name.checkout} cannot be loaded: {error}") from error
        self.library.on_fatal = lambda message: self._fail(_one_safe_line(message))

    async def _start_profiler(self) -> None:
        if address := self.settings.properties.get("debug.pprof"):
            try:
                response = await self._run_step("Profiler", self.settings.call_timeout_s, Address=address)
            except ClusterError as error:  # nor does this stop go-ycsb
                self._notify(WarningLine(f"debug.pprof: {error}"))
            else:
                self._notify(f"note: Go's profiler is at http://{response['Message']}/debug/pprof/")

    async def _create(self) -> None:
        name, settings = self.name, self.settings
        for_go = {
            "Name": name.binding,
            "Properties": settings.properties,
            "Table": settings.table,
            "Fields": settings.fields,
            "Clients": settings.clients,
            "Letters": LETTER_OF_BYTE if settings.makes_letters else None,
            "ValuesHaveKey": settings.values_have_key,
        }
        created = await self._run_step("Create", settings.call_timeout_s, Settings=for_go)
        self._is_open, self.can_scan = True, created["CanScan"]
        await self._run_step("InitThread", settings.call_timeout_s)
        self._are_clients_ready = True

    async def finish(self, *, analyzes: bool, warn: Callable[[str], None]) -> None:
        """Close the binding in good order. Raises ``ClusterError``; ``close_in_a_hurry`` then does what is left."""
        timeout_s = self.settings.close_timeout_s
        await self._clean_up_clients(timeout_s)
        if analyzes:
            try:
                await self._run_step("Analyze", timeout_s)
            except ClusterError as error:
                warn(str(error))
        await self._close(timeout_s)

    async def close_in_a_hurry(self) -> None:
        """Close the binding if it is still open, although calls may hang. Raises ``ClusterError``."""
        if self._is_open:
            with suppress(ClusterError, TimeoutError):
                async with asyncio.timeout(_HURRIED_CLEANUP_S):
                    await self._run_step("Cancel", None)
                    await self._clean_up_clients(None)
            await self._close(_HURRIED_CLOSE_S)

    async def _clean_up_clients(self, timeout_s: float | None) -> None:
        if self._are_clients_ready:
            self._are_clients_ready = False
            await self._run_step("CleanupThread", timeout_s)

    async def _close(self, timeout_s: float | None) -> None:
        """Call ``Close``, or go on waiting for it if an earlier wait was cancelled."""
        self._closing = self._closing or asyncio.create_task(self._run_step("Close", None))
        await asyncio.wait([self._closing], timeout=timeout_s)
        self._is_open = False
        try:
            if self._closing.cancel():
                raise await self._timeout_error("Close", timeout_s)
        finally:
            self.library.disconnect()
        self._closing.result()

    async def _run_step(self, method: str, timeout_s: float | None, **arguments: object) -> dict[str, Any]:
        """Call a method of the binding, on each client's goroutine if it is for threads, and return a response."""
        clients = range(self.settings.clients) if method.endswith("Thread") else [None]
        requests = [self.library.request(method, Client=client, **arguments) for client in clients]
        try:
            with report_elapsed_time(self._notify, f"{self.name}: {method}:", _SHOW_PROGRESS_AFTER_S):
                async with asyncio.timeout(timeout_s):
                    responses = await asyncio.gather(*requests)
        except TimeoutError:
            raise await self._timeout_error(method, timeout_s) from None
        for response in responses:
            if response["Code"] == "not_registered":
                raise UsageError(unknown_binding_message(self.name.checkout, self.name.binding))
            if response["Code"]:
                where = "" if response["Code"] == "panic" else f"{method} has failed: "
                raise ClusterError(f"{self.name}: {where}{_one_safe_line(response['Message'])}")
        return responses[0]

    async def _timeout_error(self, method: str, timeout_s: float | None) -> ClusterError:
        text = f"{self.name}: {method} has not returned within {timeout_s:g} s"
        if method == "Create":
            text += "; perhaps another program has the store open (see --give-up-after)"
        await asyncio.wait([self._save_stacks()], timeout=_STACKS_TIMEOUT_S)
        return ClusterError(f"{text}; {self._where_stacks_are}")

    def _save_stacks(self) -> asyncio.Future[Any]:
        return self.library.request("Stacks", File=str(self._stacks_file))

    @property
    def _where_stacks_are(self) -> str:
        return f"the goroutines' stacks are in {self._stacks_file}"

    def _fail(self, cause: str, *, is_timeout: bool = False) -> None:
        if self.failure:
            return
        self.failure = f"{self.name}: {cause}"
        if is_timeout:
            self._save_stacks()
            self.failure += f"; {self._where_stacks_are}"
        self.on_failure(self.failure)

    def name_error(self, code: str, message: str) -> tuple[str, str]:
        """Return the name and the detail of an operation's error, and report a fatal one. Any thread may call this.

        The ``message`` of a timeout is the operation's key.
        """
        detail = _one_safe_line(message)
        if code == "timeout":
            detail = f"a call for {detail} has not returned within {self.settings.call_timeout_s:g} s (--give-up-after)"
        if code in FATAL_ERRORS:
            self._loop.call_soon_threadsafe(partial(self._fail, detail, is_timeout=code == "timeout"))
        return "_".join(re.findall("[a-z]+", sanitize_for_output(code).lower()))[:_MAX_NAME_CHARS], detail


def _one_safe_line(message: str) -> str:
    return printable(" ".join(sanitize_for_output(message).split()), _MAX_MESSAGE_CHARS)


class _GoLibrary:
    """The connection to a loaded library. The native engine wakes its goroutines through ``wakeup_fd``.

    ``on_fatal`` gets the message of each ``log.Fatal``.
    """

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, wakeup_fd: int) -> None:
        self.wakeup_fd = wakeup_fd
        self.on_fatal: Callable[[str], None] = lambda _: None
        self._writer = writer
        self._ids = count()
        self._waiting: dict[int, asyncio.Future[dict[str, Any]]] = {}
        self._reading = asyncio.create_task(self._read_responses(reader))

    @classmethod
    async def load(cls, path: Path) -> Self:
        """Load the library, and wait for the ``init`` functions of all its packages. Raises ``OSError``."""
        _redirect_foreign_output()
        _let_children_get_signals()
        library = ctypes.CDLL(str(path))
        ours, theirs = socket.socketpair()
        theirs.setblocking(False)
        wakeups, wakeup_fd = os.pipe()
        os.set_blocking(wakeups, False)
        loop, has_started = asyncio.get_running_loop(), asyncio.Event()

        def start() -> None:
            library.ycsbpyStart(theirs.detach(), wakeups)
            with suppress(RuntimeError):  # the event loop is closed, so nobody waits any more
                loop.call_soon_threadsafe(has_started.set)

        threading.Thread(target=start, name="starting Go", daemon=True).start()  # it may never return
        await has_started.wait()
        return cls(*await asyncio.open_unix_connection(sock=ours, limit=sys.maxsize), wakeup_fd)

    def request(self, method: str, **arguments: object) -> asyncio.Future[dict[str, Any]]:
        """Send a ``ycsbpyRequest``, and return its ``ycsbpyResponse``. Cancelling does not end the work in Go."""
        number = next(self._ids)
        line = json.dumps({"ID": number, "Method": method, **arguments}, default=lambda data: b64encode(data).decode())
        self._waiting[number] = asyncio.get_running_loop().create_future()
        self._writer.write(line.encode())
        return self._waiting[number]

    async def _read_responses(self, reader: asyncio.StreamReader) -> None:
        async for line in reader:
            response = json.loads(line)
            if response["ID"] == _FATAL_ID:
                self.on_fatal(response["Message"])
            elif not (waiting := self._waiting.pop(response["ID"])).done():
                waiting.set_result(response)

    def disconnect(self) -> None:
        self._reading.cancel()
        self._writer.close()


def _let_children_get_signals() -> None:
    """Discard the signals that a worker ignores in a handler instead, which a binding's child does not inherit."""
    for number in (signal.SIGINT, signal.SIGHUP, signal.SIGXFSZ):
        signal.signal(number, lambda *_: None)
        signal.siginterrupt(number, False)


def _redirect_foreign_output() -> None:
    """Send what Go and C print to standard error. Python keeps the standard output, for results."""
    if sys.stdout is not None:
        sys.stdout.flush()
        sys.stdout = os.fdopen(os.dup(1), "w", encoding=sys.stdout.encoding, closefd=False)
    os.dup2(2, 1)
