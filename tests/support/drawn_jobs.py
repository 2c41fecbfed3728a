"""Draws jobs and their simulated stores from a seed, for the tests against a known truth and for their benchmark."""

import math
from dataclasses import dataclass
from random import Random

from simulated_store import Outage, Slowdown, Store, simulate

LATENCIES = [
    {"latency": 0.003, "jitter": 0.3},
    {"latency": 0.02, "jitter": 1},
    {"latency": 0.2, "jitter": 1},
    {"latency": 0.005, "tail": (0.05, 0.7)},
    {"latency": 0.005, "tail": (0.005, 1.5)},
]
TARGET = 200


@dataclass
class Example:
    store: Store
    command: str
    settings: dict
    normal_rate: float = TARGET
    """The throughput that the clients get without an outage."""

    def run(self):
        return simulate(self.store, self.command, **self.settings)


def draw_tidy_job(seed):
    """Any kind of job, with up to three outages, on a store whose latency hardly varies."""
    rng = Random(seed)
    kind = rng.choice(["run", "run", "during", "load"])
    target = rng.choice([None, 100, 150, 150, 300] if kind != "load" else [None, None, 150])
    seconds = rng.choice([6, 9.5, 16, 25, 32])
    latency = rng.choice([0.002, 0.01, 0.01, 0.04] + [0.4, 1.5] * (kind == "run" and target is not None))
    settings = {"allowerrors": rng.choice(["0", "100%"])}
    if target:
        clients = rng.choice([1, 8, 64, 1000, 4000, "auto", "auto"])
        capacity = target * rng.choice([1.5, 3, 100, 100] + [0.4, 0.7, 0.95] * (kind == "run"))
        settings |= {"target": target, "arrivals": rng.choice(["uniform", "uniform", "poisson"])}
        settings |= {"catchup": rng.choice(["burst", "burst", "paced", "none"])} if kind != "load" else {}
        if kind != "run" and clients != "auto":
            clients = max(clients, math.ceil(5 * target * latency))
    else:
        clients, capacity = rng.choice([1, 2, 8, 24]), rng.choice([150, 300])
        latency = min(latency, clients / 100)
    normal_rate = min(target or math.inf, capacity, math.inf if clients == "auto" else clients / latency)
    first = rng.choice([rng.uniform(0.3, 3), rng.uniform(3, seconds), rng.uniform(seconds - 3, seconds)])
    lengths = [1.6, 3, 3.6, 7, 15]
    if kind == "during":
        steady = rng.choice([3, 5, 12])
        settings |= {"during": lambda: None, "steady": steady, "slo": "during.rate>=60%,during.downtime<2.5s"}
        lengths = [one for one in lengths if one < 4 * steady]  # the run waits for five steady periods
        first = steady + 1 + rng.uniform(0.05, 0.9)
    elif kind == "load" or (target and rng.random() < 0.25):
        settings["recordcount" if kind == "load" else "operationcount"] = round(seconds * (target or normal_rate))
    else:
        settings["duration"] = seconds
    if target and kind == "run":
        settings["slo"] = "rate>=97%"
    outages = []
    effect, share = rng.choice([("hang", 1), ("hang", 1), ("fail", 1), ("hang", 0.4), ("fail", 0.4), ("read-only", 1)])
    freeze = 0.4 if effect == "hang" and share < 1 and target else 0.0
    for _ in range(rng.choice([0, 1, 1, 1, 2, 3] if kind != "during" else [0, 1, 1, 1])):
        outages.append(Outage(first, first + rng.choice(lengths), effect, share, freeze))
        first = outages[-1].end + rng.choice([2.5, 14])
    store = Store(capacity, latency, rng.choice([0, 0.3]), tuple(outages), rng.choice([2, 60, 60]), seed)
    return Example(store, "load" if kind == "load" else "run", {"threadcount": clients, **settings}, normal_rate)


