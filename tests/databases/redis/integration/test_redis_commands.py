"""Redis gets plain commands, by its own counters, and records keep their guarantees."""

import json
import re

import pytest
from serverkit import invoke, session_on
from servers import Redis

import ycsbpy
from ycsbpy.ops import OpKind, Outcome

UPDATES = {"readproportion": 0, "updateproportion": 1}
NO_NOTES = {"ignoremanifest": True, "recordcount": 100}


@pytest.fixture(scope="module", params=["native", "python"])
def redis(request):
    class OnOnePath(Redis):
        @property
        def properties(self):
            return {**super().properties, "engine": request.param}

    with OnOnePath() as running:
        yield running


def commands_of(redis, command, **properties):
    """How often a command of ycsbpy has made Redis execute each of its own, if more often than its checks do."""
    redis.cli("config", "resetstat")
    invoke(redis, command, **properties)
    found = re.findall(r"cmdstat_(\S+):calls=(\d+).*failed_calls=(\d+)", redis.cli("info", "commandstats"))
    counts = {name: int(calls) - int(failed) for name, calls, failed in found}
    return {name: count for name, count in counts.items() if count > 50}


def test_a_write_of_a_hash_is_one_hset(redis, table):
    assert commands_of(redis, "load", table=table, **NO_NOTES) == {"hset": 100}
    assert commands_of(redis, "run", table=table, operationcount=80, **NO_NOTES, **UPDATES) == {"hset": 80}


def test_a_write_of_a_whole_string_is_one_set(redis, table):
    properties = {"table": table, "redis.datatype": "string", "operationcount": 80, **NO_NOTES, **UPDATES}
    assert commands_of(redis, "load", **properties) == {"set": pytest.approx(100, abs=1)}
    assert commands_of(redis, "run", writeallfields=True, **properties) == {"set": pytest.approx(80, abs=1)}
    assert commands_of(redis, "run", **properties) == {"get": pytest.approx(85, abs=5), "set": pytest.approx(80, abs=1)}


@pytest.mark.parametrize("batch", [1, 7])
@pytest.mark.parametrize("other", [{"fieldcount": 3}, {"fieldnameprefix": "other"}])
def test_a_second_load_leaves_no_old_field(redis, table, other, batch):
    invoke(redis, "load --threads 4", table=table, **NO_NOTES)
    invoke(redis, "load --threads 4", table=table, **NO_NOTES, **other, **{"batch.size": batch})
    lengths = (
        "local sum = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do sum = sum + redis.call('HLEN', key) end"
    )
    assert int(redis.cli("eval", f"{lengths} return sum", 0, f"{table}/*")) == 100 * other.get("fieldcount", 10)


@pytest.mark.parametrize(
    "more",
    [{}, {"batch.size": 7}, {"writeallfields": True}, {"redis.pool_size": 0}, {"redis.datatype": "string"}],
    ids=str,
)
def test_many_updates_of_a_few_missing_records_leave_nothing(redis, table, more):
    properties = {"table": table, "ignoremanifest": True, "recordcount": 3, "operationcount": 2000, **UPDATES, **more}
    invoke(redis, "run --threads 32", 1, **properties)
    assert redis.cli("keys", f"{table}/*") == ""


def test_updates_of_different_fields_of_a_missing_record_all_miss(redis, table):
    with session_on(redis, table) as session:
        results = session.at_once([(OpKind.UPDATE, table, b"key", {f"field{number}": b"v"}) for number in range(8)])
    assert {result.outcome for result in results} == {Outcome.NOT_FOUND}
    assert redis.cli("keys", f"{table}/*") == ""


def test_the_result_says_when_updates_had_to_ask_first(redis, table):
    invoke(redis, "load", table=table, **NO_NOTES)
    run = {"table": table, "operationcount": 200, "requestdistribution": "sequential", **NO_NOTES, **UPDATES}
    assert "Slower updates" not in invoke(redis, "run", **run).output
    redis.cli("del", *redis.cli("keys", f"{table}/*").split()[:5])
    told = invoke(redis, "run", allowmisses="100%", **run).output
    assert "190 successful, 10 not found" in told
    assert "Slower updates" in told


def test_updates_add_fields_to_narrower_records(redis, table):
    invoke(redis, "load", table=table, fieldcount=2, ignoremanifest=True, recordcount=1, insertorder="ordered")
    properties = {"table": table, "ignoremanifest": True, "recordcount": 1, "insertorder": "ordered", **UPDATES}
    invoke(redis, "run --seed 1", fieldcount=4, operationcount=100, requestdistribution="uniform", **properties)
    assert redis.cli("hlen", f"{table}/user0") == "4"


def test_each_client_has_a_connection_unless_the_result_says_otherwise(redis, table):
    def connections(**more):
        redis.cli("config", "resetstat")
        told = invoke(redis, "load --threads 30", table=table, recordcount=300, **more).output
        return int(re.search(r"total_connections_received:(\d+)", redis.cli("info", "stats"))[1]), "pipeline" in told

    count, is_said = connections()
    assert (count >= 30, is_said) == (True, False)
    count, is_said = connections(**{"redis.pool_size": 0})
    assert (count < 15, is_said) == (True, True)


def test_a_comparison_names_the_scripts_of_an_older_report(redis, table, tmp_path):
    new, old = tmp_path / "new.json", tmp_path / "old.json"
    invoke(redis, f"load --json {new}", table=table, recordcount=50)
    document = json.loads(new.read_text())
    document["phases"][-1]["started_wall_ns"] -= 10**9  # a copy would be the same run
    old.write_text(json.dumps(document))
    assert not [line for line in ycsbpy.compare(old, new).warnings if "Lua" in line]
    del document["driver"]["writes"]
    document["driver"]["client"] = "hiredis 3.0.0"
    old.write_text(json.dumps(document))
    (line,) = (line for line in ycsbpy.compare(old, new).warnings if "Lua" in line)
    assert "old.json" in line
    assert "new.json" not in line
