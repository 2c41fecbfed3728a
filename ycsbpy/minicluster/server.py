"""The command line of the mini-cluster's processes.

::

    python -m ycsbpy.minicluster pd --dir D [--addr HOST:PORT]
    python -m ycsbpy.minicluster store --dir D --pd HOST:PORT[,…] [--addr HOST:PORT]

``MiniCluster`` starts them with these commands. Each process reports one line of JSON when it is ready, and runs until
it receives SIGTERM or SIGINT or its owner ends.
"""

import argparse
import contextlib
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.garbage import restore_gc_threshold, suppress_gc
from ycsbpy.minicluster.lifecycle import OwnerPipes, Server, run

if TYPE_CHECKING:
    from collections.abc import Sequence


def main(argv: Sequence[str] | None = None) -> int:
    """Run one process; return its exit status."""
    suppress_gc()
    arguments = _parser().parse_args(argv)
    pipes = OwnerPipes(arguments.owner_fd, arguments.ready_fd)
    server = _pd(arguments) if arguments.role == "pd" else _store(arguments)
    restore_gc_threshold()
    return run(server, pipes)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m ycsbpy.minicluster", description="One process of a mini-cluster.")
    roles = parser.add_subparsers(dest="role", required=True)
    pd = roles.add_parser("pd", help="the placement driver")
    pd.add_argument("--name", default="pd-0")
    pd.add_argument("--max-replicas", type=int, default=3)
    pd.add_argument("--faithful", action="store_true", help="schedule at the pace of a real PD, which is slower")
    pd.add_argument("--listen-fd", type=int, help="a listening socket, instead of --addr")
    store = roles.add_parser("store", help="a store")
    store.add_argument("--pd", required=True, help="HOST:PORT of PD; separate several with commas")
    store.add_argument("--no-ttl", action="store_true", help="keep values without expiry (TiKV's enable-ttl=false)")
    store.add_argument("--sync", action="store_true", help="let each write wait for the disk")
    store.add_argument(
        "--split-key", action="append", default=[], metavar="HEX", help="split the Regions at this key at the start"
    )
    store.add_argument(
        "--region-heartbeat", type=float, default=60.0, metavar="S", help="interval of the Region heartbeats"
    )
    _add_store_options(store)
    for each in (pd, store):
        each.add_argument("--dir", type=Path, required=True, help="folder for the process's files")
        each.add_argument("--addr", default="127.0.0.1:0", help="address to listen on; port 0 chooses a free port")
        each.add_argument("--owner-fd", type=int, help=argparse.SUPPRESS)
        each.add_argument("--ready-fd", type=int, help=argparse.SUPPRESS)
    return parser


def _add_store_options(store: argparse.ArgumentParser) -> None:
    store.add_argument("--status-addr", default="127.0.0.1:0", help="address of /status and /metrics")
    store.add_argument("--region-split-size", type=int, default=256 << 20, metavar="BYTES")
    store.add_argument(
        "--region-max-size", type=int, default=0, metavar="BYTES", help="default: 1.5 times --region-split-size"
    )
    store.add_argument(
        "--split-check", type=float, default=10.0, metavar="S", help="interval of the checks for large Regions"
    )
    store.add_argument("--election", type=float, default=0.7, metavar="S", help="election timeout (TiKV: 10)")
    store.add_argument(
        "--keep-versions", type=float, default=600.0, metavar="S", help="how long transactions can read old versions"
    )
    store.add_argument(
        "--reserve-space", type=int, default=64 << 20, metavar="BYTES", help="disk space that writes must leave free"
    )


def _pd(arguments: argparse.Namespace) -> Server:
    from ycsbpy.minicluster.pd.pdserver import PdOptions, serve

    host, port = _address(arguments.addr)
    folder = arguments.dir.resolve()
    options = PdOptions(
        folder=folder,
        host=host,
        port=port,
        listen_fd=arguments.listen_fd,
        name=arguments.name,
        max_replicas=arguments.max_replicas,
        faithful=arguments.faithful,
        release=_release(),
    )
    return lambda: serve(options)


def _store(arguments: argparse.Namespace) -> Server:
    from ycsbpy.minicluster.store.options import RaftOptions
    from ycsbpy.minicluster.store.splits import SplitOptions
    from ycsbpy.minicluster.store.storeserver import StoreOptions, serve

    host, port = _address(arguments.addr)
    split = SplitOptions(
        split_size=arguments.region_split_size,
        max_size=arguments.region_max_size,
        check_s=arguments.split_check,
    )
    options = StoreOptions(
        folder=arguments.dir.resolve(),
        pd=tuple(arguments.pd.split(",")),
        host=host,
        port=port,
        ttl_enabled=not arguments.no_ttl,
        sync=arguments.sync,
        region_heartbeat_s=arguments.region_heartbeat,
        status_port=_address(arguments.status_addr)[1],
        raft=RaftOptions.for_election(arguments.election),
        split=split,
        reserve_bytes=arguments.reserve_space,
        keep_versions_s=arguments.keep_versions,
        split_keys=tuple(bytes.fromhex(key) for key in arguments.split_key),
        release=_release(),
    )
    return lambda: serve(options)


def _address(text: str) -> tuple[str, int]:
    host, _, port = text.rpartition(":")
    return host or "127.0.0.1", int(port)


def _release() -> str:
    with contextlib.suppress(metadata.PackageNotFoundError):
        return metadata.version("ycsbpy")
    return "0"
