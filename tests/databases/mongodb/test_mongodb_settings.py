"""A setting of MongoDB that has no effect is named, and the line about writes follows from the server's answers."""

import asyncio

import pytest

pytest.importorskip("pymongo")

from serverkit import config_of

from ycsbpy.config import make_config
from ycsbpy.databases.mongodb.connector import MongoConnector
from ycsbpy.databases.mongodb.unused_settings import unused_settings
from ycsbpy.databases.mongodb.write_concern import detect_durability
from ycsbpy.drivers.registry import driver_properties

LOGIN = {"mongodb.username": "me", "mongodb.password": "word"}


@pytest.mark.parametrize(
    ("url", "properties", "named"),
    [
        ("127.0.0.1:1/?w=1&retryWrites=false&appName=mine", {}, ""),
        ("127.0.0.1:1/?retryWrites=true", {}, "retryWrites=true has no effect"),
        ("127.0.0.1:1/?maxPoolSize=5", {}, "maxPoolSize=5 has no effect"),
        ("127.0.0.1:1/?minPoolSize=5", {}, "in the native engine"),
        ("127.0.0.1:1/?minPoolSize=5", {"engine": "python"}, ""),
        ("127.0.0.1:1/?tlsInsecure=true", {}, "does not turn on TLS"),
        ("127.0.0.1:1", {"mongodb.tls_skip_verify": True}, "no effect without tls=true"),
        ("127.0.0.1:1/?tls=true", {"mongodb.tls_skip_verify": True}, ""),
        ("127.0.0.1:1", {"mongodb.authdb": "app"}, "no effect without mongodb.username"),
        ("you:secret@127.0.0.1:1", LOGIN, "its user has no effect"),
        ("you@127.0.0.1:1", {"mongodb.password": "word"}, ""),
        ("127.0.0.1:1/?authSource=app", LOGIN, "set mongodb.authdb"),
    ],
)
def test_a_setting_without_effect_is_named(url, properties, named):
    config = make_config({"mongodb.url": f"mongodb://{url}", **properties}, extra=driver_properties("mongodb"))
    warnings = unused_settings(config, MongoConnector(config))
    assert [named in warning for warning in warnings] == ([True] if named else [])


SINGLE_7, SINGLE_8 = {"maxWireVersion": 21}, {"maxWireVersion": 25}
MEMBER, ROUTER = {"setName": "set", "hosts": ["a", "b", "c"]}, {"msg": "isdbgrid"}
THREE = {"members": [{}, {}, {}]}
MAJORITY = {"w": "majority"}


@pytest.mark.parametrize(
    ("hello", "config", "concern", "expected"),
    [
        (SINGLE_8, {}, MAJORITY, (False, 1, 1)),
        (SINGLE_7, {}, MAJORITY, (True, 1, 1)),
        (SINGLE_8, {}, {"j": True}, (True, 1, 1)),
        (MEMBER, THREE, {**MAJORITY, "j": False}, (True, 2, 3)),
        (MEMBER, {**THREE, "writeConcernMajorityJournalDefault": False}, MAJORITY, (False, 2, 3)),
        (MEMBER, {"members": [{}, {}, {"arbiterOnly": True}]}, MAJORITY, (True, 2, 2)),
        (MEMBER, THREE, {"w": 5}, (False, 0, 3)),
        (MEMBER, {}, MAJORITY, (None, 0, 0)),  # the user may not read the settings
        (MEMBER, THREE, {}, (None, 0, 0)),  # nor the default write concern
        (ROUTER, {}, MAJORITY, (None, 0, 0)),
        ({**MEMBER, "me": "a.b.eu-west-1.docdb.amazonaws.com:27017"}, THREE, {"w": 1}, (None, 0, 0)),
    ],
)
def test_what_a_write_waits_for(hello, config, concern, expected):
    async def ask(command):
        return {"config": config} if config and "replSetGetConfig" in command else {}

    setup = asyncio.run(detect_durability(ask, hello, concern, "ycsb"))
    assert (setup.syncs, setup.copies, setup.replicas) == expected


@pytest.mark.parametrize(
    ("reason", "may_need_tls"),
    [
        ("connection closed", True),
        ("Connection is closed", True),
        ("connection is already closed", True),
        ("[Errno 104] Connection reset by peer", True),
        ("[Errno 32] Broken pipe", True),
        ("[Errno 111] Connection refused", False),
        ("timed out", False),
    ],
)
@pytest.mark.parametrize("tls", ["true", "false"])
def test_a_connection_that_the_server_closes_gets_the_hint_on_tls(reason, may_need_tls, tls):
    config = config_of("mongodb", {"mongodb.url": f"mongodb://127.0.0.1:1/?tls={tls}"})
    text = MongoConnector(config).explain_connect_error(OSError(f"127.0.0.1:1: {reason}"))
    assert ("add tls=true" in text) == (may_need_tls and tls == "false")
