"""Measures how soon the native engine reaches its target rate again after a store or PD has failed.

    python bench/bench_faults.py [--rate 300] [--clients 32] [--hold 20] [FAULT ...]

Workload A runs at a constant rate on three stores and three Regions, each led by another store. One store or PD fails,
and comes back after some seconds. In the table, "PD knew" is the time until PD knew new leaders for all Regions, and
"back" the time until 90 % of the rate was reached for half a second. Both count from the fault. The exit code is 1 if
the rate came back more than 3 s after PD knew the leaders, or if an operation exceeded its time limit.

For slow DNS, three null stores lose all their connections, and the client cannot look up the name of one of them.
This store still leads its Region, so its operations fail after a second, and "back" is about the rate of the other two.
There are ten times as many clients, because many of them wait for that store.

By default, this uses a mini-cluster. Set YCSBPY_PD_SERVER and YCSBPY_TIKV_SERVER to use real servers. Cutting a store
off from the network needs nftables and the permission to change its rules.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

from harness import machine

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests"))
sys.path.append(str(Path(__file__).resolve().parents[1] / "tests" / "support"))
sys.path.append(str(Path(__file__).resolve().parents[1] / "tests" / "minicluster"))

from faultkit import FAULTS, Load, can_cut_off, moved_away, slow_dns
from pdhelp import pd_get, pd_post, still_leaders, transfer_leader
from processes import until
from realcluster import RealCluster, has_real_programs

from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    from collections.abc import Sequence

BACK_S = 3.0
GIVE_UP_S = 60.0
TIMEOUT_S = 20.0
LEAST_WAIT_S = 0.2
"""If no operation takes this long, the fault has missed the table: every leader election takes longer."""
SLOW_DNS = "DNS is slow"
SPLITS = (b"usertable:user4", b"usertable:user7")


def started(folder: Path, options: argparse.Namespace) -> MiniCluster | RealCluster:
    """Create the cluster. The caller enters its context."""
    if has_real_programs():
        return RealCluster(folder)
    election_s = 10.0 if options.slow_elections else 1.0
    return MiniCluster(region_heartbeat_s=1.0, election_s=election_s)


def spread(cluster: MiniCluster | RealCluster) -> list[int]:
    """Create three Regions, each led by another store. Return the ids of the stores."""
    keys = {key.hex().upper() for key in SPLITS}
    regions = pd_get(cluster.pd_address, "/regions")["regions"]
    if not keys <= {region["start_key"] for region in regions}:
        holder = max(
            (region for region in regions if region["start_key"] <= min(keys)), key=lambda region: region["start_key"]
        )
        pd_post(
            cluster.pd_address, "/operators", name="split-region", region_id=holder["id"], policy="USEKEY",
            keys=sorted(keys),
        )  # fmt: skip
        until(
            lambda: keys <= {region["start_key"] for region in pd_get(cluster.pd_address, "/regions")["regions"]},
            GIVE_UP_S,
        )
    cluster.wait_replicated()
    stores = [store.id for store in cluster.stores]
    # PD's list is unsorted and includes empty Regions. Sorting gives each of the table's Regions a different store.
    regions = sorted(pd_get(cluster.pd_address, "/regions")["regions"], key=lambda region: region["start_key"])
    for place, region in enumerate(regions):
        transfer_leader(cluster.pd_address, region["id"], stores[place % len(stores)])
    return stores


def measured(cluster: MiniCluster | RealCluster, fault: str, options: argparse.Namespace) -> tuple[str, bool]:
    """Measure one fault. Return a row of the table, and whether the requirements were met."""
    victim = spread(cluster)[1]
    with Load(cluster.pd_address, rate=options.rate, clients=options.clients, timeout_s=TIMEOUT_S) as load:
        until(lambda: load.steady_from(0, for_s=2.0) is not None, GIVE_UP_S)
        if moved_away(cluster, victim):  # the fault of a store that leads no Region would cost nothing
            spread(cluster)
        if moved_away(cluster, victim):
            raise SystemExit(f"{fault}: store {victim} does not stay the leader of a Region")
        began = time.monotonic()
        knew = began
        with FAULTS[fault](cluster, victim):
            if "store" in fault:
                until(lambda: moved_away(cluster, victim), GIVE_UP_S)
                knew = time.monotonic()
            until(lambda: load.steady_from(knew) is not None, GIVE_UP_S)
            time.sleep(max(0.0, began + options.hold - time.monotonic()))
        healed = time.monotonic()
        until(lambda: load.steady_from(healed) is not None, GIVE_UP_S)
        back, again = load.steady_from(knew), load.steady_from(healed)
        time.sleep(1.0)
    if "store" in fault and load.longest_s < LEAST_WAIT_S:
        raise SystemExit(f"{fault}: no operation waited for store {victim}, so nothing was measured")
    ended = load.summary.accounting
    late = [GIVE_UP_S if moment is None else moment - since for moment, since in ((back, knew), (again, healed))]
    good = max(late) <= BACK_S and load.longest_s <= TIMEOUT_S + 0.2
    row = (
        f"| {fault} | {knew - began:.1f} | {knew - began + late[0]:.1f} | {late[1]:.1f} | {load.longest_s:.1f} | "
        f"{ended.done:,} | {ended.unknown} | {ended.failed} |"
    )
    return row, good


def measured_dns(options: argparse.Namespace) -> tuple[str, bool]:
    """The same for slow DNS."""
    back, again, longest, ended = slow_dns(options.rate, 10 * options.clients, options.hold)
    counts = f"{ended.done:,} | {ended.unknown} | {ended.failed:,}"
    good = max(back, again) <= BACK_S and longest <= 1.2
    return f"| {SLOW_DNS} | | {back:.1f} | {again:.1f} | {longest:.1f} | {counts} |", good


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "fault", nargs="*", choices=[[], *FAULTS, SLOW_DNS], help="which (default: all that can be made here)"
    )
    parser.add_argument("--rate", type=float, default=300.0, help="operations a second (default: 300)")
    parser.add_argument("--clients", type=int, default=32)
    parser.add_argument("--hold", type=float, default=20.0, help="seconds that a fault lasts (default: 20)")
    parser.add_argument(
        "--slow-elections", action="store_true", help="our stores elect after 10 to 20 s of silence, as TiKV's do"
    )
    options = parser.parse_args(arguments)
    faults = options.fault or [name for name in (*FAULTS, SLOW_DNS) if name != "a store is cut off" or can_cut_off()]
    print(*machine(), "", sep="\n")
    print("| fault | PD knew, s | back, s | after its end, s | longest operation, s | operations | unknown | failed |")
    print("| --- | --: | --: | --: | --: | --: | --: | --: |")
    good = True
    with tempfile.TemporaryDirectory() as folder, started(Path(folder), options) as cluster:
        still_leaders(cluster.pd_address)
        for fault in faults:
            row, well = measured_dns(options) if fault == SLOW_DNS else measured(cluster, fault, options)
            print(row, flush=True)
            good = good and well
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
