"""A benchmark of a web session store. Sessions are keys with a TTL, which is renewed by compare-and-swap.

TiKV needs storage.enable-ttl = true or API V2 for this. The operation mix is only an example.
"""

import struct
import time

from ycsbpy import Db, Draw, Scenario

sessions = Scenario("sessions", recordcount=1000, atomic=True)
sessions.parameter("lifetime", 1800, "Seconds until an unused session expires.", minimum=1)
sessions.parameter("size", 250, "Bytes of data in a session.", minimum=0)
sessions.parameter("skew", 1.2, "The Zipf exponent of the users.", minimum=0)

SESSION_KEY = b"session%010d"
SESSION_HEADER_STRUCT = struct.Struct(">QQ")  # the user, and the second at which the session expires
MAX_SESSION_EXPIRY_DELAY_S = 120  # seconds, for slow writes and for clocks that differ


def pack_session(user: int, lifetime: int, data: bytes) -> bytes:
    return SESSION_HEADER_STRUCT.pack(user, int(time.time()) + lifetime) + data


@sessions.load
async def first_login(db: Db, draw: Draw, lifetime: int, size: int) -> None:
    """Create one user's initial session during the load."""
    await db.put(SESSION_KEY % draw.number, pack_session(draw.number, lifetime, draw.bytes(size)), ttl=lifetime)


@sessions.operation(weight=5)
async def login(db: Db, draw: Draw, recordcount: int, skew: float, lifetime: int, size: int) -> None:
    user = draw.zipfian(recordcount, skew)
    await db.put(SESSION_KEY % user, pack_session(user, lifetime, draw.bytes(size)), ttl=lifetime)


@sessions.operation(weight=84)
async def visit(db: Db, draw: Draw, recordcount: int, skew: float) -> None:
    """Read a user's session, as a page view does."""
    await db.get(SESSION_KEY % draw.zipfian(recordcount, skew))


@sessions.operation(weight=10)
async def renew(db: Db, draw: Draw, recordcount: int, skew: float, lifetime: int) -> None:
    """Extend the lifetime of a user's session."""
    user = draw.zipfian(recordcount, skew)
    if old := await db.get(SESSION_KEY % user):  # a put could undo a logout that comes in between
        await db.compare_and_swap(
            SESSION_KEY % user, old, pack_session(user, lifetime, old[SESSION_HEADER_STRUCT.size :]), ttl=lifetime
        )


@sessions.operation(weight=1)
async def logout(db: Db, draw: Draw, recordcount: int, skew: float) -> None:
    await db.delete(SESSION_KEY % draw.zipfian(recordcount, skew))


@sessions.check
async def sessions_are_valid(db: Db) -> str:
    """Check that each session is stored under its user's key and has not outlived its TTL. Return a success message."""
    count = 0
    async for key, value in db.iterate():
        user, expires = SESSION_HEADER_STRUCT.unpack_from(value)
        assert key == SESSION_KEY % user, f"{key!r} has the session of user {user}"
        assert time.time() < expires + MAX_SESSION_EXPIRY_DELAY_S, f"{key!r} should have expired"
        count += 1
    return f"{count:,} sessions belong to their users, and none is overdue"


sessions.traits(stateless=True)  # remove this if your copy keeps state in variables
