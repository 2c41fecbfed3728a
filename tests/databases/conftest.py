"""Fixtures that run a test once on each server of ``SERVERS``."""

import uuid
from types import SimpleNamespace

import pytest
from places import place  # noqa: F401  a fixture
from servers import PASSWORD, SERVERS, MongoDB, RedisStrings
from tidb_cluster import with_tidb


@pytest.fixture(params=with_tidb(SERVERS), ids=lambda kind: kind.name)
def server(request, shared_servers):
    """A running server that tests share. The decorator ``shared_servers.on`` chooses other kinds for a test."""
    return shared_servers.of(request.param) if request.param else request.getfixturevalue("tikv")


@pytest.fixture(scope="module")
def tikv(tikv_clusters):
    """A TiKV cluster, with the attributes of a server that ``serverkit`` uses."""
    with tikv_clusters.shared("raw") as cluster:
        yield SimpleNamespace(database="tikv", properties={"tikv.pd": cluster.pd_address, "diagnosis": False})


@pytest.fixture(params=[kind for kind in SERVERS if kind is not RedisStrings], ids=lambda kind: kind.name)
def secured(request, shared_servers, certificates):
    """A server with TLS and a password."""
    return shared_servers.of(request.param, certificates)


@pytest.fixture(scope="module")
def mongodb(shared_servers, certificates):
    """A server with TLS and a password."""
    return shared_servers.of(MongoDB, certificates)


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
