"""Reads and writes ``playground.json``, the list of a local TiKV cluster's servers in its data folder.

The file lets the cluster restart with the same stores on the same ports.

It also protects data. The file exists only once the cluster has started successfully, so its presence means that any
store may hold user data. After a failure, new store folders are deleted only if the file is absent.
"""

import json
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.playground.statedir import STATE_FILE_FORMAT, write_state_file
from ycsbpy.databases.tikv.playground.topology import Topology
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from pathlib import Path

    from ycsbpy.databases.tikv.playground.topology import Instance

TOPOLOGY_FILE_NAME = "playground.json"


def read_data_dir_topology(folder: Path) -> Topology | None:
    """Read the topology from a data folder's ``playground.json``, or return ``None`` if the file is missing.

    Raises ``ClusterError`` if the file is invalid, and ``UsageError`` if a newer ycsbpy wrote it.
    """
    try:
        stored = json.loads((folder / TOPOLOGY_FILE_NAME).read_text())
        STATE_FILE_FORMAT.check_version(stored, str(folder))
        return Topology.from_json(stored)
    except FileNotFoundError:
        return None
    except OSError as error:
        reason = error.strerror
    except ValueError as error:
        reason = str(error)
    except KeyError, TypeError, AttributeError:
        reason = "it does not describe a playground"
    raise ClusterError(f"{folder / TOPOLOGY_FILE_NAME} cannot be used: {reason}") from None


def write_data_dir_topology(folder: Path, topology: Topology) -> None:
    """Write the topology to a data folder's ``playground.json``. Raises ``ClusterError`` if that fails."""
    write_state_file(folder / TOPOLOGY_FILE_NAME, json.dumps(STATE_FILE_FORMAT.version_field | topology.to_json()))


def record_new_store(folder: Path, store: Instance) -> None:
    """Add a TiKV store to the local cluster's server list (``playground.json``) before the store starts.

    If the scale-out is interrupted, the cluster's next start still includes the store. Does nothing during the
    cluster's first start, when the file does not exist yet.
    """
    topology = read_data_dir_topology(folder)
    if topology is not None:
        write_data_dir_topology(folder, replace(topology, instances=(*topology.instances, store)))
