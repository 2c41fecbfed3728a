"""Makes the runs of a sweep with ``--interleave``, pair by pair.

Both sides of a pair have equal histories: their stores start together, are loaded once both respond, and get one seed.
A store that has been running longer than the other can differ by 10 %, which no number of turns averages out.
"""

import secrets
import time
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from itertools import groupby, starmap
from typing import TYPE_CHECKING

from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.errors import YcsbpyError
from ycsbpy.experiment.function_sampling import FunctionSampler
from ycsbpy.experiment.own_store import OwnStore
from ycsbpy.experiment.runner import SweepRunner
from ycsbpy.experiment.side_report import SideHistory, report_of_side, with_samples
from ycsbpy.experiment.turns import LateSweepError, SideError, finish_all, run_in_turns
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.measure.script_errors import ScriptError, select_user_script_errors
from ycsbpy.report.sweep.turn_totals import TurnTotals
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Sequence

    from ycsbpy.experiment.plan import SweepCase, SweepRun
    from ycsbpy.experiment.turns import SideResult
    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document

_SEED_BITS = 53
_SOURCE = "--interleave"
_MAX_REPEATS = 2


@dataclass(slots=True)
class _NewSide:
    store: OwnStore
    database: str
    has_table: bool = False


class PairRunner(SweepRunner):
    """Runs the two sides of each row in turns. A row ends at its first failure, because it can get no verdict then."""

    async def run_all(self, *, is_temporary: bool) -> None:
        """Make all remaining pairs. No store outlasts its pair, so ``is_temporary`` changes nothing."""
        self._observer = None  # its rates would include the other side's turns
        self._shown_lines: set[str] = set()
        self._sampler = None
        if self._options.functions:
            self._sampler = await FunctionSampler.create(self._folder.path, self._stop, self._notify_indented)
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
        """Run a pair, whose first side begins, and return whether it has succeeded. After a stop, nothing is saved.

        A failed pair leaves no reports either, so that the next command tries it again.
        """
        for run in runs:  # the other half of a deleted report
            (self._folder.path / run.report_file_name).unlink(missing_ok=True)
        try:
            documents = await self._run_pair_on_time(runs)
        except SideError as failure:
            if not isinstance(failure.error, YcsbpyError):
                raise failure.error from None
            if not self._stop.reason:
                self._record_failure(runs[failure.index], failure.error)
            return False
        if documents is None or self._stop.reason:
            return False
        for run, document in zip(runs, documents, strict=True):
            self._save_report(run, document)
        before, after = (
            TurnTotals.read(one).metrics for one in (documents if runs[0].case is old else documents[::-1])
        )
        self._notify(
            f"  rate {format_percent_change(after[THROUGHPUT_METRIC_KEY] / before[THROUGHPUT_METRIC_KEY] - 1, 1)}"
        )
        return True

    async def _run_pair_on_time(self, runs: Sequence[SweepRun]) -> list[Document] | None:
        """Run a pair, and repeat it if the sweep itself was late. Return its reports, or ``None`` after a stop."""
        repeats = 0
        while not self._stop.reason:
            try:
                return await self._run_pair(runs, repeats)
            except LateSweepError:
                repeats += 1
                self._notify("  the sweep itself was suspended or lacked a core during a turn, so it repeats this pair")
            finally:
                await self._builds.release_after_runs()
        return None

    async def _run_pair(self, runs: Sequence[SweepRun], repeats: int) -> list[Document] | None:
        seed = str(secrets.randbits(_SEED_BITS))
        with ExitStack() as stack:
            sides: list[_NewSide] = []
            for index, run in enumerate(runs):
                with _blaming_side(index):
                    ports = [side.store.port for side in sides]
                    store = stack.enter_context(OwnStore(self._plan, run, self._folder.path, ports))
                    if not store.config.was_set("seed"):
                        store.config = store.config.with_value("seed", seed, _SOURCE)
                    if (database := await self._build_for(store)) is None:
                        return None
                    sides.append(_NewSide(store, database))
            start_s = await _time_on_both(self._start_side, sides)
            load_s = await _time_on_both(self._load_side, sides)
            if self._stop.reason or (results := await self._run_in_turns(sides, repeats)) is None:
                return None
            documents = []
            for index, result in enumerate(results):
                history = SideHistory(index == 0, start_s[index], load_s[index], repeats)
                with _blaming_side(index):
                    documents.append(report_of_side(result, history))
            if self._sampler is None:
                return documents
            samples = await self._sampler.sample(self._make_jobs(sides), [side.store for side in sides])
            return None if samples is None else list(map(with_samples, documents, samples, strict=True))

    async def _start_side(self, side: _NewSide) -> None:
        side.has_table = await self._start_store(side.store)

    async def _load_side(self, side: _NewSide) -> None:
        if not side.has_table:
            executor = make_worker_executor("1", on_ready=lambda phase: phase.begin())
            await self._load_store(side.store, side.database, executor)

    def _make_jobs(self, sides: Sequence[_NewSide]) -> list[Job]:
        jobs = []
        for index, side in enumerate(sides):
            with _blaming_side(index):
                jobs.append(self._make_job(side.store.run.case, side.database, side.store.config))
        return jobs

    async def _run_in_turns(self, sides: Sequence[_NewSide], repeats: int) -> list[SideResult] | None:
        stores, jobs = [side.store for side in sides], self._make_jobs(sides)
        try:
            results = await run_in_turns(
                jobs, stores, self._stop, self._notify_indented, may_repeat=repeats < _MAX_REPEATS
            )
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


async def _time_on_both(step: Callable[[_NewSide], Awaitable[None]], sides: Sequence[_NewSide]) -> list[float]:
    """Take a step on both sides at once, and return the seconds that each has needed. Raises ``SideError``."""

    async def take_step(index: int, side: _NewSide) -> float:
        began_s = time.monotonic()
        with _blaming_side(index), side.store.blaming_ended_server():
            await step(side)
        return time.monotonic() - began_s

    return await finish_all(starmap(take_step, enumerate(sides)))


@contextmanager
def _blaming_side(index: int) -> Iterator[None]:
    try:
        yield
    except YcsbpyError as error:
        raise SideError(index, error) from error
