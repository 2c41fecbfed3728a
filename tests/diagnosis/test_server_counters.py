"""What the tests on real servers cannot plant: lost shards, servers that change, and answers that make no sense."""

import asyncio
import json
from dataclasses import replace

import pytest
import reportkit

from ycsbpy.diagnosis.conclusion import diagnose_again, diagnose_merged
from ycsbpy.drivers.servers.watcher import Reading, Sample, ServerWatcher
from ycsbpy.measure.diagnosis import Diagnosis, counters_of
from ycsbpy.measure.server_facts import Setup

RUN = replace(reportkit.summary(6), times={})


def watched(*readings):
    answers = iter(readings)

    async def read():
        answer = next(answers)
        if isinstance(answer, Exception):
            raise answer
        return answer

    async def around():
        watcher = ServerWatcher(read)
        await watcher.begin(reads=True)
        return await watcher.end(RUN)

    return asyncio.run(around()).diagnosis


def reading(identity="", **counters):
    return Reading({"db:1": Sample(counters, identity)}, Setup(True, 1, settings={"cache": "1 GiB"}))


def grown(**growth):
    recorded = watched(reading(**dict.fromkeys(growth, 0)), reading(**growth))
    return replace(recorded, _counters=replace(counters_of(recorded), seconds=RUN.seconds))


def rules(diagnosis):
    return {finding.rule for finding in diagnosis.findings} - {"few_clients", "client_cpu"}


def test_what_was_recorded_survives_a_report():
    diagnosis = diagnose_again(RUN, grown(requests=10 * RUN.accounting.done))
    assert rules(diagnosis) == {"other_traffic"}
    assert Diagnosis.from_json(json.loads(json.dumps(diagnosis.to_json()))) == diagnosis


def test_the_requests_of_a_shard_that_is_lost_or_late_are_not_other_clients():
    first = replace(RUN, diagnosis=grown(requests=3 * RUN.accounting.done))
    late = replace(RUN, started_wall_ns=RUN.started_wall_ns + 10**10)
    assert rules(diagnose_merged(RUN, [first], is_wanted=True)) == {"other_traffic"}
    assert not rules(diagnose_merged(RUN, [first], is_wanted=True, is_whole=False))
    assert not rules(diagnose_merged(RUN, [first, late], is_wanted=True))


def test_waits_that_are_longer_than_our_operations_are_those_of_others():
    ours_s = RUN.series["UPDATE"].service.sum_ns / 1e9
    assert rules(diagnose_again(RUN, grown(lock_waits=50, lock_s=ours_s / 2))) == {"conflicts"}
    assert not rules(diagnose_again(RUN, grown(lock_waits=50, lock_s=ours_s * 100)))


@pytest.mark.parametrize(
    ("last", "reason"),
    [
        (reading("other", requests=10**9), "another server"),
        (reading(requests=1), "reset"),
        (KeyError("\x1b[2Jnonsense"), "nonsense"),
    ],
)
def test_counters_that_cannot_be_compared_cost_one_note(last, reason):
    diagnosis = diagnose_again(RUN, watched(reading(requests=100), last))
    assert reason in diagnosis.gap
    assert diagnosis.gap.isprintable()
    assert not rules(diagnosis)
    assert diagnosis.setup.syncs
