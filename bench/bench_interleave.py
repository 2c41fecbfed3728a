"""Measures how small a change ``sweep --interleave`` finds on real stores, and how often it finds a false one.

    YCSBPY_GO_YCSB_SOURCE=~/src/go-ycsb python bench/bench_interleave.py width planted costs latencies equal

- width: the half-width of the throughput's interval for two equal builds, with and without turns. Both sweeps give each
  side the same number of fresh stores and the same time. It also shows the mean change, in standard errors. With
  --against, the second sweep is an interleaved one of another version of ycsbpy.
- planted: how many sweeps call a binding "slower" that wastes 3 % of its time. With --background, a goroutine does.
- costs: the measured change in throughput against the true one, on a server with planted CPU time, waits and stalls.
- latencies: how many sweeps call a planted change of p50 or p99 "slower".
- equal: how many short sweeps of equal builds prove any change. Every other one has a busy neighbour.

The servers are those on the PATH. TiKV needs pd-server and tikv-server.
"""

from __future__ import annotations

import argparse
import csv
import io
import json
import math
import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import chdir, contextmanager, nullcontext
from itertools import cycle, islice
from pathlib import Path
from statistics import fmean, geometric_mean, stdev
from typing import TYPE_CHECKING, Any

from harness import machine

import ycsbpy

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))
import planted_server

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.report.sweep_result import SweepResult

PROVEN = ("slower", "faster")
AS_USER = 'chown nobody "$SWEEP_DATA" && exec setpriv --reuid nobody --regid 65534 --clear-groups ' * (
    os.geteuid() == 0
)
POSTGRES = (
    f"""{AS_USER}sh -c 'cd / && initdb -U bench -A trust --no-sync -D "$SWEEP_DATA" && """
    """exec postgres -D "$SWEEP_DATA" -h 127.0.0.1 -p $SWEEP_PORT -k ""'"""
)
TIKV = """pd=127.0.0.1:$SWEEP_PORT
printf '%s\\n' 'storage.reserve-space = 0' 'storage.reserve-raft-space = 0' 'rocksdb.max-open-files = 256' \\
    'raftdb.max-open-files = 256' > "$SWEEP_DATA/tikv.toml"
pd-server --data-dir "$SWEEP_DATA/pd" --client-urls http://$pd --peer-urls http://127.0.0.1:$((SWEEP_PORT + 1)) &
tikv-server --config "$SWEEP_DATA/tikv.toml" --data-dir "$SWEEP_DATA/tikv" --pd $pd \\
    --addr 127.0.0.1:$((SWEEP_PORT + 2)) --status-addr 127.0.0.1:$((SWEEP_PORT + 3))"""
REDIS = 'exec redis-server --bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'
STORES: dict[str, dict[str, Any]] = {
    "boltdb": {"files": "workloadc", "database": "boltdb", "threadcount": 1, "bolt.path": "${SWEEP_DATA}/db"},
    "badger": {
        "files": "workloada",
        "database": "badger",
        "threadcount": 4,
        "allowerrors": "100%",  # its updates conflict
        "badger.dir": "${SWEEP_DATA}",
    },
    "tikv": {"files": "workloada", "pd": "127.0.0.1:${SWEEP_PORT}", "threadcount": 64, "server": TIKV},
    "redis": {"files": "workloadc", "database": "redis://127.0.0.1:${SWEEP_PORT}", "threadcount": 8, "server": REDIS},
    "postgres": {
        "files": "workloada",
        "database": "postgres://bench@127.0.0.1:${SWEEP_PORT}/postgres",
        "threadcount": 8,
        "server": POSTGRES,
    },
}
COSTS: dict[str, tuple[int, dict[str, float], dict[str, float]]] = {
    "CPU time of 1 ms": (8, {"cpu": 1}, {"cpu": 1.3}),
    "waits of 0.2 ms": (1, {"wait": 0.2}, {"wait": 0.26}),
    "waits of 5 ms": (8, {"wait": 5}, {"wait": 6.5}),
    "waits of 55 ms": (8, {"wait": 55}, {"wait": 71.5}),
    "stalls of 120 ms": (8, {"wait": 2, "every": 100, "stall": 120}, {"stall": 160}),
    "rare waits of 120 ms": (8, {"wait": 2, "every": 100, "slow": 120}, {"slow": 160}),
}
"""The clients, the old side's costs, and what the new side changes. ``planted_server.py`` explains them."""
LATENCIES: dict[str, tuple[int, dict[str, float], dict[str, float]]] = {
    "READ.p50": (8, {"wait": 5}, {"wait": 5.5}),
    "READ.p99": (8, {"wait": 5, "every": 25, "slow": 15}, {"slow": 25}),
}
PLANTED_BINDING = """package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
)

const wastedShare, inBackground = SHARE, BACKGROUND

// planted is BoltDB for one client. It wastes a share of the time between its reads.
type planted struct {
	ycsb.DB
	last time.Time
	debt atomic.Int64
}

func (*planted) Create(p *properties.Properties) (ycsb.DB, error) {
	db, err := ycsb.GetDBCreator("original").Create(p)
	return &planted{DB: db}, err
}

func (p *planted) Read(ctx context.Context, table, key string, fields []string) (map[string][]byte, error) {
	now := time.Now()
	if gap := now.Sub(p.last); gap < 100*time.Microsecond { // in a longer gap, it has not run, or has wasted time
		p.debt.Add(int64(float64(gap) * wastedShare))
	}
	p.last = now
	if debt := p.debt.Load(); debt > int64(200*time.Microsecond) {
		p.debt.Store(0)
		if inBackground {
			go spin(debt)
		} else {
			spin(debt)
		}
	}
	return p.DB.Read(ctx, table, key, fields)
}

//go:noinline
func spin(ns int64) {
	for began := time.Now(); time.Since(began) < time.Duration(ns); {
		for step := 0; step < 3000; step++ { // so that the time is spent here, and not in the clock
		}
	}
}

func init() { ycsb.RegisterDBCreator("boltdb", &planted{}) }
"""


