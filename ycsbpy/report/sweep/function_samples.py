"""The samples of ``--functions`` for one side of a pair, as its report stores them."""

from dataclasses import dataclass, field

STORE, KERNEL, CLIENT = "store", "kernel", "client"
"""The owners of functions."""
_MAX_DISAGREEMENT = 0.1
"""The share of the store's CPU time by which the samples may differ from the kernel's count."""
_MAX_CONTEXT_SWITCH_NS = 10_000
"""The kernel counts a context switch as CPU time, but ``perf``'s timer is off during it."""
_MAX_SHARE_OF_SWITCHES = 0.4
_MAX_UNSAMPLED_SHARE = 0.05


@dataclass(frozen=True, slots=True)
class FunctionSamples:
    """What ``perf`` and the kernel have counted in the further turns of one side.

    - ``counts``: the number of samples, by owner and function. Each stands for ``period_ns`` of CPU time.
    - ``cpu_ns``, ``user_ns``: the kernel's count of the store's CPU time, and its part in user space.
    - ``context_switches``: those of the store's threads.
    - ``unsampled_ns``: the CPU time of the busy threads without any sample, which ``perf`` has missed.
    - ``failure``: why there are no samples, if so.
    """

    operations: int = 0
    period_ns: int = 0
    cpu_ns: int = 0
    user_ns: int = 0
    context_switches: int = 0
    unsampled_ns: int = 0
    is_user_only: bool = False
    failure: str = ""
    counts: dict[str, dict[str, int]] = field(default_factory=dict)

    @property
    def total(self) -> int:
        return sum(sum(by_name.values()) for by_name in self.counts.values())

    @property
    def is_complete(self) -> bool:
        """Whether the samples cover all busy threads, and add up to the kernel's count of the same CPU time."""
        if not self.total or not self.operations or self.unsampled_ns > _MAX_UNSAMPLED_SHARE * self.cpu_ns:
            return False
        counted_ns = self.user_ns if self.is_user_only else self.cpu_ns
        missing_ns = counted_ns - self.total * self.period_ns
        switching_ns = min(self.context_switches * _MAX_CONTEXT_SWITCH_NS, _MAX_SHARE_OF_SWITCHES * counted_ns)
        tolerance_ns = _MAX_DISAGREEMENT * self.cpu_ns
        return -tolerance_ns <= missing_ns <= tolerance_ns + switching_ns
