"""The fixture ``planted``, with which an interleaved sweep gets planted totals and starts no processes."""

from dataclasses import asdict, replace

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.experiment import function_sampling
from ycsbpy.experiment.pair_runner import PairRunner
from ycsbpy.experiment.side_report import SideHistory, report_of_side, with_samples
from ycsbpy.experiment.turns import LateSweepError, SideError, SideResult
from ycsbpy.measure.facts import with_observed
from ycsbpy.processes.process_tree import ResourceUsage
from ycsbpy.report.sweep.turn_totals import Latencies
from ycsbpy.runner.phase_turns import TurnTimes
from ycsbpy.runner.stop import MEASURED


@pytest.fixture(scope="module")
def report_of_one_run(tmp_path_factory):
    file = tmp_path_factory.mktemp("side") / "run.json"
    words = f"run memory -P workloadc -p recordcount=10 -p operationcount=0 --duration 0.2 --json {file}"
    assert CliRunner().invoke(app, words.split()).exit_code == 0
    return ycsbpy.read_document(str(file))


class PlantedPairs:
    """Replaces the processes of a pair. Each factor in ``new`` multiplies a figure of the new side."""

    def __init__(self, report, folder):
        self.report, self.folder, self.first_sides = report, folder, []
        self.new = dict.fromkeys(("active", "whole", "cpu", "written", "p50", "p99", "clients", "start"), 1)
        self.written_bytes, self.client_load, self.problems, self.error = 10**10, None, (), None
        self.operations_by_repetition, self.late_attempts = {}, 0
        self.samples_of = None
        """A function of whether a side is new, and of the number of its pair."""

    async def run_pair(self, runs, repeats):
        if self.error:
            raise SideError(0, self.error)
        self.first_sides.append(runs[0].case.name)
        was_late, self.late_attempts = self.late_attempts > 0, self.late_attempts - 1
        if was_late and repeats < 2:
            raise LateSweepError
        return [self.side(run, repeats, was_late) for run in runs]

    def side(self, run, repeats, was_late):
        is_new = "new" in run.case.varied_settings.values()
        factor = self.new if is_new else dict.fromkeys(self.new, 1)
        drift, noise = 1 + run.repetition % 3 / 2, 1 + is_new * (run.repetition % 5 - 2) / 1000
        ns = {name: round(1e9 * drift * noise * each) for name, each in factor.items()}
        phase = replace(
            self.report.phases[-1], client_load=self.client_load, stopped_by=MEASURED, clients=factor["clients"]
        )
        phase = with_observed(phase, *self.problems)
        result = SideResult(
            replace(self.report, phases=(phase,), problems=self.problems),
            TurnTimes(ns["active"], ns["whole"]),
            ResourceUsage(ns["cpu"], self.written_bytes * factor["written"]),
            was_late,
        )
        document = report_of_side(result, SideHistory(not is_new, factor["start"], 1.0, repeats))
        count = self.operations_by_repetition.get(run.repetition, 200)
        document.environment["turns"]["latencies"] = {"READ": asdict(Latencies(count, ns["p50"], ns["p99"]))}
        return with_samples(document, self.samples_of(is_new, run.repetition)) if self.samples_of else document

    def sweep(self, **more):
        given = {"database": "redis://127.0.0.1:${SWEEP_PORT}", "server": "false", "repeat": 5, "out": self.folder}
        given |= {"vary": {"env.build": "old,new"}, "interleave": True, "resume": True, "quiet": True}
        return ycsbpy.sweep("workloadc", **given | more)

    @property
    def page(self):
        return (self.folder / "sweep.html").read_text()


@pytest.fixture
def planted(report_of_one_run, tmp_path, monkeypatch):
    pairs = PlantedPairs(report_of_one_run, tmp_path / "out")
    monkeypatch.setattr(PairRunner, "_run_pair", pairs.run_pair)
    monkeypatch.setattr(function_sampling, "check_kernel_can_be_sampled", lambda: True)
    return pairs
