"""The adapter of a trace's replay."""

from typing import TYPE_CHECKING

from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter

if TYPE_CHECKING:
    from ycsbpy.workload.trace import ReplayWorkload


class TraceAdapter(WorkloadAdapter):
    """Serves ``ycsbpy replay``, which makes the workload from the trace's files."""

    trace: ReplayWorkload
    has_value_seed = True
    may_have_own_fields = True

    def __init__(self, workload: ReplayWorkload) -> None:
        super().__init__(workload, is_ready_made=True)
        self.trace = workload

    def set_value_seed(self, seed: int) -> None:
        self.trace.set_value_seed(seed)
