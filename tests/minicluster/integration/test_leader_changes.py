"""All raw calls of unmodified clients while leaders move between stores and stores are killed.

Each client writes rows to three Regions repeatedly, and checks with every kind of read that exactly these rows exist
(``turns``).
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import pytest
import tikv
from rust_client import need_rust_client
from turns import persist, turn_of_tikv_client, turn_of_tikv_python
from unrest import CHANGES, Unrest

if TYPE_CHECKING:
    from ycsbpy.minicluster import MiniCluster

pytestmark = pytest.mark.long


@pytest.mark.parametrize("kind", ["moved", "killed"])
def test_every_call_of_tikv_client(three: MiniCluster, kind: str) -> None:
    tikv_client = need_rust_client("tikv_client.asynchronous").RawClient

    async def test() -> None:
        client = await tikv_client.connect([three.pd_address])
        with Unrest(three, kind) as unrest:
            turn = 0
            while unrest.changes < CHANGES or turn < 2:
                turn += 1
                await turn_of_tikv_client(client, turn)
        await turn_of_tikv_client(client, turn + 1)

    asyncio.run(test())


class Blocking:
    """Gives a blocking client the interface of an asynchronous one."""

    def __init__(self, inner: Any) -> None:
        self._inner = inner

    def __getattr__(self, name: str) -> Any:
        async def call(*arguments: Any) -> Any:
            return getattr(self._inner, name)(*arguments)

        return call


def test_every_blocking_call_of_tikv_client(three: MiniCluster) -> None:
    """The client runs the thread's event loop for each call, so the test must not run in one."""
    raw_client = need_rust_client().RawClient
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    try:
        client = Blocking(raw_client.connect([three.pd_address]))
        with Unrest(three, "moved") as unrest:
            turn = 5000
            while unrest.changes < CHANGES or turn < 5002:
                turn += 1
                with pytest.raises(StopIteration):  # which is how a coroutine ends that never waits
                    turn_of_tikv_client(client, turn).send(None)
    finally:
        asyncio.set_event_loop(None)
        loop.close()


# ---- tikv-python ----


@pytest.mark.parametrize("kind", ["moved", "killed"])
def test_every_call_of_tikv_python(three: MiniCluster, kind: str) -> None:
    async def test() -> None:
        async with tikv.AsyncRawClient(three.pd_address, timeout=20.0) as client:
            with Unrest(three, kind) as unrest:
                turn = 0
                while unrest.changes < CHANGES or turn < 2:
                    turn += 1
                    await turn_of_tikv_python(client, turn)

    asyncio.run(test())


def test_swaps_of_tikv_python_happen_once(three: MiniCluster) -> None:
    """A counter includes every successful swap, and at most all swaps with an unknown result."""

    async def test() -> None:
        key, known, unknown = b"counter", 0, 0
        async with tikv.AsyncRawClient(three.pd_address, atomic=True, timeout=20.0) as client:
            await persist(lambda: client.put(key, b"0"), tikv.TiKVError)
            with Unrest(three, "moved") as unrest:
                while unrest.changes < CHANGES or known < 100:
                    value = await persist(lambda: client.get(key), tikv.TiKVError)
                    try:
                        result = await client.compare_and_swap(key, value, b"%d" % (int(value) + 1))
                    except tikv.UndeterminedError:
                        unknown += 1
                        continue
                    except tikv.TiKVError:  # it was not done
                        continue
                    known += result.swapped
            count = int(await persist(lambda: client.get(key), tikv.TiKVError) or b"")
        assert known <= count <= known + unknown

    asyncio.run(test())
