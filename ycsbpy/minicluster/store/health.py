"""The store's health reports, which clients can use to prefer other replicas."""

from ycsbpy.clock import NS_PER_SECOND, Clock
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

HEALTHY_SCORE = 1  # a slow score goes from 1 to 100


class HealthReporter:
    """Numbers the reports and sends at most one per second, on whichever stream sends first."""

    def __init__(self, store_id: int, clock: Clock) -> None:
        self._store_id = store_id
        self._clock = clock
        self._sequence = 0
        self._next_ns = 0

    def now(self) -> bytes:
        """A ``HealthFeedback`` with the next sequence number."""
        self._sequence += 1
        return kvrpcpb.HealthFeedback(
            store_id=self._store_id, feedback_seq_no=self._sequence, slow_score=HEALTHY_SCORE
        ).SerializeToString()

    def due(self) -> bytes:
        """A ``HealthFeedback`` if the last one is at least a second old; otherwise empty."""
        now_ns = self._clock.now_ns()
        if now_ns < self._next_ns:
            return b""
        self._next_ns = now_ns + NS_PER_SECOND
        return self.now()
