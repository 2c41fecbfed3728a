"""The model oltp without a server: its distributions, the order of its load, and its refusals."""

import pytest
from click.testing import CliRunner

from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.cli.app import app
from ycsbpy.config.builtin_workloads import OLTP_TEST_BY_SYSBENCH_NAME
from ycsbpy.ops import Phase
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.scenario.simulation import DryRunSimulator
from ycsbpy.scenario.step_executor import call_with_scenario_parameters

ZIPF = [rank**-0.8 for rank in range(1, 1001)]


def keys_for(properties):
    config = load_config_with_scenario(["oltp"], ["recordcount=1000", *properties.split()])
    return call_with_scenario_parameters(config.scenario._derived["keys"], config.scenario, config)


def test_each_test_has_its_name_in_sysbench():
    assert sorted(OLTP_TEST_BY_SYSBENCH_NAME.values()) == sorted(
        load_config_with_scenario(["oltp"]).properties["test"].choices
    )
    for name, test in OLTP_TEST_BY_SYSBENCH_NAME.items():
        assert load_config_with_scenario([name]).make_workload(0).operation_names(Phase.RUN) == [test]


@pytest.mark.parametrize(
    ("properties", "first", "last", "share"),
    [
        ("rand_type=uniform", 1, 200, 0.2),
        ("rand_type=gaussian", 418, 583, 0.68),  # the standard deviation is a twelfth
        ("rand_type=special", 498, 506, 0.76),
        ("rand_type=special rand_spec_res=100 rand_spec_pct=100", 1, 500, 0.5),
        ("rand_type=pareto", 1, 200, 0.8),
        ("rand_type=pareto rand_pareto_h=0.1", 1, 100, 0.9),
        ("rand_type=zipfian", 1, 10, sum(ZIPF[:10]) / sum(ZIPF)),
    ],
)
def test_the_share_of_draws_in_a_range(properties, first, last, share):
    keys, draw = keys_for(properties), OperationRngFactory(1, Phase.RUN).rng_for_operation(0)
    drawn = [keys.next_key(draw) for _ in range(10_000)]
    assert 1 <= min(drawn) <= max(drawn) <= 1000
    assert sum(first <= key <= last for key in drawn) / len(drawn) == pytest.approx(share, abs=0.015)
    assert keys_for(f"{properties} recordcount=1").next_key(draw) == 1
    assert all(250 <= keys.key_in_client_range(draw, 1, 4) <= 500 for _ in range(100))


@pytest.mark.parametrize(
    ("parallel_tables", "rows"),
    [
        (True, [("", 1), ("", 1000), ("2", 1), ("2", 1000), ("", 1001), ("", 1002), ("2", 1001), ("2", 1002)]),
        (False, [("", 1), ("", 1000), ("", 1001), ("2", 998), ("2", 999), ("2", 1000), ("2", 1001), ("2", 1002)]),
    ],
)
def test_the_order_of_the_load(parallel_tables, rows):
    """Interrupted loads depend on this order."""
    config = load_config_with_scenario(
        ["oltp"], ["tables=2", "recordcount=1002", "rows_in_turn=1000", f"parallel_tables={parallel_tables}"]
    )
    rehearsal = DryRunSimulator(config.scenario, config, seed=1)
    for number, (suffix, row) in zip([0, 999, 1000, *range(1999, 2004)], rows, strict=True):
        [done] = rehearsal.simulate(config.scenario.load_step, Phase.LOAD, [number])
        statement, values = done.calls[0].arguments
        assert (statement.split()[2], values[0]) == (f"oltp_rows{suffix}", row)


@pytest.mark.parametrize(
    ("words", "named"),
    [
        ("run -P oltp -p table_prefix=a;b", "table_prefix"),
        ("run -P oltp -p rand_type=zipf", "zipfian"),
        ("run -P oltp -p rand_pareto_h=1", "rand_pareto_h"),
        ("run -P oltp_update_index -p index_updates=0", "index_updates"),
        ("run -P oltp_read_only -p point_selects=0 -p range_selects=off", "point_selects"),
        ("run -P oltp_point_selec", "oltp_point_select"),
        ("load -P oltp -p recordcount=3000000000", "recordcount"),
        ("load -P oltp -p tables=200 --pre-split 51", "--pre-split 51 counts for each table"),
        ("load -P oltp -p index_first=false --shard 0/2 --seed 1", "--workers"),
    ],
)
def test_a_bad_parameter_gets_one_line(words, named):
    pytest.importorskip("asyncmy")
    result = CliRunner().invoke(app, [*words.split(), "mysql", "--dry-run"])
    [line] = result.output.splitlines()
    assert result.exit_code == 2
    assert named in line


@pytest.mark.parametrize(("command", "name", "value"), [("run", "skip_trx", "on"), ("load", "rand_type", "pareto")])
def test_a_parameter_without_effect_is_named(command, name, value):
    [warning] = (
        load_config_with_scenario(["oltp_point_select"], [f"{name}={value}"])
        .with_load_or_run_defaults(command)
        .warnings
    )
    assert warning.startswith(name)


def test_an_option_of_sysbench_gets_its_parameter():
    assert "-p rand_type=" in CliRunner().invoke(app, ["run", "--dry-run", "--rand-type=pareto"]).output


@pytest.mark.parametrize(
    ("properties", "rows"),
    [([], 10_000), (["threadcount=64"], 2500), (["threadcount=999"], 1000), (["batch.size=7"], 7), (["shard=0/2"], 39)],
)
def test_a_small_load_has_large_batches_unless_shards_divide_it(properties, rows):
    assert (
        load_config_with_scenario(["oltp"], properties).with_load_or_run_defaults("load").integer("batch.size") == rows
    )
