"""Reads what the command of ``--server`` has printed, with its secrets masked."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ycsbpy.config.masking import MASK, is_secret, mask_secrets, mask_shell_command

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["read_server_output"]

_MAX_BYTES = 1 << 20
_MIN_SECRET_CHARS = 4
_FOLDER_VARIABLES = ("PWD", "OLDPWD")
"""Their names resemble those of passwords."""


def read_server_output(log: Path, command: str) -> str:
    """Return the last megabyte of a server's log; empty if it cannot be read.

    A secret is masked if a property, the command, an exported variable or any line of the log shows it to be one.
    """
    try:
        with log.open("rb") as file:
            if file.seek(max(0, log.stat().st_size - _MAX_BYTES)):
                file.readline()  # it may begin within a secret
            text = file.read(_MAX_BYTES).decode(errors="replace")
    except OSError:
        return ""
    for name, value in os.environ.items():
        if name not in _FOLDER_VARIABLES and len(value) >= _MIN_SECRET_CHARS and is_secret(name, value):
            text = text.replace(value, MASK)
    mask_shell_command(command)  # registers its secrets
    lines = [mask_shell_command(line) for line in text.rstrip().splitlines()]
    return "\n".join(map(mask_secrets, lines))  # a later line may have shown what is secret in an earlier one