def draw_job_with_target(seed):
    """A store with uneven latencies that may be too slow, stall early, or hold some requests beyond the end."""
    rng = Random(seed)
    seconds = rng.choice([8, 10, 12.5])
    stall = Outage(start := rng.uniform(0.5, 3), start + 1.5)
    hang = Outage(seconds - rng.choice([0.3, 2]), seconds + 12, share=0.1)
    round_number, kind = divmod(seed, len(LATENCIES))  # so that even a few seeds have each pair
    capacity = TARGET * [0.95, 100, 0.7, 100][round_number % 4]
    outages = rng.choice([(), (), (stall,), (hang,), (stall, hang)])
    store = Store(capacity, outages=outages, seed=seed, **LATENCIES[kind])
    return Example(store, "run", {"threadcount": 2000, "target": TARGET, "duration": seconds, "slo": "rate>=99%"})


def draw_job_with_command(seed):
    """A command in second 11, which may cause an outage. Writes may be rare, and the steady period may have stalls."""
    rng = Random(seed)
    stalls = rng.choice([(), (Outage(4, 5.5),), (Outage(2.2, 3.4), Outage(6, 7.5))])
    effect, start = rng.choice([None, None, "hang", "fail", "locked", "read-only"]), rng.uniform(11.1, 11.9)
    outages = (Outage(start, start + rng.choice([4, 6]), effect),) if effect else ()
    store = Store(outages=stalls + outages, seed=seed, **rng.choice(LATENCIES))
    writes = rng.choice([0.5, 0.04, 0.005])
    settings = {"readproportion": 1 - writes, "updateproportion": writes, "allowerrors": "100%", "target": TARGET}
    settings |= {"threadcount": rng.choice([100, 2000]), "slo": "during.downtime<1s", "steady": 10}
    return Example(store, "run", {"during": lambda: None, **settings})


def draw_job_with_pauses(seed):
    """A store that pauses every few seconds, and a command in second 11 that may cause a stall or a series of them."""
    rng = Random(seed)
    spacing, length, phase = rng.uniform(3, 4.5), rng.uniform(0.3, 0.8), rng.uniform(1, 3)
    start = rng.uniform(11.1, 11.9)
    series = [Outage(start + 1.2 * number, start + 1.2 * number + 0.8) for number in range(5)]
    caused = rng.choice([[], [], [Outage(start, start + 1.3)], [Outage(start, start + 4)], series])
    pauses = [Outage(phase + spacing * number, phase + spacing * number + length) for number in range(40)]
    if caused:
        pauses = [one for one in pauses if one.end < start - 0.3 or one.start > caused[-1].end + 0.3]
    store = Store(latency=0.003, jitter=0.3, outages=tuple(sorted(pauses + caused)), seed=seed)
    loop = rng.choice([{"threadcount": 8, "target": 100}, {"threadcount": 200, "target": 100}])
    settings = {"during": lambda: None, "steady": 10, "slo": "during.downtime<3s", **loop}
    return Example(store, "run", settings, 100), sum(one.end - one.start for one in caused)


def draw_job_with_slowdown(seed):
    """A command in second 6, after which the store has another capacity or latency for good."""
    rng = Random(seed)
    change = rng.choice([{"capacity": 140}, {"capacity": 190}, {"latency": 0.6}, {"capacity": 400}, {"capacity": 400}])
    store = Store(slowdown=Slowdown(6, **change), seed=seed, **rng.choice(LATENCIES))
    settings = {"during": lambda: None, "steady": 5, "threadcount": rng.choice([300, 2000]), "target": TARGET}
    return Example(store, "run", settings)


def draw_job_with_stages(seed):
    """Three stages of 8 s, and perhaps a stall of 2 s in the first. Also return their rates."""
    rng = Random(seed)
    rates = [TARGET, rng.choice([0, 40, TARGET]), rng.choice([40, TARGET])]
    capacity, start = rng.choice([140, 1e6, 1e6]), rng.uniform(2, 5.9)
    outages = rng.choice([(), (Outage(start, start + 2),)])
    store = Store(capacity, outages=outages, seed=seed, **rng.choice(LATENCIES))
    stages = ",".join(f"0s:{rate},8s:{rate}" for rate in rates)
    return Example(store, "run", {"threadcount": 2000, "stages": stages}), rates
