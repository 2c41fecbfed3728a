"""Counts how often ``--during 'sleep 60'`` shows a cost in simulated runs, and how often a drop of 20 % is found.

python bench/bench_impacts.py [--runs 400]
"""

import argparse
import random
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from simulated_timelines import noisy_sleep, shows_a_cost

MODELS = ((0.0, 0.05), (0.5, 0.05), (0.8, 0.05), (0.9, 0.05), (0.5, 0.1), (0.8, 0.1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=400)
    runs, rng = parser.parse_args().runs, random.Random(1)
    print("correlation  deviation  false cost  drop found")
    for correlation, deviation in MODELS:
        false = sum(shows_a_cost(noisy_sleep(rng, correlation, deviation)) for _ in range(runs))
        drops = (noisy_sleep(rng, correlation, deviation, 0.2).periods["during"] for _ in range(runs))
        found = sum(period.changes["rate"] < 0 for period in drops)
        print(f"{correlation:11} {deviation:10.0%} {false / runs:11.1%} {found / runs:11.1%}", flush=True)


if __name__ == "__main__":
    main()
