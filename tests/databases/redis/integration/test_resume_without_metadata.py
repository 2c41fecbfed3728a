"""If the database has lost a load with its metadata, ``--resume`` says so, and the advice to resume has the size."""

import re

import pytest
from serverkit import said
from servers import Redis

NO_LOAD = "no earlier load of the table"


@pytest.fixture
def redis():
    with Redis() as running:
        yield running


@pytest.mark.parametrize(("workload", "default"), [("workloada", "recordcount=1000"), ("leaderboard", "recordcount=")])
def test_the_advice_loads_the_same_size_after_everything_is_lost(redis, workload, default):
    load = f"load -P {workload} --workers 1"
    stopped = said(redis, f"{load} --target 10 --duration 0.1s", 1, recordcount=50)
    [flags] = set(re.findall(r"--resume .*?\(with (.*?)\)", stopped))
    assert flags == "-p recordcount=50"

    redis.cli("flushall")
    assert re.search(f"{NO_LOAD} .* with recordcount=50\\b", said(redis, f"{load} --resume {flags}"))
    assert NO_LOAD not in said(redis, f"{load} --resume")
    assert re.search(r"\b50 (of 50|players)", said(redis, f"verify data -P {workload}"))

    redis.cli("flushall")
    without_size = said(redis, f"{load} --resume --target 10 --duration 0.1s", 1)
    assert re.search(f"{NO_LOAD} .* with {default}", without_size)
    assert "(with -p" not in without_size


def test_the_advice_of_a_resumed_load_has_the_stored_properties(redis):
    briefly = "--workers 1 --target 10 --duration 0.1s"
    said(redis, f"load -P workloada {briefly}", 1, recordcount=20_000, fieldlength=7)
    for workload in ("", "-P workloada"):
        stopped = said(redis, f"load {workload} --resume {briefly}", 1)
        assert set(re.findall(r"--resume .*?\(with (.*?)\)", stopped)) == {"-p recordcount=20000 -p fieldlength=7"}
