"""Exports a workload's operations as a trace, without a database, and replays traces."""

import random
from typing import TYPE_CHECKING

from ycsbpy.drivers.abilities import ttl_insert_function
from ycsbpy.drivers.go_bindings import LETTER_OF_BYTE
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Operation, OpKind, Outcome, Phase, Result
from ycsbpy.workload.base import Workload
from ycsbpy.workload.field_check import count_characters
from ycsbpy.workload.key_order import PerKeySequencer
from ycsbpy.workload.trace_formats.json_lines import format_trace_line
from ycsbpy.workload.trace_formats.request import unpack_request_arguments
from ycsbpy.workload.user_errors import locate_workload_errors

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.workload.trace_formats.reader import TraceStream
    from ycsbpy.workload.trace_store import DiskBackedList, DiskBackedTrace

_MAX_OPS_TO_FAST_FORWARD = 100_000_000
_MAX_BYTES_TO_FAST_FORWARD = 10**12
_MAX_PROGRESS_MESSAGES = 20
_WRITE_KINDS = frozenset((OpKind.UPDATE, OpKind.INSERT, OpKind.READ_MODIFY_WRITE))
_LOAD_PHASE = Phase.LOAD  # cached for the hot path
_RANDOM_BUFFER_BYTES = 2**22
_BYTE_TO_PRINTABLE_ASCII = bytes(0x20 + byte % 64 for byte in range(256))
_VALUE_SPACING_IN_RANDOM_BUFFER = (
    2_592_223  # odd, and near the golden section of the noise, so that neighbours share no bytes
)


