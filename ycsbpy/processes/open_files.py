"""The limit on open files, which also limits connections."""

import contextlib
import resource

_MACOS_MAX_OPEN_FILES = 10_240
"""The highest open-file limit that macOS accepts when the hard limit is infinite."""


def raise_file_limit(max_files: int | None = None) -> None:
    """Raise the open-file limit to the system's maximum, capped at ``max_files``. Later child processes inherit it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    limit = hard
    if max_files is not None and (hard == resource.RLIM_INFINITY or hard > max_files):
        limit = max_files
    if limit == resource.RLIM_INFINITY:
        limit = _MACOS_MAX_OPEN_FILES  # macOS refuses an infinite number
    if soft != resource.RLIM_INFINITY and soft < limit:
        with contextlib.suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
