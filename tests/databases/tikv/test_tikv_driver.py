"""The common part of the TiKV drivers, with a dictionary as the library: updates, invalid rows, opening, and
unsupported properties."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, ClassVar

import pytest

from ycsbpy.config import TikvSettings, load_config, make_config
from ycsbpy.databases.tikv.client.errors import LOST_RESPONSE_FAILURE, Failure, WriteOutcome
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.databases.tikv.driver import OPEN_SECONDS, TikvDriver
from ycsbpy.databases.tikv.library_access import RawKeyValueApi
from ycsbpy.databases.tikv.native_driver import TikvNativeDriver
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.errors import ClusterError, NotSupportedError, PropertyError
from ycsbpy.ops import Outcome, Result
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from collections.abc import Mapping

FIELDS = ["field0", "field1"]
SETTINGS = TikvSettings(("pd:1",), "auto", "raw", "V1", 1, 20.0)


class DictionaryDriver(TikvDriver):
    """``fails`` maps calls of the library to the exceptions that they raise."""

    name: ClassVar[str] = "dictionary"
    package: ClassVar[str] = "pytest"

    def __init__(self, fails: Mapping[str, Failure] | None = None, clock: VirtualClock | None = None) -> None:
        super().__init__(SETTINGS, FIELDS, "t", clock or VirtualClock())
        self.data: dict[bytes, bytes] = {}
        self.fails = dict(fails or {})
        self.calls: list[str] = []
        self.connected = False

    def called(self, name: str) -> None:
        self.calls.append(name)
        if name in self.fails:
            raise CallFailed([self.fails[name]])

    async def _connect(self, key: bytes) -> None:
        self.connected = True
        self.called("connect")

    async def _disconnect(self) -> None:
        self.connected = False

    def access(self, table, **_):
        return RawKeyValueApi(DictionaryLibrary(self), table, 20, atomic=False)

    def failure(self, error: Exception) -> Failure:
        return (
            error.failures[-1]
            if isinstance(error, CallFailed)
            else Failure("bug", WriteOutcome.MAYBE_APPLIED, str(error))
        )


class DictionaryLibrary:
    def __init__(self, driver):
        self.driver = driver

    async def get(self, key, deadline):
        self.driver.called("get")
        return self.driver.data.get(key)

    async def scan(self, start, end, count, deadline, **_):
        self.driver.called("scan")
        return sorted(pair for pair in self.driver.data.items() if start <= pair[0] < end)[:count]

    async def put(self, key, value, deadline, **_):
        self.driver.called("put")
        self.driver.data[key] = value


def test_an_update_whose_read_failed_failed_and_wrote_nothing() -> None:
    """No write was sent, so the update has failed, whatever the error was. go-ycsb reports such updates as
    successful."""
    driver = DictionaryDriver({"get": LOST_RESPONSE_FAILURE})
    driver.data[b"t:k"] = b"\0"
    result = asyncio.run(driver.update("t", b"k", {"field0": b"new"}))
    assert (result.outcome, result.error) == (Outcome.FAILED, "lost")
    assert driver.calls == ["get"]
    assert driver.data == {b"t:k": b"\0"}


def test_an_update_of_a_missing_row_makes_none() -> None:
    driver = DictionaryDriver()
    assert asyncio.run(driver.update("t", b"k", {"field0": b"new"})) == Result(Outcome.NOT_FOUND)
    assert (driver.calls, driver.data) == (["get"], {})


def test_an_update_whose_write_was_lost_is_unknown() -> None:
    driver = DictionaryDriver({"put": LOST_RESPONSE_FAILURE})
    driver.data[b"t:k"] = b"\0"
    assert asyncio.run(driver.update("t", b"k", {"field0": b"new"})).outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(
    ("key", "values"), [("k", {}), (b"k", {"field0": "text"}), (b"k", {"own": 5}), (b"k", {1: b""})]
)
def test_a_write_with_wrong_types_has_certainly_failed(key, values) -> None:
    driver = DictionaryDriver()
    driver.data[b"t:k"] = b"\0"
    for write in (driver.insert, driver.update):
        result = asyncio.run(write("t", key, values))
        assert (result.outcome, result.error) == (Outcome.FAILED, "type_error")
    assert "put" not in driver.calls


def test_an_invalid_row_fails_reads_of_it() -> None:
    driver = DictionaryDriver()
    driver.data[b"t:k"] = b"not a row"
    results = [
        asyncio.run(driver.read("t", b"k", None)),
        asyncio.run(driver.update("t", b"k", {"field0": b"new"})),
        asyncio.run(driver.scan("t", b"", 10, None)),
        asyncio.run(driver.read_modify_write("t", b"k", None, {"field0": b"new"})),
    ]
    assert {(result.outcome, result.error) for result in results} == {(Outcome.FAILED, "bad_row")}
    assert all("byte 0" in result.detail for result in results)
    assert driver.data == {b"t:k": b"not a row"}


def test_reads_and_scans_that_fail_are_failed() -> None:
    driver = DictionaryDriver(
        {"get": LOST_RESPONSE_FAILURE, "scan": Failure("server_is_busy", WriteOutcome.NOT_APPLIED, "why")}
    )
    assert asyncio.run(driver.read("t", b"k", None)).outcome is Outcome.FAILED
    assert asyncio.run(driver.scan("t", b"k", 1, None)) == Result(Outcome.FAILED, error="server_is_busy", detail="why")


@pytest.mark.parametrize(
    ("failure", "line"),
    [
        (Failure("pd_unreachable", WriteOutcome.NOT_APPLIED), "no PD responds at pd:1"),
        (
            Failure("not_bootstrapped", WriteOutcome.NOT_APPLIED),
            "the cluster of PD pd:1 is not bootstrapped: no TiKV store has joined it yet",
        ),
        (
            Failure("grpc_unauthenticated", WriteOutcome.NOT_APPLIED, "bad\n  token"),
            "the cluster of PD pd:1 cannot be used: grpc_unauthenticated: bad token",
        ),
    ],
)
def test_a_cluster_that_cannot_be_used_is_one_line(failure: Failure, line: str) -> None:
    driver = DictionaryDriver({"connect": failure})
    with pytest.raises(ClusterError) as caught:
        asyncio.run(driver.open())
    assert str(caught.value) == line
    assert driver.calls == ["connect"]
    assert not driver.connected
    asyncio.run(driver.close())


def test_a_driver_may_open_as_many_connections_as_the_system_permits(monkeypatch: pytest.MonkeyPatch) -> None:
    limits = [(256, 4096)]
    monkeypatch.setattr("resource.getrlimit", lambda _which: limits[-1])
    monkeypatch.setattr("resource.setrlimit", lambda _which, both: limits.append(both))
    asyncio.run(DictionaryDriver().open())
    assert limits[-1] == (4096, 4096)


def test_a_long_detail_is_cut() -> None:
    driver = DictionaryDriver({"connect": Failure("pd_unreachable", WriteOutcome.NOT_APPLIED, "very " * 200)})
    with pytest.raises(ClusterError) as caught:
        asyncio.run(driver.open())
    assert len(str(caught.value)) < 250


def test_opening_is_tried_again_while_the_cluster_may_still_come_up(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = VirtualClock()
    driver = DictionaryDriver({"connect": Failure("no_leader", WriteOutcome.NOT_APPLIED)}, clock)

    async def pause(_: float) -> None:
        clock.advance(1_000_000_000)
        if len(driver.calls) == 3:
            driver.fails.clear()

    monkeypatch.setattr(asyncio, "sleep", pause)
    asyncio.run(driver.open())
    assert driver.calls == ["connect"] * 4
    assert driver.connected


def test_opening_gives_up_in_time(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = VirtualClock()
    driver = DictionaryDriver({"connect": Failure("no_leader", WriteOutcome.NOT_APPLIED)}, clock)

    async def pause(_: float) -> None:
        clock.advance(1_000_000_000)

    monkeypatch.setattr(asyncio, "sleep", pause)
    with pytest.raises(ClusterError, match="cannot be used: no_leader"):
        asyncio.run(driver.open())
    assert len(driver.calls) <= OPEN_SECONDS


def test_what_cannot_be_honoured_is_refused() -> None:
    assert DictionaryDriver.refusals(SETTINGS) == {}
    elsewhere = TikvSettings(("pd:1",), "auto", "raw", "V1", 1, 20.0, keyspace="mine")
    assert set(DictionaryDriver.refusals(elsewhere)) == {"tikv.keyspace"}
    assert TikvNativeDriver.refusals(TikvSettings(("pd:1",), "auto", "raw", "V2", 1, 20.0, keyspace="mine")) == {}
    with pytest.raises(NotSupportedError):
        DictionaryDriver.from_config(make_config({"tikv.pd": "pd:1", "tikv.keyspace": "mine"}))


def test_properties_that_are_missing_or_wrong() -> None:
    with pytest.raises(PropertyError):
        DictionaryDriver.from_config(make_config())
    with pytest.raises(PropertyError):
        TikvPythonDriver.from_config(load_config((), ("tikv.pd=pd:1", "table=a:b")))


def test_it_says_what_it_is() -> None:
    facts = DictionaryDriver().describe()
    assert facts["client"].startswith("pytest ")
    assert (facts["pd"], facts["connections per store"]) == ("pd:1", "1")
