"""What the reaper learns from ps(1) on systems without ``/proc``."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from ycsbpy.processes import reaper

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.skipif(shutil.which("ps") is None, reason="needs ps (Debian has it in procps)")
def test_start_times_and_sessions_without_proc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reaper, "PROC", tmp_path)
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE, start_new_session=True) as child:
        start = reaper.start_time(child.pid)
        assert start
        assert reaper.session_processes(child.pid) == [(child.pid, start)]
        child.kill()
        os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
        assert reaper.start_time(child.pid) == ""  # a zombie
    assert reaper.start_time(child.pid) == ""
