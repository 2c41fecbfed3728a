"""A benchmark of file system metadata in a key-value store, modelled on JuiceFS.

The load creates recordcount permanent files and as many temporary ones. A run creates, renames and unlinks only
temporary files. The operation mix is only an example.

- Keys start with the little-endian inode number. This scatters files over the key space, but keeps a directory's
  entries together.
- Reads outside a transaction do not fetch a timestamp first.
- To keep conflicts rare, each process changes a directory one operation at a time. The directory's modification time is
  updated at most every 100 ms.
- Choosing a file to rename or unlink costs an extra scan. JuiceFS needs none, because applications name the file.
"""

import asyncio
import struct
import time
from weakref import WeakValueDictionary

from ycsbpy import Db, Draw, Scenario

files = Scenario("filesystem", recordcount=1000, transactions=True, read_timestamps=False)
files.parameter("directories", 100, "The directories over which the files are spread.", minimum=1)

INODE_ATTRIBUTES_STRUCT = struct.Struct(">cQ63x")  # the type, and the time of the last change
FILE_TYPE, DIRECTORY_TYPE = b"f", b"d"
METADATA_BYTES_PER_WRITE = 24
directory_locks: WeakValueDictionary[bytes, asyncio.Lock] = WeakValueDictionary()


def inode_prefix(inode: int) -> bytes:
    """Return the prefix of all keys of an inode.

    A suffix selects the data: I for the attributes, D plus a file name for a directory entry, C for a chunk of content.
    """
    return b"A" + inode.to_bytes(8, "little")


def pack_attributes(kind: bytes) -> bytes:
    return INODE_ATTRIBUTES_STRUCT.pack(kind, time.time_ns())


def new_entry_key(parent: bytes, draw: Draw) -> bytes:
    return parent + b"Dtmp%012x" % draw.uniform(1 << 48)


def new_inode_prefix(draw: Draw) -> bytes:
    return inode_prefix(draw.between(1 << 61, 1 << 62))


async def find_temporary_file(db: Db, near: bytes) -> tuple[bytes, bytes]:
    """Pick a file to rename or delete. Only files named as temporary qualify, because the others must stay readable.

    A directory has one key per file. The search scans these keys from ``near`` on, and wraps around. Return the key
    found and the key prefix of the file's inode, or two empty values if there is no such file.
    """
    found = await db.scan(near, prefix=near[:-12], limit=1) or await db.scan(prefix=near[:-12], limit=1)
    return found[0] if found else (b"", b"")


async def update_directory_time(db: Db, parent: bytes, found: dict[bytes, bytes]) -> None:
    old = found.get(parent + b"I")
    if old is None or time.time_ns() - INODE_ATTRIBUTES_STRUCT.unpack(old)[1] >= 100_000_000:
        await db.put(parent + b"I", pack_attributes(DIRECTORY_TYPE))


@files.load(transaction=True)
async def add_files(db: Db, draw: Draw, directories: int) -> None:
    """Store the metadata of two simulated files: a permanent one, and one that a run may rename or delete."""
    parent, file, temporary = (
        inode_prefix(draw.number % directories),
        inode_prefix(directories + draw.number),
        new_inode_prefix(draw),
    )
    if draw.number < directories:
        await db.put(parent + b"I", pack_attributes(DIRECTORY_TYPE))
    if await db.get(file + b"I") is None:
        await db.put_many({parent + b"Dfile%d" % draw.number: file, file + b"I": pack_attributes(FILE_TYPE)})
        await db.put_many({new_entry_key(parent, draw): temporary, temporary + b"I": pack_attributes(FILE_TYPE)})


@files.operation(weight=35, name="getattr")
async def get_attributes(db: Db, draw: Draw, recordcount: int, directories: int) -> None:
    await db.get(inode_prefix(directories + draw.zipfian(recordcount)) + b"I")


