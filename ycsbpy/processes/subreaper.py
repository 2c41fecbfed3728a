"""Runs a shell command, and adopts its orphans, so that a daemon that it starts stays a descendant. It needs Linux.

    python -I -S subreaper.py COMMAND

It ends with the command's exit code if that fails, and otherwise once all descendants have ended.
"""

import ctypes
import os
import signal
import sys

_PR_SET_CHILD_SUBREAPER = 36
_EXIT_CODE_OF_SIGNALS = 128


def main(command: str) -> int:
    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    ignored_by_python = (signal.SIGPIPE, signal.SIGXFSZ)
    shell = os.posix_spawn("/bin/sh", ["sh", "-c", command], os.environ, setsigdef=ignored_by_python)
    while True:
        try:
            pid, status = os.wait()
        except ChildProcessError:
            return 0
        if pid == shell and (code := os.waitstatus_to_exitcode(status)):
            return code if code > 0 else _EXIT_CODE_OF_SIGNALS - code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
