"""Estimates a workload's data size, operation mix and key skew by sampling it, without a database.

Operation *i* is a function of the seed and *i*, so the sample equals the first operations of a run with that seed.
"""

from collections import Counter
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, Protocol

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, encode_row
from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.config.settings import WorkloadSettings

SAMPLED_OPERATION_COUNT = 10_000
HOT_KEY_COUNT = 10
MIB = 1 << 20
_MAX_BYTES_OF_SAMPLED_RECORDS, _FIELD_OVERHEAD_BYTES = 2048 * MIB, 500
"""The size limit for the sample records generated to estimate a workload's statistics, and the per-field overhead
counted toward that limit."""
REGION_MIB = 256
"""TiKV's default ``coprocessor.region-split-size`` since version 8.3, in MiB."""
OLD_TIKV_REGION_SIZE_MIB = 96


@dataclass(frozen=True, slots=True)
class WorkloadEstimates:
    """A workload's data sizes, operation mix and key skew, estimated from a sample of operations.

    - ``key_bytes``, ``row_bytes``: the mean uncompressed size of a key and of a row, for one replica.
    - ``drawn``: the number of operations sampled.
    - ``mix``: the fraction of each operation type.
    - ``keys_drawn``: the number of distinct keys requested, excluding inserts.
    - ``hottest_key_share``, ``hottest_keys_share``: the fraction of those requests, from 0 to 1, that go to the most
      popular key and to the ten most popular keys.
    - ``scan_length``: the mean number of records that a scan requests.
    """

    records: int
    key_example: str
    key_bytes: float
    row_bytes: float
    drawn: int
    mix: dict[str, float]
    keys_drawn: int
    hottest_key_share: float
    hottest_keys_share: float
    scan_length: float

    @property
    def total_bytes(self) -> int:
        """The size of all records, for one replica."""
        return round(self.records * (self.key_bytes + self.row_bytes))

    def regions(self, region_mib: int = REGION_MIB) -> int:
        """Return the minimum number of Regions that the records fill, at the given split size."""
        return max(1, -(-self.total_bytes // (region_mib * MIB)))

    def to_json(self) -> dict[str, Any]:
        """Return all fields, the total size and the Region counts as a JSON object."""
        return {
            **asdict(self),
            "total_bytes": self.total_bytes,
            "regions": {str(size): self.regions(size) for size in (OLD_TIKV_REGION_SIZE_MIB, REGION_MIB)},
        }


class _ExplainableWorkload(Protocol):
    settings: WorkloadSettings

    @property
    def source(self) -> OperationSource: ...


def estimate_workload_stats(
    workload: _ExplainableWorkload, *, sample_size: int = SAMPLED_OPERATION_COUNT
) -> WorkloadEstimates:
    """Sample the first operations of a load and of a run, and summarize their sizes, mix and key skew."""
    settings = workload.settings
    sample_size = min(
        sample_size,
        max(
            10,
            _MAX_BYTES_OF_SAMPLED_RECORDS
            // (settings.largest_record + _FIELD_OVERHEAD_BYTES * len(settings.fieldnames)),
        ),
    )
    source = workload.source.clone()
    columns = {name: index for index, name in enumerate(settings.fieldnames)}
    records = settings.insertcount or settings.recordcount
    keys: list[bytes] = []
    row_bytes = 0
    for number in range(min(records, sample_size // 10)):
        operation = source.draw(PHASE_LOAD, number)
        keys.append(operation.key)
        row_bytes += len(encode_row(operation.values or {}, columns))
    kinds: Counter[str] = Counter()
    requests_by_key: Counter[bytes] = Counter()
    scanned: list[int] = []
    sample_size = sample_size if records and settings.has_mix else 0
    for number in range(sample_size):
        operation = source.draw(PHASE_RUN, number)
        kinds[OpKind(operation.kind).name] += 1
        if operation.kind == OpKind.INSERT:
            source.acknowledge(operation.key_number, ok=True)  # later reads may choose this record
        else:
            requests_by_key[operation.key] += 1
        if operation.kind == OpKind.SCAN:
            scanned.append(operation.scan_length)
    prefix = len(settings.table) + 1
    chosen = requests_by_key.total()
    return WorkloadEstimates(
        records=records,
        key_example=f"{settings.table}:{keys[0].decode(errors='backslashreplace')}" if keys else "",
        key_bytes=prefix + sum(map(len, keys)) / max(1, len(keys)),
        row_bytes=row_bytes / max(1, len(keys)),
        drawn=sample_size,
        mix={kind: count / sample_size for kind, count in kinds.most_common()},
        keys_drawn=len(requests_by_key),
        hottest_key_share=requests_by_key.most_common(1)[0][1] / chosen if chosen else 0.0,
        hottest_keys_share=sum(count for _, count in requests_by_key.most_common(HOT_KEY_COUNT)) / chosen
        if chosen
        else 0.0,
        scan_length=sum(scanned) / len(scanned) if scanned else 0.0,
    )
