"""Fixtures that run a test once on each server of ``SERVERS``."""

import gc
import uuid

import pytest
from servers import PASSWORD, SERVERS, MongoDB, RedisStrings

EACH_SERVER = {"scope": "session", "ids": lambda kind: kind.name}


def pytest_itemcollected(item):
    """PyMongo leaves a socket to the garbage collector if its client is closed while it connects."""
    if "mongodb" in item.nodeid:
        item.add_marker(pytest.mark.filterwarnings("ignore:unclosed <socket.socket:ResourceWarning"))


@pytest.fixture(autouse=True)
def _garbage():
    """What a test leaves open must be reported for this test, and not for a later one."""
    yield
    gc.collect()


@pytest.fixture(params=SERVERS, **EACH_SERVER)
def server(request):
    """Tests must leave it running."""
    request.param.require()
    with request.param() as running:
        yield running


@pytest.fixture(params=[kind for kind in SERVERS if kind is not RedisStrings], **EACH_SERVER)
def secured(request, certificates):
    """A server with TLS and a password."""
    request.param.require()
    with request.param(certificates) as running:
        yield running


@pytest.fixture(scope="module")
def mongodb(certificates):
    """A server with TLS and a password."""
    MongoDB.require()
    with MongoDB(certificates) as running:
        yield running


@pytest.fixture(scope="module")
def client(mongodb):
    """PyMongo, as that server's administrator."""
    import pymongo

    login = {"username": "bench", "password": PASSWORD}
    with pymongo.MongoClient(mongodb.address, tls=True, tlsCAFile=mongodb.pem("ca"), **login) as connected:
        yield connected


@pytest.fixture
def table():
    return f"t{uuid.uuid4().hex[:12]}"
