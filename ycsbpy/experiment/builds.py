"""Keeps a sweep on one build of each database that ycsbpy builds from source, such as a binding of go-ycsb."""

import asyncio
from contextlib import AsyncExitStack, suppress
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.abilities import BuiltFromSource, PinnedBuild
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import UsageError
from ycsbpy.experiment.executed_code import ExecutedCode
from ycsbpy.experiment.legacy import may_be_same_build
from ycsbpy.report.document import read_document
from ycsbpy.report.sweep.comparability import server_choice
from ycsbpy.report.sweep.variants import CHECKOUT_SETTING_NAME
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ycsbpy.experiment.folder import SweepFolder
    from ycsbpy.experiment.plan import SweepCase
    from ycsbpy.jobs.job import Notify


class SweepBuilds:
    """Gives each run its build, and refuses one that differs from that of the reports in the folder.

    A database is built once, so later edits do not reach the sweep. Only ``--before`` may change its source: it is then
    built for each run, and variants may have different builds if they select different servers.
    """

    def __init__(self, folder: SweepFolder, notify: Notify) -> None:
        self.executed_code = ExecutedCode(folder, notify)
        """Does the same for the servers and plugins that the user builds."""
        self._plan = folder.plan
        self._folder = folder.path
        self._notify = notify
        self._in_use = AsyncExitStack()
        self._builds: dict[tuple[str, str | None], PinnedBuild] = {}
        self._driver_by_report: dict[Path, Mapping[str, str]] = {}
        self._warnings: set[str] = set()

    async def check_saved_runs(self) -> None:
        """Raise ``UsageError`` if the folder has a result of another build, or ``DriverError`` if a build fails."""
        await asyncio.to_thread(self.executed_code.check_saved_runs)
        for case in self._cases_to_check():
            if self._may_hook_choose_build(case):
                self._warn("--before may choose the build, so the saved runs are not compared with today's source")
            else:
                self._check(case, await self._build(case))

    async def database_for_run(self, case: SweepCase) -> str:
        """Return the name that selects the build for the next run. Raises as ``check_saved_runs`` does."""
        self.executed_code.check_plugins_before_run(case)
        if not _is_built(case):
            return case.database
        if not self._plan.options.before:
            return (await self._build(case)).database
        self._builds.clear()
        build = await self._build(case)
        self._check(case, build)
        return build.database

    async def release_after_runs(self) -> None:
        """Give up the builds that were made for single runs."""
        if self._plan.options.before:
            await self.close()

    async def close(self) -> None:
        self._builds.clear()
        await self._in_use.aclose()

    async def _build(self, case: SweepCase) -> PinnedBuild:
        key = (case.database, case.varied_settings.get(CHECKOUT_SETTING_NAME))
        if key not in self._builds:
            database = make_database(case.database, case.config)
            assert isinstance(database, BuiltFromSource)
            self._builds[key] = await self._in_use.enter_async_context(database.pin_build(self._notify))
        return self._builds[key]

    def _cases_to_check(self) -> list[SweepCase]:
        one_of_each = {_choice_of(case): case for case in self._plan.cases if _is_built(case)}
        return [case for case in one_of_each.values() if self._reports_like(case)]

    def _may_hook_choose_build(self, case: SweepCase) -> bool:
        return bool(self._plan.options.before and (case.varied_env_var_values or "label" in case.varied_settings))

    def _reports_like(self, case: SweepCase) -> list[Path]:
        """Return the saved reports that must be of the same build as ``case``."""
        alike = {other for other in self._plan.cases if _choice_of(other) == _choice_of(case)}
        reports = (self._folder / run.report_file_name for run in self._plan.runs if run.case in alike)
        return [report for report in reports if report in self._driver_by_report or report.exists()]

    def _check(self, case: SweepCase, build: PinnedBuild) -> None:
        for report in self._reports_like(case):
            self._check_report(report, build.driver_info)

    def _check_report(self, report: Path, now: Mapping[str, str]) -> None:
        if report not in self._driver_by_report:
            self._driver_by_report[report] = {}
            with suppress(UsageError):  # the result names an unreadable report
                self._driver_by_report[report] = read_document(str(report)).driver
        saved = self._driver_by_report[report]
        if "server" not in saved or saved.get("build") == now["build"]:
            return
        if "build" not in saved and may_be_same_build(saved["server"], now["server"]):
            self._warn(
                "an earlier release made the saved runs, and recorded too little to prove that the build is equal"
            )
            return
        raise UsageError(
            f"{printable(str(report))}: is a result of another build (it was {printable(saved['server'])}, "
            f"and is {now['server']} now); write another --out"
        )

    def _warn(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            self._notify(WarningLine(f"{text}; another --out repeats them"))


def _is_built(case: SweepCase) -> bool:
    return isinstance(case.job.declared_database, BuiltFromSource)


def _choice_of(case: SweepCase) -> tuple[str, ...]:
    return server_choice(case.varied_settings)
