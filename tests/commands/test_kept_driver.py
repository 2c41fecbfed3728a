"""When a table's description changes properties, a job replaces its driver only if the driver has read one of them."""

import pytest

from ycsbpy.config import make_config
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.drivers.servers.names import missing_library
from ycsbpy.jobs.database import database_of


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
    if reason := missing_library(name):
        pytest.skip(reason)
    config = make_config(values, extra=driver_properties(name))
    database = database_of(name, config)
    driver = database.driver()
    assert not database.reconfigure(config.with_value("insertorder", "ordered", "the table"))
    assert database.driver() is driver
    assert database.reconfigure(config.with_value("fieldcount", "3", "the table"))
    assert database.driver() is not driver
