"""The samples of ``--functions`` for one side of a pair, as its report stores them."""

from __future__ import annotations

from dataclasses import dataclass, field

__all__ = ["CLIENT", "KERNEL", "STORE", "FunctionSamples"]

STORE, KERNEL, CLIENT = "store", "kernel", "client"
"""The owners of functions."""
_MAX_DISAGREEMENT = 0.15
"""The share of the store's CPU time by which the samples may differ from the kernel's count."""


@dataclass(frozen=True, slots=True)
class FunctionSamples:
    """What ``perf`` and the kernel have counted in the further turns of one side.

    - ``counts``: the number of samples, by owner and function. Each stands for ``period_ns`` of CPU time.
    - ``cpu_ns``, ``user_ns``: the kernel's count of the store's CPU time, and its part in user space.
    - ``failure``: why there are no samples, if so.
    """

    operations: int = 0
    period_ns: int = 0
    cpu_ns: int = 0
    user_ns: int = 0
    is_user_only: bool = False
    failure: str = ""
    counts: dict[str, dict[str, int]] = field(default_factory=dict)

    @property
    def total(self) -> int:
        return sum(sum(by_name.values()) for by_name in self.counts.values())

    @property
    def is_complete(self) -> bool:
        """Whether the samples add up to the kernel's count of the same CPU time."""
        sampled_ns, counted_ns = self.total * self.period_ns, self.user_ns if self.is_user_only else self.cpu_ns
        return min(sampled_ns, self.operations) > 0 and abs(sampled_ns - counted_ns) <= _MAX_DISAGREEMENT * self.cpu_ns
