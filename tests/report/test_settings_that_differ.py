"""A comparison names each setting that can have changed the figures, and no other."""

import pytest

import ycsbpy
from ycsbpy.config import Kind, Property
from ycsbpy.drivers.memory import MemoryDriver


def differences(folder, old, new, *files, **same):
    for name, properties in (("old", old), ("new", new)):
        ycsbpy.run(*files, save=folder / f"{name}.json", properties=properties, recordcount=5, **same)
    return [text for text in ycsbpy.compare(folder / "old.json", folder / "new.json").warnings if "differ in" in text]


@pytest.mark.parametrize("name", ["slots", "start_day", "status_codes", "histogram_bins", "cluster"])
def test_a_parameter_is_named_whatever_its_name_is(name, tmp_path):
    scenario = ycsbpy.Scenario("shop")
    scenario.parameter(name, 1)

    @scenario.operation
    async def put(db, draw):
        await db.put(b"key", b"value")

    (difference,) = differences(tmp_path, {name: 1}, {name: 2}, scenario, database="memory")
    assert f"{name}: 1, 2" in difference


def test_a_property_that_does_not_affect_the_result_is_not_named(tmp_path):
    class Logging(MemoryDriver):
        properties = (
            Property("own.log", Kind.TEXT, "", "Where it logs.", affects_result=False),
            Property("own.cache", Kind.INT, "1", "The size of its cache."),
        )

    old = {"own.log": "a", "own.cache": 1, "seed": 1, "label": "a", "slo": "p99 < 9s", "status.interval": 5}
    (difference,) = differences(tmp_path, old, {"own.cache": 2}, "workloada", driver=Logging(), blindupdates=True)
    assert "own.cache: 1, 2" in difference
