"""Checks that a folder can be written to."""

import os
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from pathlib import Path


_MIN_FREE_BYTES = 64 * 1024
"""The size of the test file that is written to detect a full disk. Logs and state files alone would need more."""


def ensure_writable_folder(folder: Path) -> None:
    """Create the folder if necessary, with access for its owner only, and write a test file in it. Raises
    ``ClusterError`` if that fails, for example because the disk is full."""
    probe = folder / f".writable.{os.getpid()}"
    try:
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        try:
            probe.write_bytes(bytes(_MIN_FREE_BYTES))
        finally:
            probe.unlink(missing_ok=True)
    except OSError as error:
        raise ClusterError(f"cannot write in {folder}: {error.strerror}") from None
