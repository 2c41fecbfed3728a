"""A renamed copy of a built-in scenario behaves like the original, because the file declares its traits."""

import asyncio

import pytest

import ycsbpy
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.databases.tidb.pre_split import _format_composite_split_key
from ycsbpy.errors import UsageError
from ycsbpy.measure.statement_progress import run_concurrently
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle


@pytest.mark.parametrize(
    ("model", "command", "properties"),
    [
        ("oltp", "load", "tables=1024"),
        ("oltp", "load", "shard=0/2 rand_type=pareto"),
        ("oltp", "load", "index_first=true"),
        ("oltp", "run", "table_prefix=sbtest test=oltp_point_select skip_trx=on"),
        ("tpcb", "load", "insertstart=5"),
        ("tpcb", "run", "prepared_by=pgbench"),
        ("tpcc", "load", "warehouses=1000"),
        ("tpcc", "run", "prepared_by=go-tpc"),
    ],
)
def test_a_copy_is_planned_like_the_original(tmp_path, model, command, properties):
    copy = tmp_path / "mine.py"
    copy.write_text(builtin_scenario_paths()[model].read_text().replace(f'"{model}"', '"mine"'))

    def plan(name):
        config = load_config_with_scenario([name], properties.split()).with_load_or_run_defaults(command)
        settings = config.everything() | dict.fromkeys(["table", "workload", "scenario.checksum"])
        return (
            settings,
            config.warnings,
            config.loads_data_in_stages,
            make_data_lifecycle(config).tables_listed_in_script,
            make_data_lifecycle(config).max_primary_key_by_table(),
            config.make_workload(0).samples_loaded_rows,
        )

    assert plan(str(copy)) == plan(model)


def test_only_oltp_asks_for_nothing_but_loaded_rows():
    workloads = {name: load_config_with_scenario([name], []).make_workload(0) for name in builtin_scenario_paths()}
    assert [name for name, workload in workloads.items() if workload.samples_loaded_rows] == ["oltp"]


@pytest.mark.parametrize(
    "traits", [{"tpmc": "buy"}, {"external": ["tool"]}, {"batch_sizes": {"add": 5}}, {"key_ranges": {"item": [5]}}]
)
def test_a_wrong_trait_is_refused(traits):
    with pytest.raises(UsageError):
        ycsbpy.Scenario("shop").traits(**traits)


def test_split_points_follow_the_key_order():
    assert [_format_composite_split_key(index, [2, 3]) for index in (0, 2, 3, 5)] == [
        "(1, 1)",
        "(1, 3)",
        "(2, 1)",
        "(2, 3)",
    ]


def test_a_failed_index_lets_the_running_ones_finish_and_starts_no_other():
    failed, finished = asyncio.Event(), []

    async def build():
        await failed.wait()
        finished.append(True)

    async def fail():
        failed.set()
        raise UsageError("no")

    with pytest.raises(UsageError):
        asyncio.run(run_concurrently([build, build, fail, build], 3, print, "indexes"))
    assert len(finished) == 2