@files.operation(weight=35)
async def lookup(db: Db, draw: Draw, recordcount: int, directories: int) -> None:
    number = draw.zipfian(recordcount)
    if file := await db.get(inode_prefix(number % directories) + b"Dfile%d" % number):
        await db.get(file + b"I")


@files.operation(weight=5, transaction=True)
async def readdir(db: Db, draw: Draw, directories: int) -> None:
    entries = await db.scan(prefix=inode_prefix(draw.uniform(directories)) + b"D", limit=4096)
    await db.get_many([file + b"I" for _, file in entries], lock=False)


@files.operation(weight=8, transaction=True)
async def write(db: Db, draw: Draw, recordcount: int, directories: int) -> None:
    file = inode_prefix(directories + draw.uniform(recordcount))
    found = await db.get_many([file + b"I", file + b"C"])
    if file + b"I" in found:
        slices = found.get(file + b"C", b"")[-99 * METADATA_BYTES_PER_WRITE :] + draw.bytes(METADATA_BYTES_PER_WRITE)
        await db.put_many({file + b"I": pack_attributes(FILE_TYPE), file + b"C": slices})


@files.operation(weight=8)
async def create(db: Db, draw: Draw, directories: int) -> None:
    """Create a temporary file in a random directory."""
    parent, file = inode_prefix(draw.zipfian(directories)), new_inode_prefix(draw)
    entry = new_entry_key(parent, draw)

    async def change(db: Db) -> None:
        found = await db.get_many([parent + b"I", entry, file + b"I"])
        if entry not in found and file + b"I" not in found:  # a run with the same seed repeats these keys
            await db.put_many({entry: file, file + b"I": pack_attributes(FILE_TYPE)})
            await update_directory_time(db, parent, found)

    async with directory_locks.setdefault(parent, asyncio.Lock()):
        await db.transaction(change)


@files.operation(weight=2)
async def rename(db: Db, draw: Draw, directories: int) -> None:
    parent, other = inode_prefix(draw.zipfian(directories)), inode_prefix(draw.zipfian(directories))
    near, target = new_entry_key(parent, draw), new_entry_key(other, draw)

    async def change(db: Db) -> None:
        entry, file = await find_temporary_file(db, near)
        found = await db.get_many([parent + b"I", other + b"I", file + b"I", entry, target]) if entry else {}
        if entry in found and target not in found:
            await db.delete(entry)
            await db.put_many({target: file, file + b"I": pack_attributes(FILE_TYPE)})
            await update_directory_time(db, parent, found)
            await update_directory_time(db, other, found)

    async with directory_locks.setdefault(parent, asyncio.Lock()):
        await db.transaction(change)


@files.operation(weight=7)
async def unlink(db: Db, draw: Draw, directories: int) -> None:
    parent = inode_prefix(draw.zipfian(directories))
    near = new_entry_key(parent, draw)

    async def change(db: Db) -> None:
        entry, file = await find_temporary_file(db, near)
        found = await db.get_many([parent + b"I", file + b"I", entry]) if entry else {}
        if entry in found:
            await db.delete_many([entry, file + b"I"])
            await update_directory_time(db, parent, found)

    async with directory_locks.setdefault(parent, asyncio.Lock()):
        await db.transaction(change)


@files.check
async def no_orphans(db: Db, recordcount: int) -> str:
    """Check that files and directory entries match one to one, and return a success message."""
    named, existing = set(), set()
    async for key, value in db.iterate():
        if key[9:10] == b"D":
            assert value not in named, f"the file {value!r} has two entries"
            named.add(value)
        elif key[9:] == b"I" and value.startswith(FILE_TYPE):
            existing.add(key[:9])
    assert not named - existing, f"an entry names the file {min(named - existing)!r}, which does not exist"
    assert not existing - named, f"the file {min(existing - named)!r} is in no directory"
    assert len(existing) >= recordcount, f"there are {len(existing):,} files, but {recordcount:,} must stay"
    return f"{len(existing):,} files have one entry each"


files.traits(stateless=True)  # remove this if your copy keeps state in variables
