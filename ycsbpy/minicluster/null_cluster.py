"""A cluster that stores nothing and answers at once: a PD and null stores in a separate process.

Its throughput is limited only by the client and the protocol. ``ycsbpy ceiling`` and ``bench/bench_driver.py`` use it
to measure the client's limits. PD is the mini-cluster's service with a fixed state. The stores are
``ycsbpy._native.nullstore``, which serves all of them from one native thread.

::

    with NullCluster(stores=3) as cluster:
        ycsbpy.run("workloada", properties={"tikv.pd": cluster.endpoint})

The process ends when its standard input closes, so it cannot outlive its owner.
"""

import argparse
import asyncio
import contextlib
import json
import subprocess
import sys
import threading
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.errors import ClusterError
from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType

    from ycsbpy._native.nullstore import FakeTikvStores
    from ycsbpy.minicluster.pd.state import ClusterState

_STOP_S = 10.0


class NullCluster:
    """``stores`` null stores and a PD. The keys are divided evenly among the stores, and each Region has one Peer.

    Every read returns a row of ``fieldcount`` fields with ``fieldlength`` bytes each, and every write succeeds. A store
    closes a connection after ``drop_after`` answers; 0 means never. Answers to batched commands are delayed by
    ``delay_us`` plus a random time with an exponential distribution and a mean of ``mean_us``. One in ``rare_every``
    answers (0: none) is delayed by another ``rare_us``. With ``workers``, the stores together serve only this many
    commands at the same time, so their highest rate is ``workers`` divided by the delay. Raises ``ClusterError`` if the
    cluster cannot start.

    With ``transactions``, the Regions are split at the keys of transactional data, otherwise at raw keys.
    """

    def __init__(
        self,
        *,
        stores: int = 1,
        fieldcount: int = 10,
        fieldlength: int = 100,
        drop_after: int = 0,
        delay_us: int = 0,
        mean_us: int = 0,
        rare_every: int = 0,
        rare_us: int = 0,
        workers: int = 0,
        transactions: bool = False,
    ) -> None:
        self._arguments = [f"--{name}={value:d}" for name, value in locals().items() if name != "self"]
        self._process: subprocess.Popen[str] | None = None
        self.endpoint = ""
        """PD's HOST:PORT."""

    def __enter__(self) -> Self:
        command = [sys.executable, "-P", "-m", "ycsbpy.minicluster.null_cluster", *self._arguments]
        self._process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=python_environment(),
            start_new_session=True,
        )
        try:
            self.endpoint = self._ask("")["pd"]
        except ClusterError:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        process, self._process = self._process, None
        if process is not None:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.communicate(timeout=_STOP_S)
            process.kill()
            process.communicate()

    def counts(self) -> dict[str, int]:
        """The stores' counters since the start: ``connections``, ``commands``, ``batches``, ``bytes_in``,
        ``bytes_out``, and ``cpu_ns``, the CPU time of their process."""
        return self._ask("counts\n")

    def times(self) -> dict[str, int]:
        """How long the stores took since the last call, from reading a command to writing its answer, by their own
        clock: ``count``, ``p50_ns``, ``p99_ns``, ``min_ns`` and ``max_ns``."""
        return self._ask("times\n")

    def _ask(self, question: str) -> dict[str, Any]:
        process = self._process
        assert process is not None
        assert process.stdin is not None
        assert process.stdout is not None
        with contextlib.suppress(OSError):
            process.stdin.write(question)
            process.stdin.flush()
        line = process.stdout.readline()
        if not line:
            raise ClusterError("the null cluster's process has ended")
        answer: dict[str, Any] = json.loads(line)
        return answer