def equal_sides(store: str) -> dict[str, Any]:
    """Return the arguments of a sweep that compares a store with itself."""
    if "server" in STORES[store]:
        return {**STORES[store], "vary": {"env.side": ["a", "b"]}}
    checkout = os.environ["YCSBPY_GO_YCSB_SOURCE"]
    return {**STORES[store], "vary": {"go-ycsb": [checkout, f"{checkout}/"]}}


def sweep(**arguments: Any) -> SweepResult:
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:  # not in memory, so that writes count
        Path(folder).chmod(0o755)
        result = ycsbpy.sweep(**arguments, out=folder, quiet=True)
    if result.exit_code:
        sys.exit(str(result))
    return result


def half_width(table: str) -> float:
    *_, new = csv.DictReader(io.StringIO(table))
    return (math.log1p(float(new["rate_change_high"])) - math.log1p(float(new["rate_change_low"]))) / 2


def sweep_in_other_version(python: str, arguments: dict[str, Any]) -> str:
    """Run a sweep with the ycsbpy of another Python, and return its CSV table."""
    code = "import json, sys, ycsbpy; ycsbpy.sweep(**json.loads(sys.argv[1]))"
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        Path(folder).chmod(0o755)
        subprocess.run([python, "-I", "-c", code, json.dumps({**arguments, "out": folder, "quiet": True})], check=True)
        return Path(folder, "sweep.csv").read_text()


def describe_mean_change(results: list[SweepResult]) -> str:
    rates = ([side.estimates("rate") for side in result.variants] for result in results)
    changes = [new.value - old.value for sides in rates for old, new in zip(*sides, strict=True)]
    error = stdev(changes) / math.sqrt(len(changes))
    return f"mean change {fmean(changes):+.2%} in {len(changes)} pairs, {fmean(changes) / error:+.1f} standard errors"


def proven_changes(result: SweepResult) -> dict[str, str]:
    [comparison] = result.comparisons
    return {row.name: row.change.speed.value for row in comparison.rows if row.change.speed.value in PROVEN}


def measure_widths(options: argparse.Namespace) -> None:
    ratios = []
    for store in options.stores:
        arguments = {**equal_sides(store), "repeat": options.pairs, "duration": 3}
        turns = sweep(**arguments, interleave=True)
        width = half_width(turns.to_csv())
        widths = f"±{width:.1%} in turns"
        if not options.only_turns:
            if options.against:
                other = half_width(sweep_in_other_version(options.against, {**arguments, "interleave": True}))
            else:
                other = half_width(sweep(**arguments).to_csv())
            ratios.append(width / other)
            widths += (
                f", ±{other:.1%} {'in the other version' if options.against else 'without'}, ratio {ratios[-1]:.2f}"
            )
        print(f"{store}: {widths}; {describe_mean_change([turns])}; proven: {proven_changes(turns)}", flush=True)
    if ratios:
        print(f"geometric mean of the ratios: {geometric_mean(ratios):.2f} (target {1.2 if options.against else 0.33})")


def sweep_planted_server(clients: int, old: dict[str, float], changed: dict[str, float]) -> SweepResult:
    costs = [",".join(f"{name}={value}" for name, value in side.items()) for side in (old, old | changed)]
    return sweep(
        files="workloadc",
        database=STORES["redis"]["database"],
        server=f'{planted_server.COMMAND} "$SWEEP_COST"',
        vary={"env.cost": costs},
        threadcount=clients,
        readallfields=False,
        interleave=True,
        repeat=10,
    )


