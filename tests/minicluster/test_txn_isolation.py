"""Snapshot isolation: clients run random transactions, and some of them die. An independent check judges all answers
(``snapshots``), and finds the faults of clients that break the rules on purpose."""

from __future__ import annotations

import asyncio
import random
from typing import TYPE_CHECKING

import pytest
from levels import seeds
from snapshots import History, Record, violations
from storekit import StoreKit, run
from txnclient import ConflictError, Died, Network, Transaction

from ycsbpy.minicluster.store.versions import encode_key
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Mapping

KEYS = [b"a%d" % number for number in range(4)] + [b"z%d" % number for number in range(4)]
TRANSACTIONS = 40
CLIENTS = 8
LARGEST = 4
"""Keys of a transaction."""


class Client(Transaction):
    """Commits in a random way, and dies in one of ten transactions."""

    def __init__(self, network: Network, dice: random.Random) -> None:
        super().__init__(network)
        self.network = network
        self._dice = dice

    async def end(self, rows: Mapping[bytes, bytes]) -> Outcome:
        death = self._dice.randrange(1, 6) if self._dice.random() < 0.1 else 0
        try:
            await self.commit(dict(rows), self._dice.choice(["2pc", "async", "1pc"]), death)
        except ConflictError:
            return Outcome.FAILED
        except Died:
            return Outcome.UNKNOWN
        return Outcome.OK


class LosesUpdates(Client):
    """Pretends to have read only now."""

    async def end(self, rows: Mapping[bytes, bytes]) -> Outcome:
        self.start_ts = self.network.timestamp()
        return await super().end(rows)


class ReadsDirtily(Client):
    """Reads through all locks."""

    async def get(self, key: bytes) -> bytes:
        answer = await self.network.call("Get", key, key=key, version=self.start_ts)
        if answer.HasField("error"):
            self._known["committed_locks"].append(answer.error.locked.lock_version)
        return await super().get(key)


class ReadsAtManyTimes(Client):
    async def get(self, key: bytes) -> bytes:
        start_ts, self.start_ts = self.start_ts, self.network.timestamp()
        try:
            return await super().get(key)
        finally:
            self.start_ts = start_ts


class ReadsEachKeyAtItsTime(ReadsAtManyTimes):
    def __init__(self, network: Network, dice: random.Random) -> None:
        super().__init__(network, dice)
        self._values: dict[bytes, bytes] = {}

    async def get(self, key: bytes) -> bytes:
        if key not in self._values:
            self._values[key] = await super().get(key)
        return self._values[key]


async def transact(client: Client, record: Record, dice: random.Random) -> Outcome:
    """Read some keys, one of them twice, and write some of them."""
    keys = dice.sample(KEYS, dice.randint(1, LARGEST))
    for key in (*keys, dice.choice(keys)):
        record.reads.append((key, int(await client.get(key) or 0)))
        await asyncio.sleep(0)
    record.writes = tuple(keys[: dice.randint(0, len(keys))])
    return await client.end(dict.fromkeys(record.writes, b"%d" % record.number))


def history_of(client: type[Client], seed: int) -> History:
    network, history = Network(StoreKit(encode_key(b"m"))), History()

    async def work(dice: random.Random) -> None:
        for _ in range(TRANSACTIONS):
            record = history.begin()
            history.end(record, await transact(client(network, dice), record, dice))

    async def test() -> None:
        await asyncio.gather(*(work(random.Random(f"{seed} {number}")) for number in range(CLIENTS)))

    run(test())
    return history


@pytest.mark.parametrize("seed", seeds(30))
@pytest.mark.release
def test_every_transaction_reads_one_snapshot(seed: int) -> None:
    history = history_of(Client, seed)
    assert violations(history.records) == []
    assert {record.outcome for record in history.records} == {Outcome.OK, Outcome.FAILED, Outcome.UNKNOWN}


@pytest.mark.parametrize(
    ("client", "fault"),
    [
        (LosesUpdates, "lost update"),
        (ReadsDirtily, "dirty read"),
        (ReadsAtManyTimes, "non-repeatable read"),
        (ReadsEachKeyAtItsTime, "read skew"),
    ],
)
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in (1, 2))])
@pytest.mark.release
def test_faults_are_found(client: type[Client], fault: str, seed: int) -> None:
    found = violations(history_of(client, seed).records)
    assert fault in {line.partition(":")[0] for line in found}


def test_write_skew_is_allowed() -> None:
    """Two transactions read two records, and each changes one of them. Neither sees the change of the other."""
    network, history = Network(StoreKit()), History()

    async def test() -> None:
        both = [(history.begin(), Transaction(network)) for _ in range(2)]
        for record, transaction in both:
            record.reads = [(key, int(await transaction.get(key) or 0)) for key in KEYS[:2]]
        for (record, transaction), key in zip(both, KEYS, strict=False):
            await transaction.commit({key: b"%d" % record.number}, "2pc")
            record.writes = (key,)
            history.end(record, Outcome.OK)

    run(test())
    assert violations(history.records) == []