def main(argv: Sequence[str] | None = None) -> int:
    """Run the cluster: print PD's address, answer queries for ``counts`` and ``times``, end when standard input
    closes."""
    parser = argparse.ArgumentParser(prog="python -m ycsbpy.minicluster.null_cluster")
    numbers = ("delay_us", "mean_us", "rare_every", "rare_us", "workers")
    for name in ("stores", "fieldcount", "fieldlength", "drop_after", "transactions", *numbers):
        parser.add_argument(f"--{name}", type=int, required=True)
    arguments = parser.parse_args(argv)
    from ycsbpy._native.nullstore import FakeTikvStores
    from ycsbpy._native.workload import encode_row
    from ycsbpy.minicluster.store.versions import encode_key

    fields = [f"field{number}" for number in range(arguments.fieldcount)]
    row = encode_row(
        dict.fromkeys(fields, b"n" * arguments.fieldlength), {name: place for place, name in enumerate(fields)}
    )
    rare = 1 / arguments.rare_every if arguments.rare_every else 0.0
    delay = (arguments.delay_us * 1000, arguments.mean_us * 1000, rare, arguments.rare_us * 1000 if rare else 0)
    stores = FakeTikvStores(arguments.stores, row, arguments.drop_after, delay, arguments.workers)
    thread = threading.Thread(target=stores.run, daemon=True)
    thread.start()
    bounds = _bounds(arguments.stores)
    asyncio.run(_serve(stores, [*map(encode_key, bounds)] if arguments.transactions else bounds))
    stores.stop()
    thread.join()
    return 0


async def _serve(stores: FakeTikvStores, splits: Sequence[bytes]) -> None:
    from grpc import aio

    from ycsbpy.clock import SystemClock
    from ycsbpy.minicluster.pd.members import only_member
    from ycsbpy.minicluster.pd.pdservice import PdService
    from ycsbpy.minicluster.pd.streams import HeartbeatStreams
    from ycsbpy.minicluster.rpc import Router, health_routes, server_options

    clock = SystemClock()
    state = _state(stores.ports, splits, clock.wall_ns())
    server = aio.server(options=server_options())
    address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    service = PdService(state, only_member("null", 1, address), HeartbeatStreams(state.cluster_id))
    server.add_generic_rpc_handlers((Router({**service.unary(), **health_routes()}, service.streams()),))
    await server.start()
    print(json.dumps({"pd": address}), flush=True)
    await asyncio.to_thread(_answer, stores)
    await server.stop(None)
    clock.close()


def _answer(stores: FakeTikvStores) -> None:
    import time

    for question in sys.stdin:
        answer = (
            _times(stores) if question == "times\n" else {**stores.traffic_counters(), "cpu_ns": time.process_time_ns()}
        )
        print(json.dumps(answer), flush=True)


def _times(stores: FakeTikvStores) -> dict[str, int]:
    from ycsbpy._native.recording import LatencyRecorder

    recorder = LatencyRecorder(1, 1, response=False)
    stores.merge_latencies_into(recorder)
    counts = recorder.take_histograms().get((0, 0, False))
    if counts is None:
        return dict.fromkeys(("count", "p50_ns", "p99_ns", "min_ns", "max_ns"), 0)
    return {
        "count": counts.total,
        "p50_ns": counts.value_at_percentile(50),
        "p99_ns": counts.value_at_percentile(99),
        "min_ns": counts.min_ns,
        "max_ns": counts.max_ns,
    }


def _state(ports: Sequence[int], splits: Sequence[bytes], wall_ns: int) -> ClusterState:
    """A cluster in which store n leads the n-th part of the table's keys."""
    from ycsbpy.clock import SystemClock
    from ycsbpy.minicluster.model import Epoch, Peer, Region, Store
    from ycsbpy.minicluster.pd.state import ClusterState
    from ycsbpy.minicluster.placement.view import RegionInfo

    state = ClusterState(wall_ns | 1, SystemClock(), max_replicas=1)
    stores = [Store(place, f"127.0.0.1:{port}") for place, port in enumerate(ports, start=1)]
    state.bootstrap(stores[0], Region(10, peers=(Peer(11, 1),)))
    for store in stores[1:]:
        state.put_store(store)
    bounds = [b"", *splits, b""]
    for place, store in enumerate(stores):
        peer = Peer(100 + place, store.id)
        region = Region(10 + place, bounds[place], bounds[place + 1], Epoch(1, 2), (peer,))
        state.region_heartbeat(RegionInfo(region, peer))
    return state


def _bounds(stores: int) -> list[bytes]:
    """The keys at which the table is split into equal Regions. Hashed keys are decimal numbers of similar length, so
    their first digits are distributed evenly."""
    return [b"usertable:user" + f"{1 + 9 * place / stores:.6f}".replace(".", "").encode() for place in range(1, stores)]


if __name__ == "__main__":
    sys.exit(main())
