"""Checking folders before processes write to them."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest

from ycsbpy.errors import ClusterError
from ycsbpy.processes.folders import ensure_writable_folder


def test_a_full_disk_is_noticed_before_a_process_starts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(path: Path, _data: bytes) -> int:
        path.touch()  # an empty file has room on a full disk
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(Path, "write_bytes", full)
    with pytest.raises(ClusterError, match=r"cannot write in .*: No space left on device"):
        ensure_writable_folder(tmp_path)
    assert list(tmp_path.iterdir()) == []
