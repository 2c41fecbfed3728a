"""The line about writes is true on MongoDB: a write takes as long as a slow sync exactly if the line says so."""

import contextlib

import pytest
from mongodb_clusters import primary_of, three_members
from slow_disk import SlowMongoDB

import ycsbpy

pytestmark = [pytest.mark.long, pytest.mark.release]
SYNC_NS = 40_000_000


@pytest.fixture(scope="module")
def members():
    with three_members() as three:
        primary_of(three)
        yield three


def said_and_seen(servers, url, table):
    """What the report says about the writes, and whether each of them has waited for a sync."""
    properties = {"mongodb.url": url, "table": table, "recordcount": 20, "threadcount": 1, "ignoremanifest": True}
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.enter_context(server.slow("sync"))
        summary = ycsbpy.load(database="mongodb", properties=properties)
    return summary.diagnosis.setup, summary.series["INSERT"].service.min_ns >= SYNC_NS


@pytest.mark.parametrize(
    "options",
    ["w=1", "w=1&journal=true", "w=majority", "w=majority&journal=true", "w=majority&journal=false", "journal=true"],
)
def test_a_single_server(shared_servers, table, options):
    server = shared_servers.of(SlowMongoDB)
    setup, has_waited = said_and_seen([server], f"mongodb://{server.address}/?{options}", table)
    assert (setup.syncs, setup.copies, setup.replicas) == (has_waited, 1, 1)


@pytest.mark.parametrize(
    "options", ["w=majority", "w=1", "w=1&journal=true", "w=majority&journal=false", "w=2&journal=true"]
)
def test_a_replica_set(members, table, options):
    url = f"mongodb://{primary_of(members).address}/?replicaSet=set&{options}"
    setup, has_waited = said_and_seen(members, url, table)
    assert setup.syncs == has_waited
