"""Runs the user's ``--before`` command ahead of each run of a sweep, for example to change a server setting."""

import asyncio
import os
import signal
import subprocess
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.config.shell_commands import describe_function_error
from ycsbpy.errors import RunError
from ycsbpy.experiment.store_rules import env_var_name
from ycsbpy.processes import reaper
from ycsbpy.processes.child import ProcessSupervisor
from ycsbpy.wording import format_seconds

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.experiment.plan import PreRunHook, SweepRun

_STDERR_FD = 2
_SHELL = "/bin/sh"


async def execute_pre_run_command(
    command: PreRunHook, run: SweepRun, pd: str, timeout_s: float, store_variables: Mapping[str, str]
) -> None:
    """Execute the user's setup function or shell command (``--before``) ahead of one benchmark run. Raises ``RunError``
    if it fails.

    The run's parameter values reach a shell command only as environment variables, which prevents shell injection.
    """
    if not isinstance(command, str):
        try:
            await asyncio.to_thread(command, dict(run.case.varied_settings))
        except Exception as error:
            raise RunError(f"before raised {describe_function_error(error)}") from error
        return
    values = {"pd": pd, "repetition": str(run.repetition), **run.case.varied_settings}
    variables = {env_var_name(name): value for name, value in values.items()} | dict(store_variables)
    with ProcessSupervisor(reaper_grace_s=0) as supervisor:
        process = _start_shell_command(command, variables, supervisor)
        try:
            code = await asyncio.to_thread(process.wait, timeout_s)
        except subprocess.TimeoutExpired:
            raise RunError(f"--before did not end within {format_seconds(timeout_s)} (--before-timeout)") from None
        finally:
            _kill_if_running(process)
    if code:
        raise RunError(f"--before ended with exit code {code}")


def _start_shell_command(
    line: str, variables: dict[str, str], supervisor: ProcessSupervisor
) -> subprocess.Popen[bytes]:
    """Start a shell command that is killed if the sweep dies.

    The shell waits for a line on its standard input before it runs the command. The line is sent once ``supervisor``
    has registered the process, so the command never runs unsupervised.
    """
    try:
        process = subprocess.Popen(
            [_SHELL, "-c", f'read -r _ && exec {_SHELL} -c "$0" </dev/null', line],
            env=os.environ | variables,
            stdin=subprocess.PIPE,
            stdout=_STDERR_FD,
            start_new_session=True,
        )
    except (OSError, ValueError) as error:
        raise RunError(f"--before cannot be started: {error}") from error
    assert process.stdin is not None
    with suppress(BrokenPipeError), process.stdin:
        supervisor.watch(process.pid, session=True)
        process.stdin.write(b"\n")
    return process


def _kill_if_running(process: subprocess.Popen[bytes]) -> None:
    """Kill a ``--before`` command that is still running, with all processes in its Unix session.

    Killing the process group is not enough, because programs such as ``timeout`` leave the group. If the command has
    finished, nothing is killed, so any servers that it started keep running.
    """
    if process.poll() is None:
        others = reaper.session_processes(process.pid)
        with suppress(OSError):
            os.killpg(process.pid, signal.SIGKILL)
        for pid, start in others:
            reaper.signal_process(pid, start)
        process.wait()
