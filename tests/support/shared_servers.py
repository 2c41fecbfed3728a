"""The database servers that tests share, and the choice of those that a test runs on."""

import contextlib

import pytest
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, Server
from tidb_cluster import with_tidb

TIKV = pytest.param(None, marks=pytest.mark.real, id="tikv")
"""Stands for TiKV among the kinds of server."""
FIVE_DATABASES = (MariaDB, PostgreSQL, Redis, Etcd, MongoDB)
"""One kind of server for each database besides TiKV."""


def on(*kinds, fixture="server"):
    """Run a test once on each of these kinds of server, instead of on those of its fixture."""
    return pytest.mark.parametrize(
        fixture, with_tidb(kinds) if fixture == "server" else kinds, indirect=True, ids=lambda kind: kind.name
    )


def kind_of(test):
    """The name of the class of the shared server that a test runs on; empty if it has no such parameter."""
    parameters = test.callspec.params if hasattr(test, "callspec") else {}
    kind = parameters.get("server") or parameters.get("secured")
    is_shared = isinstance(kind, type) and issubclass(kind, Server) and "shared_servers" in test.fixturenames
    return kind.__name__ if is_shared else ""


class SharedServers:
    """The fixture ``shared_servers``. A server starts when a test first asks for it, and runs until all tests have
    ended. So a test must use tables of its own, and leave the server running and its settings unchanged."""

    def __init__(self):
        self._running = {}
        self._exits = contextlib.ExitStack()

    def of(self, kind, certificates=None):
        """The server of this kind. With ``certificates``, it has TLS and a password."""
        if (kind, certificates) not in self._running:
            self._running[kind, certificates] = self._exits.enter_context(kind(certificates))
        return self._running[kind, certificates]

    def close(self):
        self._running.clear()
        self._exits.close()
