"""A plugin of pytest that says which tests were skipped and why.

With ``YCSBPY_NEED_ALL=1``, as in CI, a skipped test fails, unless its reason is in ``EXCUSES``. So a program or a
library that is missing cannot make the tests pass.
"""

import os
from collections import Counter

import pytest
import rust_client

EXCUSES = [
    "it needs a real TiKV",  # no package has one; .ci/real runs these tests
    "it needs a real TiDB",  # the same
    "GO_YCSB_PROGRAM does not name go-ycsb",  # no package has it; other tests use rows that it has written
    "YCSBPY_GO_YCSB_SOURCE does not name a checkout",  # its build takes minutes; other tests have a tiny one
    rust_client.SKIP_REASON,  # for other versions, it must be built from its repository
    "the system does not allow it",  # mounts, firewalls and network namespaces, in a container or without root
    "this driver ",  # the contract of drivers has a rule about something that the database does not have
    "only drivers with coroutines",  # the same
]
"""Texts in the reasons for which CI may skip a test."""


def _reason(report):
    _path, _line, reason = report.longrepr
    return reason.removeprefix("Skipped: ")


def _failed_unless_excused(report):
    is_skipped = report.skipped and not hasattr(report, "wasxfail")
    if is_skipped and os.environ.get("YCSBPY_NEED_ALL") and not any(text in _reason(report) for text in EXCUSES):
        report.longrepr = f"YCSBPY_NEED_ALL is set, so this may not be skipped: {_reason(report)}"
        report.outcome = "failed"
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    return _failed_unless_excused((yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report():
    return _failed_unless_excused((yield))


def pytest_terminal_summary(terminalreporter):
    """``.ci/run`` repeats these lines at its end."""
    reasons = Counter(map(_reason, terminalreporter.stats.get("skipped", ())))
    for reason, count in reasons.most_common():
        terminalreporter.line(f"Skipped {count}: {reason}")