def measure_costs(_: argparse.Namespace) -> None:
    missed = []
    for name, (clients, old, changed) in COSTS.items():
        truth = planted_server.true_rate(clients, **old | changed) / planted_server.true_rate(clients, **old) - 1
        [comparison] = sweep_planted_server(clients, old, changed).comparisons
        rate = comparison.rows[0].change
        interval = f"{rate.low:+.1%} to {rate.high:+.1%}"
        print(f"{name}: true {truth:+.1%}, measured {rate.change:+.1%} ({interval}), {rate.speed.value}", flush=True)
        if rate.speed.value != "slower" or abs(rate.change / truth - 1) > 1 / 3:
            missed.append(name)
    if missed:
        sys.exit(f"not slower, or not within a third of the true change: {', '.join(missed)}")


def measure_latencies(options: argparse.Namespace) -> None:
    for metric, planted in LATENCIES.items():
        found = 0
        for _ in range(options.sweeps or 3):
            result = sweep_planted_server(*planted)
            found += proven_changes(result).get(metric) == "slower"
            print(f"{metric} planted: {'; '.join(result.verdicts)}", flush=True)
        print(f"{metric}: slower in {found} of {options.sweeps or 3} sweeps (target: all)")


@contextmanager
def planted_checkouts(share: float, *, in_background: bool = False) -> Iterator[dict[str, Any]]:
    """Yield the arguments of a sweep of BoltDB whose new side wastes this share of its time in ``main.spin``."""
    original = Path(os.environ["YCSBPY_GO_YCSB_SOURCE"]).resolve()
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        for checkout, wasted in (("main", 0.0), ("pr", share)):
            shutil.copytree(original, checkout)
            binding = Path(checkout, "db/boltdb/db.go")
            binding.write_text(binding.read_text().replace('Creator("boltdb"', 'Creator("original"'))
            source = PLANTED_BINDING.replace("SHARE", str(wasted)).replace("BACKGROUND", str(in_background).lower())
            Path(checkout, "cmd/go-ycsb/planted.go").write_text(source)
        yield {**STORES["boltdb"], "vary": {"go-ycsb": "main,pr"}}


def measure_planted(options: argparse.Namespace) -> None:
    with planted_checkouts(0.03, in_background=options.background) as arguments:
        found = 0
        for _ in range(options.sweeps or 10):
            result = sweep(**arguments, interleave=True, repeat=options.pairs)
            found += proven_changes(result).get("cpu" if options.background else "rate") == "slower"
            print(result, end="\n\n", flush=True)
    print(f"slower in {found} of {options.sweeps or 10} sweeps (target: 8 of 10)")


@contextmanager
def busy_neighbour() -> Iterator[None]:
    """Keep a core busy in bursts of random length."""
    code = """import random, time
while True:
    end = time.monotonic() + random.expovariate(3)
    while time.monotonic() < end: pass
    time.sleep(random.expovariate(3))"""
    with subprocess.Popen([sys.executable, "-c", code]) as process:
        try:
            yield
        finally:
            process.kill()


def measure_false_verdicts(options: argparse.Namespace) -> None:
    results: dict[str, list[SweepResult]] = {store: [] for store in options.stores}
    for store in islice(cycle(options.stores), options.sweeps or 40):
        with busy_neighbour() if len(results[store]) % 2 else nullcontext():
            results[store].append(sweep(**equal_sides(store), interleave=True, repeat=5, duration=0.4))
        print(f"{store}: proven: {proven_changes(results[store][-1])}", flush=True)
    for store, sweeps in results.items():
        print(f"{store}: {describe_mean_change(sweeps)} (target: within 2.5)")
    wrong = sum(bool(proven_changes(result)) for sweeps in results.values() for result in sweeps)
    print(f"a false verdict in {wrong} of {options.sweeps or 40} sweeps (target: at most 4 of 40)")
    if wrong > (options.sweeps or 40) / 10:
        sys.exit("too many false verdicts")


def main() -> None:
    parts = {"width": measure_widths, "planted": measure_planted, "costs": measure_costs}
    parts |= {"latencies": measure_latencies, "equal": measure_false_verdicts}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=parts)
    parser.add_argument("--stores", nargs="+", choices=STORES, default=list(STORES))
    parser.add_argument("--pairs", type=int, default=20)
    parser.add_argument("--sweeps", type=int)
    parser.add_argument("--only-turns", action="store_true", help="leave out the sweeps without turns")
    parser.add_argument("--against", metavar="PYTHON", help="a Python that has another version of ycsbpy")
    parser.add_argument("--background", action="store_true")
    options = parser.parse_args()
    print(*machine(), sep="\n")
    for part in options.parts:
        parts[part](options)


if __name__ == "__main__":
    main()
