"""The files of released versions."""

import json
import re
import subprocess
import tarfile
from pathlib import Path

from ycsbpy.config import builtin_workloads

RELEASED = Path(__file__).parents[1] / "released"
RELEASES = (
    "31b200c",
    "aa55b3b",
    "b6362a7",
    "b1cd6dfe",
    "69d794f3",
    "5c4d0ef7",
    "8416b153",
    "c8ebf5db",
    "dd26457a",
    "81683839",
    "9e89d579",
    "6b790a5e",
    "2271ee0c",
    "e1329192",
    "6ced4072",
    "059bea54",
    "61359fa8",
)
"""The oldest first."""


def unpacked(release, name, folder):
    """Unpack an archive of a release into a folder, and return the folder."""
    with tarfile.open(RELEASED / release / f"{name}.tar.xz") as archive:
        archive.extractall(folder)
    return folder


def restore(server, dump):
    """Write the text of a dump into a server."""
    if server.database in ("mysql", "pg"):
        server.sql(dump)
    elif server.database == "redis":
        subprocess.run(["redis-cli", "-p", str(server.port)], input=dump.encode(), capture_output=True, check=True)
    elif server.database == "etcd":
        for key, value in json.loads(dump).items():
            server.cli("put", key, value)
    else:
        import pymongo
        from bson import json_util

        with pymongo.MongoClient(server.address) as client:
            for name, documents in json_util.loads(dump).items():
                client.ycsb[name].insert_many(documents)


def give_tpcb_new_parameters(monkeypatch, folder):
    """Ship a later ``tpcb``, whose defaults send the same work. Its load has the new parameter ``padding``."""
    source = builtin_workloads.builtin_scenario_paths()["tpcb"].read_text()
    source, count = re.subn(r"(@tpcb\.load.*?draw: Draw)", r"\1, padding: int", source, count=1, flags=re.DOTALL)
    assert count
    source += """
tpcb.parameter("padding", 0)
tpcb.properties["batch.size"] = 777

@tpcb.operation(weight=0)
async def look(db, draw): pass
"""
    (folder / "tpcb.py").write_text(source)
    monkeypatch.setattr(builtin_workloads, "_WORKLOAD_FOLDERS", (folder,))
