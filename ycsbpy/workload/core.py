"""YCSB's core workload, as a wrapper around the C++ operation generator. The generator's algorithm is specified in
``ext/common/generators/drawing.md``."""

from __future__ import annotations

from copy import copy
from dataclasses import replace
from secrets import randbits
from time import monotonic_ns
from typing import TYPE_CHECKING

from ycsbpy._native.workload import NONEXISTENT_RECORD_ID_BIT, IntegrityChecker, OperationSource, encode_row
from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.ops import OpKind, Outcome, Phase
from ycsbpy.workload.base import Workload
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.insert_tracker import InsertSequenceSettings, InsertTracker
from ycsbpy.workload.originals import imitate_original, records_of_original_run

if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import Self

    from ycsbpy.config import Config
    from ycsbpy.ops import Operation, Result, Row
    from ycsbpy.workload.explain import WorkloadEstimates

_LOAD, _INSERT, _OK = Phase.LOAD, OpKind.INSERT, Outcome.OK
"""Enum members cached for the hot path, because CPython 3.11 calls a function for each lookup."""
_WRITER_ID_BITS = 32
_READ_ABSENT_KIND_NAME = "READ_ABSENT"
_PYTHON_ONLY_WORKLOAD_METHODS = ("draw", "draw_as", "completed", "check", "for_thread", "own_calls")
"""The ``Workload`` methods that are bypassed when the native engine generates operations itself. If a subclass
overrides one, its operations must be generated in Python."""
_PRESPLIT_KEY_SAMPLE_SIZE = 100_000
_MAX_ROWS_FOR_ROW_SIZE_ESTIMATE = 1000
_MAX_BYTES_FOR_ROW_SIZE_ESTIMATE = 1 << 24


