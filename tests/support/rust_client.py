"""Skips the tests that need TiKV's Rust client, unless it is installed."""

import pytest

SKIP_REASON = "tikv-client has wheels only for CPython 3.11"


def need_rust_client(module="tikv_client"):
    """Return a module of the library ``tikv-client``, or skip the test."""
    __tracebackhide__ = True  # so that pytest names the skipped test's line
    return pytest.importorskip(module, reason=SKIP_REASON)
