"""YCSB's core workload, as a wrapper around the C++ operation generator. The generator's algorithm is specified in
``ext/common/generators/drawing.md``."""

from __future__ import annotations

from copy import copy
from dataclasses import dataclass, replace
from secrets import randbits
from time import monotonic_ns
from typing import TYPE_CHECKING

from ycsbpy._native.workload import NONEXISTENT_RECORD_ID_BIT, IntegrityChecker, OperationSource, encode_row
from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.ops import OpKind, Outcome, Phase
from ycsbpy.workload.base import Workload
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.insert_tracker import InsertSequenceSettings, InsertTracker
from ycsbpy.workload.originals import imitate_original

if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import Self

    from ycsbpy.config import Config
    from ycsbpy.ops import Operation, Result, Row
    from ycsbpy.workload.explain import WorkloadEstimates

_LOAD, _INSERT, _OK = Phase.LOAD, OpKind.INSERT, Outcome.OK
"""Enum members cached for the hot path."""
_WRITER_ID_BITS = 32
_READ_ABSENT_KIND_NAME = "READ_ABSENT"
_PYTHON_ONLY_WORKLOAD_METHODS = ("draw", "draw_as", "completed", "check", "for_thread", "own_calls")
"""The ``Workload`` methods that are bypassed when the native engine generates operations itself. If a subclass
overrides one, its operations must be generated in Python."""
_PRESPLIT_KEY_SAMPLE_SIZE = 100_000
_MAX_ROWS_FOR_ROW_SIZE_ESTIMATE = 1000
_ROWS_SAMPLED_IF_ALIKE = 20
_MAX_BYTES_FOR_ROW_SIZE_ESTIMATE = 1 << 24


@dataclass(frozen=True, slots=True)
class _RecordState:
    """What ycsbpy tracks for a ``CoreWorkload``. It takes one attribute, to leave other names to users' subclasses."""

    numbering: InsertSequenceSettings
    inserts: InsertTracker
    skipped: MissingRecordRanges
    """Records within the configured range that a run skips."""
    value_seed: int = 0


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
        if self._follows_settings or self._deletes:
            self.finds_all = self.finds_all and not self._deletes
        if self._follows_settings:
            self.appends_from = settings.recordcount if settings.proportions[OpKind.INSERT] else 0
        numbering = _make_insert_sequence_settings(settings, seed, 0)
        self.__use_source(_source or OperationSource(seed=seed, **settings.source_arguments()))
        self._record_state = _RecordState(numbering, InsertTracker(self._source, numbering), MissingRecordRanges())

    def __copy_with_seed(self, seed: int, first_insert: int) -> Self:
        """Return a copy with the given seed and first record number to insert. The copy shares this workload's
        ``InsertTracker``."""
        other, state = copy(self), self._record_state
        arguments = self.settings.source_arguments()
        arguments["insertcount"] -= state.skipped.record_count
        source = OperationSource(
            seed=seed, firstinsert=first_insert, gaps=[gap.records for gap in state.skipped], **arguments
        )
        if state.value_seed:
            source.set_value_seed(state.value_seed)
        numbering = _make_insert_sequence_settings(self.settings, seed, first_insert)
        state.inserts.switch_operation_source(source, numbering)
        other.seed, other._record_state = seed, replace(state, numbering=numbering)  # noqa: SLF001  of this class
        other.__use_source(source)  # noqa: SLF001
        return other

    def __use_source(self, source: OperationSource) -> None:
        self._source, self._draw = source, source.draw
        self.native_source = source if self._follows_settings else None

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
        return self.__copy_with_seed(self.seed, number)

    def with_seed(self, seed: int) -> Self:
        return self.__copy_with_seed(seed, 0)

    def operation_names(self, phase: Phase) -> Sequence[str]:
        return enabled_operation_names(self, phase) if self._follows_settings else self.kind_names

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
        are_rows_alike = self.settings.fieldlengthdistribution == "constant"
        sample_size = _ROWS_SAMPLED_IF_ALIKE if are_rows_alike else _MAX_ROWS_FOR_ROW_SIZE_ESTIMATE
        count, size, rows = self.settings.insertcount, 0, 0
        while rows < min(count, sample_size) and size < _MAX_BYTES_FOR_ROW_SIZE_ESTIMATE:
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
            return self.__describe_row_mismatch(operation, result.row)
        if result.outcome == Outcome.NOT_FOUND and not self._deletes:
            return f"{_key_text(operation)}: the record is missing"
        return ""

    def asks_for_absent(self, operation: Operation) -> bool:
        return self.absent_share > 0 and operation.key_number >= NONEXISTENT_RECORD_ID_BIT

    def __describe_row_mismatch(self, operation: Operation, row: Row) -> str:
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


