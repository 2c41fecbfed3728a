"""MongoDB as a replica set, and as a sharded cluster behind a router."""

from __future__ import annotations

import contextlib
import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

import pymongo
from processes import until
from servers import UP_S, MongoDB
from slow_disk import OnSlowDisk

if TYPE_CHECKING:
    from collections.abc import Iterator


class Member(OnSlowDisk, MongoDB):
    options = ("--replSet", "set", "--oplogSize", "10", "--setParameter", "enableTestCommands=1")

    def command(self, *words, **more):
        with pymongo.MongoClient(self.address, directConnection=True) as connected:
            return connected.admin.command(*words, **more)

    @contextlib.contextmanager
    def lagging(self) -> Iterator[None]:
        """This secondary answers reads, but applies no writes while the block runs."""
        entered = self.command("configureFailPoint", "rsSyncApplyStop", mode="alwaysOn")["count"]
        try:
            self.command("waitForFailPoint", "rsSyncApplyStop", timesEntered=entered + 1, maxTimeMS=int(1000 * UP_S))
            yield
        finally:
            self.command("configureFailPoint", "rsSyncApplyStop", mode="off")


@contextlib.contextmanager
def three_members() -> Iterator[list[Member]]:
    with contextlib.ExitStack() as stack:
        three = [stack.enter_context(Member()) for _ in range(3)]
        hosts = [{"_id": number, "host": member.address} for number, member in enumerate(three)]
        settings = {"electionTimeoutMillis": 3000, "heartbeatIntervalMillis": 500}
        three[0].command("replSetInitiate", {"_id": "set", "members": hosts, "settings": settings})
        yield three


def primary_of(members: list[Member]) -> Member:
    """Wait until all members work."""

    def roles():
        return [member.command("hello") for member in members]

    assert until(lambda: sorted(2 * it["isWritablePrimary"] + it["secondary"] for it in roles()) == [1, 1, 2], UP_S)
    return next(member for member, role in zip(members, roles(), strict=True) if role["isWritablePrimary"])


class SetOfOne(Member):
    """The smallest server with transactions."""

    name = "mongodb-set"

    def set_up(self) -> None:
        self.command("replSetInitiate", {"_id": "set", "members": [{"_id": 0, "host": self.address}]})
        assert until(lambda: self.command("hello")["isWritablePrimary"], UP_S)


class _ConfigServer(SetOfOne):
    options = (*Member.options, "--configsvr")


class Router(MongoDB):
    """The smallest sharded cluster: its config server is also its only shard."""

    name = "mongodb-router"

    def prepare(self) -> None:
        self.shard = self._exits.enter_context(_ConfigServer())

    def commands(self) -> list[list[object]]:
        mongos = Path(os.path.realpath(shutil.which("mongod"))).with_name("mongos")
        command: list[object] = [mongos, "--bind_ip", "127.0.0.1", "--port", self.port, "--nounixsocket"]
        command += ["--configdb", f"set/{self.shard.address}"]
        return [[*command, "--setParameter", "diagnosticDataCollectionEnabled=false"]]

    def set_up(self) -> None:
        with pymongo.MongoClient(self.address) as client:
            client.admin.command("transitionFromDedicatedConfigServer")
