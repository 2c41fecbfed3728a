"""Prints a job of the link ``go-ycsb``. Scripts take each line after "Run finished" for a result, even with 2>&1."""

import shutil
import sys
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.terminal.printers import MachineReadablePrinter

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.terminal.live_progress import LiveProgress


class GoYcsbPrinter(MachineReadablePrinter):
    """Holds back the final banner, the raw lines and the tables until all else is printed."""

    ends_with_results = True

    def __init__(self, job: Job, line: LiveProgress | None, *, verbose: bool) -> None:
        super().__init__(job, line, verbose=verbose)
        self._phases: list[Summary] = []
        self._raw_file: Path | None = None
        if job.outputs.raw_on_stdout:
            folder = click.get_current_context().with_resource(tempfile.TemporaryDirectory(prefix="ycsbpy-"))
            self._raw_file = Path(folder, "raw.csv")

    def divert_raw_lines(self, job: Job) -> Job:
        """Return a job that writes the raw lines for standard output to this printer's file instead."""
        if self._raw_file is None:
            return job
        if (deferred := job.config_to_complete_from_db) is not None:
            build_job = deferred.build_job
            deferred = replace(deferred, build_job=lambda config: self.divert_raw_lines(build_job(config)))
        outputs = replace(job.outputs, raw_file=str(self._raw_file))
        return replace(job, outputs=outputs, config_to_complete_from_db=deferred)

    def _print_metrics(self, phase: Summary) -> None:
        self._phases.append(phase)

    def print_held_results(self) -> None:
        for phase in self._phases:
            self._print_banner(phase)
            if phase is self._phases[-1]:
                self._print_raw_lines()
            self._print_tables(phase)

    def _print_raw_lines(self) -> None:
        if self._raw_file is not None and self._raw_file.exists():
            with self._raw_file.open(encoding="utf-8") as lines:
                shutil.copyfileobj(lines, sys.stdout)
            sys.stdout.flush()
