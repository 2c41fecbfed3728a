"""Measures the error of the rules for outages and for the target rate, against the log of a simulated store.

python bench/bench_verdicts.py [--seeds 1200] [--first 1001200]

Each seed is one whole job in virtual time, but a few jobs vary a little between runs. The default seeds are kept for
this report: to work on a rule, use others. To measure another release, run this file with its Python.
"""

# mypy: allow-untyped-calls

import argparse
import sys
from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import drawn_jobs
from logged_truth import Truth, has_final_backlog, is_outage_certain, total
from simulated_store import SECOND, downtime_in_log, exit_code, share_in_log

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

MAX_WRONG_SHARE = 0.01
Figures = dict[str, Any]
"""Figures as numbers, and verdicts as booleans, by name."""


def tidy_job(seed: int) -> tuple[Summary, Figures]:
    """Like the functions below, return a job's summary, and the true figures and verdicts that apply to it."""
    example = drawn_jobs.draw_tidy_job(seed)
    summary, settings = example.run(), example.settings
    truth = Truth(example)
    expected: Figures = {}
    if truth.has_known_share() and settings["arrivals"] == "uniform":  # the log has only the mean of random arrivals
        expected["share of the target, points"] = 100 * truth.share_of_target()
        if "rate>=97%" in settings.get("slo", ""):
            expected["rate"] = truth.share_of_target() >= 0.97
    if truth.has_clear_outages():
        expected |= true_outages(truth)
    return summary, expected


def true_outages(truth: Truth) -> Figures:
    outages = [one for one in truth.example.store.outages if one.start < truth.last_sent]
    if not outages:
        return {"no outage": True}
    has_collapsed = truth.log[-1].ended > truth.last_sent + 100  # a load's retries can overload the store for good
    if has_collapsed or not is_outage_certain(truth, outages):
        return {}
    down_s = total(truth.gaps(0.25))
    expected = {"no outage": False, "downtime, s": down_s}
    if truth.last_disturbed() < truth.last_sent - 3:
        expected["worst 10 s, points"] = 100 * truth.worst(10) * truth.example.normal_rate
        expected["end of the recovery, s"] = max(outages[-1].end, truth.last_disturbed())
        if "during" in truth.example.settings:
            expected |= {"during.rate": truth.worst(10) >= 0.6, "during.downtime": down_s < 2.5}
    return expected | {"normal rate": truth.example.normal_rate}


def job_with_target(seed: int) -> tuple[Summary, Figures]:
    example = drawn_jobs.draw_job_with_target(seed)
    summary = example.run()
    share = share_in_log(example.store.log, drawn_jobs.TARGET, example.settings["duration"])
    return summary, {"share of the target, points": 100 * share, "rate": share >= 0.99}


def job_with_command(seed: int) -> tuple[Summary, Figures]:
    example = drawn_jobs.draw_job_with_command(seed)
    summary = example.run()
    down_s = downtime_in_log(example.store.log, 11)
    return summary, {"downtime of a command, s": down_s, "during.downtime": down_s < 1}


def job_with_pauses(seed: int) -> tuple[Summary, Figures]:
    example, caused_s = drawn_jobs.draw_job_with_pauses(seed)
    return example.run(), {"during.downtime among pauses": caused_s < 3}


def job_with_slowdown(seed: int) -> tuple[Summary, Figures]:
    example = drawn_jobs.draw_job_with_slowdown(seed)
    summary = example.run()
    return summary, {"no lasting backlog": not has_final_backlog(example.store.log)}


def job_with_stages(seed: int) -> tuple[Summary, Figures]:
    example, _ = drawn_jobs.draw_job_with_stages(seed)
    store = example.store
    return example.run(), {"no outage": not store.outages} if store.capacity > drawn_jobs.TARGET else {}


JOBS = (
    *[tidy_job] * 4,
    *[job_with_target] * 3,
    *[job_with_command] * 2,
    *(job_with_pauses, job_with_slowdown, job_with_stages),
)


def run_job(seed: int) -> tuple[Summary, Figures]:
    """Each kind of job gets consecutive seeds of its own, because some choose their settings in turn."""
    round_number, place = divmod(seed, len(JOBS))
    job = JOBS[place]
    return job(round_number * JOBS.count(job) + place - JOBS.index(job))


def read_result(summary: Summary) -> Figures:
    """Return what ycsbpy says, under the names of the true figures and verdicts."""
    said: Figures = {one.objective.name: one.met for one in summary.objectives}
    said["during.downtime among pauses"] = said.get("during.downtime")
    said["no lasting backlog"] = exit_code(summary) == 0
    said["share of the target, points"] = 100 * (summary.target_share or 0)
    periods = [one.during for one in summary.impacts if one.during]
    said["downtime, s"] = sum(one.downtime_s or 0 for one in periods)
    said["no outage"] = not said["downtime, s"] and all(one.recovered_s == 0 for one in summary.impacts)
    if periods:
        said["downtime of a command, s"] = periods[0].downtime_s
        said["worst 10 s, points"] = 100 * min(one.worst_rate for one in periods)
        last = max(summary.impacts, key=lambda one: one.started_wall_ns)
        start_s = (last.started_wall_ns - summary.started_wall_ns) / SECOND
        said["end of the recovery, s"] = summary.seconds if last.recovered_s is None else start_s + last.recovered_s
    return said


class Tally:
    """The errors of each figure, and the pairs of a true and a reported verdict."""

    def __init__(self) -> None:
        self.errors: dict[str, list[float]] = defaultdict(list)
        self.verdicts: dict[str, list[tuple[bool, bool]]] = defaultdict(list)

    def add(self, said: Figures, expected: Figures) -> None:
        for name, true in expected.items():
            if isinstance(true, bool):
                self.verdicts[name].append((true, bool(said.get(name))))
            elif name in said:
                scale = expected["normal rate"] if name.startswith("worst") else 1
                self.errors[name].append(abs(said[name] - true) / scale)

    def print(self) -> None:
        print(f"{'error of':30} {'jobs':>5} {'median':>7} {'mean':>7} {'p95':>7} {'max':>7}")
        for name, errors in sorted(self.errors.items()):
            errors.sort()
            figures = (errors[len(errors) // 2], sum(errors) / len(errors), errors[len(errors) * 95 // 100], errors[-1])
            print(f"{name:30} {len(errors):5}", *(f"{figure:7.2f}" for figure in figures))
        print(f"\n{'verdict':30} {'jobs':>5} {'too good':>9} {'too bad':>9}")
        for name, pairs in sorted(self.verdicts.items()):
            print(f"{name:30} {len(pairs):5} {pairs.count((False, True)):9} {pairs.count((True, False)):9}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=1200)
    parser.add_argument("--first", type=int, default=1_001_200)
    arguments = parser.parse_args()
    tally, crashes = Tally(), 0
    for number in range(arguments.seeds):
        try:
            summary, expected = run_job(arguments.first + number)
        except ArithmeticError as error:
            print(f"seed {arguments.first + number}: {error!r}")
            crashes += 1
            continue
        tally.add(read_result(summary), expected)
        if number % 200 == 199:
            print(f"{number + 1} of {arguments.seeds} jobs", file=sys.stderr)
    tally.print()
    pairs = [pair for each in tally.verdicts.values() for pair in each]
    wrong = sum(true != said for true, said in pairs)
    print(f"\n{wrong} of {len(pairs)} verdicts are wrong")
    return int(crashes > 0 or wrong > MAX_WRONG_SHARE * len(pairs))


if __name__ == "__main__":
    sys.exit(main())
