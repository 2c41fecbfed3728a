"""The keys that ``drop`` takes for a scenario's."""

import pytest

import ycsbpy
from ycsbpy.ops import Phase
from ycsbpy.scenario.config import configured
from ycsbpy.scenario.rehearsal import Rehearsal
from ycsbpy.tables.scenario_keys import key_pattern

FOREIGN = [b"abc", b"9f:meta", b"flag", b"Alice", b"id:1", b"result", b"session:9f", b"accounts"]


@pytest.mark.parametrize("model", ["economy", "filesystem", "indexed", "sessions"])
def test_a_model_has_all_its_keys_and_no_others(model):
    config = configured([model])
    owns, rehearsal, scenario = key_pattern(config), Rehearsal(config.scenario, config, 7), config.scenario
    done = rehearsal.perform(scenario.load_step, Phase.LOAD, range(500, 700))
    for step in scenario.operations.values():
        done += rehearsal.perform(step, Phase.RUN, range(30))
    keys = {key for operation in done for key in operation.written}
    assert keys
    assert all(map(owns, keys))
    assert not any(map(owns, FOREIGN))


def test_a_rare_key_is_known_from_the_file(tmp_path):
    file = tmp_path / "shop.py"
    file.write_text(
        "import ycsbpy\nshop = ycsbpy.Scenario('shop')\n@shop.operation()\nasync def buy(db, draw):\n"
        "    await db.put(b'order/%d' % draw.number if draw.number < 10**6 else b'refund/1', b'1')\n"
    )
    assert list(map(key_pattern(configured([str(file)])), (b"order/5", b"refund/1", b"orders"))) == [True, True, False]


def test_random_keys_have_no_pattern():
    tokens = ycsbpy.Scenario("tokens")

    @tokens.operation()
    async def add(db, draw):
        await db.put(b"%016x" % draw.uniform(2**63), b"1")

    assert key_pattern(configured([tokens])) is None
