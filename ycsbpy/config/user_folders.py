"""The user's folders for state, configuration and caches, by the XDG base directory standard."""

import os
from contextlib import suppress
from pathlib import Path


def state_folder() -> Path:
    """Return ``$XDG_STATE_HOME/ycsbpy``, the folder for local clusters and the shell history. It may not exist yet."""
    return _xdg_base_dir("XDG_STATE_HOME", ".local/state") / "ycsbpy"


def config_folder() -> Path:
    """Return ``$XDG_CONFIG_HOME/ycsbpy``, which holds the user's properties file. It may not exist yet."""
    return _xdg_base_dir("XDG_CONFIG_HOME", ".config") / "ycsbpy"


def cache_folder() -> Path:
    """Return ``$XDG_CACHE_HOME/ycsbpy``, which holds the builds of go-ycsb's checkouts. It may not exist yet."""
    return _xdg_base_dir("XDG_CACHE_HOME", ".cache") / "ycsbpy"


def new_private_log(kind: str) -> Path:
    """Create an empty log that only the user can read, for the output of a user's command. Raises ``OSError``."""
    import tempfile

    folder = None
    with suppress(OSError):  # without a writable home, the log is a temporary file
        state_folder().mkdir(parents=True, exist_ok=True)
        folder = state_folder()
    with tempfile.NamedTemporaryFile(prefix=f"{kind}-", suffix=".log", dir=folder, delete=False) as log:
        return Path(log.name)


def _xdg_base_dir(variable: str, default: str) -> Path:
    given = os.environ.get(variable, "")
    if given.startswith("/"):  # the standard ignores relative paths
        return Path(given)
    try:
        return Path.home() / default
    except RuntimeError:  # no HOME, and no entry in /etc/passwd
        return Path("/") / default
