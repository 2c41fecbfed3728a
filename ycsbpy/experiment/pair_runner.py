"""Makes the runs of a sweep with ``--interleave``, pair by pair.

Both sides of a pair have equal histories: their stores start together, are loaded together, and get the same seed.
A store that has been running longer than the other can differ by 10 %, which no number of turns averages out.
"""

from __future__ import annotations

import asyncio
import secrets
import time
from contextlib import ExitStack, contextmanager
from itertools import groupby
from typing import TYPE_CHECKING

from ycsbpy.errors import YcsbpyError
from ycsbpy.experiment.own_store import OwnStore
from ycsbpy.experiment.runner import SweepRunner
from ycsbpy.experiment.side_report import report_of_side
from ycsbpy.experiment.turns import SideError, run_in_turns
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.measure.script_errors import ScriptError, select_user_script_errors
from ycsbpy.report.comparison.rows import format_percent_change
from ycsbpy.report.sweep.turn_totals import TurnTotals
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.experiment.plan import SweepCase, SweepRun
    from ycsbpy.experiment.turns import SideResult
    from ycsbpy.jobs.job import Job

__all__ = ["PairRunner"]

_SEED_BITS = 53
_SOURCE = "--interleave"


class PairRunner(SweepRunner):
    """Runs the two sides of each row in turns. A row ends at its first failure, because it can get no verdict then."""

    async def run_all(self, *, is_temporary: bool) -> None:
        """Make all remaining pairs. No store outlasts its pair, so ``is_temporary`` changes nothing."""
        self._observer = None  # it would show distorted latencies
        self._shown_lines: set[str] = set()
        self._folder.save()
        pairs = [list(runs) for _, runs in groupby(self._folder.remaining_runs, lambda run: run.block)]
        total, began, failed = len(self._plan.runs) // 2, time.monotonic(), set["SweepCase"]()
        for done, pair in enumerate(pairs):
            if self._stop.reason:
                break
            if pair[0].case not in failed:
                old, new = sorted((run.case for run in pair), key=self._plan.cases.index)
                rest = self._describe_time_left(began, done, len(pairs))
                self._notify(f"[{total - len(pairs) + done + 1}/{total}] {new.name} against {old.name}{rest}")
                if not await self._run_and_save_pair(pair[::-1] if secrets.randbits(1) else pair, old):
                    failed |= {old, new}

    async def _run_and_save_pair(self, runs: Sequence[SweepRun], old: SweepCase) -> bool:
        """Run a pair, whose first side begins, and return whether it has succeeded. After a stop, nothing is saved."""
        for run in runs:  # the other half of a deleted report
            (self._folder.path / run.report_file_name).unlink(missing_ok=True)
        try:
            results = await self._run_pair(runs)
        except SideError as failure:
            if not isinstance(failure.error, YcsbpyError):
                raise failure.error from None
            if not self._stop.reason:
                self._record_failure(runs[failure.index], failure.error)
            return False
        finally:
            await self._builds.release_after_runs()
        if results is None or self._stop.reason:
            return False
        documents = [
            report_of_side(result, run.case.config, was_first=run is runs[0])
            for run, result in zip(runs, results, strict=True)
        ]
        for run, document in zip(runs, documents, strict=True):
            self._save_report(run, document)
        if failures := [f"✗ {document.headlines[0]}" for document in documents if document.exit_code]:
            self._notify(f"  {failures[0]}")
            return False
        before, after = (
            TurnTotals.read(one).metrics for one in (documents if runs[0].case is old else documents[::-1])
        )
        self._notify(
            f"  rate {format_percent_change(after[THROUGHPUT_METRIC_KEY] / before[THROUGHPUT_METRIC_KEY] - 1, 1)}"
        )
        return True

    async def _run_pair(self, runs: Sequence[SweepRun]) -> list[SideResult] | None:
        seed = str(secrets.randbits(_SEED_BITS))
        with ExitStack() as stack:
            stores: list[OwnStore] = []
            databases = []
            for index, run in enumerate(runs):
                with _blaming_side(index):
                    store = stack.enter_context(
                        OwnStore(self._plan, run, self._folder.path, [one.port for one in stores])
                    )
                    stores.append(store)
                    if not store.config.was_set("seed"):
                        store.config = store.config.with_value("seed", seed, _SOURCE)
                    if (database := await self._build_for(store)) is None:
                        return None
                    databases.append(database)
            preparing = (self._prepare_side(*side) for side in zip(range(2), stores, databases, strict=True))
            jobs = await asyncio.gather(*preparing, return_exceptions=True)  # no load may outlive its store
            if errors := [job for job in jobs if isinstance(job, BaseException)]:
                raise errors[0]
            if self._stop.reason:
                return None
            return await self._run_in_turns([job for job in jobs if not isinstance(job, BaseException)], stores)

    async def _prepare_side(self, index: int, store: OwnStore, database: str) -> Job:
        """Start and load a side's store, and return its job. That lasts twice as long as its own turns."""
        with _blaming_side(index), store.blaming_ended_server():
            if not await self._start_store(store):
                await self._load_store(store, database, make_worker_executor("1", on_ready=lambda phase: phase.begin()))
            limit_s = 2 * store.config.number("maxexecutiontime")
            return self._make_job(
                store.run.case, database, store.config.with_value("maxexecutiontime", f"{limit_s:f}", _SOURCE)
            )

    async def _run_in_turns(self, jobs: Sequence[Job], stores: Sequence[OwnStore]) -> list[SideResult] | None:
        try:
            results = await run_in_turns(jobs, stores, self._stop, self._notify_indented)
        finally:
            for index, store in enumerate(stores):
                with _blaming_side(index):
                    store.check_server_is_running()
        if results is None:
            return None
        for index, result in enumerate(results):
            if script_errors := select_user_script_errors(result.document.headlines):
                raise SideError(index, ScriptError(script_errors))
            results[index] = result._replace(document=await stores[index].with_server_named(result.document))
        return results

    def _notify_indented(self, line: str) -> None:
        """Show the remarks of the jobs only for the first pair that has them."""
        if line not in self._shown_lines:
            self._shown_lines.add(line)
            super()._notify_indented(line)


@contextmanager
def _blaming_side(index: int) -> Iterator[None]:
    try:
        yield
    except YcsbpyError as error:
        raise SideError(index, error) from error
