"""A load does not take the writes of Redis's other clients away."""

import pytest
from serverkit import invoke
from servers import Redis

import ycsbpy
from ycsbpy.errors import UsageError


def test_a_load_beyond_maxmemory_is_refused_unless_redis_is_a_cache():
    with Redis() as redis:
        redis.cli("config", "set", "maxmemory", "20mb")
        large = {"recordcount": 300, "fieldlength": 10_000}
        assert "raise maxmemory" in invoke(redis, "load", 2, **large).stderr
        with pytest.raises(UsageError, match="maxmemory"):
            ycsbpy.load(database="redis", properties=redis.properties | large)
        assert redis.cli("dbsize") == "0"
        for _ in range(2):
            invoke(redis, "load", **large | {"recordcount": 110})
        invoke(redis, "load", 2, **large | {"recordcount": 110}, table="second")
        redis.cli("config", "set", "maxmemory-policy", "allkeys-lru")
        invoke(redis, "load", **large, table="cached", allowmisses="100%")
