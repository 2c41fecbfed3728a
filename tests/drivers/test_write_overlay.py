"""Scans in a transaction see its writes, and their work does not grow with the number of these."""

import asyncio
import random

import pytest

from ycsbpy.drivers.memory import InMemoryKeyValueApi, MemoryKeyValueStore
from ycsbpy.drivers.write_overlay import UncommittedWrites


def key(number):
    return b"k%06d" % number


def scanned(model, start, end, count, reverse):
    return sorted(((k, v) for k, v in model.items() if start <= k and (not end or k < end)), reverse=reverse)[:count]


@pytest.mark.parametrize("seed", range(6))
def test_scans_answer_like_a_dictionary_while_others_write(seed, monkeypatch):
    monkeypatch.setattr("ycsbpy.drivers.write_overlay._MAX_SCAN_OVERFETCH_KEYS", 1)
    dice, keys = random.Random(seed), [b"", b"\0", b"k000001\0", *map(key, range(40))]

    async def test():
        access = InMemoryKeyValueApi(MemoryKeyValueStore(), atomic=False)
        model = dict.fromkeys(dice.sample(keys, 35), b"stored")
        await access.put_many(model)
        transaction = access.begin()
        for _ in range(400):
            one, value = dice.choice(keys), dice.randbytes(dice.randrange(3))
            match dice.randrange(8):
                case 0:
                    await transaction.put(one, value)
                    model[one] = value
                case 1 | 2:
                    await transaction.delete(one)
                    model.pop(one, None)
                case 3:
                    await dice.choice([lambda k: access.put(k, b"other"), access.delete])(one)
            start, end = dice.choice([b"", one]), dice.choice([b"", dice.choice(keys)])
            count, reverse = dice.choice([0, 1, 2, 5, 2**70]), dice.random() < 0.5
            expected = scanned(model, start, end, count, reverse)
            assert await transaction.scan(start, end, count, reverse=reverse) == expected

    asyncio.run(test())


class CountedValues(dict):
    looks = 0

    def __getitem__(self, key):
        self.looks += 1
        return super().__getitem__(key)

    def items(self):
        self.looks += len(self)
        return super().items()


@pytest.mark.parametrize("reverse", [False, True])
@pytest.mark.parametrize("change", ["put", "delete behind the scan", "delete the first", "delete the second"])
def test_the_work_of_a_scan_does_not_grow_with_the_transaction(change, reverse):
    async def work(size):
        pairs, own, rows = MemoryKeyValueStore(), UncommittedWrites(), []
        own.values = CountedValues()
        for number in range(2 * size + 9):
            pairs.write(key(number), b"stored")

        async def stored(start, end, count, *, reverse, keys_only):
            page = pairs.scan(start, end, count, reverse=reverse)
            rows.extend(page)
            return page

        for number in range(size):
            found = await own.scan(stored, b"", b"", 2, reverse=reverse, keys_only=False)
            assert len(found) == 2
            changes = {
                "put": {key(number): b"own"},
                "delete behind the scan": {key(size // 2 + number): None},
                "delete the first": {found[0][0]: None},
                "delete the second": {found[1][0]: None},
            }
            own.update(changes[change])
        return len(rows) + own.values.looks

    assert asyncio.run(work(800)) < 2.4 * asyncio.run(work(400))


def test_a_scan_need_not_go_beyond_enough_own_writes():
    own = UncommittedWrites()
    own.update({b"a": b"", b"b": None, b"c": b"", b"d": b""})
    assert [own.tighten_scan_end(b"a", b"z", count) for count in (1, 2, 3, 2**70)] == [b"c", b"d", b"z", b"z"]
