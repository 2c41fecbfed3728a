"""A custom workload: a session store that writes a session, then reads it several times.

To run it on the command line, in this folder:
    ycsbpy run memory -P own_workload.py -p recordcount=1 -p operationcount=50000
"""

import ycsbpy
from ycsbpy import Operation, OpKind, Phase


class Sessions(ycsbpy.Workload):
    """The first of every five operations writes a session, and the others read it."""

    table = "sessions"
    fields = ycsbpy.Fields("user", "cart", length=200)
    finds_all = False  # with several clients, a read can overtake the write of its session

    def draw(self, phase: Phase, number: int) -> Operation:
        session, step = divmod(number, 5)
        key = b"session%012d" % session
        if step == 0 or phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, key, values={"user": b"u%d" % (session % 100), "cart": b"x" * 200})
        return Operation(number, OpKind.READ, key)


if __name__ == "__main__":
    driver = ycsbpy.MemoryDriver()
    summary = ycsbpy.run(Sessions(), driver=driver, recordcount=1, operationcount=50_000)

    assert summary.by_kind["INSERT"].ok == 10_000
    assert summary.by_kind["READ"].ok == 40_000
    print(ycsbpy.table(summary))
