"""The native code's fallbacks for macOS, old kernels and strict containers."""

import errno
import subprocess
import sys
from pathlib import Path

import pytest
from programs import compiled

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the program uses seccomp")


def output(*arguments):
    return subprocess.check_output([compiled(Path(__file__).with_name("other_systems.cpp")), *arguments], text=True)


@pytest.mark.parametrize("error", ["ENOSYS", "EPERM", "EACCES"])
def test_events_arrive_although_epoll_pwait2_is_refused(error):
    assert output("events", str(getattr(errno, error))) == "1"


@pytest.mark.parametrize(
    ("kind", "texts"),
    [
        ("float", ["0.1", "1.0000001", "3.4028235e+38", "-0"]),
        ("double", ["0.1", "0.30000000000000004", "-1.7976931348623157e+308", "1e-07", "inf", "nan"]),
    ],
)
def test_numbers_keep_their_shortest_digits_without_to_chars(kind, texts):
    assert [output(kind, text) for text in texts] == texts
