"""Saves the logs of a playground, which are otherwise deleted with its data."""

import shutil
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.databases.tikv.playground.topology import Instance


def save_logs(data: Path, instances: Iterable[Instance], target: Path) -> None:
    """Copy the servers' logs into the folder ``target``, ignoring I/O errors."""
    logs = set(data.glob("*/*.log"))
    logs |= {Path(instance.log) for instance in instances if instance.log}  # TiUP has folders of its own
    for log in logs:
        with suppress(OSError):
            target.mkdir(0o700, exist_ok=True)
            shutil.copyfile(log, target / f"{log.parent.name}.{log.name}")
