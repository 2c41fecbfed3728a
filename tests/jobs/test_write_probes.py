"""The verdicts of ``--check-writes``, on drivers that lose, refuse and withhold what a test tells them to."""

import asyncio
import math
import threading
from dataclasses import replace

import pytest

import ycsbpy
from ycsbpy import Outcome, Result
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.write_probes import probed_run, writer
from ycsbpy.jobs.write_probes import reader as reading
from ycsbpy.jobs.write_probes.client import ProbeClient, probe_key
from ycsbpy.jobs.write_probes.reader import ProbeReader
from ycsbpy.measure.impacts import Impact, Period
from ycsbpy.measure.probe_times import ProbeTimes
from ycsbpy.measure.server_info import WriteCheck
from ycsbpy.report.document import read_document

OK = Result(Outcome.OK)
PROBES = 20


class Store(ycsbpy.SyncDriver):
    """The workload's only read lasts until ``PROBES`` probes have arrived. ``write`` decides what becomes of each."""

    def __init__(self, write=lambda number: (True, OK)):
        self.keys, self.write, self.enough = set(), write, threading.Event()

    def insert(self, table, key, values):
        is_kept, result = True, OK
        if key.startswith(b"probe"):
            if int(key[5:]) >= PROBES:
                self.enough.set()
            is_kept, result = self.write(int(key[5:]))
        if is_kept:
            self.keys.add(key)
        return result

    def read(self, table, key, fields):
        if table == "usertable":
            assert not self.is_running or self.enough.wait(60)
            return Result(Outcome.OK, {"field0": b"x"})
        return Result(Outcome.OK, {}) if key in self.keys else Result(Outcome.NOT_FOUND)

    @property
    def is_running(self):
        return b"first" in self.keys

    def update(self, table, key, values):
        return OK

    def delete(self, table, key):
        self.keys.discard(key)
        return OK


@pytest.fixture(autouse=True)
def _quick(monkeypatch):
    monkeypatch.setattr(writer, "_INTERVAL_S", 0.002)
    monkeypatch.setattr(writer, "_REPLACE_AFTER_S", 0.05)
    monkeypatch.setattr(reading, "_LAG_PAUSE_S", 0)
    monkeypatch.setattr(probed_run, "_RETRY_PAUSE_S", 0.01)


def run(store, **more):
    return ycsbpy.run("workloadc", driver=store, recordcount=1, operationcount=1, check_writes=True, **more)


def test_an_open_driver_of_a_server_is_refused_because_it_cannot_reconnect():
    class Remote(Store):
        has_server = True

    store = Remote()
    with pytest.raises(ycsbpy.errors.UsageError, match="database="):
        run(store)
    assert not store.keys


def failures(summary):
    return [(problem.kind, problem.exit_code) for problem in summary.problems if problem.exit_code]


def test_lost_probes_fail_the_run_and_are_in_every_report(tmp_path, monkeypatch):
    monkeypatch.setattr(reading, "_SAME_SPAN_S", 0)
    store = Store(lambda number: (number not in (1, 2, 5), OK))
    summary = run(store, save=tmp_path / "run.json", junit=tmp_path / "run.xml")
    check = summary.write_check
    assert (check.lost, check.unknown, len(check.lost_spans_s)) == (3, 0, 2)
    assert failures(summary) == [("writes_lost", 3)]
    assert summary.accounting.done == 1
    assert not store.keys
    assert read_document(str(tmp_path / "run.json")).phases[-1].write_check == check
    assert 'name="check-writes">\n      <failure' in (tmp_path / "run.xml").read_text()
    summary.save(tmp_path / "run.html")
    assert "3 of" in (tmp_path / "run.html").read_text().partition("Probes: ")[2][:4]


@pytest.mark.parametrize("outcome", [Outcome.FAILED, Outcome.UNKNOWN])
def test_an_unacknowledged_probe_is_no_loss(outcome):
    summary = run(Store(lambda number: (True, OK) if number % 2 else (False, Result(outcome, error="timeout"))))
    assert (summary.write_check.lost, failures(summary)) == (0, [])


def test_probes_that_hang_for_good_do_not_hold_up_the_next():
    end = threading.Event()

    def write(number):
        if number < writer.MAX_IN_FLIGHT + 2:
            end.wait(60)
        return True, OK

    try:
        summary = run(Store(write))
    finally:
        end.set()
    assert summary.write_check.acknowledged > 0
    assert failures(summary) == []


def test_without_an_acknowledged_probe_nothing_is_known():
    assert failures(run(Store(lambda _: (False, Result(Outcome.FAILED))))) == [("writes_unknown", 1)]


@pytest.mark.parametrize("answer", [Outcome.FAILED, Outcome.NOT_FOUND], ids=["unreadable", "stale replica"])
def test_probes_that_cannot_be_read_from_the_primary_are_unknown(answer, monkeypatch):
    class Unreadable(Store):
        def read(self, table, key, fields):
            return super().read(table, key, fields) if table == "usertable" else Result(answer)

    monkeypatch.setattr(probed_run.ProbedRun, "_retry", _impatient(probed_run.ProbedRun._retry))
    summary = run(Unreadable())
    assert (summary.write_check.lost, summary.write_check.unknown) == (0, summary.write_check.acknowledged)
    assert failures(summary) == [("writes_unknown", 1)]


def _impatient(persist):
    return lambda self, step, client, _: persist(self, step, client, 0.2)


