"""PostgreSQL behind a proxy that is no pooler, but invents the key for cancelling."""

import json
import re

import pytest
from balancer import balancer
from serverkit import invoke
from servers import PostgreSQL
from shared_servers import on


def with_invented_key(data):
    return re.sub(rb"(K\0\0\0\x0c).{8}", rb"\1invented", data, flags=re.DOTALL)


@on(PostgreSQL)
@pytest.mark.parametrize("name", ["short", "long" * 20])
def test_statements_are_prepared(server, table, tmp_path, name):
    with balancer(server.port) as proxy:
        proxy.change_answer = with_invented_key
        properties = {**server.properties_at(proxy.port), "pg.application_name": name}
        invoke(server, f"load --json {tmp_path}/load.json", table=table, recordcount=5, **properties)
    driver = json.loads((tmp_path / "load.json").read_text())["driver"]
    assert (driver["statements"], driver.get("remark")) == ("prepared", None)
