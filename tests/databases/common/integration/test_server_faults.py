"""A server that is dead or frozen gives no success, no call waits for it for long, and work goes on when it is back."""

import asyncio
import re
import signal

import pytest
from processes import until
from serverkit import impatient_session_on, invoke, session_on, started

from ycsbpy.ops import OpKind, Outcome
from ycsbpy.report.document import read_document

pytestmark = pytest.mark.long
ROW = {"field0": b"old", "field1": b"kept"}
KEYS = [b"user%d" % number for number in range(12)]


def all_are_read(session, table):
    reads = session.at_once([(OpKind.READ, table, key, None) for key in KEYS])
    return {read.outcome for read in reads} == {Outcome.OK}


def test_a_write_without_an_answer_is_unknown(server, table):
    with impatient_session_on(server, table, threadcount=4, fieldcount=2) as session:
        assert until(lambda: all(session.insert(table, key, ROW).outcome is Outcome.OK for key in KEYS))
        with server.frozen():
            writes = session.at_once([(OpKind.INSERT, table, key, {**ROW, "field0": b"new"}) for key in KEYS])
            assert session.read(table, KEYS[0]).outcome is Outcome.FAILED
        assert Outcome.UNKNOWN in {write.outcome for write in writes}
        assert until(lambda: all_are_read(session, table))
        for key, write in zip(KEYS, writes, strict=True):
            assert write.outcome in (Outcome.UNKNOWN, Outcome.FAILED)
            if write.outcome is Outcome.FAILED:
                assert session.read(table, key).row == ROW


def test_a_write_that_cannot_be_sent_has_failed(server, table):
    with impatient_session_on(server, table, fieldcount=2) as session:
        assert until(lambda: all(session.insert(table, key, ROW).outcome is Outcome.OK for key in KEYS))
        with server.killed():
            assert session.read(table, KEYS[0]).outcome is Outcome.FAILED
            assert until(lambda: session.delete(table, b"other").outcome is Outcome.FAILED)
        assert until(lambda: all_are_read(session, table))


def test_a_note_that_is_given_up_costs_no_operation(server, table):
    async def write_both(driver):
        with server.frozen():
            insert = asyncio.create_task(driver.insert(table, KEYS[0], ROW))
            await asyncio.sleep(0.1)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(driver.catalog().write_note(table, "name", "text"), 0.1)
        return await insert

    with session_on(server, table, fieldcount=2, **dict.fromkeys(server.impatient, "60s")) as session:
        assert session.finish(write_both(session.driver)).outcome is Outcome.OK


def successes(run):
    """Wait for the next interval report, and return the operations that have succeeded so far."""
    return int(line_of(run, r"^TOTAL .*?Count: (\d+)")[1])


def line_of(run, pattern):
    seen = []
    for line in run.stdout:
        if found := re.search(pattern, line):
            return found
        seen.append(line)
    raise AssertionError("".join(seen))


@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize("fault", ["killed", "frozen"])
@pytest.mark.each_value_once
def test_a_run_counts_what_fails_and_goes_on(server, table, fault, engine, tmp_path):
    records = {"table": table, "recordcount": 100, "dataintegrity": True}
    invoke(server, "load -P workloada --threads 8", **records)
    command = f"run -P workloada --threads 4 --target 200 --duration 2m --json {tmp_path}/report.json"
    with started(server, command, **records, **server.impatient, engine=engine) as run:
        successes(run)
        with getattr(server, fault)():
            line_of(run, r"^\w+-(FAILED|UNKNOWN) ")
            successes(run)
            before = successes(run)
            assert successes(run) == before
        while successes(run) < before + 50:
            pass
        run.send_signal(signal.SIGINT)
        run.communicate()
    accounting = read_document(str(tmp_path / "report.json")).phases[-1].accounting
    assert accounting.failed + accounting.unknown > 0
    assert accounting.not_found == 0
    assert accounting.adds_up
    assert "100 of 100 records are there" in invoke(server, "verify data", **records).stdout
