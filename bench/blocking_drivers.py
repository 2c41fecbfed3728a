"""The drivers that ``bench_blocking.py`` measures."""

import time

from ycsbpy import Outcome, Result, SyncDriver

CALL_S = 0.002
OK = Result(Outcome.OK, {"field0": b""})


class Nothing(SyncDriver):
    """Does nothing, like go-ycsb's ``basic``."""

    def read(self, table: str, key: bytes, fields: object = None) -> Result:
        return OK

    insert = update = delete = read  # type: ignore[assignment]


class Sleeping(SyncDriver):
    """Releases the GIL for a known time, like a call to a server."""

    def read(self, table: str, key: bytes, fields: object = None) -> Result:
        time.sleep(CALL_S)
        return OK

    insert = update = delete = read  # type: ignore[assignment]
