"""Finding drivers by name: built-in ones, third-party entry points, and error messages."""

from __future__ import annotations

import builtins
import importlib.metadata
import sys
import types
from importlib.metadata import EntryPoint
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest
from rust_client import need_rust_client

from ycsbpy.config import Kind, Property, make_config
from ycsbpy.drivers import registry
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.drivers.registry import choose_driver, driver_class, driver_names, driver_properties
from ycsbpy.drivers.server_names import SERVER_DRIVERS
from ycsbpy.errors import DriverError, NotSupportedError, PropertyError, UsageError

if TYPE_CHECKING:
    from pathlib import Path

NAMES = sorted(["memory", "native", "python", "tikv", "tikv-client", *SERVER_DRIVERS])


class OtherDriver(MemoryDriver):
    name = "other"


class HalfDriver(Driver):
    name = "half"

    async def open(self) -> None: ...


@pytest.fixture
def declared(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """Install entry points: a name and its object, an exception, or a list of those."""
    module = types.ModuleType("third_party")
    monkeypatch.setitem(sys.modules, "third_party", module)
    found: dict[str, Any] = {}

    def entry_points(*, group: str) -> list[EntryPoint]:
        assert group == "ycsbpy.drivers"
        entries = []
        for name, one in found.items():
            for number, target in enumerate(one if isinstance(one, list) else [one]):
                attribute = f"{name.replace('-', '_')}{number}"
                setattr(module, attribute, target)
                where = "no_such_module" if target is None else "third_party"
                entries.append(EntryPoint(name, f"{where}:{attribute}", group))
        return entries

    monkeypatch.setattr(importlib.metadata, "entry_points", entry_points)
    monkeypatch.setattr(registry, "_entry_points_in", registry._entry_points_in.__wrapped__)
    return found


@pytest.fixture
def without_tikv_client(monkeypatch: pytest.MonkeyPatch) -> None:
    """There are no wheels of tikv-client for most versions of CPython."""
    real = builtins.__import__

    def imported(name: str, *args: Any, **kwargs: Any) -> Any:
        if name.partition(".")[0] == "tikv_client":
            raise ModuleNotFoundError("No module named 'tikv_client'", name="tikv_client")
        return real(name, *args, **kwargs)

    monkeypatch.delitem(sys.modules, "ycsbpy.databases.tikv.rust_driver", raising=False)
    monkeypatch.setattr(builtins, "__import__", imported)


@pytest.mark.usefixtures("declared")
def test_built_in_drivers_need_no_metadata() -> None:
    assert driver_names() == NAMES
    assert driver_class("memory") is MemoryDriver
    assert driver_class("python").name == "python"


def test_built_in_drivers_are_those_of_the_metadata() -> None:
    """pyproject.toml has the same table, for other programs that read the entry points."""
    import tomllib
    from pathlib import Path

    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())
    assert project["project"]["entry-points"]["ycsbpy.drivers"] == registry._BUILT_IN_DRIVERS


def test_a_third_party_is_found_by_its_entry_point(declared: dict[str, Any]) -> None:
    declared["other"] = OtherDriver
    assert "other" in driver_names()
    assert driver_class("other") is OtherDriver
    assert choose_driver("other", make_config()) == ("other", OtherDriver, "", None)


def test_a_plugin_keeps_the_name_of_a_database_that_is_now_built_in(declared: dict[str, Any]) -> None:
    declared["mysql"] = OtherDriver
    assert driver_class("mysql") is OtherDriver


def test_a_built_in_name_cannot_be_taken_over(declared: dict[str, Any]) -> None:
    declared.update({"memory": OtherDriver, "tikv": OtherDriver})
    assert driver_class("memory") is MemoryDriver
    assert driver_names() == NAMES


@pytest.mark.usefixtures("declared")
def test_an_unknown_name_is_answered_with_the_known_ones() -> None:
    others = "--go-ycsb DIR runs the bindings of a go-ycsb checkout, and MODULE:CLASS a driver in Python"
    available = f"available: {', '.join(NAMES)}; {others}"
    with pytest.raises(UsageError) as caught:
        driver_class("pyton")
    assert str(caught.value) == f'unknown database "pyton"; {available}; did you mean "python"?'
    with pytest.raises(UsageError) as caught:
        choose_driver("tikvv", make_config())
    assert str(caught.value) == f'unknown database "tikvv"; {available}; did you mean "tikv"?'


@pytest.mark.parametrize(
    ("target", "line"),
    [
        (None, "driver \"other\" of no_such_module:other0 cannot be imported: No module named 'no_such_module'"),
        (object(), 'driver "other" of third_party:other0 is not a subclass of Driver or SyncDriver'),
        (dict, 'driver "other" of third_party:other0 is not a subclass of Driver or SyncDriver'),
        (
            HalfDriver,
            'driver "other" of third_party:other0 does not define delete, insert, read, update',
        ),
        (
            [OtherDriver, OtherDriver],
            'driver "other" is declared by several packages: third_party:other0, third_party:other1',
        ),
    ],
    ids=["import", "object", "class", "abstract", "twice"],
)
def test_a_driver_that_cannot_be_used_is_one_line(declared: dict[str, Any], target: Any, line: str) -> None:
    declared["other"] = target
    with pytest.raises(DriverError) as caught:
        driver_class("other")
    assert str(caught.value) == line


