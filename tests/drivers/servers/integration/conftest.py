"""Fixtures that run a test once on each server of ``SERVERS``."""

import uuid

import pytest
from servers import SERVERS

EACH_SERVER = {"scope": "session", "params": SERVERS, "ids": lambda kind: kind.name}


@pytest.fixture(**EACH_SERVER)
def server(request):
    """Tests must leave it running."""
    request.param.require()
    with request.param() as running:
        yield running


@pytest.fixture(**EACH_SERVER)
def secured(request, certificates):
    """A server with TLS and a password."""
    request.param.require()
    with request.param(certificates) as running:
        yield running


@pytest.fixture
def table():
    return f"t{uuid.uuid4().hex[:12]}"
