"""The entry point of the ``ycsbpy`` command. It makes sure that Ctrl-C during startup ends the process quietly.

The command-line modules are imported inside ``main``. Otherwise, Ctrl-C during these imports would print a traceback.
"""

import os
import signal
import sys

from ycsbpy.garbage import suppress_gc


def main() -> None:
    """Run the ``ycsbpy`` command."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    suppress_gc()
    if sys.argv[1:] == ["--version"] and _print_version():
        return
    os.environ.setdefault("GRPC_VERBOSITY", "NONE")  # otherwise gRPC prints its own messages
    from ycsbpy.cli import LINK_NAMES
    from ycsbpy.cli.app import app
    from ycsbpy.cli.terminal import streams

    streams.install_stdio_error_handling()

    signal.signal(signal.SIGINT, signal.default_int_handler)
    name = sys.argv[0].rpartition("/")[2]
    app(prog_name=name if name in LINK_NAMES else "ycsbpy")


def _print_version() -> bool:
    """Print the version without importing click, which would double the startup time.

    Return False if the write fails, so that the normal code path can report the error.
    """
    from ycsbpy.cli.system_info import version_lines

    try:
        os.write(1, os.fsencode("".join(f"{line}\n" for line in version_lines())))
    except OSError:
        return False
    return True