class CoreWorkload(Workload):
    """A workload with the mix, distributions, keys and values of YCSB's CoreWorkload.

    Records that are inserted during the run are read only after the database has acknowledged them.
    """

    batches = True
    describes_table = True
    seed: int

    def __init__(
        self,
        settings: WorkloadSettings,
        seed: int,
        *,
        strict_data: IntegrityChecker | None = None,
        _source: OperationSource | None = None,
    ) -> None:
        self.settings = settings
        self.seed = seed
        self.table = settings.table
        self.checks = settings.dataintegrity
        self.strict_data = strict_data or (_new_integrity_checker(settings) if settings.strict else None)
        self.warnings = settings.warnings
        self.absent_share, self.blind_updates = settings.absentreadfraction, settings.blindupdates
        if self.absent_share:
            self.kind_names = (*self.kind_names, _READ_ABSENT_KIND_NAME)
        self._deletes = settings.proportions[OpKind.DELETE] > 0
        self._follows_settings = all(
            getattr(type(self), name) is getattr(CoreWorkload, name) for name in _PYTHON_ONLY_WORKLOAD_METHODS
        )
        if self._follows_settings:
            self.finds_all = not self._deletes
            self.appends_from = settings.recordcount if settings.proportions[OpKind.INSERT] else 0
        self._ycsbpy_value_seed = 0
        self._ycsbpy_skipped_records = MissingRecordRanges()
        """Records within the configured range that a run skips."""
        self._ycsbpy_numbering = _make_insert_sequence_settings(settings, seed, 0)
        self._ycsbpy_set_operation_source(_source or OperationSource(seed=seed, **settings.source_arguments()))
        self._ycsbpy_results = InsertTracker(self._source, self._ycsbpy_numbering)

    def _ycsbpy_copy_with_seed(self, seed: int, first_insert: int) -> Self:
        """Return a copy with the given seed and first record number to insert. The copy shares this workload's
        ``InsertTracker``."""
        other, skipped = copy(self), self._ycsbpy_skipped_records
        arguments = self.settings.source_arguments()
        arguments["insertcount"] -= skipped.record_count
        source = OperationSource(
            seed=seed, firstinsert=first_insert, gaps=[gap.records for gap in skipped], **arguments
        )
        other.seed, other._ycsbpy_numbering = seed, _make_insert_sequence_settings(self.settings, seed, first_insert)  # noqa: SLF001
        self._ycsbpy_results.switch_operation_source(source, other._ycsbpy_numbering)  # noqa: SLF001
        return other._ycsbpy_set_operation_source(source)  # noqa: SLF001  of this class

    def _ycsbpy_set_operation_source(self, source: OperationSource) -> Self:
        self._source, self._draw = source, source.draw
        self.native_source = source if self._follows_settings else None
        if self._ycsbpy_value_seed:  # a cloned source keeps its original's seed
            source.set_value_seed(self._ycsbpy_value_seed)
        return self

    def _ycsbpy_set_value_seed(self, seed: int) -> None:
        self._ycsbpy_value_seed = seed
        self._source.set_value_seed(seed)

    @property
    def source(self) -> OperationSource:
        """The native object that creates the operations. The native engine uses it directly."""
        return self._source

    @classmethod
    def from_config(cls, config: Config, seed: int) -> Self:
        return cls(imitate_original(WorkloadSettings.from_config(config), config), seed)

    def draw(self, phase: Phase, number: int) -> Operation:
        return self._draw(phase, number)

    def key(self, number: int) -> bytes:
        """Return the key of a record, without the table's name."""
        return self._source.key(number)

    def with_inserts_from(self, number: int) -> Self:
        """Return a copy of this workload whose inserts start at record ``number``.

        Records that earlier runs added to the loaded data are never read. This keeps repeated runs comparable.
        """
        return self._ycsbpy_copy_with_seed(self.seed, number)

    def with_seed(self, seed: int) -> Self:
        return self._ycsbpy_copy_with_seed(seed, 0)

    def operation_names(self, phase: Phase) -> Sequence[str]:
        return self._ycsbpy_enabled_operation_names(phase) if self._follows_settings else self.kind_names

    def _ycsbpy_enabled_operation_names(self, phase: Phase) -> Sequence[str]:
        mix = [OpKind(kind) for kind, share in enumerate(self.settings.proportions) if share]
        kinds = [OpKind.INSERT] if phase == Phase.LOAD else mix
        names = [(kind if self.settings.batchsize == 1 or kind is OpKind.SCAN else kind.batch).name for kind in kinds]
        return [*names, _READ_ABSENT_KIND_NAME] if self.absent_share and OpKind.READ.name in names else names

    def explanation(self) -> WorkloadEstimates:
        from ycsbpy.workload.explain import estimate_workload_stats

        return estimate_workload_stats(self)

    def loaded_operations(self) -> int:
        return self._source.loaded_record_count

    def load_keys(self) -> Sequence[bytes]:
        first, count = self.settings.insertstart, self.settings.insertcount
        return [self.key(number) for number in range(first, first + count, max(1, count // _PRESPLIT_KEY_SAMPLE_SIZE))]

    def load_bytes(self) -> int:
        columns = {name: index for index, name in enumerate(self.settings.fieldnames)}
        count, size, rows = self.settings.insertcount, 0, 0
        while rows < min(count, _MAX_ROWS_FOR_ROW_SIZE_ESTIMATE) and size < _MAX_BYTES_FOR_ROW_SIZE_ESTIMATE:
            row = self._draw(Phase.LOAD, rows)
            size += len(self.table) + 1 + len(row.key) + len(encode_row(row.values or {}, columns))
            rows += 1
        return size * count // max(1, rows)

    def draw_as(self, kind: OpKind, phase: Phase, number: int) -> Operation:
        return self._source.generate_of_type(kind, phase, number)

    def completed(self, phase: Phase, operation: Operation, result: Result) -> None:
        if phase == _LOAD:
            self._source.acknowledge_load_insert(operation.number, result.outcome == _OK)
        elif operation.kind == _INSERT:
            self._source.acknowledge(operation.key_number, result.outcome == _OK)

    def check(self, operation: Operation, result: Result) -> str:
        if operation.kind not in (OpKind.READ, OpKind.READ_MODIFY_WRITE):
            return ""
        if self.asks_for_absent(operation):
            return "" if result.row is None else f"{_key_text(operation)}: there is a record that was never written"
        if result.row is not None:
            return self._ycsbpy_describe_row_mismatch(operation, result.row)
        if result.outcome == Outcome.NOT_FOUND and not self._deletes:
            return f"{_key_text(operation)}: the record is missing"
        return ""

    def asks_for_absent(self, operation: Operation) -> bool:
        return self.absent_share > 0 and operation.key_number >= NONEXISTENT_RECORD_ID_BIT

    def _ycsbpy_describe_row_mismatch(self, operation: Operation, row: Row) -> str:
        wanted = operation.fields if operation.fields is not None else self.settings.fieldnames
        for name, expected in self._source.expected_values(operation.key, wanted).items():
            value = row.get(name)
            if value is None:
                return f"{_key_text(operation)}: field {name} is missing"
            if value != expected and not self._source.is_expected_value(operation.key, name, bytes(value)):
                return (
                    f"{_key_text(operation)}: field {name} is {_value_text(value)}, should be {_value_text(expected)}"
                )
        return ""

    def for_thread(self) -> Self:
        return type(self)(self.settings, self.seed, _source=self._source.clone())


def initial_record_range(workload: CoreWorkload) -> range:
    """Return the range of record numbers that a workload starts with."""
    return range(workload.settings.insertstart, workload.settings.insertstart + workload.settings.insertcount)


def next_record_to_delete(workload: CoreWorkload) -> int:
    """Return the number of the record that the next delete removes, which is the oldest remaining record."""
    return get_insert_tracker(workload).source.oldest_live_record


def get_insert_tracker(workload: CoreWorkload) -> InsertTracker:
    """Return the object that tracks which of the workload's inserts the database has not acknowledged."""
    return workload._ycsbpy_results  # noqa: SLF001


def possibly_missing_records(workload: Workload) -> MissingRecordRanges:
    """Return the records that may be missing, according to the table's metadata and the workload's unacknowledged
    inserts."""
    return (
        get_insert_tracker(workload).possibly_missing_records()
        if isinstance(workload, CoreWorkload)
        else MissingRecordRanges()
    )


def reset_insert_tracking(workload: CoreWorkload, gaps: MissingRecordRanges, end: int) -> None:
    """Initialize a workload's information about which records exist, with values from the table's metadata.

    ``gaps`` are the records that may be missing, and ``end`` is one past the highest record number known to exist.
    """
    get_insert_tracker(workload).reset_for_new_job(workload.source, workload._ycsbpy_numbering, gaps, end)  # noqa: SLF001


def with_record_range(workload: CoreWorkload, records: range, skipped: MissingRecordRanges) -> CoreWorkload:
    """Return a copy of the workload that accesses only the record numbers in ``records``, except those in ``skipped``.
    New records are inserted after that range."""
    other = copy(workload)
    other._ycsbpy_skipped_records = skipped.clip_to_range(records)  # noqa: SLF001
    end = max(records.stop, workload.settings.recordcount)
    other.settings = replace(workload.settings, insertstart=records.start, insertcount=len(records), recordcount=end)
    other.appends_from = end if workload.appends_from else 0
    return other.with_seed(other.seed)


def with_records_of_original_run(workload: Workload) -> Workload:
    """Return a run's workload with the records that its original would request; see ``originals.py``."""
    if type(workload) is not CoreWorkload:
        return workload
    records = records_of_original_run(workload.settings)
    is_given = records == initial_record_range(workload)
    return workload if is_given else with_record_range(workload, records, MissingRecordRanges())


def _make_insert_sequence_settings(settings: WorkloadSettings, seed: int, first_insert: int) -> InsertSequenceSettings:
    return InsertSequenceSettings(
        firstinsert=max(first_insert, settings.recordcount),
        seed=seed,
        shard=settings.shard,
        shards=settings.shards,
        batchsize=settings.batchsize,
        operationcount=settings.operationcount,
        proportions=tuple(settings.proportions),
    )


def _new_integrity_checker(settings: WorkloadSettings) -> IntegrityChecker:
    return IntegrityChecker(
        writer=randbits(_WRITER_ID_BITS), first_record=settings.insertstart, origin_ns=monotonic_ns()
    )


def _key_text(operation: Operation) -> str:
    return operation.key.decode("utf-8", "backslashreplace")


def _value_text(value: bytes, length: int = 40) -> str:
    return repr(value) if len(value) <= length else f"{value[:length]!r}… ({len(value)} bytes)"
