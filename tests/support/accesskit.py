"""Random calls on keys and values, whose answers are compared with those of a dictionary."""

import asyncio

BOUNDS = [b"b", b"c" + b"\xff" * 12, b"d", b"d\0"]
KEYS = [b"", b"\0", b"a", *BOUNDS, b"b\0", b"c", b"c" + b"\xff" * 13, b"e:", b"\xff" * 10]


async def random_call(calls, model, dice, name=""):
    keys, value, for_update = (
        dice.choices(KEYS, k=dice.randrange(7)),
        dice.randbytes(dice.choice([0, 3, 300])),
        dice.random() < 0.5,
    )
    key = dice.choice(KEYS)
    match dice.randrange(9):
        case 0:
            assert await calls.get(key, for_update=for_update) == model.get(key)
        case 1:
            assert await calls.get_many(iter(keys), for_update=for_update) == {k: model[k] for k in keys if k in model}
        case 2:
            await calls.put(key, value)
            model[key] = value
        case 3 | 4:
            await calls.put_many({k: value + k for k in keys})
            model |= {k: value + k for k in keys}
        case 5:
            await asyncio.gather(calls.delete(key), calls.delete_many(keys[:2]))
            for k in (key, *keys[:2]):
                model.pop(k, None)
        case _:
            start, end = dice.choice([b"", key]), dice.choice([b"", b"", b"d", *KEYS])
            count, keys_only = dice.choice([0, 1, 3, 2**40]), dice.random() < 0.3
            reverse = name != "tikv-client" and dice.random() < 0.5
            inside = sorted((k for k in model if start <= k and (not end or k < end)), reverse=reverse)[:count]
            found = await calls.scan(start, end, count, reverse=reverse, keys_only=keys_only)
            assert found == [(k, b"" if keys_only else model[k]) for k in inside]
