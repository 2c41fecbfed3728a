"""What the journal of a killed job has saved."""

import shutil
from dataclasses import replace
from queue import SimpleQueue

import reportkit
from phasekit import MS, SECOND, go, taking

from ycsbpy.jobs.journal import PartialResultsJournal
from ycsbpy.measure.collector import make_time_series_entry
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.ops import Phase
from ycsbpy.report.storage.journal_folder import ReportAutosaveFolder, _read_saved_run
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock


def test_a_killed_load_counts_the_records_that_it_has_written(tmp_path, monkeypatch):
    """Two of the large blocks were there already."""
    clock, saved = VirtualClock(), SimpleQueue()
    monkeypatch.setattr(ReportAutosaveFolder, "save", lambda _folder, document, _windows: saved.put(document))
    five_blocks = go(clock, PhasePlan(Phase.RUN, 5), taking(clock, MS)).series["TOTAL"]
    series = {"small": five_blocks, "large": five_blocks, "TOTAL": five_blocks + five_blocks}
    plan = PhasePlan(Phase.LOAD, 2043, batch_size=200)

    journal = PartialResultsJournal(str(tmp_path / "load.json"))
    journal.attach_to_phase(MeasurementSinks(), plan, reportkit.document(3), print)
    journal.on_phase_start(0)
    journal.add_window_latencies(0, 2 * SECOND, series, {})
    written, window = {"small": 43, "large": 600}, make_time_series_entry(0, 2 * SECOND, series)
    counts = PhaseCounts(accounting=Accounting(10, 10), records_by_kind=written)
    journal.progress(PhaseProgress(Phase.LOAD, 10, 15, 2 * SECOND, None, 0, window, counts))
    [load] = saved.get(timeout=60).phases
    journal.remove()
    assert (load.records_by_kind, load.records) == (written, 643)


def test_the_time_line_moves_to_the_spare_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    journal, windows = PartialResultsJournal(str(tmp_path / "first/run.json")), reportkit.summary(4).windows
    journal.attach_to_phase(MeasurementSinks(), PhasePlan(Phase.RUN, 5), reportkit.document(3), print)
    counts = PhaseCounts(elapsed_ns=4 * SECOND)
    assert not journal._save_partial_results(replace(counts, windows=windows[:2]), (), ())
    shutil.rmtree(tmp_path / "first")
    assert not journal._save_partial_results(replace(counts, windows=windows[2:]), (), ())
    [folder] = tmp_path.rglob("*.unfinished-*")
    assert _read_saved_run(folder).phases[0].windows == windows