def enabled_operation_names(workload: CoreWorkload, phase: Phase) -> Sequence[str]:
    """Return the names of the operations that the workload's settings ask for in a phase."""
    mix = [OpKind(kind) for kind, share in enumerate(workload.settings.proportions) if share]
    kinds = [OpKind.INSERT] if phase == Phase.LOAD else mix
    names = [(kind if workload.settings.batchsize == 1 or kind is OpKind.SCAN else kind.batch).name for kind in kinds]
    return [*names, _READ_ABSENT_KIND_NAME] if workload.absent_share and OpKind.READ.name in names else names


def set_value_seed(workload: CoreWorkload, seed: int) -> None:
    """Set the seed for the bytes of the values that the workload and its later copies write."""
    workload._record_state = replace(workload._record_state, value_seed=seed)  # noqa: SLF001
    workload.source.set_value_seed(seed)


def initial_record_range(workload: CoreWorkload) -> range:
    """Return the range of record numbers that a workload starts with."""
    return range(workload.settings.insertstart, workload.settings.insertstart + workload.settings.insertcount)


def next_record_to_delete(workload: CoreWorkload) -> int:
    """Return the number of the record that the next delete removes, which is the oldest remaining record."""
    return get_insert_tracker(workload).source.oldest_live_record


def get_insert_tracker(workload: CoreWorkload) -> InsertTracker:
    """Return the object that tracks which of the workload's inserts the database has not acknowledged."""
    return workload._record_state.inserts  # noqa: SLF001


def possibly_missing_records(workload: Workload) -> MissingRecordRanges:
    """Return the records that may be missing, according to the table's metadata and the workload's unacknowledged
    inserts."""
    return (
        get_insert_tracker(workload).possibly_missing_records()
        if isinstance(workload, CoreWorkload)
        else MissingRecordRanges()
    )


def known_end_of_records(workload: Workload) -> int:
    """Return the number after the highest record that the workload knows to exist; 0 if it tracks no inserts."""
    if not isinstance(workload, CoreWorkload):
        return 0
    inserts = get_insert_tracker(workload)
    inserts.update_from_finished_inserts()
    return inserts.end


def span_of_inserts(workload: Workload | None) -> list[int]:
    """Return the record number from which a run inserts, and the one after its next insert.

    The list is empty if that is unknown, or if the run also deletes.
    """
    if not isinstance(workload, CoreWorkload) or workload.native_source is None or not workload.appends_from:
        return []
    if workload.settings.proportions[OpKind.DELETE]:
        return []
    inserts = get_insert_tracker(workload)
    return [workload.appends_from, inserts.record_number_of_insert(inserts.source.issued_insert_count) + 1]


def source_with_load_results(workload: Workload) -> OperationSource | None:
    """Return the object that lists exactly which inserts of a load have failed.

    The core workload has one. Other workloads report only one position, below which all inserts have succeeded.
    """
    if isinstance(workload, CoreWorkload) and type(workload).loaded_operations is CoreWorkload.loaded_operations:
        return workload.source
    return None


def reset_insert_tracking(workload: CoreWorkload, gaps: MissingRecordRanges, end: int) -> None:
    """Initialize a workload's information about which records exist, with values from the table's metadata.

    ``gaps`` are the records that may be missing, and ``end`` is one past the highest record number known to exist.
    """
    get_insert_tracker(workload).reset_for_new_job(workload.source, workload._record_state.numbering, gaps, end)  # noqa: SLF001


def with_record_range(workload: CoreWorkload, records: range, skipped: MissingRecordRanges) -> CoreWorkload:
    """Return a copy of the workload that accesses only the record numbers in ``records``, except those in ``skipped``.
    New records are inserted after that range."""
    other = copy(workload)
    other._record_state = replace(other._record_state, skipped=skipped.clip_to_range(records))  # noqa: SLF001
    end = max(records.stop, workload.settings.recordcount)
    other.settings = replace(workload.settings, insertstart=records.start, insertcount=len(records), recordcount=end)
    other.appends_from = end if workload.appends_from else 0
    return other.with_seed(other.seed)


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
