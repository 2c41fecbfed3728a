"""Runs the user's command before a variant, for example to change a setting of the stores."""

from __future__ import annotations

import asyncio
import os
import re
import signal
import subprocess
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import RunError
from ycsbpy.wording import seconds

if TYPE_CHECKING:
    from ycsbpy.experiment.plan import Before, Run

__all__ = ["run_before"]

_STDERR = 2


async def run_before(command: Before, run: Run, pd: str, limit_s: float) -> None:
    """Call a function with the varied values, or run a shell line. It gets them only as environment variables, so a
    value is never run. Raises ``RunError`` if it fails."""
    if not isinstance(command, str):
        try:
            await asyncio.to_thread(command, dict(run.case.values))
        except Exception as error:
            raise RunError(f"before raised {type(error).__name__}: {error}") from error
        return
    values = {"pd": pd, "repetition": str(run.repetition), **run.case.values}
    variables = {_variable(name): value for name, value in values.items()}
    try:
        process = subprocess.Popen(  # noqa: S602, ASYNC220  the user's own line
            command,
            shell=True,
            env=os.environ | variables,
            stdin=subprocess.DEVNULL,
            stdout=_STDERR,
            start_new_session=True,
        )
    except (OSError, ValueError) as error:
        raise RunError(f"--before cannot be started: {error}") from error
    try:
        code = await asyncio.to_thread(process.wait, limit_s)
    except subprocess.TimeoutExpired:
        raise RunError(f"--before did not end within {seconds(limit_s)} (--before-timeout)") from None
    finally:
        if process.poll() is None:
            with suppress(OSError):
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
    if code:
        raise RunError(f"--before ended with exit code {code}")


def _variable(name: str) -> str:
    return "SWEEP_" + re.sub(r"[^A-Z0-9]", "_", name.removeprefix("env.").upper())
