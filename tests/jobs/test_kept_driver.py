"""When a table's description changes properties, a job replaces its driver only if the driver has read one of them."""

import pytest
from serverkit import config_of

from ycsbpy import make_config
from ycsbpy.drivers.registry import make_database


@pytest.mark.parametrize(
    ("name", "values"),
    [
        ("mysql", {}),
        ("pg", {}),
        ("redis", {}),
        ("etcd", {}),
        ("etcd", {"etcd.endpoints": "https://127.0.0.1:1"}),
        ("mongodb", {}),
    ],
)
def test_only_a_property_that_the_driver_has_read_needs_another_driver(name, values):
    config = config_of(name, values)
    database = make_database(name, config)
    driver = database.driver
    assert not database.reconfigure(config.with_value("insertorder", "ordered", "the table"))
    assert database.driver is driver
    assert database.reconfigure(config.with_value("fieldcount", "3", "the table"))
    assert database.driver is not driver


@pytest.mark.parametrize("driver", ["native", "python"])
def test_other_settings_of_tikv_need_another_driver(driver):
    config = make_config({"tikv.pd": "127.0.0.1:1", "tikv.driver": driver})
    database = make_database("tikv", config)
    assert not database.driver.settings.ttl
    assert database.reconfigure(config.with_value("tikv.ttl", "25", "the table"))
    assert database.driver.settings.ttl == 25