@pytest.mark.parametrize(
    ("is_fenced", "expected", "kind"), [(False, (True, 0, 2), "split_brain"), (True, (False, 2, 0), "writes_lost")]
)
def test_an_acknowledged_old_marker_that_never_shows_means_two_servers(is_fenced, expected, kind, monkeypatch):
    new = Store()

    class Former(Store):
        def insert(self, table, key, values):
            if key == b"last":
                new.keys = self.keys - {probe_key(1), probe_key(2)}
            return Result(Outcome.FAILED) if is_fenced and key == b"last" else super().insert(table, key, values)

    client = ProbeClient(new, ycsbpy.make_config({"table": "probes"}))
    monkeypatch.setattr(probed_run, "_unless_reconnectable", lambda _: client)
    monkeypatch.setattr(reading, "_OLD_MARKER_WAIT_S", 0)
    summary = run(Former())
    client.close()
    check = summary.write_check
    assert ((check.is_split_brain, check.lost, check.unknown), failures(summary)) == (expected, [(kind, 3)])


def test_both_markers_are_awaited_on_a_replica_that_lags():
    reads = []

    class Lagging(Store):
        def read(self, table, key, fields):
            reads.append(key)
            if reads.count(key) < {b"mark": 3, b"last": 6}.get(key[:4], 0):
                return Result(Outcome.NOT_FOUND)
            return super().read(table, key, fields)

    assert failures(run(Lagging())) == []


def test_a_removal_that_fails_after_the_same_progress_ends(monkeypatch):
    async def remove(self, client, on_progress):
        on_progress()
        raise ClusterError("read-only")

    monkeypatch.setattr(probed_run.ProbedRun, "_remove", remove)
    monkeypatch.setattr(probed_run.ProbedRun, "_retry", _impatient(probed_run.ProbedRun._retry))
    assert run(Store()).write_check.acknowledged > 0


def test_the_loss_of_one_shard_is_one_span():
    store = Store()
    store.keys = {probe_key(number) for number in range(400) if number not in (*range(100, 181, 4), 300)}
    reader = ProbeReader([number / 20 for number in range(400)])
    client = ProbeClient(store, ycsbpy.make_config({"table": "probes"}))
    asyncio.run(reader.write_marker(client))
    asyncio.run(reader.read_rest(client, lambda: None))
    client.close()
    assert reader.missing_spans_s == [(5, 9), (15, 15)]


@pytest.fixture(scope="module")
def plain_phase():
    return ycsbpy.run("workloada", database="memory", recordcount=5, operationcount=5)


@pytest.mark.parametrize(
    ("downtime_s", "errors", "failed_probes", "succeeded", "untested_s"),
    [
        (5, 0, (), True, (2,)),
        (0, 3, (), None, (2,)),
        (0, 0, (), None, ()),
        (5, 0, range(60, 160), False, ()),
        (5, 0, range(60, 150), False, ()),
        (5, 0, range(60, 80), True, ()),
        (5, 0, range(60, 160, 3), True, ()),
        (5, 0, range(20), True, (2,)),
    ],
)
def test_the_probes_are_compared_with_each_failure(
    plain_phase, downtime_s, errors, failed_probes, succeeded, untested_s
):
    before = Period(0, 2, 100, 1, 1, 1, 0, 100, 1)
    during = replace(before, start_s=2, end_s=9, errors=errors, downtime_s=downtime_s)
    impact = Impact("command", "kill", 0, before=before, during=during)
    sent_s = [100 + number / 20 for number in range(200)]
    times = ProbeTimes(sent_s, [math.nan if at in failed_probes else sent_s[at] + 0.01 for at in range(200)], 100)
    summary = times.compare_with_impacts(replace(plain_phase, impacts=(impact,), write_check=WriteCheck(200)))
    assert (summary.impacts[0].probes_succeeded, summary.write_check.untested_s) == (succeeded, untested_s)
    assert ("did not test" in str(summary.write_check)) == bool(untested_s)


def test_the_command_does_not_start_if_no_probe_can_be_written():
    class ReadOnly(Store):
        def insert(self, table, key, values):
            return Result(Outcome.FAILED, error="readonly")

    started = []
    with pytest.raises(ClusterError, match="cannot write probes"):
        ycsbpy.run("workloadc", driver=ReadOnly(), recordcount=1, check_writes=True, during=lambda: started.append(1))
    assert not started


def test_a_database_that_keeps_nothing_is_refused():
    with pytest.raises(UsageError, match=r"^check_writes=true: "):
        ycsbpy.run("workloada", database="memory", check_writes=True)


def test_a_long_run_is_read_in_batches_and_has_few_spans(monkeypatch):
    monkeypatch.setattr(reading, "_SAME_SPAN_S", 0)

    class Batches(Store):
        batches, calls = True, 0

        def batch_read(self, table, rows):
            self.calls += 1
            return [self.read(table, row.key, None) for row in rows]

    store, times_s = Batches(), [math.nan if number % 7 == 0 else float(number) for number in range(20_000)]
    store.keys = {probe_key(number) for number in range(20_000) if number >= 1000 or number % 10 == 1}
    reader, client = ProbeReader(times_s), ProbeClient(store, ycsbpy.make_config({"table": "probes"}))

    async def read():
        await reader.write_marker(client)
        await reader.read_rest(client, lambda: None)

    asyncio.run(read())
    client.close()
    assert reader.missing == sum(number % 7 != 0 and number % 10 != 1 for number in range(1000))
    assert (reader.missing_spans_s[0], reader.missing_spans_s[-1][1], len(reader.missing_spans_s)) == ((2, 10), 999, 20)
    assert store.calls < 25
