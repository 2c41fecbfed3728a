"""The keys that ``drop`` takes for a scenario's."""

import pytest

import ycsbpy
from ycsbpy.ops import Phase
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.scenario.simulation import DryRunSimulator
from ycsbpy.tables.scenarios.key_patterns import make_scenario_key_matcher

FOREIGN = [b"abc", b"9f:meta", b"flag", b"Alice", b"id:1", b"result", b"session:9f", b"accounts"]


@pytest.mark.parametrize("model", ["economy", "filesystem", "indexed", "sessions"])
def test_a_model_has_all_its_keys_and_no_others(model):
    config = load_config_with_scenario([model])
    owns, rehearsal, scenario = (
        make_scenario_key_matcher(config),
        DryRunSimulator(config.scenario, config, 7),
        config.scenario,
    )
    done = rehearsal.simulate(scenario.load_step, Phase.LOAD, range(500, 700))
    for step in scenario.operations.values():
        done += rehearsal.simulate(step, Phase.RUN, range(30))
    keys = {key for operation in done for key in operation.written_values_by_key}
    assert keys
    assert all(map(owns, keys))
    assert not any(map(owns, FOREIGN))


def test_an_inode_whose_number_is_printable_belongs_to_the_file_system():
    owns = make_scenario_key_matcher(load_config_with_scenario(["filesystem"]))
    assert owns(b'A"}~ipXZ"I')
    assert owns(b"Aab:cdefgDfile1")
    assert not any(map(owns, [b"Alexandria", b"Anonymous user", b"Alice"]))


@pytest.mark.parametrize(
    ("key_of", "own", "foreign"),
    [
        pytest.param(lambda draw: b"k" + draw.uniform(2**63).to_bytes(8), b"k3]x:Q 7p", b"keyboard", id="random"),
        pytest.param(lambda draw: b"k" + draw.number.to_bytes(2), b"kAB", b"keys", id="counter"),
        pytest.param(
            lambda draw: b"k" + draw.number.to_bytes(2) + b"/%d" % draw.number, b"kAB/16706", b"keys1", id="tag"
        ),
    ],
)
def test_a_printable_key_with_the_layout_of_binary_keys_is_the_scenarios(key_of, own, foreign):
    numbers = ycsbpy.Scenario("numbers")

    @numbers.operation()
    async def add(db, draw):
        await db.put(key_of(draw), b"1")

    owns = make_scenario_key_matcher(load_config_with_scenario([numbers]))
    assert owns(own)
    assert not owns(foreign)


def test_a_rare_key_is_known_from_the_file(tmp_path):
    file = tmp_path / "shop.py"
    file.write_text(
        "import ycsbpy\nshop = ycsbpy.Scenario('shop')\n@shop.operation()\nasync def buy(db, draw):\n"
        "    await db.put(b'order/%d' % draw.number if draw.number < 10**6 else b'refund/1', b'1')\n"
    )
    assert list(
        map(make_scenario_key_matcher(load_config_with_scenario([str(file)])), (b"order/5", b"refund/1", b"orders"))
    ) == [
        True,
        True,
        False,
    ]


def test_random_keys_have_no_pattern():
    tokens = ycsbpy.Scenario("tokens")

    @tokens.operation()
    async def add(db, draw):
        await db.put(b"%016x" % draw.uniform(2**63), b"1")

    assert make_scenario_key_matcher(load_config_with_scenario([tokens])) is None
