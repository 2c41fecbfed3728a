"""Calls a function in a new process, which imports only one plugin.

Two versions of a plugin may import different modules of the same name, so they must never share a process.
"""

import os
import pickle
import subprocess
import sys
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.drivers.plugin_folder import PluginFolder
from ycsbpy.drivers.user_drivers import IsolatedPlugin
from ycsbpy.errors import DriverError, Interrupted, YcsbpyError, of_exit_code

if TYPE_CHECKING:
    from collections.abc import Callable


_BOOTSTRAP_CODE = """\
import pickle, sys; sys.path[:], sys.argv[:], folder = pickle.load(sys.stdin.buffer); \
from ycsbpy.jobs.plugin_process import serve; serve(folder)"""


class CannotIsolateError(DriverError):
    """Some work cannot be done in a plugin's own process, for example because its workload cannot be pickled."""


def call_where_driver_runs[**P, T](
    database: str, function: Callable[P, T], *arguments: P.args, **keywords: P.kwargs
) -> T:
    """Call a function that uses a database's driver: in a new process for an isolated plugin, and otherwise here.

    That process gets the plugin's name as plain text, and so imports the real class. Raises the function's
    ``YcsbpyError``, ``CannotIsolateError`` if the call does not reach the process, or ``DriverError`` if that crashes.
    """
    if not isinstance(database, IsolatedPlugin):
        return function(*arguments, **keywords)
    import cloudpickle

    try:
        request = pickle.dumps((database.import_path, sys.argv, database.folder))
        request += cloudpickle.dumps((function, arguments, keywords))
        command = [sys.executable, "-P", "-c", _BOOTSTRAP_CODE]
        process = subprocess.run(command, input=request, stdout=subprocess.PIPE, check=False)
    except Exception as error:  # pickling a user's object can raise anything
        raise CannotIsolateError(f"{database} cannot run in a process of its own: {error}") from error
    if not process.stdout:
        raise DriverError(f"{database}: its process has ended with exit code {process.returncode}")
    result: T | YcsbpyError = pickle.loads(process.stdout)  # noqa: S301  from our own process
    if isinstance(result, YcsbpyError):
        raise result
    return result


def serve(plugin_folder: tuple[str, str]) -> None:
    """Make the call that arrives on standard input, write its result to standard output, and end the process."""
    import cloudpickle

    PluginFolder(*plugin_folder).install()
    with os.fdopen(os.dup(sys.stdout.fileno()), "wb") as results:
        os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # the plugin may print
        results.write(cloudpickle.dumps(_make_requested_call()))
    with suppress(OSError):
        sys.stdout.flush()
    os._exit(0)  # the plugin may have left threads


def _make_requested_call() -> object:
    try:
        function, arguments, keywords = pickle.load(sys.stdin.buffer)  # noqa: S301  from our parent
    except Exception as error:  # noqa: BLE001  unpickling a user's object can raise anything
        return CannotIsolateError(f"a plugin's process cannot import the workload: {error}")
    try:
        return function(*arguments, **keywords)
    except KeyboardInterrupt:  # the parent has got it too
        return Interrupted("interrupted")
    except Exception as error:  # noqa: BLE001  the parent reports it
        kind = type(error)
        if kind.__module__ == YcsbpyError.__module__:
            return error
        if isinstance(error, YcsbpyError):  # its class may be the plugin's
            return of_exit_code(error.exit_code, str(error), DriverError)
        return DriverError(f"{kind.__name__}: {error}")
