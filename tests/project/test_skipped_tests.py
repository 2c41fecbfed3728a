"""In CI, a test cannot pass by not running."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from servers import Redis

TESTS = """
import pytest

def test_without_a_program():
    pytest.skip("no Chromium in PATH")

@pytest.mark.skipif(True, reason="it needs a real TiKV")
@pytest.mark.parametrize("number", [1, 2])
def test_excused(number): ...
"""


@pytest.mark.parametrize(
    ("need_all", "closing_line"), [("", "4 skipped in "), ("1", "1 failed, 2 skipped, 1 error in ")]
)
def test_only_an_excused_test_may_be_skipped_in_ci(need_all, closing_line, tmp_path):
    (tmp_path / "test_some.py").write_text(TESTS)
    (tmp_path / "test_library.py").write_text("import pytest\npytest.importorskip('no_such_library')\n")
    variables = {"PYTHONPATH": str(Path(__file__).parents[1] / "support"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    variables |= {"YCSBPY_NEED_ALL": need_all, "PYTEST_ADDOPTS": ""}
    command = [sys.executable, "-m", "pytest", "-q", "-p", "skipped_tests", "--continue-on-collection-errors"]
    ran = subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True, text=True, check=False)
    lines = ran.stdout.splitlines()
    assert lines[-1].startswith(closing_line)
    assert "Skipped 2: it needs a real TiKV" in lines
    assert ("Skipped 1: no Chromium in PATH" in lines) == (not need_all)


def test_starting_a_server_that_is_not_installed_skips_the_test(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(pytest.skip.Exception, match="redis-server is not in PATH"), Redis():
        pass