def test_an_exception_in_a_package_is_named() -> None:
    with pytest.raises(DriverError, match=r"of their 0\.1 cannot be imported: KeyError: 'x'$"):
        registry._load_driver_class("other", "their 0.1", lambda: dict[str, object]()["x"])


def test_auto_takes_the_fastest_that_is_installed() -> None:
    choice = choose_driver("tikv", make_config())
    assert (choice.name, choice.reason) == ("native", "")


@pytest.mark.parametrize(
    "properties", [{"core_workload_insertion_retry_limit": 3}, {"tikv.type": "txn", "tikv.pessimistic": True}]
)
def test_auto_takes_native_also_if_python_makes_the_calls(properties) -> None:
    assert choose_driver("tikv", make_config(properties)).name == "native"


@pytest.fixture
def without_engine(monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.tikv.native_driver.find_spec", lambda _: None)


@pytest.mark.usefixtures("without_engine")
def test_auto_takes_no_driver_that_needs_two_phases_for_a_transaction() -> None:
    properties = {"tikv.type": "txn", "tikv.one_pc": False, "tikv.async_commit": False}
    assert choose_driver("tikv", make_config(properties)).name == "python"


@pytest.mark.usefixtures("without_tikv_client", "without_engine")
def test_auto_says_why_it_passed_one_over() -> None:
    choice = choose_driver("tikv", make_config())
    assert choice.name == "python"
    assert choice.reason == (
        "tikv.driver: the native engine is not built; reinstall ycsbpy; "
        "driver \"tikv-client\" of ycsbpy cannot be imported: No module named 'tikv_client'"
    )


@pytest.mark.usefixtures("without_engine")
@pytest.mark.parametrize(("version", "chosen"), [("0.0.3", "python"), ("0.0.4", "tikv-client")])
def test_an_old_tikv_client_is_passed_over(monkeypatch, version, chosen):
    monkeypatch.setattr(importlib.metadata, "version", lambda _package: version)
    library = SimpleNamespace(RawClient=None, TransactionClient=None)
    monkeypatch.setitem(sys.modules, "tikv_client.asynchronous", library)
    driver = "ycsbpy.databases.tikv.rust_driver"
    monkeypatch.setattr(driver, None, raising=False)
    monkeypatch.setitem(sys.modules, driver, None)  # other tests must not get a driver with this library
    del sys.modules[driver]
    assert choose_driver("tikv", make_config()).name == chosen


def test_auto_takes_the_one_that_can_do_what_is_asked(certificates: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    need_rust_client()
    monkeypatch.setattr("ycsbpy.databases.tikv.native_driver._is_built_with_tls", lambda: False)
    choice = choose_driver("tikv", make_config({"tikv.ca": certificates / "ca.pem"}))
    assert choice.name == "python"
    assert choice.reason == (
        "tikv.ca: native was built without OpenSSL, so it has no TLS; write tikv.driver=python; "
        "tikv.ca: tikv-client has no TLS; write tikv.driver=python"
    )


def test_a_named_driver_is_taken_without_a_reason_and_refuses_by_itself(certificates: Path) -> None:
    need_rust_client()
    authority = certificates / "ca.pem"
    config = make_config({"tikv.driver": "tikv-client", "tikv.ca": authority, "tikv.pd": "127.0.0.1:2379"})
    choice = choose_driver("tikv", config)
    assert (choice.name, choice.reason) == ("tikv-client", "")
    with pytest.raises(NotSupportedError, match=r"tikv-client has no TLS; write tikv\.driver=python"):
        choice.driver_class.from_config(config)


@pytest.mark.usefixtures("declared")
def test_nothing_can_be_used(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registry, "_BUILT_IN_DRIVERS", dict.fromkeys(("native", "tikv-client", "python"), "no_such:X"))
    with pytest.raises(DriverError, match=r"no TiKV driver can be used: .*native.*; .*tikv-client.*; .*python"):
        choose_driver("tikv", make_config())


class TunableDriver(MemoryDriver):
    name = "other"
    properties = (Property("other.size", Kind.INT, "3", "How large."),)


def test_a_third_party_driver_of_tikv_is_a_choice_and_brings_its_properties(declared: dict[str, Any]) -> None:
    declared["other"] = TunableDriver
    for given in (None, "auto"):
        config = make_config({"tikv.driver": "auto"}, extra=driver_properties("tikv", given))
        assert "other.size" not in config.properties
    config = make_config({"tikv.driver": "other", "other.size": 5}, extra=driver_properties("tikv", "other"))
    assert config.integer("other.size") == 5
    assert choose_driver("tikv", config) == ("other", TunableDriver, "", None)
    config = make_config({"other.size": 4}, extra=driver_properties("other"))
    assert config.integer("other.size") == 4


@pytest.mark.usefixtures("declared")
def test_without_third_parties_there_is_nothing_to_add() -> None:
    assert driver_properties("tikv", "auto") == []
    assert [entry.name for entry in driver_properties("memory")] == ["dropdata"]
    with pytest.raises(PropertyError):
        make_config({"tikv.driver": "other"}, extra=driver_properties("tikv", "other"))


def test_a_plugin_named_sqlite_wins(declared):
    declared["sqlite"] = OtherDriver
    assert driver_class("sqlite") is OtherDriver
