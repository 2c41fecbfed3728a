"""Finds the properties file that holds the user's defaults."""

import os
from pathlib import Path

import click

from ycsbpy.errors import UsageError

USER_PROPERTIES_FILE_NAME = "ycsbpy.properties"


def find_user_config_file() -> Path | None:
    """Return the file given by ``--config``, else the user's ``ycsbpy.properties`` if it exists.

    Raises ``UsageError`` if the file given by ``--config`` does not exist.
    """
    from ycsbpy.config.user_folders import config_folder
    from ycsbpy.config.values import printable

    named = click.get_current_context().find_root().params.get("config_file")
    if named is None and "YCSBPY_CONFIG" not in os.environ:  # click ignores an empty variable, but here it means none
        default = config_folder() / USER_PROPERTIES_FILE_NAME
        return default if os.access(default, os.F_OK) else None
    if named and not os.access(named, os.F_OK):
        raise UsageError(f"--config {printable(named)}: no such file")
    return Path(named) if named else None
