"""A load is not complete while TiDB is still building an index that an earlier attempt has begun."""

import asyncio

import pytest

from ycsbpy.databases.sql.schema import script_session
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.ops import Outcome

BUILDING = "index already exist by_k; a background job is trying to add the same index, please check"


def test_a_retry_waits_for_the_earlier_job(monkeypatch):
    monkeypatch.setattr(script_session, "_INDEX_BUILD_POLL_S", 1e-6)
    responses = iter([BUILDING, BUILDING, "Duplicate key name 'by_k'"])

    async def send():
        raise StatementError(Outcome.FAILED, "dup_keyname", next(responses))

    with pytest.raises(StatementError) as raised:
        asyncio.run(script_session._retry_while_index_is_building(send, 1))
    assert raised.value.result.detail != BUILDING
