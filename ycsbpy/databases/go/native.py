"""Connects the native engine to a binding's goroutines (``ext/go``)."""

from typing import TYPE_CHECKING

from ycsbpy._native.engine import GoLoadGenerator
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.go.binding import FATAL_ERRORS
from ycsbpy.drivers.engine_adapter import NativeEngineAdapter, NativeLoadGenerator, RecordEncodingLimits
from ycsbpy.ops import Outcome
from ycsbpy.processes.cpus import usable_cores

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy._native.engine import OperationQueue
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.databases.go.binding import Binding
    from ycsbpy.drivers.engine_adapter import EnginePlan, RequiredWorkloadFeatures
    from ycsbpy.ops import Operation

_NO_TIMEOUT_S = 10**9
_LOOPS_PER_CORE = 4
"""Goroutines share their loop's lock. With more loops than cores, two of them rarely want the same."""
_CORES_PER_WAKING_LOOP = 4
"""If goroutines often go idle, fewer loops are cheaper, because each wake-up of a loop then serves several."""


class GoEngineAdapter(NativeEngineAdapter):
    """Runs one phase on a binding, which is ``None`` until the driver is open."""

    def __init__(self, binding: Binding | None) -> None:
        self._binding = binding
        self._engine: GoLoadGenerator | None = None
        self._earlier_empty_reads = binding.empty_reads_in_python if binding else 0

    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        return "the database is a binding of go-ycsb" if work.needs_strict_data_integrity else ""

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        assert self._binding is not None
        return RecordEncodingLimits(
            configured_field_names=self._binding.settings.fields, unsupported_batch_reason=_why_batch_is_unsupported
        )

    def create_load_generator(
        self, source: OperationSource | OperationQueue, table: str, plan: EnginePlan
    ) -> NativeLoadGenerator:
        binding = self._binding
        assert binding is not None
        assert plan.clients <= binding.settings.clients

        def classify_error(query: list[bytes]) -> list[str | int]:
            _, code, message = (word.decode(errors="replace") for word in query)
            return [*binding.name_error(code, message), int(Outcome.UNKNOWN), code in FATAL_ERRORS]

        cores = usable_cores()
        loops = cores * _LOOPS_PER_CORE if plan.schedule is None else max(1, cores // _CORES_PER_WAKING_LOOP)
        threads = min(plan.threads or loops, plan.clients)
        self._engine = GoLoadGenerator(
            source,
            plan._replace(threads=threads, backoff_delays_ns=()),  # no error is known to be transient
            classify_error,
            wakeup_fd=binding.library.wakeup_fd,
            are_empty_reads_misses=binding.settings.are_empty_reads_misses,
            timeout_ns=round((binding.settings.call_timeout_s or _NO_TIMEOUT_S) * NS_PER_SECOND),
        )
        return _EngineWithoutConnections(self._engine)

    def empty_read_count(self) -> int:
        assert self._binding is not None
        in_engine = 0 if self._engine is None else self._engine.empty_read_count()
        return in_engine + self._binding.empty_reads_in_python - self._earlier_empty_reads


def _why_batch_is_unsupported(rows: Sequence[Operation]) -> str:
    return "reads different fields in one batch" if any(row.fields != rows[0].fields for row in rows) else ""


class _EngineWithoutConnections(NativeLoadGenerator):
    """The binding has its own connections, so the engine needs no help from Python."""

    def __init__(self, engine: GoLoadGenerator) -> None:
        self.engine = engine

    def connect(self, timeout_s: float) -> None: ...

    def start(self) -> None: ...

    def cancel(self) -> None: ...

    def close(self) -> None: ...
