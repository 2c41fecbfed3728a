"""Measures how often a history gets a false or a misplaced step, and what ``report`` needs for years of reports.

python bench/bench_history.py [steps] [size] [--histories 400] [--reports 365]

``steps`` simulates histories with five independent metrics, which is the worst case for their shared error budget.
``size`` runs the commands on folders of ``--reports`` and ten times as many reports of 45 kB, with steps, breaks and
failed runs. It compares CPU times, so it needs no idle machine.
"""

# mypy: allow-untyped-calls

import argparse
import math
import os
import random
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from nightly_reports import write_night
from simulated_series import NOISE, Nights

from ycsbpy.comparison.run import Run
from ycsbpy.report.trend.series import RunSeries
from ycsbpy.report.trend.steps import Step, find_all_steps
from ycsbpy.statistics.comparison import MetricWithUncertainty

METRICS = ("rate", "READ.p50", "READ.p99", "UPDATE.p50", "UPDATE.p99")
PROMISED_MODELS = (Nights(15), Nights(15, outliers=0.05), Nights(100), Nights(100, outliers=0.05))
HARDER_MODELS = (Nights(15, correlation=0.5), Nights(100, correlation=0.5), Nights(100, later_noise=5))
MAX_FALSE_SHARE, MIN_PLACED_SHARE = 0.05, 0.95
MAX_MEMORY_MB, MAX_TIME_RATIO, MAX_LINES = 150, 11, 40
SECONDS_FOR_45_KB = 24


def simulate(rng: random.Random, nights: Nights, step_at: int = 0, step: float = 0.0) -> list[Step]:
    """Return the steps that are found in a history whose rate alone changes."""
    values = {name: nights.draw(rng, step_at, step if name == "rate" else 0.0) for name in METRICS}
    runs = (
        Run(str(night), figures={name: MetricWithUncertainty(values[name][night], 0.01) for name in METRICS})
        for night in range(nights.runs)
    )
    return list(find_all_steps([RunSeries(tuple(runs))]))


def share_placed(rng: random.Random, nights: Nights, step: float, histories: int) -> float:
    placed = 0
    for _ in range(histories):
        at = rng.randint(nights.runs // 10 + 2, nights.runs - nights.runs // 10 - 2)
        steps = simulate(rng, nights, at, step)
        placed += any(each.metric == "rate" and abs(int(each.file) - at) <= 1 for each in steps)
    return placed / histories


def measure_steps(histories: int) -> bool:
    rng, is_within_limits = random.Random(2027), True
    print("runs  outliers  correlation  later noise  false step  placed: 2 x noise  4 x noise")
    for nights in (*PROMISED_MODELS, *HARDER_MODELS):
        false = sum(bool(simulate(rng, nights)) for _ in range(histories)) / histories
        small, large = (share_placed(rng, nights, -size * NOISE, histories) for size in (2, 4))
        model = f"{nights.runs:4} {nights.outliers:9.0%} {nights.correlation:12} {nights.later_noise:12g}"
        print(f"{model} {false:11.1%} {small:18.1%} {large:10.1%}", flush=True)
        if nights in PROMISED_MODELS:
            is_within_limits &= false <= MAX_FALSE_SHARE and (nights.runs < 100 or large >= MIN_PLACED_SHARE)
    return is_within_limits


class Cost(NamedTuple):
    cpu_s: float
    memory_mb: float
    lines: int


def write_history(folder: Path, nights: int) -> None:
    """Write reports with a step every 60 nights, a break every 250, and a failed run every 50."""
    rng = random.Random(nights)
    folder.mkdir()
    for night in range(nights):
        is_synced = night // 60 % 2
        write_night(
            folder / f"{night:05}.json",
            night,
            math.exp(rng.gauss(0, NOISE)) * (0.5 if is_synced else 1),
            appendfsync="always" if is_synced else "no",
            has_failed=night % 50 == 25,
            seconds=SECONDS_FOR_45_KB,
            label=f"c{night}",
            threadcount=str(8 + night // 250),
        )


def measure_command(name: str, *arguments: object) -> Cost:
    command = [sys.executable, "-m", "ycsbpy", *map(str, arguments)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit(f"{name} failed:\n{output}")
    memory_mb = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024) / 1e6
    cost = Cost(usage.ru_utime + usage.ru_stime, memory_mb, len(output.splitlines()))
    print(f"{name:32} {cost.cpu_s:6.1f} s {cost.memory_mb:5.0f} MB {cost.lines:4} lines", flush=True)
    return cost


def measure_size(reports: int) -> bool:
    with tempfile.TemporaryDirectory() as temporary:
        year, decade = Path(temporary, "year"), Path(temporary, "decade")
        write_history(year, reports)
        write_history(decade, 10 * reports)
        newest = max(year.iterdir())
        print(f"a report has {newest.stat().st_size / 1000:.0f} kB")
        gate = measure_command(
            f"compare --last 7, {reports:,} reports", "compare", "--old", year, "--last", 7, "--new", newest
        )
        small = measure_command(f"report, {reports:,} reports", "report", year)
        large = measure_command(f"report, {10 * reports:,} reports", "report", decade)
    ratio = large.cpu_s / small.cpu_s
    print(f"ten times the reports take {ratio:.1f} times as long")
    return (
        max(gate.memory_mb, small.memory_mb) <= MAX_MEMORY_MB and ratio <= MAX_TIME_RATIO and large.lines <= MAX_LINES
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", choices=["steps", "size", []], metavar="PART")
    parser.add_argument("--histories", type=int, default=400)
    parser.add_argument("--reports", type=int, default=365)
    options = parser.parse_args()
    parts = options.parts or ["steps", "size"]
    results = [measure_steps(options.histories) if part == "steps" else measure_size(options.reports) for part in parts]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
