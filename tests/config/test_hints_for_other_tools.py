"""Names and values from the files of other tools lead to the property that does the same here."""

import pytest

from ycsbpy.errors import PropertyError
from ycsbpy.jobs.command_config import read_command_config


def refusal(database, setting):
    with pytest.raises(PropertyError) as raised:
        read_command_config(database, [], [setting])
    return str(raised.value)


@pytest.mark.parametrize(
    ("setting", "meant"),
    [
        ("keylength=16", '"maxkeylength"'),
        ("key_size=16", '"maxkeylength"'),
        ("scanlengthdistribution=constant", "minscanlength"),
        ("hosts=a", '"tikv.pd"'),
    ],
)
def test_the_hint_names_our_property(setting, meant):
    assert meant in refusal("tikv", setting)


@pytest.mark.parametrize("database", ["mongodb", "redis", "etcd", "pg", "mysql", "sqlite"])
@pytest.mark.parametrize("name", ["hosts", "address", "connections", "endpoint", "apiversion", "tikvpd"])
def test_other_databases_get_no_hint_at_tikv(database, name):
    assert '"tikv.' not in refusal(database, f"{name}=1")