def generate_trace_lines(
    workload: Workload,
    phase: Phase,
    first: int,
    count: int,
    due_ns: Callable[[int], int] | None = None,
    notify: Callable[[str], None] = lambda _: None,
    record_bytes: int = 0,
) -> Iterator[str]:
    """Yield ``count`` operations as lines of a trace file, starting with operation number ``first``. ``due_ns``, if
    given, maps an operation number to its scheduled time.

    In a run with inserts, keys depend on all earlier inserts. The operations before ``first`` are then generated and
    discarded. The workload treats all generated inserts as done, so do not reuse it.

    Raises ``UsageError`` if discarding would take minutes. The limit is lower for large records (``record_bytes``).
    """
    names = workload.operation_names(phase)
    inserts = phase != Phase.LOAD and (OpKind.INSERT.name in names or OpKind.BATCH_INSERT.name in names)
    max_skipped = min(_MAX_OPS_TO_FAST_FORWARD, _MAX_BYTES_TO_FAST_FORWARD // max(1, record_bytes))
    if inserts and first > max_skipped:
        raise UsageError(f"--from: the limit is {max_skipped}, because the keys depend on all earlier inserts")
    with locate_workload_errors(workload):
        for number in range(0 if inserts else first, first + count):
            operation = workload.draw(phase, number)
            if inserts and operation.kind == OpKind.INSERT:
                workload.completed(phase, operation, Result(Outcome.OK))
            if number >= first:
                if workload.blind_updates and operation.kind == OpKind.UPDATE:
                    operation.kind = OpKind.INSERT  # which a replay also sends without a read
                yield format_trace_line(operation, None if due_ns is None else due_ns(number))
            elif number and not number % (max_skipped // _MAX_PROGRESS_MESSAGES):
                notify(f"{number:,} of {first:,} earlier operations generated …")


class ReplayWorkload(Workload):
    """A workload that replays a recorded trace, starting over when it reaches the end.

    Some traces give only the size of a written value. The replay then writes that many random bytes to the record's
    first field.
    """

    key_order: PerKeySequencer
    finds_all = False  # how many it may miss depends on how far it gets; see ``count_possible_misses``
    is_preloaded = False
    _keeps_misses = True

    def __init__(
        self,
        store: DiskBackedTrace,
        config: Config,
        *,
        with_ttls: bool = False,
        stream: TraceStream | None = None,
        as_text: bool = False,
        _as_letters: bool = False,
    ) -> None:
        """Prepare to replay a trace.

        - ``store``: the parsed trace.
        - ``stream``: if given, reads the trace from its files during the replay. ``store`` then needs only the trace's
          beginning.
        - ``as_text``: generate printable values, for databases that store only text.
        """
        self.table = config.text("table")
        self.key_order = PerKeySequencer()
        self._store, self._operations, self._count = store, store.operations(), store.operation_count
        self._fields, self._field_length = field_names(config), config.integer("fieldlength")
        self._with_ttls, self._stream = with_ttls, stream
        self._random_pool = random.Random(0).randbytes(  # noqa: S311
            _RANDOM_BUFFER_BYTES + max(store.max_value_bytes, self._field_length)
        )
        if as_text or _as_letters:
            self._random_pool = self._random_pool.translate(LETTER_OF_BYTE if _as_letters else _BYTE_TO_PRINTABLE_ASCII)
        self._preload_keys: DiskBackedList | list[tuple[bytes, int | None]] = []
        self._load_bytes = 0
        self._value_seed = 0

    def plan_preload_and_count_records(self, *, keep_misses: bool) -> int:
        """Set up the load phase to write the records that the trace expects to exist, and return their number."""
        self._preload_keys, size, without_size = self._store.keys_to_preload(keep_misses=keep_misses)
        self._load_bytes = size + without_size * len(self._fields) * self._field_length
        self.is_preloaded, self._keeps_misses = True, keep_misses
        return len(self._preload_keys)

    def count_possible_misses(self, operations: int, *, is_repeated: bool) -> int:
        """Count the misses that the trace itself explains among its first ``operations``. ``is_repeated`` says that a
        warm-up has come before them."""
        return self._store.count_possible_misses(
            operations, keep_misses=self._keeps_misses, with_ttls=self._with_ttls, is_repeated=is_repeated
        )

    def explain_misses(self) -> str:
        """Tell the user why the replay may have lacked records."""
        store = self._store
        recorded = f"the trace itself records {store.misses:,} in {store.operation_count:,}; " * bool(store.misses)
        if self.is_preloaded:
            return f"{recorded}these records were deleted, have expired, or were left out by --keep-misses"
        return f"{recorded}--preload first writes the records that the trace expects, and --table selects another table"

    @property
    def is_streamed(self) -> bool:
        """Whether only the beginning of the trace has been read before the replay."""
        return self._stream is not None

    def find_field_lengths(self) -> dict[str, int]:
        """Return the fields that the trace and its preload use, each with the characters of its longest value."""
        lengths: dict[str, int] = {}
        generated_sizes = {size for _, size in self._preload_keys}
        for kind, _, size, _, details in self._operations:
            fields, values, _ = (None, None, 1) if details is None else unpack_request_arguments(details)
            for name in fields or ():
                lengths.setdefault(name, 0)
            if values is not None:
                for name, value in values.items():
                    if len(value) > lengths.setdefault(name, 0):
                        lengths[name] = max(lengths[name], count_characters(value))
            elif kind in _WRITE_KINDS:
                generated_sizes.add(size)
        for size in generated_sizes:
            generated = dict.fromkeys(self._fields, self._field_length) if size is None else {self._fields[0]: size}
            lengths |= {name: max(length, lengths.get(name, 0)) for name, length in generated.items()}
        return lengths

    def load_bytes(self) -> int:
        return self._load_bytes

    def sets_ttl(self, phase: Phase) -> bool:
        return phase is Phase.RUN and self._with_ttls and OpKind.INSERT in self._store.kinds_with_ttl

    def operation_names(self, phase: Phase) -> Sequence[str]:
        if phase is Phase.LOAD:
            return [OpKind.INSERT.name]
        return self.kind_names if self._stream else [OpKind(kind).name for kind in sorted(self._store.kinds)]

    def draw(self, phase: Phase, number: int) -> Operation:
        if phase is _LOAD_PHASE:
            key, size = self._preload_keys[number]
            return Operation(number, OpKind.INSERT, key, values=self._generate_field_values(number, size))
        row = self._stream.request_at_index(number)[1:] if self._stream else self._operations[number % self._count]
        kind, key, size, ttl, details = row
        fields, values, length = (None, None, 1) if details is None else unpack_request_arguments(details)
        if values is None and kind in _WRITE_KINDS:
            values = self._generate_field_values(number, size)
        # The records of a trace have no numbers, so that member carries the TTL to ``own_calls``.
        return Operation(number, kind, key, key_number=ttl, fields=fields, values=values, scan_length=length)

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        if not self._with_ttls:
            return {}
        if (insert := ttl_insert_function(database_of(driver))) is None:
            raise NotSupportedError(
                f"the trace has TTLs, which {driver.name} cannot send; tikv.apiversion=V1 omits them"
            )
        return {OpKind.INSERT: lambda op: insert(self.table, op.key, op.values or {}, op.key_number or None)}

    def set_value_seed(self, seed: int) -> None:
        self._value_seed = seed % _RANDOM_BUFFER_BYTES

    def _generate_field_values(self, number: int, size: int | None) -> dict[str, bytes]:
        if size is not None:
            return {self._fields[0]: self._generate_value(number, size)}
        first = number * len(self._fields)
        return {name: self._generate_value(index, self._field_length) for index, name in enumerate(self._fields, first)}

    def _generate_value(self, number: int, size: int) -> bytes:
        start = (number + self._value_seed) * _VALUE_SPACING_IN_RANDOM_BUFFER % _RANDOM_BUFFER_BYTES
        while start + size > len(self._random_pool):  # a stream can have larger values than its beginning
            self._random_pool += self._random_pool[:_RANDOM_BUFFER_BYTES]
        return self._random_pool[start : start + size]
