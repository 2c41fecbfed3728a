"""Verifies that the database has lost no write that it acknowledged in earlier benchmarks
(``dataintegrity=strict``)."""

from __future__ import annotations

import os
import re
import time
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.workload import IntegrityChecker
from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.errors import ClusterError, DataIntegrityError, Interrupted, RunError, UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.running_job import file_write_problem
from ycsbpy.report.files import replace_atomically, write_or_save_elsewhere
from ycsbpy.wording import format_count
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.report.document import Document
    from ycsbpy.workload.base import Workload
    from ycsbpy.workload.gaps import MissingRecordRange


def save_write_log(workload: Workload, path: str, began_ns: int) -> list[str]:
    """Save the log of acknowledged writes, and return any error messages. ``began_ns`` is the job's Unix start time."""
    data, ended_ns = workload.strict_data, time.time_ns()
    assert data is not None

    def write(target: str) -> None:
        with replace_atomically(target) as new:
            try:
                data.save_log(os.fsencode(new), began_ns=began_ns, ended_ns=ended_ns)
            except RuntimeError as error:
                raise OSError(0, str(error)) from error

    try:
        write_or_save_elsewhere(path, write)
    except RunError as error:
        return [str(error)]
    return []


def build_data_verification_workload(
    logs: Sequence[str], config: Config, gaps: Iterable[MissingRecordRange] = ()
) -> tuple[CoreWorkload, Config]:
    """Build a workload that reads every record, and compares it with the ``logs`` of acknowledged writes.

    ``gaps`` are ranges of record numbers whose inserts were not acknowledged. For example, if the lowest range starts
    at 500, then records 500 and above may be absent, unless a log shows that they were written.

    Return the workload, and a copy of ``config`` whose record count covers all logged records. Raises ``UsageError`` if
    the table was not loaded with ``dataintegrity=strict``, or if a log is incomplete.
    """
    if config.text("dataintegrity") != "strict":
        raise UsageError("--log: the table was not loaded with dataintegrity=strict, so its records have no stamps")
    loaded = WorkloadSettings.from_config(config)
    loaded_end = loaded.insertstart + loaded.insertcount
    data = IntegrityChecker(writer=0, first_record=0, origin_ns=0)  # it only reads
    for log in logs:
        try:
            data.load_write_log(os.fsencode(log))
        except RuntimeError as error:
            if os.path.isfile(log):  # noqa: PTH113  it raises nothing
                _check_write_log_version(log)
            raise UsageError(f"{log}: {error}") from None
    data.set_loaded_range_end(min((gap.start for gap in gaps), default=loaded_end))
    if data.last_logged_record_plus_one > loaded_end:  # runs have inserted records
        config = config.with_value(
            "recordcount", str(max(loaded.recordcount, data.last_logged_record_plus_one)), "--log"
        )
        config = config.with_value("insertcount", str(data.last_logged_record_plus_one - loaded.insertstart), "--log")
    return CoreWorkload(WorkloadSettings.from_config(config), seed=0, strict_data=data), config


def _check_write_log_version(log: str) -> None:
    with suppress(OSError), Path(log).open("rb", buffering=0) as file:
        if first_line := re.match(rb"ycsbpy acks (\d+)\n", file.read(16)):
            VersionedFormat("log of writes").check_version({"version": int(first_line[1])}, log)


class RecordMismatch(NamedTuple):
    """A record whose stored value differs from its last acknowledged write.

    ``expected`` describes that write, and ``found`` describes the value that was read. ``region`` and ``store``
    identify the TiKV Region and store that served the read.
    """

    key: str
    region: int
    store: int
    expected: str
    found: str

    def __str__(self) -> str:
        return f"{self.key} (Region {self.region}, store {self.store}): expected {self.expected}, found {self.found}"


class DataIntegrityResult(NamedTuple):
    """The result of comparing a table with the logs of acknowledged writes.

    - ``wrong_records``: the records that differ from their last acknowledged write.
    - ``keys_with_ambiguous_last_write``: the keys whose value is valid, but for which the logs do not show which write
      was the last.
    """

    wrong_records: Sequence[RecordMismatch]
    keys_with_ambiguous_last_write: Sequence[str]

    def raise_if_failed(self, document: Document, record_count: int) -> None:
        """Raise ``DataIntegrityError`` if a record is wrong, ``Interrupted`` if the command was interrupted, and
        ``ClusterError`` unless all ``record_count`` records could be read."""
        if self.wrong_records:
            wrong = (
                f"{format_count(len(self.wrong_records), 'record')} {'is' if len(self.wrong_records) == 1 else 'are'}"
            )
            raise DataIntegrityError(f"data: {wrong} not as acknowledged; the first: {self.wrong_records[0]}")
        if not document.phases:
            raise Interrupted("interrupted before the first record was read")
        phase = document.phases[-1]
        read = phase.accounting.ok + phase.accounting.not_found
        if phase.stopped_by == "interrupt":
            raise Interrupted(
                f"interrupted after {read:,} of {format_count(record_count, 'record')}, all as acknowledged"
            )
        if read != record_count:
            first = f": {phase.errors[0].error}" if phase.errors else ""
            raise ClusterError(f"{format_count(record_count - read, 'record')} could not be read{first}")


def collect_verification_result(data: IntegrityChecker) -> DataIntegrityResult:
    """Collect the results of a data verification: the records with a wrong value, and the keys for which several writes
    could have been the last."""
    wrong, uncertain = [], []
    for key, region, store, expected, found in data.findings():
        name = key.decode("utf-8", "backslashreplace")
        if found:
            wrong.append(RecordMismatch(name, region, store, expected, found))
        else:
            uncertain.append(name)
    return DataIntegrityResult(sorted(wrong), sorted(uncertain))


class WriteLog(Participant):
    """Saves which writes were acknowledged (``--log``), for a later verification."""

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        running, began_ns = self.running, time.time_ns()
        yield
        if running.phase_summaries:
            failures = save_write_log(running.workload, running.job.outputs.write_log, began_ns)
            running.problems += map(file_write_problem, failures)
