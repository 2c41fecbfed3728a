"""PD's store limit: how many replicas a store can gain or lose per minute, as token buckets."""

from dataclasses import dataclass

SMALL_REGION_MIB = 20
NS_PER_MINUTE = 60_000_000_000


def cost(size_mib: int) -> float:
    """Tokens for moving one replica: 1, or 0.2 for a small Region."""
    return 1.0 if size_mib >= SMALL_REGION_MIB else 0.2


@dataclass(slots=True)
class _Bucket:
    tokens: float
    refilled_ns: int


class StoreLimits:
    """The token buckets of all stores. Rates are in replicas per minute."""

    TYPES = ("add-peer", "remove-peer")

    def __init__(self, add_peer: float, remove_peer: float) -> None:
        self._rates = {"add-peer": add_peer, "remove-peer": remove_peer}
        self._store_rates: dict[tuple[int, str], float] = {}
        self._buckets: dict[tuple[int, str], _Bucket] = {}

    def rate(self, store_id: int, kind: str) -> float:
        return self._store_rates.get((store_id, kind), self._rates[kind])

    def set(self, rate: float, kind: str, store_id: int | None = None) -> None:
        """Set the rate of one store, or of all present and future ones."""
        if store_id is None:
            self._rates[kind] = rate
            self._store_rates = {key: own for key, own in self._store_rates.items() if key[1] != kind}
        else:
            self._store_rates[store_id, kind] = rate

    def available(self, store_id: int, kind: str, now_ns: int) -> bool:
        """Whether at least one token is available."""
        return self._refill(store_id, kind, now_ns).tokens >= 1 - 1e-9

    def take(self, store_id: int, kind: str, now_ns: int, tokens: float) -> None:
        """Take tokens. The bucket can become negative, so that the next replica waits longer."""
        self._refill(store_id, kind, now_ns).tokens -= tokens

    def _refill(self, store_id: int, kind: str, now_ns: int) -> _Bucket:
        rate = self.rate(store_id, kind)
        capacity = max(1.0, rate / 60)
        bucket = self._buckets.setdefault((store_id, kind), _Bucket(capacity, now_ns))
        passed_ns = max(0, now_ns - bucket.refilled_ns)  # the clock may be set back
        bucket.tokens = min(capacity, bucket.tokens + passed_ns * rate / NS_PER_MINUTE)
        bucket.refilled_ns = now_ns
        return bucket
